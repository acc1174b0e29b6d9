//! Checkpoints, recovery and eviction for a replica whose batches are stored in segments.

use super::{AbortedIndex, Log, Partition, PartitionConfig, RecoveryError, Snapshot};
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::types::Offset;

/// The state that lets a replica recover without reading all of its segments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Checkpoint {
    /// The first offset of the log, wherever the first segment begins.
    pub log_start_offset: Offset,
    /// The log end offset, even if the last batch has been removed.
    pub log_end_offset: Offset,
    /// The high watermark. With one replica, it covers everything durable.
    pub high_watermark: Offset,
    /// The latest snapshot at or below the high watermark, if there is one.
    pub snapshot: Option<Snapshot>,
    /// The transaction index: the entries of every segment.
    pub aborted: AbortedIndex,
}

/// Replays the log after the last snapshot, in chunks of any size. Batches below the high watermark are not kept in memory.
#[derive(Clone, Debug)]
pub struct Recovery {
    partition: Partition,
    replay_from: Offset,
    log_end: Offset,
    high_watermark: Offset,
}

impl Recovery {
    /// Starts from a checkpoint. As in [`Partition::recover`], a snapshot above the high watermark is ignored.
    #[must_use]
    pub fn begin(config: PartitionConfig, stored: Checkpoint) -> Self {
        let log_start = stored.log_start_offset;
        let log_end = stored.log_end_offset.max(log_start);
        let high_watermark = stored.high_watermark.clamp(log_start, log_end);
        let mut partition = Partition::new(config);
        let replay_from = partition
            .restore(stored.snapshot, stored.aborted, high_watermark)
            .unwrap_or(log_start);
        partition.log = Log::in_segments(log_start, replay_from);
        Self {
            partition,
            replay_from,
            log_end,
            high_watermark: stored.high_watermark,
        }
    }

    /// The offset at which replay starts. It may be below the log start offset, because records that DeleteRecords removed
    /// may include a marker.
    #[must_use]
    pub fn replay_from(&self) -> Offset {
        self.replay_from
    }

    /// Replays the next batches, skipping those that end before [`Self::replay_from`].
    ///
    /// # Errors
    /// [`RecoveryError`] if the log is corrupt. The recovery cannot continue.
    pub fn replay(
        &mut self,
        batches: impl IntoIterator<Item = RecordBatch>,
    ) -> Result<(), RecoveryError> {
        for batch in batches {
            if batch.next_offset() <= self.replay_from {
                continue;
            }
            let base = batch.base_offset();
            if self.partition.follow(batch).is_err() {
                return Err(RecoveryError::Batch(base));
            }
            self.partition.replicated(self.high_watermark);
            self.partition.log.forget(self.partition.high_watermark);
        }
        Ok(())
    }

    /// The replica, as a follower without a leader.
    #[must_use]
    pub fn finish(self) -> Partition {
        let mut partition = self.partition;
        partition.log.extend_to(self.log_end);
        let log_end = partition.log.end_offset();
        let log_start = partition.log.start_offset();
        partition.replicated(self.high_watermark);
        partition.high_watermark = self.high_watermark.clamp(log_start, log_end);
        partition.log.forget(partition.high_watermark);
        partition.aborted.forget(log_start);
        partition
    }
}

impl Partition {
    /// The checkpoint at the high watermark. Later state is excluded, because it may be truncated.
    #[must_use]
    pub fn checkpoint(&self) -> Checkpoint {
        let snapshot = Snapshot {
            offset: self.replicated_end(),
            producers: self.producers.replicated(),
        };
        Checkpoint {
            log_start_offset: self.log.start_offset(),
            log_end_offset: self.high_watermark,
            high_watermark: self.high_watermark,
            aborted: self.aborted.of_segment(Offset::ZERO, snapshot.offset),
            snapshot: Some(snapshot),
        }
    }

    /// Evicts the batches that end at or before `below`, after which [`Partition::read`] refers to the segments. Batches
    /// above the high watermark stay, because they may be truncated.
    pub fn forget(&mut self, below: Offset) {
        self.log.forget(below.min(self.high_watermark));
    }

    /// Removes aborted transactions, by marker offset, whose last records compaction has deleted. Their markers may be
    /// deleted too, and a consumer that is sent an aborted transaction skips its producer's records until it sees the
    /// marker.
    ///
    /// Call this before passing batches from the compacted segments to [`Self::read_stored`].
    pub fn forget_aborted(&mut self, markers: &[Offset]) {
        let Some(below) = markers.iter().max().and_then(|last| last.plus(1)) else {
            return;
        };
        // The records may still be cached.
        self.forget(below);
        let held_from = self.log.held_from();
        for marker in markers.iter().filter(|it| **it < held_from) {
            self.aborted.remove(*marker);
        }
        self.compactions += 1;
    }

    /// Advances the log start offset for DeleteRecords or retention, and returns it. It never decreases, and producer state
    /// is retained.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE above the high watermark: what is not replicated cannot be deleted.
    pub fn advance_log_start(&mut self, to: Offset) -> Result<Offset, ErrorCode> {
        if to > self.high_watermark {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        self.log.advance_start(to);
        self.aborted.forget(self.log.start_offset());
        Ok(self.log.start_offset())
    }

    /// The end of the last batch that is replicated as a whole.
    fn replicated_end(&self) -> Offset {
        let after = self.log.batches_from(self.high_watermark).next();
        after.map_or(self.high_watermark, |batch| {
            batch.base_offset().min(self.high_watermark)
        })
    }
}
