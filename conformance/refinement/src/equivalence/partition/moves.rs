//! Inputs that are described relative to the model's state.

use super::input::{Input, Recovery};
use super::model::Model;
use crate::equivalence::forms::{Epoch, MarkerForm, PARTITION, Retained, Timing, epoch, marker};
use crate::equivalence::producers::{MAX_BATCH_SIZE, Protocol, producer};
use fencepost_spec::actors::partition::Batch;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Correlation, Message, Produce};
use fencepost_spec::types::*;

/// The model's offsets have 8 bits. A longer log gets no further batch.
const MAX_BATCHES: usize = (u8::MAX / MAX_BATCH_SIZE) as usize - 2;

/// The attempt numbers that lockstep's tokens can hold. Each pending request has its own.
const ATTEMPTS: std::ops::Range<u8> = 1..32;

#[derive(Clone, Copy, Debug)]
pub(in crate::equivalence) enum Move {
    /// The producer writes this many batches, as a correct client does.
    Write(ProducerId, u8, Timing),
    /// The coordinator ends the producer's transaction, as a correct one does.
    End(ProducerId, TransactionResult, Timing),
    /// Any batch. The timing is that of its verification, if it needs one.
    Produce(ProducerId, BatchForm, Timing),
    /// Any marker.
    Marker(ProducerId, MarkerForm),
    /// The response to the pending verification with this index, modulo their number.
    Verify(usize, ErrorCode),
    /// Up to this many batches are replicated.
    Replicate(u8),
    Evict(ProducerId),
    EvictAll,
    Snapshot,
    /// All replicated batches but this many leave memory.
    Offload(u8),
    NewLeader(Retained, Recovery),
}

/// A sequence number, relative to the producer's cached batches.
#[derive(Clone, Copy, Debug)]
pub(super) enum Position {
    Zero,
    /// The next one, plus this many. From -1 down, those are the cached batches and then older ones.
    FromNext(i32),
    /// Two before the wrap to 0.
    NearWrap,
}

/// The records of a batch that has the sequence number of a cached one.
#[derive(Clone, Copy, Debug)]
pub(super) enum Records {
    Same,
    Other,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::equivalence) struct BatchForm {
    pub(super) protocol: Protocol,
    pub(super) epoch: Epoch,
    pub(super) position: Position,
    pub(super) records: Records,
}

impl BatchForm {
    /// The producer's next batch.
    pub(super) fn next(id: ProducerId) -> Self {
        Self {
            protocol: producer(id).protocol,
            epoch: Epoch::Current,
            position: Position::FromNext(0),
            records: Records::Same,
        }
    }
}

impl Move {
    /// The producer that it concerns.
    pub(super) fn producer(&self) -> Option<ProducerId> {
        match *self {
            Self::Write(id, ..)
            | Self::End(id, ..)
            | Self::Produce(id, ..)
            | Self::Marker(id, _)
            | Self::Evict(id) => Some(id),
            Self::Verify(..)
            | Self::Replicate(_)
            | Self::EvictAll
            | Self::Snapshot
            | Self::Offload(_)
            | Self::NewLeader(..) => None,
        }
    }

    pub(super) fn repetitions(&self) -> u8 {
        if let Self::Write(_, batches, _) = self {
            *batches
        } else {
            1
        }
    }

    pub(super) fn is_verified_at_once(&self) -> bool {
        matches!(self, Self::Write(..) | Self::Produce(.., Timing::AtOnce))
    }

    pub(super) fn is_replicated_at_once(&self) -> bool {
        matches!(
            self,
            Self::Write(.., Timing::AtOnce) | Self::End(.., Timing::AtOnce)
        )
    }

    /// Its first input in this state, if it has one.
    pub(super) fn input(&self, model: &Model) -> Option<Input> {
        let partition = &model.partition;
        let (high_watermark, log_end) = (partition.high_watermark, partition.log_end);
        if partition.log.len() >= MAX_BATCHES {
            return None;
        }
        match *self {
            Self::Write(id, ..) => produce(model, id, BatchForm::next(id)),
            Self::End(id, result, _) => {
                marker(partition, id, MarkerForm::ending(id, result)).map(Input::Marker)
            }
            Self::Produce(id, form, _) => produce(model, id, form),
            Self::Marker(id, form) => marker(partition, id, form).map(Input::Marker),
            Self::Verify(index, error) => {
                let index = index.checked_rem(partition.parked.len())?;
                Some(model.verification(&model.unverified().nth(index)?, error))
            }
            Self::Replicate(batches) => {
                let up_to = Offset(high_watermark.0.saturating_add(batches)).min(log_end);
                (up_to > high_watermark).then_some(Input::Replicate(up_to))
            }
            Self::Evict(id) => partition.producer(id).map(|_| Input::Evict(id)),
            // The periodic check also expires verification state, which the model's never does.
            Self::EvictAll => partition.verification.is_empty().then_some(Input::EvictAll),
            Self::Snapshot => (log_end > Offset(0)).then_some(Input::Snapshot),
            Self::Offload(retained) => {
                let below = high_watermark.0.checked_sub(retained)?;
                Some(Input::Offload(Offset(below)))
            }
            // The model's new leader replays the log, which restores evicted producers. A running replica does not.
            Self::NewLeader(_, Recovery::Truncation) if model.last_eviction.is_some() => None,
            Self::NewLeader(retained, recovery) => Some(Input::NewLeader(retained, recovery)),
        }
    }
}

fn produce(model: &Model, id: ProducerId, form: BatchForm) -> Option<Input> {
    let partition = &model.partition;
    // No client is ever given the last epoch.
    let epoch = epoch(partition, id, form.epoch)?.min(ProducerEpoch::EXHAUSTED);
    let cached: &[Batch] = partition.producer(id).map_or(&[], |it| &it.batches);
    let next = cached
        .last()
        .map_or(Sequence::FIRST, |it| it.sequence.next());
    let sequence = Sequence(match form.position {
        Position::Zero => 0,
        Position::FromNext(distance) => next.0.wrapping_add(distance) & i32::MAX,
        Position::NearWrap => i32::MAX - 1,
    });
    let original = cached.iter().find(|it| it.sequence == sequence);
    let original = original.and_then(|it| partition.record_at(it.offset));
    let value = original.map_or(partition.log_end.0, |it| it.payload.0);
    let transactional = form.protocol != Protocol::Idempotent;
    Some(Input::Produce(Produce {
        correlation: unused_correlation(model)?,
        transactional_id: transactional.then_some(TransactionalId(id.0)),
        identity: Identity::new(id, epoch),
        partition: PARTITION,
        sequence,
        transactional,
        version: form.protocol.version(),
        payload: Payload(match form.records {
            Records::Same => value,
            Records::Other => !value,
        }),
        ghost: Ghost::NONE,
    }))
}

fn unused_correlation(model: &Model) -> Option<Correlation> {
    let awaits_replication = |candidate: &Correlation| {
        model.partition.waiting.iter().any(|waiting| {
            matches!(waiting.answer, Message::ProduceResponse { correlation, .. } if correlation == *candidate)
        })
    };
    let mut candidates = ATTEMPTS.map(|attempt| Correlation {
        producer: ProducerIndex(0),
        number: 0,
        attempt,
    });
    candidates.find(|it| {
        !awaits_replication(it) && model.unverified().all(|request| request.correlation != *it)
    })
}
