//! Logs that a checkpoint leaves out, because they cannot be written or because the step is full.
//!
//! Their changes stay in the journal, and the checkpoint records the earliest position that any of them needs. Replay skips
//! the batches that other logs already have in segments.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::journal::{Position, Start};
use crate::metadata::PartitionId;

/// The logs that one checkpoint leaves out, each with the journal position that it needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lagging {
    /// Writing them failed.
    pub(crate) stuck: BTreeMap<PartitionId, Start>,
    /// They wait for a later step.
    pub(crate) deferred: BTreeMap<PartitionId, Start>,
    pub(crate) deferred_bytes: usize,
}

/// A dirty log that may be deferred.
pub(crate) struct Candidate {
    pub(crate) at: PartitionId,
    pub(crate) needs: Start,
    pub(crate) bytes: usize,
}

impl Lagging {
    /// Defers all but `limit` candidates. A quarter of the step goes to the largest backlogs, which frees memory, and the
    /// rest to the oldest, which frees the journal.
    pub(crate) fn deferring(mut candidates: Vec<Candidate>, limit: usize) -> Self {
        if candidates.len() <= limit {
            return Self::default();
        }
        candidates.sort_by_key(|it| Reverse(it.bytes));
        candidates[limit / 4..].sort_by_key(|it| it.needs.applied);
        let deferred = &candidates[limit..];
        Self {
            stuck: BTreeMap::new(),
            deferred: deferred.iter().map(|it| (it.at, it.needs)).collect(),
            deferred_bytes: deferred.iter().map(|it| it.bytes).sum(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.stuck.is_empty() && self.deferred.is_empty()
    }

    pub(crate) fn get(&self, at: PartitionId) -> Option<Start> {
        self.stuck.get(&at).or(self.deferred.get(&at)).copied()
    }

    /// Where replay must start, if all other logs are stored up to `others`.
    pub(crate) fn needed_from(&self, others: Start) -> Start {
        let starts = self.stuck.values().chain(self.deferred.values());
        starts
            .copied()
            .min_by_key(|start| start.applied)
            .unwrap_or(others)
    }

    pub(crate) fn has_deferred_before(&self, position: Position) -> bool {
        self.deferred.values().any(|start| start.applied < position)
    }
}
