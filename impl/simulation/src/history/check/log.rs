//! The partitions' logs, reconstructed from what consumers read.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{Event, Key, Kind, Polled, Property, Value, Violation, What};

/// The records that consumers read, and the committed offsets.
#[derive(Debug, Default)]
pub(super) struct Log {
    seen: BTreeMap<Key, BTreeMap<i64, Value>>,
    /// The partition and offset at which each value was first read.
    places: BTreeMap<Value, (Key, i64)>,
    /// The offsets of committed records.
    pub(super) committed: BTreeMap<Key, BTreeSet<i64>>,
}

/// The records polled in an event. Both events of a transaction list them, so only the invocation counts.
pub(crate) fn polled(event: &Event) -> Option<&Polled> {
    match &event.what {
        What::Poll(polled) => Some(polled),
        What::Txn(txn) if event.kind == Kind::Invoke => Some(&txn.polled),
        What::Txn(_)
        | What::Assign { .. }
        | What::Init { .. }
        | What::Crash
        | What::Start { .. }
        | What::Fault(_) => None,
    }
}

impl Log {
    pub(super) fn new(history: &[Event], found: &mut Vec<Violation>) -> Self {
        let mut log = Self::default();
        for (key, records) in history.iter().filter_map(polled).flatten() {
            for (offset, value) in records {
                log.see(key, *offset, *value, found);
            }
        }
        log
    }

    fn see(&mut self, key: &Key, offset: i64, value: Value, found: &mut Vec<Violation>) {
        let before = self.seen.entry(key.clone()).or_default();
        let before = *before.entry(offset).or_insert(value);
        if before != value {
            found.push(Violation {
                property: Property::InconsistentOffset,
                description: format!(
                    "offset {offset} of {key} held record {before}, and later record {value}"
                ),
            });
        }
        let place = (key.clone(), offset);
        let first = self.places.entry(value).or_insert_with(|| place.clone());
        if *first != place {
            let (other, at) = first.clone();
            found.push(Violation {
                property: Property::Duplicate,
                description: format!(
                    "record {value} is at both offset {at} of {other} and offset {offset} of {key}"
                ),
            });
        }
    }

    /// The value that consumers read at an offset.
    pub(super) fn at(&self, key: &Key, offset: i64) -> Option<Value> {
        self.seen.get(key)?.get(&offset).copied()
    }

    /// Whether any consumer read this value.
    pub(super) fn has(&self, value: Value) -> bool {
        self.places.contains_key(&value)
    }

    /// Every value that a consumer read.
    pub(super) fn values(&self) -> impl Iterator<Item = (Value, &(Key, i64))> {
        self.places.iter().map(|(value, place)| (*value, place))
    }

    /// Whether any consumer read a record past this offset.
    pub(super) fn continues_after(&self, key: &Key, offset: i64) -> bool {
        let last = self.seen.get(key).and_then(BTreeMap::last_key_value);
        last.is_some_and(|(last, _)| *last > offset)
    }
}
