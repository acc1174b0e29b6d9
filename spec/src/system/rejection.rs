//! S7 for error codes: a fault that exempts a producer allows only the errors that Kafka returns after that fault.

use super::exemptions::{is_rejected_without_cause, spent, timed_out, was_replaced};
use super::{System, World};
use crate::actors::producer::{Phase, Producer};
use crate::protocol::error_code::ErrorCode::{
    self, InvalidProducerEpoch, InvalidProducerIdMapping, InvalidTxnState,
    OutOfOrderSequenceNumber, ProducerFenced, UnknownTopicOrPartition,
};
use crate::protocol::fault::Fault;
use crate::protocol::message::{Message, RequestKind};
use crate::protocol::types::ProducerIndex;
use crate::protocol::types::TransactionVersion::{self, Tv1, Tv2};

/// An error response, with the producer's state before it arrived.
pub(super) struct Rejection {
    producer: ProducerIndex,
    txn: u8,
    version: TransactionVersion,
    is_last_epoch: bool,
    refused_before: u8,
    /// Absent for Produce.
    request: Option<RequestKind>,
    error: ErrorCode,
}

impl Rejection {
    pub(super) fn of(producer: &Producer, response: &Message) -> Option<Self> {
        let (request, error) = match *response {
            Message::CoordinatorResponse(it) => (Some(it.request), it.error),
            Message::TxnOffsetCommitResponse { error, .. } => {
                (Some(RequestKind::TxnOffsetCommit), error)
            }
            Message::ProduceResponse { error, .. } => (None, error),
            _ => return None,
        };
        (error != ErrorCode::None && producer.awaits(response)).then(|| Self {
            producer: producer.index,
            txn: producer.txn,
            version: producer.version,
            is_last_epoch: producer
                .identity
                .is_some_and(|it| it.producer_epoch.is_exhausted()),
            refused_before: producer.ghost_refused,
            request,
            error,
        })
    }

    /// Whether the rejection has a cause, but not one that explains its error code. `state` follows the response.
    pub(super) fn has_wrong_error(&self, system: &System, state: &impl World) -> bool {
        let producer = state.producer(self.producer);
        let has_failed =
            producer.phase == Phase::Fatal || producer.ghost_refused != self.refused_before;
        // S7 promises nothing to a fenced instance, and a rejection without any cause already shows in the state.
        if !has_failed
            || was_replaced(system, state, producer)
            || is_rejected_without_cause(system, state, producer)
        {
            return false;
        }
        let after = |fault| spent(system, state, fault);
        let is_explained = match self.error {
            InvalidProducerIdMapping => after(Fault::IdExpiry),
            // This repair reports an expired ID as fencing, because librdkafka would retry the mapping error without end.
            ProducerFenced => {
                self.request == Some(RequestKind::InitProducerId)
                    && system.rules.repair.bump_needs_mapping
                    && after(Fault::IdExpiry)
            }
            UnknownTopicOrPartition => after(Fault::TopicDeletion),
            // The partition has lost the producer's sequence, or a transaction has skipped one.
            OutOfOrderSequenceNumber => {
                let is_transactional = system.workload(self.producer).transactional_id.is_some();
                // An operator's marker has ended the transaction of a batch that is being retried.
                let has_ended =
                    system.rules.repair.reused_sequence_is_rejected && after(Fault::OperatorMarker);
                after(Fault::Eviction) || (producer.ghost_gave_up || has_ended) && is_transactional
            }
            // An operator's marker, or the late append of an expired batch, has cleared the verification guard.
            InvalidTxnState => {
                self.is_write()
                    && system.rules.produce.compare_guard
                    && (after(Fault::OperatorMarker) || producer.ghost_gave_up)
            }
            _ => false,
        };
        let has_timed_out = timed_out(system, state, self.producer, self.txn);
        !(is_explained || has_timed_out && self.follows_timeout(system))
    }

    fn is_write(&self) -> bool {
        matches!(self.request, None | Some(RequestKind::TxnOffsetCommit))
    }

    /// Whether Kafka returns this error to a producer whose transaction has timed out.
    fn follows_timeout(&self, system: &System) -> bool {
        let is_end_txn = self.request == Some(RequestKind::EndTxn);
        match (self.version, self.error) {
            // Never PRODUCER_FENCED (KAFKA-10687) or INVALID_TXN_STATE (KAFKA-19690).
            (Tv1 | Tv2, InvalidProducerEpoch) => self.is_write(),
            (Tv1, ProducerFenced) => !self.is_write(),
            // The first in Kafka 4.4.0, the second since KAFKA-20785.
            (Tv2, InvalidTxnState) => is_end_txn && !system.rules.later.late_commit_must_be_fenced,
            (Tv2, ProducerFenced) => is_end_txn,
            // No release returns it, but it lets the producer abort and continue.
            (Tv2, ErrorCode::TransactionAbortable) => is_end_txn,
            // The abort has rotated the producer ID (KAFKA-20090), which only EndTxn v5 recognizes.
            (Tv1, InvalidProducerIdMapping) => self.is_last_epoch,
            (Tv2, InvalidProducerIdMapping) => self.is_last_epoch && self.is_write(),
            _ => false,
        }
    }
}
