//! Delivers a message to its actor.

use super::super::assumptions::{known_coordinator, overtakes_first_copy};
use super::super::enabled::is_to_coordinator_role;
use super::super::rejection::Rejection;
use super::{State, World};
use crate::actors::group::Group;
use crate::actors::partition::{ParkedRequest, Partition};
use crate::actors::{Out, RequestContext, Step};
use crate::protocol::message::{Message, WriteTxnMarkers};
use crate::protocol::types::*;

impl World {
    /// Delivers a message to its actor.
    pub(in crate::system) fn deliver(
        &self,
        ctx: &RequestContext<'_>,
        state: &mut State,
        message: &Message,
        broker: Option<BrokerId>,
        out: &mut Out,
    ) -> Step {
        if is_to_coordinator_role(message) {
            let Some(broker) = broker else {
                return Step::NotEnabled;
            };
            let known = known_coordinator(state, message);
            return match state.coordinators.get_mut(usize::from(broker.0)) {
                Some(coordinator) if coordinator.epoch < known => Step::NotEnabled,
                Some(coordinator) => coordinator.receive(ctx, message, out),
                None => Step::NotEnabled,
            };
        }
        match message {
            Message::WriteTxnMarkersAnswer(m) => {
                state.coordinators[usize::from(m.broker.0)].receive(ctx, message, out)
            }
            Message::AppendTxnRecordAnswer(m) => {
                state.coordinators[usize::from(m.broker.0)].receive(ctx, message, out)
            }
            Message::AppendTxnRecord(m) => {
                state.log.append(m, false, out);
                Step::Handled
            }
            Message::Produce(m) if overtakes_first_copy(state, m) => Step::NotEnabled,
            Message::Produce(m) => {
                self.share_routing(state, message);
                self.deliver_to_partition(ctx, state, m.partition, message, out)
            }
            Message::WriteTxnMarkers(m) => self.deliver_marker(ctx, state, m, out),
            Message::VerifyAnswer {
                partition,
                coordinator_epoch,
                ..
            } => {
                let known = &mut state.partitions[usize::from(partition.0)].known_coordinator;
                *known = (*coordinator_epoch).max(*known);
                self.deliver_to_partition(ctx, state, *partition, message, out)
            }
            Message::TxnOffsetCommit(_) => {
                let at = PartitionIndex(self.scenario.partitions);
                self.share_routing(state, message);
                self.deliver_to_partition(ctx, state, at, message, out)
            }
            Message::OffsetFetch(_) => {
                let at = PartitionIndex(self.scenario.partitions);
                self.deliver_to_partition(ctx, state, at, message, out)
            }
            Message::CoordinatorAnswer(m) => {
                self.deliver_response(state, m.correlation.producer, message, out)
            }

            Message::ProduceAnswer { correlation, .. }
            | Message::TxnOffsetCommitAnswer { correlation, .. } => {
                self.share_routing(state, message);
                self.deliver_response(state, correlation.producer, message, out)
            }
            Message::OffsetFetchAnswer { correlation, .. } => {
                self.deliver_response(state, correlation.producer, message, out)
            }
            Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::VerifyPartition(_) => Step::NotEnabled,
        }
    }

    pub(super) fn deliver_marker(
        &self,
        ctx: &RequestContext<'_>,
        state: &mut State,
        marker: &WriteTxnMarkers,
        out: &mut Out,
    ) -> Step {
        if !self.scenario.stale_routing {
            let known = &mut state.partitions[usize::from(marker.partition.0)].known_coordinator;
            *known = marker.coordinator_epoch.max(*known);
        }
        let message = Message::WriteTxnMarkers(*marker);
        self.deliver_to_partition(ctx, state, marker.partition, &message, out)
    }

    pub(super) fn deliver_to_partition(
        &self,
        ctx: &RequestContext<'_>,
        state: &mut State,
        at: PartitionIndex,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        let group = state.group.as_deref_mut().filter(|_| self.is_offsets(at));
        match state.partitions.get_mut(usize::from(at.0)) {
            Some(partition) => self.partition_receives(ctx, (partition, group), message, out),
            None => Step::NotEnabled,
        }
    }

    /// Delivers a message to a partition leader, which for the offsets partition is also the group coordinator.
    pub(crate) fn partition_receives(
        &self,
        ctx: &RequestContext<'_>,
        (partition, group): (&mut Partition, Option<&mut Group>),
        message: &Message,
        out: &mut Out,
    ) -> Step {
        match (message, group) {
            (Message::Produce(m), _) => partition.handle_produce(ctx, m, out),
            (Message::WriteTxnMarkers(m), Some(group)) => {
                group.write_txn_markers(partition, ctx, m, out)
            }
            (Message::WriteTxnMarkers(m), None) => partition.write_txn_markers(ctx, m, out),
            (Message::TxnOffsetCommit(m), Some(group)) => {
                group.handle_txn_offset_commit(partition, ctx, m, out)
            }
            (Message::OffsetFetch(m), Some(group)) => group.offset_fetch(partition, ctx, m, out),
            (
                Message::VerifyAnswer {
                    identity,
                    sequence,
                    error,
                    ..
                },
                group,
            ) => {
                let Some(parked) = partition.unpark(*identity, *sequence) else {
                    return Step::Handled;
                };
                match (parked.request, group) {
                    (ParkedRequest::Produce(m), _) => {
                        partition.produce_verified(ctx, &parked, &m, *error, out)
                    }
                    (ParkedRequest::TxnOffsetCommit(m), Some(group)) => {
                        let staging = (&m, parked.guard_stands);
                        group.txn_offset_commit_verified(partition, ctx, staging, *error, out)
                    }
                    (ParkedRequest::TxnOffsetCommit(_), None) => Step::NotEnabled,
                }
            }
            (_, _) => Step::NotEnabled,
        }
    }

    fn deliver_response(
        &self,
        state: &mut State,
        producer: ProducerIndex,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        if usize::from(producer.0) >= state.producers.len() {
            return Step::Handled;
        }
        let before = state.producers[usize::from(producer.0)].first_identity;
        let client = self.client_context(state, producer);
        let rejection = Rejection::of(&state.producers[usize::from(producer.0)], message);
        let step = state.producers[usize::from(producer.0)].handle(&client, message, out);
        self.monitor_response(state, producer, before, rejection);
        step
    }
}
