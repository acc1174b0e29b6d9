//! `fencepost mutants`: checks each mutant against its plans, or lists them.

use super::values;
use crate::args::Mutants;
use crate::exit::{Exit, Failure};
use crate::model::{self, MUTANTS, Mutant, MutantPlan};
use crate::mutation::guards::{GuardRow, Shown};
use crate::mutation::mutants::{Row, Status, Subject, check};
use crate::output::{bold, print_list, print_report, print_text, property_names};
use crate::parallel::in_order;
use crate::{interrupt, wrap};
use fencepost_junit::{Case, Verdict};
use fencepost_spec_models::mutants::GUARDS;
use itertools::Itertools;
use serde::Serialize;
use serde_json::{Value, json};

#[derive(Serialize)]
struct Report {
    seconds: f64,
    mutants: Vec<Row>,
    /// Empty if only some mutants were selected.
    guards: Vec<GuardRow>,
}

#[derive(Serialize)]
struct Listed {
    #[serde(flatten)]
    subject: Subject,
    expect: &'static str,
    property: Option<&'static str>,
}

/// Runs the command.
pub(super) fn run(args: &Mutants, json: bool, progress: bool) -> Result<Exit, Failure> {
    if args.values {
        return values::run(args, json);
    }
    let mut mutants: Vec<_> = match args.ids.as_slice() {
        [] => MUTANTS.iter().collect(),
        words => selected(words)?,
    };
    mutants.sort_by_key(|mutant| mutant.kind);
    let plans = |mutant: &'static Mutant| mutant.plans.iter().map(move |plan| (mutant, plan));
    let tasks: Vec<_> = mutants.into_iter().flat_map(plans).collect();
    if args.list {
        if args.traces.is_some() || args.limits.bound_anything() {
            eprintln!("warning: --list searches nothing, so --traces and limits have no effect");
        }
        return list(&tasks, json);
    }
    let started = std::time::Instant::now();
    interrupt::finished_with([], |fields| {
        *fields = json!({ "seconds": 0, "mutants": [], "guards": [] });
    });
    let check = |at: usize| {
        let row = check(tasks[at], &args.limits, args.traces.as_deref(), progress)?;
        let add = |fields: &mut Value| interrupt::push(&mut fields["mutants"], json!(row));
        interrupt::finished_with([case(tasks[at], &row)], add);
        Ok(row)
    };
    let threads = args.limits.thread_count();
    let rows = in_order(threads, tasks.len(), check, |row| {
        if json { Ok(()) } else { print_text(&line(row)) }
    })?;
    let guard = |at: usize| GuardRow::of(&GUARDS[at], &args.limits, progress);
    let guards = match args.ids.as_slice() {
        [] => in_order(threads, GUARDS.len(), guard, |_| Ok(()))?,
        _ => Vec::new(),
    };
    let mut searches = guards.iter().flat_map(|guard| &guard.cannot);
    let ok = searches.all(Shown::holds) && rows.iter().all(|row| row.status != Status::Survived);
    let report = Report {
        seconds: started.elapsed().as_secs_f64(),
        mutants: rows,
        guards,
    };
    print_report(json, ok, &report, summary)
}

fn case((mutant, plan): (&Mutant, &MutantPlan), row: &Row) -> Case {
    let kind = if plan.fair { " liveness" } else { "" };
    let (scenario, rules) = (plan.scenario, plan.rules.name());
    let name = format!("{} {scenario} {rules}{kind}", mutant.id);
    let verdict = if row.is_inconclusive {
        Verdict::Inconclusive
    } else if row.status == Status::Survived {
        Verdict::Differs
    } else {
        Verdict::Held
    };
    Case::new(name, verdict, row.status.name())
}

/// Each word is a mutant's ID, or a word of some descriptions, such as PrevProducerId.
fn selected(words: &[String]) -> Result<Vec<&'static Mutant>, Failure> {
    let mut selected = Vec::new();
    for word in words {
        let mentions = |mutant: &&Mutant| {
            let mut own = mutant
                .description
                .split(|c: char| !c.is_alphanumeric() && c != '_');
            !word.is_empty() && own.any(|own| own.eq_ignore_ascii_case(word))
        };
        let mentioning = Vec::from_iter(MUTANTS.iter().filter(mentions));
        match model::mutant(word) {
            Ok(mutant) => selected.push(mutant),
            Err(unknown) if mentioning.is_empty() => return Err(unknown),
            Err(_) => selected.extend(mentioning),
        }
    }
    Ok(selected)
}

