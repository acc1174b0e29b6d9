//! The times of offset commits under a running clock. An offset's retention starts at its append, not at its marker.

use crate::actors::running_clock::RunningClock;
use fencepost::group::{CommittedOffset, Output};
use fencepost::types::{Offset, Timestamp};
use std::collections::BTreeMap;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Timeline {
    pub(super) clock: RunningClock,
    /// When each batch of a transaction was appended, by its offset in the log.
    appended: BTreeMap<Offset, Timestamp>,
}

impl Timeline {
    pub(super) fn new() -> Self {
        Self {
            clock: RunningClock::start(),
            appended: BTreeMap::new(),
        }
    }

    pub(super) fn observe(&mut self, effects: &[Output]) {
        for effect in effects {
            if let Output::Append(batch) = effect {
                self.appended.insert(batch.base_offset(), self.clock.now());
            }
        }
    }

    /// `None` for an offset that the harness has committed again, at the fixed time.
    pub(super) fn commit_time(&self, offset: &CommittedOffset) -> Option<Timestamp> {
        self.appended.get(&offset.record_offset).copied()
    }
}
