//! A scenario as a file.

use super::clauses::{reader_line, script, started};
use crate::protocol::fault::Budgets;
use crate::protocol::types::ProducerIndex;
use crate::rules::Client;
use crate::scenario::{Entry, Granularity, RuleSet, Scenario};
use crate::syntax::request_word;
use std::fmt::{self, Write};

impl Entry {
    /// The whole scenario as a file, which parses back to the same scenario.
    pub fn file(&self) -> String {
        let mut text = String::new();
        // Writing to a `String` cannot fail.
        let _ = self.write(&mut text);
        text
    }

    fn write(&self, text: &mut String) -> fmt::Result {
        // The rule set that adds nothing to it.
        let scenario = self.scenario(RuleSet::Tv2);
        writeln!(text, "scenario: {}", self.name)?;
        writeln!(text, "says: {}", self.description.replace(';', ","))?;
        let sets: Vec<_> = self
            .runs
            .iter()
            .map(|(set, _)| self.rules_name(*set))
            .collect();
        writeln!(text, "rules: {}", sets.join(", "))?;
        for (set, _) in &self.runs {
            let broken = Vec::from_iter(self.known_violations(*set).iter().map(|id| id.name()));
            if !broken.is_empty() {
                writeln!(text, "breaks: {} {}", set.name(), broken.join(" "))?;
            }
        }
        writeln!(text)?;
        let producers = self.producers;
        for (producer, workload) in (0..).map(ProducerIndex).zip(&scenario.workloads) {
            let client = producers.clients.of(producer);
            writeln!(text, "{producer}: {}", script(workload, client))?;
        }
        body(text, &scenario)?;
        if scenario.blocking && producers.clients.include(Client::Librdkafka) {
            writeln!(text, "retriable: held")?;
        }
        let implied = [
            (!scenario.verification, "verification", "off"),
            (
                producers.sender_pauses && !self.is_fixed(),
                "client.end_waits_for_registration",
                "off",
            ),
            (producers.has_no_late_writes, "assume.no_late_write", "on"),
        ];
        for (is_implied, key, value) in implied {
            if is_implied && self.settings().iter().all(|it| it.rule.key != key) {
                writeln!(text, "rule: {key}={value}")?;
            }
        }
        for setting in self.settings() {
            writeln!(text, "rule: {setting}")?;
        }
        let mut invariants = scenario.invariants.iter();
        invariants.try_for_each(|it| writeln!(text, "invariant: {it}"))
    }
}

fn body(text: &mut String, scenario: &Scenario) -> fmt::Result {
    let plain = Scenario::plain(scenario.workloads.clone(), 1);
    writeln!(text, "partitions: {}", scenario.partitions)?;
    writeln!(text, "brokers: {}", scenario.brokers)?;
    if scenario.ids != plain.ids {
        writeln!(text, "ids: {}", scenario.ids)?;
    }
    if scenario.offsets != plain.offsets {
        writeln!(
            text,
            "group: {}",
            if scenario.offsets { "yes" } else { "no" }
        )?;
    }
    for subscription in scenario.consumers.iter().filter(|it| it.member.is_none()) {
        writeln!(text, "reader: {}", reader_line(subscription))?;
    }
    if let Some(start) = started(scenario.seed) {
        writeln!(text, "start: {start}")?;
    }
    if scenario.budgets != Budgets::default() {
        writeln!(text, "faults: {}", scenario.budgets)?;
    }
    if let Some(only) = scenario.resend_only {
        writeln!(text, "resend: {}", request_word(only))?;
    }
    let clauses = [
        (scenario.granularity == Granularity::E2, "answers: at once"),
        (!scenario.blocking, "retriable: sent"),
        (!scenario.prune, "unawaited: kept"),
        (scenario.pace.replica_behind, "replication: in steps"),
        (scenario.pace.apply_lag, "application: in steps"),
        (scenario.follower, "follower: yes"),
        (scenario.stale_routing, "routing: stale"),
    ];
    let clauses = clauses.iter().filter(|(is_so, _)| *is_so);
    clauses
        .clone()
        .try_for_each(|(_, line)| writeln!(text, "{line}"))
}

#[cfg(test)]
mod tests {
    use crate::scenario::{CATALOGUE, named};

    #[test]
    fn every_scenario_round_trips_as_a_file_and_as_one_line() {
        for entry in CATALOGUE.iter() {
            let file = entry.file();
            for text in [file.clone(), file.trim().replace('\n', ";")] {
                let read = named(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
                assert_eq!(read.runs, entry.runs, "{file}");
                for (set, _) in &entry.runs {
                    let description = entry.description.replace(';', ",");
                    let expected = super::Scenario {
                        description,
                        ..entry.scenario(*set)
                    };
                    assert_eq!(read.scenario(*set), expected, "{file}");
                    assert_eq!(
                        read.protocol_rules(*set),
                        entry.protocol_rules(*set),
                        "{file}"
                    );
                    assert_eq!(read.known_violations(*set), entry.known_violations(*set));
                }
            }
        }
    }
}
