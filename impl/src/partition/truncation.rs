//! Log truncation, and recovery from stored state.

use thiserror::Error;

use super::producer_history::ProducerHistory;
use super::{AbortedIndex, Effect, Log, Partition, PartitionConfig, ProducerStates, Snapshot};
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::types::Offset;

/// The stored state of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Stored {
    /// The whole batches of the log, in order.
    pub batches: Vec<RecordBatch>,
    /// The latest snapshot at or below the high watermark, if there is one.
    pub snapshot: Option<Snapshot>,
    /// The transaction index.
    pub aborted: AbortedIndex,
    /// The high watermark that was last stored.
    pub high_watermark: Offset,
}

/// Why a log cannot be replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum RecoveryError {
    /// A batch begins below the end of the one before it, or is a control batch with a malformed record.
    #[error("the batch at offset {0} cannot be replayed")]
    Batch(Offset),
}

impl Partition {
    /// Recovers a replica, as a follower without a leader.
    ///
    /// A snapshot above the log end is ignored because it covers lost records (KAFKA-6683). One above the high watermark is
    /// ignored because it hides which markers are unreplicated, so the last stable offset would be too high.
    ///
    /// # Errors
    /// [`RecoveryError`]: the log is corrupt.
    pub fn recover(config: PartitionConfig, stored: Stored) -> Result<Self, RecoveryError> {
        let log_start = stored
            .batches
            .first()
            .map_or(Offset::ZERO, RecordBatch::base_offset);
        let log_end = stored
            .batches
            .last()
            .map_or(log_start, RecordBatch::next_offset);
        let high_watermark = stored.high_watermark.clamp(log_start, log_end);
        let mut partition = Self::new(config);
        partition.log = Log::starting_at(log_start);
        let replay_from = partition
            .restore(stored.snapshot, stored.aborted, high_watermark)
            .unwrap_or(log_start);
        for batch in stored.batches {
            let base = batch.base_offset();
            let followed = if batch.next_offset() <= replay_from {
                partition.log.append(batch)
            } else {
                partition.follow(batch).is_ok()
            };
            if !followed {
                return Err(RecoveryError::Batch(base));
            }
        }
        partition.replicated(high_watermark);
        partition.high_watermark = high_watermark;
        Ok(partition)
    }

    /// Restores producer state from a usable snapshot, and returns the offset at which replay starts.
    pub(super) fn restore(
        &mut self,
        snapshot: Option<Snapshot>,
        aborted: AbortedIndex,
        high_watermark: Offset,
    ) -> Option<Offset> {
        let snapshot = snapshot.filter(|snapshot| snapshot.offset <= high_watermark)?;
        self.producers = ProducerHistory::new(snapshot.producers);
        self.aborted = aborted;
        self.aborted.truncate(snapshot.offset);
        Some(snapshot.offset)
    }

    /// Whether [`super::Event::Truncate`] to this offset can run in memory. Truncating below the high watermark, after an
    /// unclean election, needs the whole log. Without it the event has no effect, and the caller truncates the segments and
    /// rebuilds the replica with [`super::Recovery`].
    #[must_use]
    pub fn can_truncate(&self, to: Offset) -> bool {
        to >= self.high_watermark || self.log.is_whole()
    }

    /// Rolls back a failed append and all later ones, but never below the high watermark.
    pub(super) fn append_failed(&mut self, from: Offset) -> Vec<Effect> {
        let to = from.max(self.high_watermark);
        if to >= self.log.end_offset() {
            return Vec::new();
        }
        self.truncate(to);
        let log_end = self.log.end_offset();
        let mut effects = vec![Effect::Truncate { to: log_end }];
        for (request, response) in self.waiting.take_beyond(log_end) {
            let response = response.rejected(ErrorCode::KafkaStorageError);
            effects.push(Effect::Reply {
                request,
                answer: response,
            });
        }
        effects
    }

    pub(super) fn truncate_follower(&mut self, to: Offset) -> Vec<Effect> {
        let is_cut = to < self.log.end_offset() && self.can_truncate(to);
        if self.leading().is_ok() || !is_cut {
            return Vec::new();
        }
        self.truncate(to);
        vec![Effect::Truncate {
            to: self.log.end_offset(),
        }]
    }

    /// Truncates the log and all derived state.
    pub(crate) fn truncate(&mut self, to: Offset) {
        self.log.truncate(to);
        let log_end = self.log.end_offset();
        if log_end < self.high_watermark {
            // Only after an unclean election. The versions begin at the high watermark, so the log is read again.
            self.high_watermark = log_end;
            self.producers = ProducerHistory::new(replayed(&self.log));
            self.unreplicated.clear();
        }
        self.producers.truncate(log_end);
        // A transaction whose marker was truncated is open again in `producers`.
        self.keep_unreplicated(|completed| completed.last_offset < log_end);
        self.aborted.truncate(log_end);
    }
}

fn replayed(log: &Log) -> ProducerStates {
    let mut states = ProducerStates::default();
    for batch in log.batches_from(log.start_offset()) {
        // Every batch was applied once when it was appended, so none is malformed.
        let _completed = states.apply(batch);
    }
    states
}
