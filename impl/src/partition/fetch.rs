//! Reads: first the bound, then the data below it, then the aborted transactions of exactly that data.
//!
//! The order matters: the bound is read once and first, so everything below it stays decided and replicated while the rest
//! is read (KAFKA-9807, KAFKA-5376).

use super::aborted_order::in_order_of_appearance;
use super::{AbortedTxn, Outline, Partition};
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::types::{IsolationLevel, Offset};

/// The batches of a fetch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FetchData {
    /// Whole batches, the first one holding the requested offset.
    pub batches: Vec<RecordBatch>,
    /// The offset after the last of them, or the requested offset when there is none.
    pub upper: Offset,
}

/// A fetch result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Fetched {
    /// The data.
    pub data: FetchData,
    /// For read_committed only: the aborted transactions that the data may hold records of, in the order in which they appear in it.
    pub aborted_transactions: Option<Vec<AbortedTxn>>,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The last stable offset, as it was when the bound was taken.
    pub last_stable_offset: Offset,
    /// The first offset of the log.
    pub log_start_offset: Offset,
}

impl Partition {
    /// The exclusive upper bound of a fetch.
    #[must_use]
    pub fn fetch_bound(&self, isolation: IsolationLevel) -> Offset {
        match isolation {
            IsolationLevel::ReadUncommitted => self.high_watermark(),
            IsolationLevel::ReadCommitted => self.last_stable_offset(),
        }
    }

    /// Whole batches from the one containing `from` up to `bound`, within `max_bytes`. The first is returned even if it is
    /// larger, so that a consumer always makes progress.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE outside the log. KAFKA_STORAGE_ERROR if [`Partition::forget`] has evicted the data; use
    /// [`Partition::read`] then.
    pub fn fetch_data(
        &self,
        from: Offset,
        bound: Offset,
        max_bytes: usize,
    ) -> Result<FetchData, ErrorCode> {
        if from < self.log.start_offset() || from > self.log.end_offset() {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if from < self.log.held_from() {
            return Err(ErrorCode::KafkaStorageError);
        }
        let mut data = FetchData {
            batches: Vec::new(),
            upper: from,
        };
        let mut bytes = 0_usize;
        let below = self
            .log
            .batches_from(from)
            .take_while(|batch| batch.next_offset() <= bound);
        for batch in below {
            bytes = bytes.saturating_add(batch.bytes().len());
            if bytes > max_bytes && !data.batches.is_empty() {
                break;
            }
            data.upper = batch.next_offset();
            data.batches.push(batch.clone());
        }
        Ok(data)
    }

    /// The aborted transactions that may have records in `from..upper`, where `upper` is the end of the data, not of
    /// the log.
    #[must_use]
    pub fn fetch_aborted(&self, from: Offset, upper: Offset) -> Vec<AbortedTxn> {
        self.aborted.collect(from, upper)
    }

    /// Bound, data and aborted transactions in one.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER on a follower, and those of [`Self::fetch_data`].
    pub fn fetch(
        &self,
        from: Offset,
        isolation: IsolationLevel,
        max_bytes: usize,
    ) -> Result<Fetched, ErrorCode> {
        self.leading()?;
        let bound = self.fetch_bound(isolation);
        let data = self.fetch_data(from, bound, max_bytes)?;
        Ok(self.fetched(from, isolation, data))
    }

    /// The fetch result for this data.
    pub(super) fn fetched(
        &self,
        from: Offset,
        isolation: IsolationLevel,
        data: FetchData,
    ) -> Fetched {
        self.fetched_with_unread(from, isolation, data, &[])
    }

    /// The fetch result for this data, whose `unread` batches the caller sends from their file.
    pub(super) fn fetched_with_unread(
        &self,
        from: Offset,
        isolation: IsolationLevel,
        data: FetchData,
        unread: &[Outline],
    ) -> Fetched {
        let aborted_transactions = match isolation {
            IsolationLevel::ReadUncommitted => None,
            IsolationLevel::ReadCommitted => {
                let aborted = self.fetch_aborted(from, data.upper);
                let batches = data.batches.iter().map(Outline::of);
                let batches = batches.chain(unread.iter().copied());
                Some(in_order_of_appearance(aborted, batches))
            }
        };
        Fetched {
            data,
            aborted_transactions,
            high_watermark: self.high_watermark(),
            last_stable_offset: self.last_stable_offset(),
            log_start_offset: self.log.start_offset(),
        }
    }
}
