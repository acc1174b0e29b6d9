//! Converts a recorded request to model messages, one per operation.

use std::collections::BTreeSet;
use std::slice;

use fencepost_spec::message::{self, Correlation, Message};
use fencepost_spec::types::*;

use super::{ID, OFFSETS, OTHERS, Track, UNKNOWN, result};
use crate::oracle::OUR_ROUND;
use crate::recording::event::{Addition, Pair, PartitionId, RecordedMarker, RecordedRequest, Sent};

/// Where groups' offsets are.
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// Sequences wrap to 0 after `i32::MAX`.
const SEQUENCES: i64 = 1 << 31;

/// A part of a request that gets an error code of its own.
#[derive(Debug)]
pub(crate) enum Operation {
    /// A client's request to a coordinator.
    Request(RecordedRequest),
    Batch {
        version: i16,
        id: Option<String>,
        batch: Sent,
    },
    /// One partition of a broker's AddPartitionsToTxn.
    Addition(Addition, PartitionId),
    /// One partition of a marker that is not the coordinator's.
    Marker(RecordedMarker, PartitionId),
}

impl Operation {
    pub(crate) fn partitions(&self) -> &[PartitionId] {
        match self {
            Self::Request(RecordedRequest::AddPartitions { partitions, .. }) => partitions,
            Self::Request(_) => &[],
            Self::Batch { batch, .. } => slice::from_ref(&batch.at),
            Self::Addition(_, place) | Self::Marker(_, place) => slice::from_ref(place),
        }
    }
}

const fn version(on_wire: i16, tv2: i16) -> TransactionVersion {
    if on_wire >= tv2 {
        TransactionVersion::Tv2
    } else {
        TransactionVersion::Tv1
    }
}

/// The sequence `count` after `sequence`.
pub(super) fn sequence_after(sequence: i32, count: i64) -> i32 {
    let wrapped = (i64::from(sequence) + count).rem_euclid(SEQUENCES);
    i32::try_from(wrapped).unwrap_or(0)
}

/// Runs of sequences, and batches, that are remembered of a producer in a partition.
const REMEMBERED: usize = 20;

/// Maps real sequences to the model's, whose batches have one record. A batch after a gap may be rejected or accepted as a first
/// batch, so it starts a separate run, with a gap in the model too.
#[derive(Clone, Debug, Default)]
pub(super) struct Sequences {
    /// The next sequence of each run, and the model's.
    runs: Vec<(i32, i32)>,
    seen: Vec<(i32, i32, i32)>,
    /// Sequence 0 was sent.
    begun: bool,
}

impl Sequences {
    fn model(&mut self, batch: &Sent) -> i32 {
        let last = sequence_after(batch.sequence, i64::from(batch.count) - 1);
        if let Some(model) = self.seen(batch.sequence, last) {
            return model;
        }
        let next = sequence_after(last, 1);
        let mut runs = self.runs.iter_mut();
        let model = match runs.find(|it| it.0 == batch.sequence) {
            Some(run) => {
                let model = run.1;
                *run = (next, model + 1);
                model
            }
            None => {
                let begins = batch.sequence == 0 && !self.begun;
                self.begun |= begins;
                let far = self.runs.iter().map(|it| it.1).max().unwrap_or(0) + 5;
                let model = if begins { 0 } else { far };
                self.runs.push((next, model + 1));
                model
            }
        };
        if self.runs.len() > REMEMBERED {
            // Keep the oldest run, which is the one that continues.
            self.runs.remove(1);
        }
        self.seen.push((batch.sequence, last, model));
        if self.seen.len() > REMEMBERED {
            self.seen.remove(0);
        }
        model
    }

    /// The model's sequence for a batch that was sent.
    pub(super) fn seen(&self, first: i32, last: i32) -> Option<i32> {
        let mut seen = self.seen.iter();
        seen.find(|it| (it.0, it.1) == (first, last)).map(|it| it.2)
    }
}

impl Track {
    pub(super) fn messages(&mut self, operation: &Operation) -> Vec<Message> {
        match operation {
            Operation::Request(request) => self.request(request),
            Operation::Batch { version, id, batch } => {
                vec![self.produce(*version, id.as_deref(), batch)]
            }
            Operation::Addition(requested, place) => {
                let partition = PartitionIndex(self.place(place) as u8);
                vec![self.verification(requested.producer, partition, requested.verify_only)]
            }
            Operation::Marker(requested, place) => vec![self.marker_request(requested, place)],
        }
    }

