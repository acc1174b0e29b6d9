//! Reads from a log whose older batches are in segments. The partition selects the range, and the caller performs the I/O.

use super::{FetchData, Fetched, Outline, Partition};
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::types::{IsolationLevel, LeaderEpoch, Offset};

/// The location of fetched data.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Read {
    /// In memory.
    Held(Fetched),
    /// In segments: read the range and pass it to [`Partition::read_stored`].
    Stored(StoredRange),
}

/// A range of the log that is to be read from segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StoredRange {
    from: Offset,
    below: Offset,
    max_bytes: usize,
    isolation: IsolationLevel,
    last_stable_offset: Offset,
    leader_epoch: LeaderEpoch,
    compactions: u64,
}

impl StoredRange {
    /// The fetch offset. Reading starts at the batch containing it, or the next one after a compaction gap.
    #[must_use]
    pub fn from(&self) -> Offset {
        self.from
    }

    /// Only batches that end at or before it may be read, whatever the segments hold by then.
    #[must_use]
    pub fn below(&self) -> Offset {
        self.below
    }

    /// The byte limit, which the first batch may exceed.
    #[must_use]
    pub fn max_bytes(&self) -> usize {
        self.max_bytes
    }
}

impl Partition {
    /// As [`Self::fetch`], for a partition that has evicted batches.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER on a follower, OFFSET_OUT_OF_RANGE outside the log.
    pub fn read(
        &self,
        from: Offset,
        isolation: IsolationLevel,
        max_bytes: usize,
    ) -> Result<Read, ErrorCode> {
        let leader_epoch = self.leading()?;
        let held_from = self.log.held_from();
        if !(self.log.start_offset()..held_from).contains(&from) {
            return self.fetch(from, isolation, max_bytes).map(Read::Held);
        }
        let bound = self.fetch_bound(isolation);
        if from >= bound {
            let nothing = FetchData {
                batches: Vec::new(),
                upper: from,
            };
            return Ok(Read::Held(self.fetched(from, isolation, nothing)));
        }
        Ok(Read::Stored(StoredRange {
            from,
            below: bound.min(held_from),
            max_bytes,
            isolation,
            last_stable_offset: self.last_stable_offset(),
            leader_epoch,
            compactions: self.compactions,
        }))
    }

    /// Completes a fetch with `batches` from the segments. If compaction emptied the range, the fetch continues after it.
    /// If compaction ran during the read, the range must be read again.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER when the leadership has changed meanwhile. OFFSET_OUT_OF_RANGE when the log start has
    /// passed the offset: which transactions were aborted there is no longer known.
    pub fn read_stored(
        &self,
        range: &StoredRange,
        batches: Vec<RecordBatch>,
    ) -> Result<Read, ErrorCode> {
        self.complete_read(range, batches, &[])
    }

    /// Completes a fetch with batches that the caller sends from their segment without reading them. They belong to the result
    /// only if its data ends where they do. It does not if compaction ran since they were selected.
    ///
    /// # Errors
    /// Those of [`Self::read_stored`].
    pub fn read_outlined(
        &self,
        range: &StoredRange,
        unread: &[Outline],
    ) -> Result<Read, ErrorCode> {
        self.complete_read(range, Vec::new(), unread)
    }

    fn complete_read(
        &self,
        range: &StoredRange,
        batches: Vec<RecordBatch>,
        unread: &[Outline],
    ) -> Result<Read, ErrorCode> {
        if self.leading()? != range.leader_epoch {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        if range.from < self.log.start_offset() {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if range.compactions != self.compactions {
            // These may hold records of aborted transactions that have since left the index.
            return self.read(range.from, range.isolation, range.max_bytes);
        }
        let Some(last) = batches.last().map(Outline::of).or(unread.last().copied()) else {
            return self.read(range.below, range.isolation, range.max_bytes);
        };
        let upper = last.next_offset();
        let data = FetchData { batches, upper };
        let fetched = self.fetched_with_unread(range.from, range.isolation, data, unread);
        Ok(Read::Held(Fetched {
            last_stable_offset: range.last_stable_offset,
            ..fetched
        }))
    }
}