fn list(tasks: &[(&Mutant, &MutantPlan)], json: bool) -> Result<Exit, Failure> {
    let mutants = tasks.iter().map(|(mutant, plan)| Listed {
        subject: Subject::of(mutant, plan),
        expect: Status::from(plan.expected).name(),
        property: plan.expected.property().map(|id| id.name()),
    });
    print_list(json, true, "mutants", &Vec::from_iter(mutants), |_| {
        let mutants = tasks.iter().dedup_by(|(a, _), (b, _)| a.id == b.id);
        wrap::lines(&mutants.map(|(mutant, _)| description(mutant)).join(""))
    })
}

/// A mutant with the expected result of each of its plans.
fn description(mutant: &Mutant) -> String {
    let id = bold(mutant.id);
    let mut text = format!("{id} ({}): {}\n", mutant.bug, mutant.description);
    for plan in &mutant.plans {
        let (scenario, rules) = (plan.scenario, plan.rules.name());
        let cycles = if plan.fair { ", on fair cycles" } else { "" };
        let status = Status::from(plan.expected).name();
        text += &format!("    {scenario} {rules}{cycles}: {status}");
        if let Some(id) = plan.expected.property() {
            text += &format!(", {}", property_names([id.name()]));
        }
        text.push('\n');
    }
    text + "\n"
}

fn line(row: &Row) -> String {
    let property = property_names([row.property.unwrap_or("-")]);
    let steps = match (row.steps, row.loop_start) {
        (Some(steps), Some(from)) if steps == from => {
            format!(" after {from} steps, then stuttering")
        }
        (Some(steps), Some(from)) => format!(" after {from} steps, in a cycle of {}", steps - from),
        (Some(steps), None) => format!(" in {steps} steps"),
        (None, _) => String::new(),
    };
    let reason = String::from_iter(row.reason.iter().map(|it| format!("  {it}")));
    format!(
        "{} {:<10} {property}{steps}, {} states, {:.2} s{reason}\n",
        row.subject.columns(),
        row.status.name(),
        row.distinct,
        row.seconds
    )
}

fn summary(report: &Report) -> String {
    let rows = || report.mutants.iter();
    let count = |status| rows().filter(|row| row.status == status).count();
    let parts = Status::ALL.map(|status| format!("{} {}", count(status), status.name()));
    let inconclusive = match rows().filter(|row| row.is_inconclusive).count() {
        0 => String::new(),
        count => format!(" ({count} of them inconclusive)"),
    };
    let of_kind = |kind| rows().filter(|row| row.kind == kind).count();
    let total = format!(
        "{}{inconclusive} in {:.0} s; {} safety, {} liveness",
        parts.join(", "),
        report.seconds,
        of_kind("safety"),
        of_kind("liveness")
    );
    format!("{}{}\n", guards_text(&report.guards), bold(&total))
}

/// Lists the guards that lack a safety or liveness mutant, with the searches that justify this.
fn guards_text(guards: &[GuardRow]) -> String {
    let mut text = String::new();
    for guard in guards {
        for shown in &guard.cannot {
            let verdict = match (shown.complete, shown.breaks.as_slice()) {
                (false, _) => "INCONCLUSIVE".to_owned(),
                (true, []) => "holds".to_owned(),
                (true, broken) => format!("VIOLATES {}", broken.join(", ")),
            };
            text += &format!(
                "{:<36} {:<8} no mutant: {} ({} in {} under {} {verdict}, {} states, {:.2} s)\n",
                guard.rule,
                shown.kind,
                shown.why,
                shown.mutant,
                shown.scenario,
                shown.rules,
                shown.distinct,
                shown.seconds
            );
        }
    }
    if !guards.is_empty() {
        let all = guards.len();
        let both = guards.iter().filter(|it| it.cannot.is_empty()).count();
        text += &format!(
            "{all} guards: {both} with both a safety and a liveness mutant, {} with one kind ruled out by a bounded search above\n",
            all - both
        );
    }
    text
}