    fn request(&mut self, request: &RecordedRequest) -> Vec<Message> {
        let ghost = Ghost::NONE;
        match request {
            RecordedRequest::InitProducerId {
                expected,
                two_phase,
                keep_prepared,
                ..
            } => {
                vec![Message::InitProducerId(message::InitProducerId {
                    correlation: self.correlation(),
                    transactional_id: Some(ID),
                    expected: expected.map(|it| self.identity(it)),
                    enable_2pc: *two_phase,
                    keep_prepared_txn: *keep_prepared,
                    timeout_in_range: true,
                    authorized: true,
                })]
            }
            RecordedRequest::AddPartitions {
                producer,
                partitions,
                ..
            } => {
                let indexes = partitions
                    .iter()
                    .map(|it| PartitionIndex(self.place(it) as u8));
                let mut indexes: BTreeSet<_> = indexes.collect();
                if self.is_external() && indexes.len() > 1 {
                    // Other partitions matter only if they alone begin the transaction.
                    indexes.remove(&OTHERS);
                }
                let additions = indexes.into_iter().map(|it| self.addition(*producer, it));
                additions.map(Message::AddPartitionsToTxn).collect()
            }
            RecordedRequest::AddOffsets { producer, .. } => {
                vec![Message::AddOffsetsToTxn(self.addition(*producer, OFFSETS))]
            }
            RecordedRequest::EndTxn {
                version: on_wire,
                producer,
                commit,
                ..
            } => vec![Message::EndTxn(message::EndTxn {
                correlation: self.correlation(),
                transactional_id: ID,
                identity: self.identity(*producer),
                result: result(*commit),
                version: version(*on_wire, 5),
                ghost,
            })],
            RecordedRequest::TxnOffsetCommit {
                version: on_wire,
                producer,
                group,
                offsets,
                ..
            } => vec![Message::TxnOffsetCommit(message::TxnOffsetCommit {
                correlation: self.correlation(),
                transactional_id: ID,
                identity: self.identity(*producer),
                member: None,
                offset: self.stagings.begin(group, offsets),
                version: version(*on_wire, 5),
                ghost,
            })],
            RecordedRequest::Produce { .. }
            | RecordedRequest::Fetch { .. }
            | RecordedRequest::BrokerAdditions { .. }
            | RecordedRequest::OffsetCommit { .. }
            | RecordedRequest::OffsetFetch { .. }
            | RecordedRequest::ForgetOffsets { .. }
            | RecordedRequest::ConsumerGroup { .. }
            | RecordedRequest::WriteTxnMarkers { .. }
            | RecordedRequest::DeleteTopics { .. } => Vec::new(),
        }
    }

    fn produce(&mut self, on_wire: i16, id: Option<&str>, batch: &Sent) -> Message {
        let place = self.place(&batch.at);
        let key = (place, batch.producer);
        let sequence = self.sequences.entry(key).or_default().model(batch);
        Message::Produce(message::Produce {
            correlation: self.correlation(),
            transactional_id: id.map(|_| ID),
            identity: self.identity(batch.producer),
            partition: PartitionIndex(place as u8),
            sequence: Sequence(sequence),
            transactional: batch.transactional,
            version: version(on_wire, 12),
            payload: Payload(1),
            ghost: Ghost::NONE,
        })
    }

    pub(super) fn verification(
        &mut self,
        producer: Pair,
        partition: PartitionIndex,
        verify_only: bool,
    ) -> Message {
        let number = i32::from(self.correlation().number);
        Message::VerifyPartition(message::VerifyPartition {
            partition,
            transactional_id: ID,
            identity: self.identity(producer),
            // No batch awaits it. This sequence distinguishes it from a leader's own verification.
            sequence: Sequence(i32::MIN + number),
            verify_only,
            ghost: Ghost::NONE,
        })
    }

    fn marker_request(&mut self, request: &RecordedMarker, place: &PartitionId) -> Message {
        let epoch = u8::try_from(request.coordinator_epoch).unwrap_or(u8::MAX);
        Message::WriteTxnMarkers(message::WriteTxnMarkers {
            broker: BrokerId(0),
            coordinator_epoch: CoordinatorEpoch(epoch),
            transactional_id: ID,
            round: OUR_ROUND,
            partition: PartitionIndex(self.place(place) as u8),
            identity: self.identity(request.producer),
            result: result(request.commit),
            version: version(request.version.into(), 2),
            ghost: Ghost::NONE,
        })
    }

    fn addition(
        &mut self,
        producer: Pair,
        partition: PartitionIndex,
    ) -> message::AddPartitionsToTxn {
        message::AddPartitionsToTxn {
            correlation: self.correlation(),
            transactional_id: ID,
            identity: self.identity(producer),
            partition,
            ghost: Ghost::NONE,
        }
    }

    pub(super) fn correlation(&mut self) -> Correlation {
        self.number = self.number.wrapping_add(1);
        while self.is_number_in_flight() {
            self.number = self.number.wrapping_add(1);
        }
        Correlation {
            producer: ProducerIndex(3),
            number: self.number,
            attempt: 0,
        }
    }

    pub(super) fn identity(&self, (producer_id, epoch): Pair) -> Identity {
        let at = self.producer_ids.iter().position(|it| *it == producer_id);
        let model = at.map_or(UNKNOWN, |at| ProducerId(at as u8 + 1));
        Identity::new(model, ProducerEpoch(epoch))
    }

    /// The model's index for a partition, assigned on first use.
    pub(super) fn place(&mut self, place: &PartitionId) -> usize {
        if let Some(at) = self.known_place(place) {
            self.allow_recreation(at);
            return at;
        }
        if place.0 == OFFSETS_TOPIC {
            self.offsets_places.push(place.clone());
            return usize::from(OFFSETS.0);
        }
        if self.is_external() {
            return usize::from(OTHERS.0);
        }
        self.places.push(place.clone());
        (self.places.len() - 1).min(usize::from(OFFSETS.0) - 1)
    }

    /// Whether another track checks this partition.
    pub(super) fn omits(&self, place: &PartitionId) -> bool {
        self.is_external() && place.0 != OFFSETS_TOPIC && !self.places.contains(place)
    }

    pub(super) fn known_place(&self, place: &PartitionId) -> Option<usize> {
        if self.offsets_places.contains(place) {
            return Some(usize::from(OFFSETS.0));
        }
        let at = self.places.iter().position(|it| it == place)?;
        Some(at.min(usize::from(OFFSETS.0) - 1))
    }
}
