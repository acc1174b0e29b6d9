//! Messages that arrive after their transaction has ended. TV1 cannot recognize them, which causes most of its known violations.

use super::{System, World};
use crate::actors::partition::{ParkedRequest, Partition, RecordKind};
use crate::actors::producer::{Outcome, Phase, Producer};
use crate::protocol::message::{Correlation, InitProducerId, Message, TxnOffsetCommit};
use crate::protocol::types::TransactionVersion::Tv1;
use crate::protocol::types::{Ghost, Identity, TransactionResult};

/// A kind of late message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Late {
    /// An EndTxn, or a request that adds a partition, of a transaction that is over.
    CoordinatorRequest,
    /// A Produce or TxnOffsetCommit of a transaction that the application has ended.
    Write,
    /// A marker of a transaction that has completed.
    Marker,
}

impl System {
    /// Whether `repair.connection_fence` drops the message. This is what `fencepost_spec_models::connections` shows that the fence achieves.
    pub(super) fn is_fenced(&self, state: &impl World, message: &Message) -> bool {
        let sender = |correlation: Correlation| state.find_producer(correlation.producer);
        // A write that its producer has given up has no retry that would retire its connection. A committed transaction has no such write.
        let is_retried = |request: TxnOffsetCommit| {
            let txn = request.ghost.ghost_reveal(self.scenario.ghost_key);
            let has_retry = |producer: &Producer| {
                let outcome = txn.map(|(_, txn)| producer.outcome[usize::from(txn)]);
                !producer.ghost_gave_up || outcome == Some(Outcome::CommitAcknowledged)
            };
            request.version == Tv1 && sender(request.correlation).is_some_and(|it| has_retry(it))
        };
        let is_covered = match (*message, awaiting_write(state, message)) {
            (Message::InitProducerId(request), _) => return is_superseded(state, &request),
            (Message::EndTxn(request), _) => request.version == Tv1,
            (Message::AddPartitionsToTxn(_) | Message::AddOffsetsToTxn(_), _) => true,
            (Message::Produce(request), _) => {
                let partition = state.partition(request.partition);
                request.version == Tv1 && is_aborted(partition, request.identity, request.ghost)
            }
            (Message::TxnOffsetCommit(request), _) => {
                let is_aborted = |partition| is_aborted(partition, request.identity, request.ghost);
                is_retried(request)
                    || request.version == Tv1 && state.offsets_partition().is_some_and(is_aborted)
            }
            // Nor can a copy wait until the next transaction, because our broker lets no marker overtake its verification.
            (_, Some(ParkedRequest::TxnOffsetCommit(request))) => is_retried(request),
            (_, _) => false,
        };
        is_covered && self.lateness(state, message).is_some()
    }

    /// Whether `repair.connection_fence` holds a batch back until an aborted one has its verification response. Our broker verifies
    /// in order, so the aborted batch is rejected before the next transaction can write.
    pub(super) fn awaits_aborted_batch(&self, state: &impl World, message: &Message) -> bool {
        let (true, Message::Produce(batch)) = (self.rules.repair.connection_fence, message) else {
            return false;
        };
        // This assumption drops the response, so the aborted batch waits forever and is never written.
        if self.rules.assume.no_late_write {
            return false;
        }
        let partition = state.partition(batch.partition);
        partition.parked.iter().any(|parked| match parked.request {
            ParkedRequest::Produce(earlier) => {
                (earlier.version, earlier.identity) == (Tv1, batch.identity)
                    && earlier.ghost != batch.ghost
                    && is_aborted(partition, earlier.identity, earlier.ghost)
            }
            ParkedRequest::TxnOffsetCommit(_) => false,
        })
    }

    /// `None` if the message is in time.
    pub fn lateness(&self, state: &impl World, message: &Message) -> Option<Late> {
        let sender = |ghost: Ghost| {
            let (producer, txn) = ghost.ghost_reveal(self.scenario.ghost_key)?;
            Some((state.find_producer(producer)?, txn))
        };
        let is_finished = |ghost| sender(ghost).is_some_and(|(producer, txn)| producer.txn > txn);
        let is_ending = |ghost| {
            sender(ghost)
                .is_some_and(|(producer, txn)| producer.outcome[usize::from(txn)] != Outcome::Open)
        };
        // After an abort without a flush, EndTxn still waits for the batches in flight.
        let is_late_batch = |ghost| {
            let is_awaited = sender(ghost)
                .is_some_and(|(producer, txn)| producer.txn == txn && producer.is_draining());
            is_ending(ghost) && !is_awaited
        };
        let (kind, is_late) = match message {
            Message::EndTxn(request) => (Late::CoordinatorRequest, is_finished(request.ghost)),
            Message::AddPartitionsToTxn(request) if self.precedes_end_txn(state, request) => {
                return None;
            }
            Message::AddPartitionsToTxn(request) | Message::AddOffsetsToTxn(request) => {
                (Late::CoordinatorRequest, is_ending(request.ghost))
            }
            Message::Produce(request) => (Late::Write, is_late_batch(request.ghost)),
            Message::TxnOffsetCommit(request) => (Late::Write, is_ending(request.ghost)),
            // The write that waits for this response would be appended now.
            Message::VerifyResponse { .. } => {
                let is_late = match awaiting_write(state, message)? {
                    ParkedRequest::Produce(request) => is_late_batch(request.ghost),
                    ParkedRequest::TxnOffsetCommit(request) => is_ending(request.ghost),
                };
                (Late::Write, is_late)
            }
            Message::WriteTxnMarkers(marker) => {
                let logged = state.logged(marker.transactional_id);
                (
                    Late::Marker,
                    logged.is_none_or(|logged| logged.ghost != marker.ghost),
                )
            }
            _ => return None,
        };
        is_late.then_some(kind)
    }
}

/// Whether another InitProducerId has retired this one's connection, and its sender will not retry it there.
fn is_superseded(state: &impl World, request: &InitProducerId) -> bool {
    let sender = state.find_producer(request.correlation.producer);
    let (Some(id), Some(sender)) = (request.transactional_id, sender) else {
        return false;
    };
    if sender.identity.is_none() {
        return sender.phase == Phase::Crashed && state.ghost_newest(id).is_some();
    }
    // It has had the response to another copy.
    sender.request.is_none() || sender.number != request.correlation.number
}

/// Whether a partition has the abort marker of this transaction. The abort has then retired the connections of its writes.
fn is_aborted(partition: &Partition, identity: Identity, ghost: Ghost) -> bool {
    let marker = (
        RecordKind::Marker(TransactionResult::Abort),
        identity,
        ghost,
    );
    partition
        .log
        .iter()
        .any(|it| (it.kind, it.identity, it.ghost) == marker)
}

/// The write that waits for this message, if that is a verification response.
fn awaiting_write(state: &impl World, message: &Message) -> Option<ParkedRequest> {
    let Message::VerifyResponse { partition, .. } = *message else {
        return None;
    };
    state.partition(partition).continued_by(message).copied()
}
