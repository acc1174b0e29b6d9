//! The history checker: a pure function of the events.

mod group;
mod log;
mod readers;
#[cfg(test)]
mod tests;
mod transactions;

use std::collections::BTreeMap;

use super::{Event, Property, Violation, What};
use log::Log;
pub(crate) use log::polled;
use transactions::Transactions;

/// Returns the violations in a history. The history must end with a read of every partition to its end, or the last commits are
/// reported as unseen.
#[must_use]
pub fn check(history: &[Event]) -> Vec<Violation> {
    let mut found = Vec::new();
    let mut log = Log::new(history, &mut found);
    let transactions = Transactions::new(history, &mut log, &mut found);
    transactions.check(&log, &mut found);
    readers::check(history, &log, &mut found);
    group::check(history, &transactions, &log, &mut found);
    identities(history, &mut found);
    leaderships(history, &mut found);
    found.sort_by_key(|it| it.property);
    found
}

fn identities(history: &[Event], found: &mut Vec<Violation>) {
    let mut given = BTreeMap::new();
    for event in history {
        let What::Init { producer_id, epoch } = event.what else {
            continue;
        };
        if let Some(before) = given.insert((producer_id, epoch), event.process) {
            let (first, second) = (name(before), name(event.process));
            found.push(Violation {
                property: Property::IdentityGivenTwice,
                description: format!(
                    "producer ID {producer_id} with epoch {epoch} was issued to both {first} and {second}"
                ),
            });
        }
    }
}

/// The leader epoch must increase with each start.
fn leaderships(history: &[Event], found: &mut Vec<Violation>) {
    let mut last = None;
    for event in history {
        let What::Start { leader_epoch } = event.what else {
            continue;
        };
        if let Some(before) = last.replace(leader_epoch).filter(|it| *it >= leader_epoch) {
            found.push(Violation {
                property: Property::LeaderEpochReused,
                description: format!("leader epoch {leader_epoch} follows leader epoch {before}"),
            });
        }
    }
}

/// Names a process in a message.
fn name(process: Option<u32>) -> String {
    process.map_or_else(
        || "an unknown process".to_owned(),
        |it| format!("process {it}"),
    )
}
