//! Extracts evidence from a recording: non-retriable errors, transactions left open, and what finally blocked the consumers.

mod faults;
mod open;
mod producer;
mod rejections;
mod transactions;

use super::incident::Incident;
use super::query::Query;
use crate::recording::Recording;
use faults::Faults;
use fencepost_conformance::recording::{Event, PartitionId};
use fencepost_model::exit::Failure;
use rejections::{errors, fatal_error, newest, rejections, word};
use std::collections::BTreeMap;
use std::path::Path;
use transactions::Transactions;

/// Returns the number of the last line if it is truncated.
pub(super) fn read(
    path: &Path,
    query: &mut Query,
    incident: &mut Incident,
) -> Result<Option<u64>, Failure> {
    let mut recording = Recording::open(path)?;
    let mut faults = Faults::default();
    let mut transactions = Transactions::default();
    let mut in_flight = BTreeMap::new();
    while let Some(event) = recording.next_event()? {
        match event {
            Event::Asked { exchange, request } => {
                let is_resent = faults.on_request(&request);
                let sending = transactions.on_request(&request, is_resent);
                in_flight.insert(exchange, (request, sending));
            }
            Event::Answered { exchange, answer } => {
                let Some((request, sending)) = in_flight.remove(&exchange) else {
                    transactions.on_read(&answer, None);
                    continue;
                };
                faults.on_response(&request, &answer);
                transactions.on_response(&request, &sending, &answer);
                let Some(word) = word(&request) else {
                    continue;
                };
                let rejected = rejections(&request, word, &answer, exchange);
                incident.refused.extend(rejected);
                for error in errors(&answer).into_iter().filter_map(fatal_error) {
                    query.add_rejection(format!("{word} answered {}", newest(word, error).name()));
                }
            }
            Event::Lost { exchange } => {
                if in_flight.remove(&exchange).is_some() {
                    faults.allow_all();
                }
            }
            Event::Shows { .. } | Event::Logged { .. } | Event::Appended { .. } => {}
        }
    }
    // A client that got no response may have given up, or retried on another broker.
    if in_flight.values().any(|(sent, _)| word(sent).is_some()) {
        faults.allow_all();
    }
    let late_write = transactions.finish(query, incident);
    query.seen = faults.constraints(late_write);
    Ok(recording.cut_off())
}

fn named((topic, partition): &PartitionId) -> String {
    format!("{topic}-{partition}")
}
