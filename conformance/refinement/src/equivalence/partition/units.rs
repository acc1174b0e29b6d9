//! Converts the model's offsets and sequence numbers, which count batches, to production's, which count records.
//!
//! Every batch of a producer has the same size, so its sequence numbers are multiplied by that.

use crate::equivalence::producers::producer;
use fencepost::types::Offset as ImplOffset;
use fencepost_lockstep::map;
use fencepost_spec::actors::partition::{ParkedRequest, Partition, Record, RecordKind};
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::types::{Offset, ProducerId, Sequence};

/// The base offset of each batch of a log, and then the log end offset.
pub(super) struct BaseOffsets(Vec<Offset>);

impl BaseOffsets {
    pub(super) fn of(log: &[Record]) -> Self {
        let mut offsets = Vec::with_capacity(log.len() + 1);
        let mut next = 0;
        for record in log {
            offsets.push(Offset(next));
            next += size(record);
        }
        offsets.push(Offset(next));
        Self(offsets)
    }

    pub(super) fn get(&self, batch: Offset) -> Offset {
        self.0[usize::from(batch.0)]
    }

    pub(super) fn in_production(&self, batch: Offset) -> ImplOffset {
        map::offset(self.get(batch))
    }
}

/// The number of records in a batch.
pub(super) fn size(batch: &Record) -> u8 {
    match batch.kind {
        RecordKind::Data | RecordKind::Emptied => producer(batch.identity.producer_id).batch_size,
        RecordKind::Marker(_) => 1,
    }
}

/// The base sequence of a producer's batch. Both sides wrap at 2^31.
pub(super) fn sequence(id: ProducerId, batch: Sequence) -> Sequence {
    Sequence(batch.0.wrapping_mul(producer(id).batch_size.into()) & i32::MAX)
}

pub(super) fn request(request: Produce) -> Produce {
    Produce {
        sequence: sequence(request.identity.producer_id, request.sequence),
        ..request
    }
}

pub(super) fn message(mut message: Message) -> Message {
    if let Message::ProduceResponse {
        identity,
        sequence: batch,
        ..
    } = &mut message
    {
        *batch = sequence(identity.producer_id, *batch);
    }
    if let Message::VerifyPartition(request) = &mut message {
        request.sequence = sequence(request.identity.producer_id, request.sequence);
    }
    message
}

/// The whole state, with its unordered lists sorted as in lockstep.
pub(super) fn partition(model: &Partition) -> Partition {
    let offsets = BaseOffsets::of(&model.log);
    let convert = |offset: &mut Offset| *offset = offsets.get(*offset);
    let mut state = model.clone();
    convert(&mut state.log_end);
    convert(&mut state.high_watermark);
    convert(&mut state.applied);
    for record in &mut state.log {
        convert(&mut record.offset);
        record.sequence = sequence(record.identity.producer_id, record.sequence);
    }
    for entry in &mut state.producers {
        entry.open.iter_mut().for_each(convert);
        for batch in &mut entry.batches {
            convert(&mut batch.offset);
            batch.sequence = sequence(entry.producer_id, batch.sequence);
        }
    }
    for parked in &mut state.parked {
        if let ParkedRequest::Produce(produce) = &mut parked.request {
            *produce = request(*produce);
            // Production moves the transactional ID into its verification request, where it is compared.
            produce.transactional_id = None;
        }
    }
    for entry in &mut state.verification {
        entry.lowest_sequence = sequence(entry.producer_id, entry.lowest_sequence);
    }
    for aborted in &mut state.aborted {
        convert(&mut aborted.first);
        convert(&mut aborted.last);
    }
    for (first, marker) in &mut state.unreplicated {
        convert(first);
        convert(marker);
    }
    for waiting in &mut state.waiting {
        // A response waits for the last record of its batch.
        waiting.offset = Offset(offsets.get(waiting.offset.next()).0 - 1);
        waiting.answer = message(waiting.answer);
    }
    state.parked.sort_unstable();
    state.unreplicated.sort_unstable();
    state.waiting.sort_unstable();
    state
}
