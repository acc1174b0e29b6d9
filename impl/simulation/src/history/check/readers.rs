//! Checks the sequence of records that each consumer received.

use std::collections::BTreeMap;

use super::log::{Log, polled};
use super::name;
use crate::history::{Event, Key, Kind, Property, Violation, What};

/// A consumer must move forward and must not skip a committed record.
pub(super) fn check(history: &[Event], log: &Log, found: &mut Vec<Violation>) {
    let mut positions: BTreeMap<(Option<u32>, &Key), i64> = BTreeMap::new();
    for event in history {
        if let What::Assign { offsets, .. } = &event.what
            && event.kind == Kind::Ok
        {
            positions.retain(|(process, _), _| *process != event.process);
            let begins = offsets.iter();
            positions.extend(begins.map(|(key, offset)| ((event.process, key), *offset)));
        }
        for (key, records) in polled(event).into_iter().flatten() {
            let position = positions.entry((event.process, key)).or_insert(0);
            for (offset, value) in records {
                let who = name(event.process);
                if *offset < *position {
                    found.push(Violation {
                        property: Property::Reordered,
                        description: format!(
                            "{who} was at offset {position} of {key} and consumed record {value} at {offset}"
                        ),
                    });
                    continue;
                }
                let committed = log.committed.get(key);
                let passed = committed.and_then(|it| it.range(*position..*offset).next());
                if let Some(passed) = passed {
                    found.push(Violation {
                        property: Property::LostWrite,
                        description: format!(
                            "{who} was at offset {position} of {key} and consumed record {value} at {offset}, \
                             skipping the committed record at {passed}"
                        ),
                    });
                }
                *position = offset + 1;
            }
        }
    }
}
