//! Messages that arrive after their transaction has ended. TV1 cannot recognize them, which causes most of its known violations.

use super::{State, World};
use crate::client::Outcome;
use crate::message::Message;
use crate::partition::ParkedRequest;
use crate::types::Ghost;

/// A kind of late message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Late {
    CoordinatorRequest,
    Write,
    Marker,
}

impl World {
    /// `None` if the message is in time.
    pub(crate) fn lateness(&self, state: &State, message: &Message) -> Option<Late> {
        let sender = |ghost: Ghost| {
            let (producer, txn) = ghost.ghost_reveal(self.scenario.ghost_key)?;
            Some((state.producers.get(usize::from(producer.0))?, txn))
        };
        let is_finished = |ghost| sender(ghost).is_some_and(|(producer, txn)| producer.txn > txn);
        let is_ending = |ghost| {
            sender(ghost)
                .is_some_and(|(producer, txn)| producer.outcome[usize::from(txn)] != Outcome::Open)
        };
        let (kind, is_late) = match message {
            Message::EndTxn(request) => (Late::CoordinatorRequest, is_finished(request.ghost)),
            Message::AddPartitionsToTxn(request) | Message::AddOffsetsToTxn(request) => {
                (Late::CoordinatorRequest, is_ending(request.ghost))
            }
            Message::Produce(request) => (Late::Write, is_ending(request.ghost)),
            Message::TxnOffsetCommit(request) => (Late::Write, is_ending(request.ghost)),
            // The write that waits for this response would be appended now.
            Message::VerifyAnswer {
                partition,
                identity,
                sequence,
                ..
            } => {
                let parked = &state.partitions[usize::from(partition.0)].parked;
                let mut writes = parked.iter().map(|parked| parked.request);
                let write = writes
                    .find(|write| (write.identity(), write.sequence()) == (*identity, *sequence));
                let ghost = match write? {
                    ParkedRequest::Produce(request) => request.ghost,
                    ParkedRequest::TxnOffsetCommit(request) => request.ghost,
                };
                (Late::Write, is_ending(ghost))
            }
            Message::WriteTxnMarkers(marker) => {
                let logged = state.log.committed[usize::from(marker.transactional_id.0)];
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
