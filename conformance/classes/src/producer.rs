//! Collects the results of the search of Kafka's Java producer, which runs in `driver/producer/`.
//!
//! The search reads one line with the rule sets. Each line that it prints has tabs between its fields, of which the first says
//! what it is.

use std::io;

use itertools::Itertools;
use serde::Serialize;

use crate::kafka::Kafka;

/// The violations of Kafka 4.4.0, and their names in docs/results/kafka-violations.md. Each is reproduced on a broker.
const KNOWN: [(&str, &str); 4] = [
    (
        "beginTransaction throws IllegalStateException, after a TV1 batch failed and expired",
        "Stuck abort (defect 25)",
    ),
    (
        "a commit loses, repeats or reorders a record, after a TV1 batch failed and expired",
        "Reused sequence (defect 26)",
    ),
    (
        "no later transaction commits, after a TV1 batch failed and expired",
        "Reused sequence (defect 26)",
    ),
    (
        "sendOffsetsToTransaction never returns, after fencing",
        "Fenced offsets (not counted)",
    ),
];

#[derive(Default, Serialize)]
pub struct Producer {
    /// The jars or directories that the searched classes came from.
    pub classes: String,
    pub searches: Vec<Search>,
    pub violations: Vec<Violation>,
    pub is_complete: bool,
}

#[derive(Serialize)]
pub struct Search {
    pub name: String,
    pub states: u64,
}

/// One kind of violation, with the shortest run that the search has met.
#[derive(Serialize)]
pub struct Violation {
    pub kind: String,
    /// The defect of Kafka 4.4.0 that has this symptom.
    pub known: Option<&'static str>,
    pub steps: Vec<String>,
}

impl Producer {
    /// An error means that the results so far are incomplete.
    pub(crate) fn collect(&mut self, kafka: &Kafka) -> io::Result<()> {
        loop {
            match kafka.line()?.split('\t').collect_vec()[..] {
                ["classes", location] => location.clone_into(&mut self.classes),
                ["violation", kind, ref steps @ ..] => self.note(kind, steps),
                ["search", name, states, "true"] => self.searches.push(Search {
                    name: name.to_owned(),
                    states: states.parse().map_err(io::Error::other)?,
                }),
                ["search", name, states, _] => {
                    let reason = format!("`{name}` stopped at {states} states");
                    return Err(io::Error::other(reason));
                }
                ["done"] => {
                    self.is_complete = true;
                    return Ok(());
                }
                // It shows that the search is running.
                _ => {}
            }
        }
    }

    fn note(&mut self, kind: &str, steps: &[&str]) {
        let defect = KNOWN.iter().find(|(symptom, _)| *symptom == kind);
        let found = Violation {
            kind: kind.to_owned(),
            known: defect.map(|(_, name)| *name),
            steps: steps.iter().copied().map_into().collect(),
        };
        match self.violations.iter_mut().find(|other| other.kind == kind) {
            Some(other) if other.steps.len() > steps.len() => *other = found,
            Some(_) => {}
            None => self.violations.push(found),
        }
    }
}
