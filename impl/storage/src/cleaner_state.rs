//! The log cleaner's state between runs.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use fencepost::types::Timestamp;

use crate::failure::Failure;
use crate::metadata::PartitionId;
use crate::segments::Compaction;

#[derive(Debug)]
pub(crate) struct CleanerState {
    /// `log.cleaner.dedupe.buffer.size`.
    pub(crate) key_bytes: usize,
    /// Failures that have been reported.
    pub(crate) failures: BTreeMap<PartitionId, Failure>,
    pub(crate) throttle: Throttle,
    /// The round that the throttle has interrupted.
    pub(crate) paused: Option<Round>,
}

impl Default for CleanerState {
    fn default() -> Self {
        Self {
            key_bytes: 128 << 20,
            failures: BTreeMap::new(),
            throttle: Throttle::new(f64::MAX),
            paused: None,
        }
    }
}

/// One visit to every log.
#[derive(Debug)]
pub(crate) struct Round {
    pub(crate) waiting: VecDeque<PartitionId>,
    /// These advance together and share their checkpoints.
    pub(crate) passes: Vec<Pass>,
}

/// A compaction in progress.
pub(crate) struct Pass {
    pub(crate) at: PartitionId,
    /// The number of truncations at its start. Another one invalidates the offset map.
    pub(crate) cuts: u64,
    pub(crate) compaction: Compaction,
}

impl fmt::Debug for Pass {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.at.fmt(out)
    }
}

/// `log.cleaner.io.max.bytes.per.second`, averaged over runs: sleeping instead would delay checkpoints.
#[derive(Debug)]
pub(crate) struct Throttle {
    bytes_per_second: f64,
    credit: f64,
    last_run: Option<Timestamp>,
}

impl Throttle {
    pub(crate) fn new(bytes_per_second: f64) -> Self {
        Self {
            bytes_per_second,
            credit: 0.0,
            last_run: None,
        }
    }

    /// Starts a run. Debt carries over, and unused credit does not.
    pub(crate) fn refill(&mut self, now: Timestamp) {
        let elapsed_ms = self
            .last_run
            .replace(now)
            .map_or(0, |last| now.millis_since(last));
        self.credit =
            self.credit.min(0.0) + self.bytes_per_second / 1000.0 * elapsed_ms.max(1) as f64;
    }

    pub(crate) fn charge(&mut self, bytes: u64) {
        self.credit -= bytes as f64;
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.credit < 0.0
    }
}
