//! Tells a retry from a different batch that has the same sequence numbers.
//!
//! A client reuses sequence numbers if it wrongly takes a batch for unwritten, or has a bug. Kafka acknowledges the second batch as a
//! duplicate, so its records are lost without an error.

use super::{Event, Partition};
use crate::batch::{Decompress, HEADER_LEN, RecordBatch};
use crate::error_code::ErrorCode;
use crate::types::Offset;

/// What a partition needs to compare a batch with one that it has written.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct BatchAccess<'a> {
    /// Reads the batch that ends at this offset, and has been evicted from memory.
    pub read_evicted: &'a dyn Fn(Offset) -> Option<RecordBatch>,
    /// The codecs.
    pub decompress: Decompress<'a>,
}

impl Partition {
    /// Makes the event of a false duplicate fail with UNKNOWN_PRODUCER_ID, after which the client bumps its epoch.
    pub(super) fn reject_false_duplicate(&self, event: &mut Event, access: BatchAccess<'_>) {
        if let Event::Produce(produce) = event
            && let Ok(batch) = &produce.batch
            && self.is_false_duplicate(batch, access)
        {
            produce.batch = Err(ErrorCode::UnknownProducerId);
        }
        // Both batches can await verification at the same time.
        if let Event::CoordinatorAnswered { request, answer } = event
            && answer.is_ok()
            && let Some(parked) = self.parked.get(request)
            && self.is_false_duplicate(&parked.batch, access)
        {
            *answer = Err(ErrorCode::UnknownProducerId);
        }
    }

    fn is_false_duplicate(&self, batch: &RecordBatch, access: BatchAccess<'_>) -> bool {
        self.original_of(batch, access)
            .is_some_and(|original| has_other_records(batch, &original, access.decompress))
    }

    /// The batch that has the same sequence numbers, unless retention or compaction has removed it.
    fn original_of(&self, batch: &RecordBatch, access: BatchAccess<'_>) -> Option<RecordBatch> {
        let producer = batch.producer()?;
        let state = self.producers().get(producer.producer_id)?;
        let (first, last) = (producer.base_sequence?, batch.last_sequence()?);
        let offset = state
            .duplicate_of(producer.producer_epoch, first, last)?
            .last_offset;
        // A batch of an ended transaction has no duplicate. The append rejects its sequence number, after the verification.
        let has_ended = batch.header().is_transactional
            && state
                .current_txn_first_offset
                .is_none_or(|first| offset < first);
        if has_ended || offset < self.log.start_offset() {
            return None;
        }
        let stored = if offset < self.log.held_from() {
            (access.read_evicted)(offset)
        } else {
            self.log.batches_from(offset).next().cloned()
        };
        stored.filter(|it| it.last_offset() == offset)
    }
}

/// Ignores timestamps, which some clients set again for a retry. It is false if a batch cannot be decompressed.
fn has_other_records(
    batch: &RecordBatch,
    original: &RecordBatch,
    decompress: Decompress<'_>,
) -> bool {
    if batch.bytes()[HEADER_LEN..] == original.bytes()[HEADER_LEN..] {
        return false;
    }
    let (Ok(sent), Ok(stored)) = (batch.open(decompress), original.open(decompress)) else {
        return false;
    };
    let shift = original.base_offset().get() - batch.base_offset().get();
    let mut sent = sent.iter().flatten();
    // Compaction may have removed some of the original's records.
    stored.iter().flatten().any(|stored| {
        sent.find(|it| it.offset.get() + shift == stored.offset.get())
            .is_none_or(|it| {
                (it.key, it.value, it.headers) != (stored.key, stored.value, stored.headers)
            })
    })
}
