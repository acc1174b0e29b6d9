//! `fencepost conform --kafka-classes`: compares the model's coordinator with Apache Kafka's.

use crate::args::Conform;
use fencepost_classes::{Difference, Report, compare};
use fencepost_junit::{self as junit, Case, Status};
use fencepost_model::args::UserInputs;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::{count, several};
use fencepost_model::output::{print_json, print_text};
use fencepost_model::{progress, traces};
use std::time::Instant;

pub(super) fn run(args: &Conform, classpath: &str, json: bool) -> Result<Exit, Failure> {
    let inputs = UserInputs {
        changes: args.rule.clone(),
        ..UserInputs::default()
    };
    let settings = inputs.settings()?;
    let started = Instant::now();
    let variant = |entry| args.rules.applied_to(entry);
    let report = compare(
        classpath,
        &args.rules.sets(),
        variant,
        &settings,
        progress::note,
    )
    .map_err(|error| Failure::Usage(format!("no verdict: {error}")))?;
    let (exit, verdict) = match (report.differences.len(), &report.inconclusive[..]) {
        (0, []) => (
            Exit::AsExpected,
            "Kafka's coordinator matches the model in every compared step.".to_owned(),
        ),
        (0, reasons) => (
            Exit::Usage,
            format!(
                "Inconclusive: no step differs, but {}.",
                reasons.join(", and ")
            ),
        ),
        (kinds, _) => (
            Exit::Finding,
            format!(
                "Kafka's coordinator differs from the model: {} of difference.",
                several(kinds, "kind")
            ),
        ),
    };
    let summary = format!(
        "Classpath: {}\n{}{verdict}\n",
        classpath.escape_debug(),
        summary(&report)
    );
    if let Some(path) = &args.junit {
        let seconds = started.elapsed().as_secs_f64();
        let status = match exit {
            Exit::AsExpected => Status::Passed,
            Exit::Finding => Status::Failed,
            Exit::Usage | Exit::Unreachable | Exit::Internal => Status::Error,
        };
        let mut cases = vec![Case {
            status,
            details: summary.clone(),
            ..Case::new("the coordinator".to_owned(), seconds, Some(verdict))
        }];
        cases.extend(report.differences.iter().map(|difference| Case {
            details: sequence(difference),
            ..Case::new(difference.kind.clone(), 0.0, Some(difference.kind.clone()))
        }));
        traces::write(path, &junit::report("kafka-classes", &cases, None))?;
    }
    match json {
        true => print_json(exit == Exit::AsExpected, &report)?,
        false => {
            print_text(&(String::from_iter(report.differences.iter().map(sequence)) + &summary))?
        }
    }
    Ok(exit)
}

fn sequence(difference: &Difference) -> String {
    let steps = several(difference.steps as usize, "step");
    let mut text = format!("{} ({steps})\n", difference.kind);
    for (number, input) in (1..).zip(&difference.inputs) {
        text += &format!("  {number:>5}  {input}\n");
    }
    for (side, output) in [("model", &difference.model), ("Kafka", &difference.kafka)] {
        text += &format!("  {side}  {}\n", output.join("\n         "));
    }
    if let Some(exception) = &difference.exception {
        text += &format!("         throws {exception}\n");
    }
    text + "\n"
}

fn summary(report: &Report) -> String {
    let mut text = format!("TransactionCoordinator from {}\n\n", report.classes);
    text += "search               states      steps     differ\n";
    for search in &report.searches {
        let [states, steps, differ] =
            [search.states, search.steps, search.differing_steps].map(count);
        text += &format!(
            "{:<16} {states:>10} {steps:>10} {differ:>10}\n",
            search.name
        );
    }
    text += &format!(
        "\nNot compared:\n  {}\n\n",
        report.not_compared.join("\n  ")
    );
    for (setting, steps) in &report.rules {
        text += &format!(
            "{setting} changes {} of the model's steps.\n",
            count(*steps)
        );
    }
    text
}
