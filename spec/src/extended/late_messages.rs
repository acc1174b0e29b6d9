//! The `assume.*` rules: the network loses a message that would arrive after its transaction has ended.
//!
//! TV1 cannot recognize such a message, so these are no repairs. They separate its known violations from any others.

use super::ExtendedWorld;
use super::state::State;
use crate::client::Outcome;
use crate::message::Message;
use crate::partition::ParkedRequest;
use crate::types::Ghost;

impl ExtendedWorld {
    pub(super) fn is_late(&self, state: &State, message: &Message) -> bool {
        let sender = |ghost: Ghost| {
            let (producer, txn) = ghost.ghost_reveal(self.world.scenario.ghost_key)?;
            Some((state.world.producers.get(usize::from(producer.0))?, txn))
        };
        let is_finished = |ghost| sender(ghost).is_some_and(|(producer, txn)| producer.txn > txn);
        let is_ending = |ghost| {
            sender(ghost)
                .is_some_and(|(producer, txn)| producer.outcome[usize::from(txn)] != Outcome::Open)
        };
        let rules = &self.rules;
        match message {
            Message::EndTxn(request) => {
                rules.no_late_coordinator_request && is_finished(request.ghost)
            }
            Message::AddPartitionsToTxn(request) | Message::AddOffsetsToTxn(request) => {
                rules.no_late_coordinator_request && is_ending(request.ghost)
            }
            Message::Produce(request) => rules.no_late_write && is_ending(request.ghost),
            Message::TxnOffsetCommit(request) => rules.no_late_write && is_ending(request.ghost),
            // The write that waits for this response would be appended now.
            Message::VerifyAnswer {
                partition,
                identity,
                sequence,
                ..
            } if rules.no_late_write => {
                let parked = state.world.partitions[usize::from(partition.0)]
                    .parked
                    .iter();
                let mut writes = parked.map(|parked| parked.request);
                let write = writes
                    .find(|write| (write.identity(), write.sequence()) == (*identity, *sequence));
                write.is_some_and(|write| match write {
                    ParkedRequest::Produce(request) => is_ending(request.ghost),
                    ParkedRequest::TxnOffsetCommit(request) => is_ending(request.ghost),
                })
            }
            Message::WriteTxnMarkers(marker) => {
                let logged = state.world.log.committed[usize::from(marker.transactional_id.0)];
                rules.no_late_marker && logged.is_none_or(|logged| logged.ghost != marker.ghost)
            }
            _ => false,
        }
    }
}
