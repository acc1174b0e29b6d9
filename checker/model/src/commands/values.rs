//! `fencepost mutants --values`: tries every alternative value of every rule, and reports the violations.

use crate::args::Mutants;
use crate::exit::{Exit, Failure};
use crate::mutation::candidate_runs::CandidateRuns;
use crate::mutation::killed;
use crate::mutation::values::{self, Trial};
use crate::numbers::several;
use crate::output::{bold, print_report, print_text};
use crate::parallel::in_order;
use serde::Serialize;

#[derive(Serialize)]
struct Report {
    seconds: f64,
    values: Vec<Trial>,
}

/// Runs the command.
pub(super) fn run(args: &Mutants, json: bool) -> Result<Exit, Failure> {
    let started = std::time::Instant::now();
    let settings = values::all(&args.ids)?;
    let threads = args.limits.thread_count();
    let again = |at: usize| killed::again(&settings[at], &args.limits);
    let again = in_order(threads, settings.len(), again, |_| Ok(()))?;
    let candidates = match again.iter().all(Option::is_some) {
        true => CandidateRuns::default(),
        false => CandidateRuns::new(&settings, &args.limits)?,
    };
    let values = in_order(
        threads,
        settings.len(),
        |at| match &again[at] {
            Some(tried) => Ok(tried.clone()),
            None => values::try_value(&settings[at], &candidates, &args.limits),
        },
        |tried| {
            if json {
                Ok(())
            } else {
                print_text(&line(tried))
            }
        },
    )?;
    let ok = values.iter().all(Trial::is_ok);
    let seconds = started.elapsed().as_secs_f64();
    let report = Report { seconds, values };
    print_report(json, ok, &report, summary)
}

fn line(tried: &Trial) -> String {
    let verdict = match (&tried.killed, tried.why) {
        (Some(it), None) => {
            let (scenario, rules, steps) = (&it.scenario, it.rules, it.steps);
            format!(
                "violates {} in {steps} steps of {scenario} {rules}",
                crate::output::property_names([it.property])
            )
        }
        (Some(it), Some(_)) => format!(
            "VIOLATES {} in {} {}",
            crate::output::property_names([it.property]),
            it.scenario,
            it.rules
        ),
        (None, why) => {
            let what = if tried.changes {
                "no violation"
            } else {
                "no effect on any run"
            };
            match why {
                Some(why) => format!("{what}: {why}"),
                None => format!("{what}; UNEXPLAINED"),
            }
        }
    };
    let unfinished = if tried.complete { "" } else { ", INCOMPLETE" };
    let searched = format!(
        "{} of {} states",
        several(tried.runs, "run"),
        tried.distinct
    );
    format!("{:<44} {verdict} ({searched}{unfinished})\n", tried.rule)
}

fn summary(report: &Report) -> String {
    let killed = report
        .values
        .iter()
        .filter(|it| it.killed.is_some())
        .count();
    let total = format!(
        "{} in {:.0} s: {killed} killed, {} survived for a known reason, {} unexpected",
        several(report.values.len(), "value"),
        report.seconds,
        report
            .values
            .iter()
            .filter(|it| it.killed.is_none() && it.is_ok())
            .count(),
        report.values.iter().filter(|it| !it.is_ok()).count(),
    );
    format!("{}\n", bold(&total))
}
