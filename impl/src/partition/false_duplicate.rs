//! Tells a retry from a different batch that has the same sequence numbers.
//!
//! At a TV1 abort, librdkafka gives up a batch that is still in the network, and reuses its sequence numbers. If that batch arrives
//! first, it joins the next transaction. Acknowledging the second as its duplicate would commit the aborted records in place of the new ones.

use super::{Event, Partition, ProducerState, TransactionSupport};
use crate::batch::{ControlRecord, Decompress, HEADER_LEN, RecordBatch};
use crate::error_code::ErrorCode;
use crate::types::{Offset, ProducerId, TransactionResult};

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
    /// Makes the event of a false duplicate fail with UNKNOWN_PRODUCER_ID, after which the client aborts and bumps its epoch.
    pub(super) fn reject_false_duplicate(&self, event: &mut Event, access: BatchAccess<'_>) {
        if let Event::Produce(produce) = event
            && let Ok(batch) = &produce.batch
            && self.is_false_duplicate(batch, produce.support, access)
        {
            produce.batch = Err(ErrorCode::UnknownProducerId);
        }
        // Both batches can await verification at the same time.
        if let Event::CoordinatorAnswered { request, answer } = event
            && answer.is_ok()
            && let Some(parked) = self.parked.get(request)
            && self.is_false_duplicate(&parked.batch, parked.support, access)
        {
            *answer = Err(ErrorCode::UnknownProducerId);
        }
    }

    fn is_false_duplicate(
        &self,
        batch: &RecordBatch,
        support: TransactionSupport,
        access: BatchAccess<'_>,
    ) -> bool {
        if support.supports_epoch_bump() || !batch.header().is_transactional {
            return false;
        }
        let Some(producer) = batch.producer() else {
            return false;
        };
        let Some(state) = self.producers().get(producer.producer_id) else {
            return false;
        };
        let Some(original) = self.original_of(batch, state, access) else {
            return false;
        };
        // An application that repeats an aborted transaction sends the same records again, with new timestamps. Acknowledging them
        // would commit the abandoned batches that follow the original, which the application may never resend. Without those, a
        // new timestamp is harmless, and proves nothing: some clients that have one batch in flight set it again for a retry.
        let is_followed = state
            .batches
            .last()
            .is_some_and(|last| last.last_offset > original.last_offset());
        let is_produced_again = batch.header().base_timestamp != original.header().base_timestamp;
        let is_no_retry = is_followed && is_produced_again
            || has_other_records(batch, &original, access.decompress);
        is_no_retry && self.may_follow_abort(producer.producer_id, state)
    }

    /// The batch of the open transaction that has the same sequence numbers.
    fn original_of(
        &self,
        batch: &RecordBatch,
        state: &ProducerState,
        access: BatchAccess<'_>,
    ) -> Option<RecordBatch> {
        let producer = batch.producer()?;
        let (first, last) = (producer.base_sequence?, batch.last_sequence()?);
        let retained = state.duplicate_of(producer.producer_epoch, first, last)?;
        let offset = retained.last_offset;
        if offset < state.current_txn_first_offset? || offset < self.log.start_offset() {
            return None;
        }
        if offset < self.log.held_from() {
            return (access.read_evicted)(offset);
        }
        self.log.batches_from(offset).next().cloned()
    }

    /// Whether the producer's last marker is an abort at its current epoch, or is no longer in memory.
    fn may_follow_abort(&self, id: ProducerId, state: &ProducerState) -> bool {
        let is_its_marker = |batch: &&RecordBatch| {
            batch.header().is_control && batch.producer().is_some_and(|it| it.producer_id == id)
        };
        let in_memory = self.log.batches_from(self.log.held_from());
        let Some(marker) = in_memory.filter(is_its_marker).last() else {
            // Only a marker sets the coordinator epoch.
            return state.coordinator_epoch.is_some();
        };
        let is_abort = matches!(
            marker.control_record(),
            Ok(Some(ControlRecord::EndTxn(it))) if it.result == TransactionResult::Abort
        );
        is_abort && marker.producer().map(|it| it.producer_epoch) == Some(state.epoch)
    }
}

/// Ignores timestamps. It is false if a batch cannot be decompressed.
fn has_other_records(batch: &RecordBatch, other: &RecordBatch, decompress: Decompress<'_>) -> bool {
    if batch.bytes()[HEADER_LEN..] == other.bytes()[HEADER_LEN..] {
        return false;
    }
    let (Ok(batch), Ok(other)) = (batch.open(decompress), other.open(decompress)) else {
        return false;
    };
    let mut pairs = batch.iter().flatten().zip(other.iter().flatten());
    pairs.any(|(a, b)| (a.key, a.value, a.headers) != (b.key, b.value, b.headers))
}
