//! The result of a comparison, with its differences grouped by kind.

use std::collections::BTreeMap;

use itertools::Itertools;
use serde::Serialize;

use crate::producer::Producer;

#[derive(Default, Serialize)]
pub struct Report {
    /// The jar or directory that `TransactionCoordinator` came from.
    pub classes: String,
    pub searches: Vec<Search>,
    /// How many compared steps each rule setting changes in the model.
    pub rules: BTreeMap<String, u64>,
    /// Shortest first.
    pub differences: Vec<Difference>,
    /// Why the absence of differences would not show a match.
    pub inconclusive: Vec<String>,
    pub not_compared: Vec<String>,
    pub producer: Producer,
}

#[derive(Default, Serialize)]
pub struct Search {
    pub name: &'static str,
    pub states: u64,
    pub steps: u64,
    pub differing_steps: u64,
}

/// One kind of difference, with its shortest sequence.
#[derive(Default, Serialize)]
pub struct Difference {
    pub kind: String,
    pub steps: u64,
    pub inputs: Vec<String>,
    /// The outputs of the last input.
    pub model: Vec<String>,
    pub kafka: Vec<String>,
    pub exception: Option<String>,
    /// Each of these rules makes the model agree with Kafka in this sequence.
    pub explained_by: Vec<Explanation>,
}

/// A rule under which the model behaves like Kafka.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Explanation {
    /// The rule and its value, in the syntax of `--rule`.
    pub rule: String,
    /// Its KIPs and Kafka issues.
    pub source: &'static str,
}

/// Fields whose difference leaves both sides in step. Older releases lack them, which would otherwise hide everything else.
const DETAILS: [&str; 5] = ["previous_id", "next_id", "version", "format", "acks"];

/// The kinds of difference between two outputs of an input, and whether later steps can still be compared.
pub(crate) fn classify(verb: &str, model: &str, kafka: &str) -> (Vec<String>, bool) {
    let (mut kinds, mut aspects, mut is_in_step) = (Vec::new(), Vec::new(), true);
    for subject in ["response", "record", "marker", "state", "thread"] {
        let items = [model, kafka].map(|output| {
            output
                .split(';')
                .filter(|item| item.starts_with(subject))
                .collect_vec()
        });
        let [expected, actual] = items.each_ref().map(|items| match items.is_empty() {
            true => "absent".to_owned(),
            false => items
                .iter()
                .filter_map(|item| item.split(' ').nth(1))
                .join("+"),
        });
        let known = aspects.len();
        if expected != actual {
            aspects.push(match subject {
                "response" => format!("response {actual} instead of {expected}"),
                "thread" => format!("a thread {}", actual.trim_end_matches(':')),
                _ if items[0].len() < items[1].len() => format!("extra {subject}"),
                _ if items[0].len() > items[1].len() => format!("missing {subject}"),
                _ => format!("different {subject}"),
            });
        } else {
            let [expected, actual] =
                items.map(|items| items.into_iter().flat_map(|item| item.split(' ')));
            for pair in expected.zip_longest(actual) {
                let (expected, actual) = pair.or("producer=", "producer=");
                let is_same_id = expected.split('/').next() == actual.split('/').next();
                match expected.split('=').next().filter(|_| expected != actual) {
                    None => {}
                    Some(field) if DETAILS.contains(&field) => {
                        kinds.push(format!("different {field} in a {subject}"))
                    }
                    Some("producer") if is_same_id => {
                        aspects.push(format!("different epoch in the {subject}"))
                    }
                    Some(field) => aspects.push(format!("different {field} in the {subject}")),
                }
            }
        }
        is_in_step &= matches!(subject, "response" | "thread") || aspects.len() == known;
    }
    if !aspects.is_empty() {
        kinds.push(format!("{verb}: {}", aspects.iter().unique().join(", ")));
    }
    (kinds.into_iter().unique().collect(), is_in_step)
}
