//! `fencepost mutants --values`: tries every alternative value of every rule, and reports the violations.

use crate::args::Mutants;
use crate::exit::{Exit, Failure};
use crate::mutation::candidate_runs::CandidateRuns;
use crate::mutation::killed;
use crate::mutation::values::{self, Trial};
use crate::numbers::several;
use crate::output::{bold, print_report, print_text, property_names};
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
    let again = |at: usize| Ok::<_, Failure>(killed::again(&settings[at], &args.limits));
    let again = in_order(threads, settings.len(), again, |_| Ok(()))?;
    let candidates = match again.iter().all(Option::is_some) {
        true => CandidateRuns::default(),
        false => CandidateRuns::new(&settings, &args.limits)?,
    };
    let try_value = |at: usize| match &again[at] {
        Some(tried) => Ok(tried.clone()),
        None => Ok(values::try_value(&settings[at], &candidates, &args.limits)),
    };
    let print = |tried: &Trial| match json {
        true => Ok(()),
        false => print_text(&line(tried)),
    };
    let values = in_order(threads, settings.len(), try_value, print)?;
    let ok = values.iter().all(Trial::is_ok);
    let seconds = started.elapsed().as_secs_f64();
    let report = Report { seconds, values };
    print_report(json, ok, &report, summary)
}

fn line(tried: &Trial) -> String {
    let effect = match tried.changes {
        true => "no violation",
        false => "no effect on any run",
    };
    let verdict = match (&tried.killed, tried.why) {
        (Some(it), why) => {
            let property = property_names([it.property]);
            let (scenario, rules, steps) = (&it.scenario, it.rules, it.steps);
            match why {
                None => format!("violates {property} in {steps} steps of {scenario} {rules}"),
                Some(_) => format!("VIOLATES {property} in {scenario} {rules}"),
            }
        }
        (None, Some(why)) => format!("{effect}: {why}"),
        (None, None) => format!("{effect}; UNEXPLAINED"),
    };
    let unfinished = if tried.complete { "" } else { ", INCOMPLETE" };
    let (rule, runs, states) = (&tried.rule, several(tried.runs, "run"), tried.distinct);
    format!("{rule:<44} {verdict} ({runs} of {states} states{unfinished})\n")
}

fn summary(report: &Report) -> String {
    let count = |test: fn(&&Trial) -> bool| report.values.iter().filter(test).count();
    let total = format!(
        "{} in {:.0} s: {} killed, {} survived for a known reason, {} unexpected",
        several(report.values.len(), "value"),
        report.seconds,
        count(|it| it.killed.is_some()),
        count(|it| it.killed.is_none() && it.is_ok()),
        count(|it| !it.is_ok()),
    );
    format!("{}\n", bold(&total))
}
