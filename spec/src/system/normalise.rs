//! Normalisation after a step: drops messages that no actor awaits and, under E2, makes the deliveries that commute
//! with all other steps.

use super::{Actors, State, System, World};
use crate::actors::coordinator::{Coordinator, Stage};
use crate::actors::partition::{Record, RecordKind, decided};
use crate::actors::{Out, Step};
use crate::protocol::action::Action;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Message, WriteTxnMarkers};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::scenario::Granularity;

impl System {
    /// Under E2, continues the step from `before` with the deliveries that it has made possible.
    pub(super) fn settle(&self, before: &Actors, state: &mut State) {
        if self.scenario.granularity == Granularity::E2 {
            while self.settle_one(before, state) {}
        }
    }

    /// Drops the messages that no actor awaits, and sorts the others.
    #[inline]
    pub(super) fn prune(&self, state: &mut Actors) {
        // Most steps leave nothing to drop.
        while let Some(at) = state.network.iter().position(|m| !self.is_alive(state, m)) {
            state.network.remove(at);
        }
        state.network.sort_short();
    }

    /// Whether a message stays in the network after a step.
    #[inline]
    pub fn is_alive(&self, state: &Actors, message: &Message) -> bool {
        !self.scenario.prune || can_have_effect(state, message)
    }

    /// Sends one queued marker, or delivers one response to a producer or one WriteTxnMarkers response. The last step has left
    /// none of these, so this depends only on what the present one has changed and sent.
    fn settle_one(&self, before: &Actors, state: &mut State) -> bool {
        let coordinators = state.coordinators.iter().zip(&before.coordinators);
        let mut changed = coordinators.filter(|(new, old)| new.may_differ(old));
        let action = match changed.find_map(|(coordinator, _)| first_queued(coordinator)) {
            Some(send_marker) => send_marker,
            None => {
                let network = state.network.untracked();
                let Some(position) = network.iter().position(is_immediate) else {
                    return false;
                };
                Action::Deliver {
                    message: network.remove(position),
                    broker: None,
                }
            }
        };
        let mut out = Out::default();
        let step = self.run(&action, state, &mut out);
        // A marker that stayed queued would be tried for ever.
        assert!(
            step == Step::Handled || !matches!(action, Action::SendMarker(..)),
            "with `answers: at once`, the coordinator must send every queued marker"
        );
        state.send(&out.messages);
        true
    }

    /// Whether a marker can be lost without a budget. E2 sends markers at once, but a coordinator that resigns or abandons a
    /// completion discards those that it has not sent, so liveness must not depend on them.
    ///
    /// That makes a difference only once the current coordinator has left the marker's records undecided too. Waiting for that
    /// adds no states to a correct protocol.
    pub(super) fn may_be_unsent(&self, state: &impl World, marker: &WriteTxnMarkers) -> bool {
        let has_stopped = |coordinator: &Coordinator| {
            let slot = &coordinator.slots[usize::from(marker.transactional_id.0)];
            slot.pending.is_none_or(|it| it.stage == Stage::Abandoned)
                && slot
                    .metadata
                    .is_some_and(|it| it.state.prepared().is_some())
        };
        let partition = state.partition(marker.partition);
        let is_undecided = |it: &Record| {
            it.kind == RecordKind::Data
                && it.ghost == marker.ghost
                && decided(&partition.log, it).is_none()
        };
        self.scenario.granularity == Granularity::E2
            && state
                .coordinators()
                .any(|it| has_stopped(it) && state.is_leader(it))
            && partition.log.iter().any(is_undecided)
    }
}

/// The step that sends the coordinator's first queued marker.
fn first_queued(coordinator: &Coordinator) -> Option<Action> {
    for (id, slot) in (0..).map(TransactionalId).zip(&coordinator.slots) {
        if let Some(pending) = &slot.pending
            && let Stage::WritingMarkers { queued, .. } = pending.stage
            && let Some(partition) = queued.iter().next()
        {
            return Some(Action::SendMarker(coordinator.broker, id, partition));
        }
    }
    None
}

fn is_immediate(message: &Message) -> bool {
    message.is_response_to_producer() || matches!(message, Message::WriteTxnMarkersResponse(_))
}

/// Whether a message can still change anything.
fn can_have_effect(state: &Actors, message: &Message) -> bool {
    match message {
        Message::CoordinatorResponse(m) => awaited(state, m.correlation.producer, message),
        Message::ProduceResponse { correlation, .. }
        | Message::TxnOffsetCommitResponse { correlation, .. }
        | Message::OffsetFetchResponse { correlation, .. } => {
            awaited(state, correlation.producer, message)
        }
        Message::VerifyResponse {
            partition,
            identity,
            sequence,
            ..
        } => state.partitions[usize::from(partition.0)]
            .parked
            .iter()
            .any(|p| p.request.identity() == *identity && p.request.sequence() == *sequence),
        Message::WriteTxnMarkersResponse(m) => {
            let c = &state.coordinators[usize::from(m.broker.0)];
            let slot = &c.slots[usize::from(m.transactional_id.0)];
            // A fencing error abandons the whole completion, whichever partitions are still outstanding.
            let gives_up = matches!(
                m.error,
                ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced
            );
            let writing = matches!(
                slot.pending.map(|p| p.stage),
                Some(Stage::WritingMarkers { awaiting, .. })
                    if gives_up || awaiting.contains(m.partition)
            );
            c.leads_at(m.coordinator_epoch) && slot.round == m.round && writing
        }
        Message::AppendTxnRecordResponse(m) => {
            state.coordinators[usize::from(m.broker.0)].leads_at(m.coordinator_epoch)
        }
        Message::InitProducerId(_)
        | Message::AddPartitionsToTxn(_)
        | Message::AddOffsetsToTxn(_)
        | Message::EndTxn(_)
        | Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::VerifyPartition(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_) => true,
    }
}

fn awaited(state: &Actors, producer: ProducerIndex, message: &Message) -> bool {
    state
        .producers
        .get(usize::from(producer.0))
        .is_some_and(|p| p.awaits(message))
}
