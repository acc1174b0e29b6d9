//! `fencepost conform --kafka-classes`: compares the model's coordinator with Apache Kafka's, and searches Kafka's producer.

use crate::args::Conform;
use fencepost_classes::{Difference, Report, Search, Violation, compare};
use fencepost_junit::{Case, Outcome, Verdict};
use fencepost_model::args::{RulesArg, UserInputs};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::{count, several};
use fencepost_model::reports::{self, Destination};
use fencepost_model::{interrupt, progress};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

pub(super) fn run(args: &Conform, classpath: &str, json: bool) -> Result<Exit, Failure> {
    let inputs = UserInputs {
        changes: args.rule.clone(),
        ..UserInputs::default()
    };
    let settings = inputs.settings()?;
    let rules = args.rules.unwrap_or(RulesArg::All);
    let started = Instant::now();
    let report = compare(
        classpath,
        &rules.sets(),
        |entry| rules.applied_to(entry),
        &settings,
        progress::note,
        |search| interrupt::finished([search_case(search)]),
    )
    .map_err(|error| Failure::Usage(format!("no verdict: {error}")))?;
    let (coordinator, coordinator_verdict) = judge_coordinator(&report);
    let (producer, producer_verdict) = judge_producer(&report);
    let summary = format!(
        "Classpath: {}\n{}{}{coordinator_verdict}\n{producer_verdict}\n",
        classpath.escape_debug(),
        producer_summary(&report),
        summary(&report)
    );
    let differences = report
        .differences
        .iter()
        .map(|it| Case::new(&it.kind, Verdict::Differs, &it.kind).with_details(&sequence(it)));
    let violations = new_violations(&report)
        .map(|it| Case::new(&it.kind, Verdict::Violated, &it.kind).with_details(&schedule(it)));
    let findings = Vec::from_iter(differences.chain(violations));
    let text = String::from_iter(findings.iter().map(Case::details)) + &summary;
    let mut cases = vec![
        Case::new("the coordinator", coordinator, &coordinator_verdict).with_details(&summary),
        Case::new("the producer", producer, &producer_verdict),
    ];
    cases.extend(findings);
    let outcome =
        Outcome::new("kafka-classes", cases).with_seconds(started.elapsed().as_secs_f64());
    let junit = args.junit.as_deref();
    reports::publish(&outcome, Destination { json, junit }, &report, || Ok(text))
}

fn search_case(search: &Search) -> Case {
    let (differing, steps) = (count(search.differing_steps), count(search.steps));
    let verdict = match search.differing_steps {
        0 => Verdict::Held,
        _ => Verdict::Differs,
    };
    let reason = format!("{differing} of {steps} steps differ");
    Case::new(search.name, verdict, &reason)
}

fn judge_coordinator(report: &Report) -> (Verdict, String) {
    match (report.differences.len(), &report.inconclusive[..]) {
        (0, []) => (
            Verdict::Held,
            "Kafka's coordinator matches the model in every compared step.".to_owned(),
        ),
        (0, reasons) => (
            Verdict::Inconclusive,
            format!(
                "Inconclusive: no step differs, but {}.",
                reasons.join(", and ")
            ),
        ),
        (kinds, _) => (
            Verdict::Differs,
            format!(
                "Kafka's coordinator differs from the model: {} of difference.",
                several(kinds, "kind")
            ),
        ),
    }
}

fn judge_producer(report: &Report) -> (Verdict, String) {
    match new_violations(report).count() {
        0 if !report.producer.is_complete => (
            Verdict::Inconclusive,
            "Kafka's producer has no verdict.".to_owned(),
        ),
        0 => (
            Verdict::Held,
            "Kafka's producer has no new violation.".to_owned(),
        ),
        kinds => (
            Verdict::Violated,
            format!(
                "Kafka's producer has {} of new violation.",
                several(kinds, "kind")
            ),
        ),
    }
}

fn new_violations(report: &Report) -> impl Iterator<Item = &Violation> {
    let violations = report.producer.violations.iter();
    violations.filter(|violation| violation.known.is_none())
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
    for explanation in &difference.explained_by {
        text += &format!("  rule   {} ({})\n", explanation.rule, explanation.source);
    }
    text + "\n"
}

fn schedule(violation: &Violation) -> String {
    let mut text = format!("producer: {}\n", violation.kind);
    for (number, step) in (1..).zip(&violation.steps) {
        text += &format!("  {number:>5}  {step}\n");
    }
    text + "\n"
}

fn producer_summary(report: &Report) -> String {
    let producer = &report.producer;
    let mut text = format!("Producer: classes from {}\n\n", producer.classes);
    text += "search                     states\n";
    for search in &producer.searches {
        text += &format!("{:<22} {:>10}\n", search.name, count(search.states));
    }
    let known = BTreeSet::from_iter(producer.violations.iter().filter_map(|it| it.known));
    if !known.is_empty() {
        text += "\nKnown defects of Kafka 4.4.0 that this producer has:\n";
        text.extend(known.iter().map(|name| format!("  {name}\n")));
    }
    text + "\n"
}

fn summary(report: &Report) -> String {
    let mut text = format!(
        "Coordinator: TransactionCoordinator from {}\n\n",
        report.classes
    );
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
    let mut explained = BTreeMap::<_, usize>::new();
    for explanation in report.differences.iter().flat_map(|it| &it.explained_by) {
        *explained.entry(explanation).or_default() += 1;
    }
    if !explained.is_empty() {
        text += "Rules that explain a sequence above; pass one as --rule to test it:\n";
        for (explanation, kinds) in explained {
            let kinds = several(kinds, "kind");
            text += &format!("  {} ({}): {kinds}\n", explanation.rule, explanation.source);
        }
        text += "\n";
    }
    for (setting, steps) in &report.rules {
        text += &format!(
            "{setting} changes {} of the model's steps.\n",
            count(*steps)
        );
    }
    text
}
