//! Checks the offsets that the group commits in transactions: each record is processed exactly once.

use std::collections::{BTreeMap, BTreeSet};

use super::log::Log;
use super::name;
use super::transactions::{Transaction, Transactions};
use crate::history::{Event, Key, Kind, Property, Violation, What};

pub(super) fn check(
    history: &[Event],
    transactions: &Transactions<'_>,
    log: &Log,
    found: &mut Vec<Violation>,
) {
    let committed = transactions.all.iter();
    let committed = committed.filter(|it| it.is_committed && !it.txn.offsets.is_empty());
    let committed: Vec<&Transaction<'_>> = committed.collect();
    processed(&committed, log, found);
    for (index, later) in committed.iter().enumerate() {
        let earlier = &committed[..index];
        let who = name(later.process);
        went_back(&later.txn.offsets, later.began, earlier, &who, found);
    }
    let mut invoked: BTreeMap<Option<u32>, usize> = BTreeMap::new();
    // The committed offsets that clients have observed, by history index.
    let mut acknowledged: Vec<(usize, BTreeMap<Key, i64>)> = Vec::new();
    for (index, event) in history.iter().enumerate() {
        let What::Assign {
            offsets,
            is_committed: true,
        } = &event.what
        else {
            continue;
        };
        if event.kind == Kind::Invoke {
            invoked.insert(event.process, index);
        } else if let Some(began) = invoked.remove(&event.process) {
            let who = name(event.process);
            went_back(offsets, began, &committed, &who, found);
            nobody_has(offsets, &committed, &who, found);
            let before = acknowledged.partition_point(|(ended, _)| *ended < began);
            let furthest = before.checked_sub(1).map(|it| &acknowledged[it].1);
            for (key, offset) in offsets {
                let earlier = furthest.and_then(|it| it.get(key));
                if let Some(earlier) = earlier.filter(|it| *it > offset) {
                    found.push(Violation {
                        property: Property::OffsetWentBack,
                        description: format!(
                            "OffsetFetch returned {earlier} for {key}, and later {offset} to {who}"
                        ),
                    });
                }
            }
            let mut furthest = acknowledged
                .last()
                .map_or_else(BTreeMap::new, |it| it.1.clone());
            for (key, offset) in offsets {
                let known = furthest.entry(key.clone()).or_insert(*offset);
                *known = (*known).max(*offset);
            }
            acknowledged.push((index, furthest));
        }
    }
}

/// Every committed record below the group's offsets was processed by one committed transaction.
fn processed(committed: &[&Transaction<'_>], log: &Log, found: &mut Vec<Violation>) {
    let mut done: BTreeMap<&Key, BTreeSet<i64>> = BTreeMap::new();
    let mut ends: BTreeMap<&Key, i64> = BTreeMap::new();
    for transaction in committed {
        for (key, records) in &transaction.txn.polled {
            for (offset, value) in records {
                if !done.entry(key).or_default().insert(*offset) {
                    found.push(Violation {
                        property: Property::Duplicate,
                        description: format!(
                            "record {value} at offset {offset} of {key} was processed again by {}",
                            name(transaction.process)
                        ),
                    });
                }
            }
        }
        for (key, offset) in &transaction.txn.offsets {
            let end = ends.entry(key).or_default();
            *end = (*end).max(*offset);
        }
    }
    for (key, end) in ends {
        let done = done.remove(key).unwrap_or_default();
        let committed = log.committed.get(key).into_iter();
        let committed = committed.flat_map(|it| it.range(..end));
        for offset in committed.filter(|it| !done.contains(it)) {
            found.push(Violation {
                property: Property::LostWrite,
                description: format!(
                    "offset {offset} of {key} was never processed, but the committed offset is {end}"
                ),
            });
        }
    }
}

/// Offsets must not be lower than those committed before their fetch or commit began.
fn went_back(
    offsets: &BTreeMap<Key, i64>,
    began: usize,
    committed: &[&Transaction<'_>],
    who: &str,
    found: &mut Vec<Violation>,
) {
    let before = committed.iter();
    let before = before.filter(|it| it.ended.is_some_and(|ended| ended < began));
    for (key, offset) in offsets {
        let earlier = before.clone().filter_map(|it| it.txn.offsets.get(key));
        if let Some(earlier) = earlier.max().filter(|it| *it > offset) {
            found.push(Violation {
                property: Property::OffsetWentBack,
                description: format!(
                    "{who} used offset {offset} of {key} after {earlier} was committed"
                ),
            });
        }
    }
}

/// A group must resume from an offset of a committed transaction, or from the beginning.
fn nobody_has(
    offsets: &BTreeMap<Key, i64>,
    committed: &[&Transaction<'_>],
    who: &str,
    found: &mut Vec<Violation>,
) {
    for (key, offset) in offsets.iter().filter(|(_, offset)| **offset > 0) {
        let has = |it: &&Transaction<'_>| it.txn.offsets.get(key) == Some(offset);
        if !committed.iter().any(has) {
            found.push(Violation {
                property: Property::AbortedRead,
                description: format!(
                    "{who} resumed at offset {offset} of {key}, which no transaction committed"
                ),
            });
        }
    }
}
