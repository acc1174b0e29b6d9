//! Which actions to try in a state. A candidate may turn out not to be enabled.

use super::{Action, State, World};
use crate::actors::coordinator::{Role, Stage};
use crate::actors::group::{Group, GroupState};
use crate::actors::partition::Partition;
use crate::actors::producer::{ClientContext, Phase, Producer};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::*;
use itertools::Itertools;

impl World {
    /// Every candidate action in `state`, in a fixed order.
    pub fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        self.deliveries(state, actions);
        for producer in &state.producers {
            let client = || self.client_context(state, producer.index);
            Self::producer_actions(producer, client, &state.budgets, actions);
        }
        self.coordinator_actions(state, actions);
        for partition in &state.partitions {
            self.partition_actions(partition, &state.budgets, actions);
        }
        if let Some(group) = &state.group {
            self.group_actions(group, &state.budgets, actions);
        }
        for i in 0..state.readers.len() as u8 {
            actions.push(Action::TakeBound(i));
            actions.push(Action::TakeData(i));
            actions.push(Action::TakeAborted(i));
        }
        if state.budgets.left(Fault::Upgrade) > 0 {
            actions.push(Action::Upgrade);
        }
        if state.budgets.left(Fault::Stranger) > 0 {
            self.arbitrary_requests(state, actions);
        }
        if state.manager.prepared.is_some() && state.manager.decision.is_none() {
            actions.push(Action::ManagerDecides(TransactionResult::Abort));
            actions.push(Action::ManagerDecides(TransactionResult::Commit));
        }
        // Last, because Explorer addresses number the enabled steps.
        if state.budgets.loses_only_unsent_markers() {
            let unsent = state.network.iter().filter_map(|message| match message {
                Message::WriteTxnMarkers(it) if self.may_be_unsent(state, it) => Some(*it),
                _ => None,
            });
            actions.extend(unsent.dedup().map(Action::LoseMarker));
        }
    }

    fn deliveries(&self, state: &State, actions: &mut Vec<Action>) {
        let mut last = None;
        for message in &state.network {
            if last == Some(message) {
                continue;
            }
            last = Some(message);
            if is_to_coordinator_role(message) {
                for coordinator in &state.coordinators {
                    let serves = coordinator.role != Role::Follower;
                    if serves || !self.scenario.blocking {
                        actions.push(Action::Deliver {
                            message: *message,
                            broker: Some(coordinator.broker),
                        });
                    }
                }
            } else {
                actions.push(Action::Deliver {
                    message: *message,
                    broker: None,
                });
            }
            self.message_faults(&state.budgets, message, actions);
        }
        if !state.log.appended.is_empty() {
            actions.push(Action::CommitRecord);
        }
    }

    /// The faults that may replace the delivery of `message`.
    #[inline]
    pub(crate) fn message_faults(
        &self,
        budgets: &Budgets,
        message: &Message,
        actions: &mut Vec<Action>,
    ) {
        let left = |fault| budgets.left(fault) > 0;
        match message {
            Message::AppendTxnRecord(m) if left(Fault::FailedAppend) => {
                actions.push(Action::FailAppend(*m));
            }
            Message::VerifyAnswer { .. } if left(Fault::FailedVerification) => {
                actions.push(Action::FailVerification(*message));
            }
            Message::WriteTxnMarkers(m) => {
                if left(Fault::LoseMarker) {
                    actions.push(Action::LoseMarker(*m));
                }
                if left(Fault::Leaderless) {
                    actions.push(Action::FindNoLeader(*m));
                }
                if left(Fault::LoseMarkerAnswer) {
                    actions.push(Action::LoseMarkerAnswer(*m));
                }
            }
            Message::WriteTxnMarkersAnswer(m)
                if !self.rules.markers.test_after_every_ack && left(Fault::SkippedTest) =>
            {
                actions.push(Action::SkipTest(*m));
            }
            Message::AppendTxnRecord(_)
            | Message::VerifyAnswer { .. }
            | Message::WriteTxnMarkersAnswer(_)
            | Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::VerifyPartition(_)
            | Message::CoordinatorAnswer(_)
            | Message::ProduceAnswer { .. }
            | Message::TxnOffsetCommitAnswer { .. }
            | Message::OffsetFetchAnswer { .. }
            | Message::AppendTxnRecordAnswer(_) => {}
        }
    }

    /// The candidate actions of a producer and its application.
    #[inline]
    pub(crate) fn producer_actions<'a>(
        producer: &Producer,
        client: impl FnOnce() -> ClientContext<'a>,
        budgets: &Budgets,
        actions: &mut Vec<Action>,
    ) {
        let p = producer.index;
        match producer.phase {
            Phase::Unstarted => actions.push(Action::Start(p)),
            Phase::InTransaction => {
                let client = client();
                if producer.may_end(&client) {
                    actions.push(Action::End(p, TransactionResult::Abort));
                    actions.push(Action::End(p, TransactionResult::Commit));
                } else if producer.may_abort_in_flight(&client) {
                    actions.push(Action::End(p, TransactionResult::Abort));
                }
                if producer.may_prepare(&client) {
                    actions.push(Action::Prepare(p));
                }
            }
            Phase::Prepared => actions.push(Action::Decided(p)),
            Phase::Done | Phase::Fatal | Phase::Crashed => return,
            Phase::Initializing | Phase::AbortableError | Phase::Ending(_) | Phase::Bumping => {}
        }
        if producer.phase == Phase::Unstarted {
            return;
        }
        if budgets.left(Fault::ResendRequest) > 0 && producer.request.is_some() {
            actions.push(Action::ResendRequest(p));
        }
        for i in 0..producer.in_flight.len() as u8 {
            if budgets.left(Fault::ResendBatch) > 0 {
                actions.push(Action::ResendBatch(p, i));
            }
            if budgets.left(Fault::GiveUp) > 0 {
                actions.push(Action::GiveUp(p, i));
            }
        }
        let staging =
            producer.request == Some(crate::protocol::message::RequestKind::TxnOffsetCommit);
        if staging && budgets.left(Fault::GiveUp) > 0 {
            actions.push(Action::GiveUp(p, producer.in_flight.len() as u8));
        }
        if budgets.left(Fault::ProducerCrash) > 0 {
            actions.push(Action::CrashProducer(p));
        }
    }

    fn coordinator_actions(&self, state: &State, actions: &mut Vec<Action>) {
        let left = |fault| state.budgets.left(fault) > 0;
        for coordinator in &state.coordinators {
            let b = coordinator.broker;
            let current = state.log.leader == b && state.log.epoch == coordinator.epoch;
            if left(Fault::Election) && state.log.leader != b {
                actions.push(Action::Elect(b));
            }
            match coordinator.role {
                Role::Leader | Role::Loading if !current => {
                    actions.push(Action::Resign(b));
                }
                Role::Follower if state.log.leader == b => actions.push(Action::LearnElected(b)),
                Role::Loading => actions.push(Action::Load(b)),
                Role::Leader | Role::Follower => {}
            }
            if left(Fault::CoordinatorCrash) && current && coordinator.role == Role::Leader {
                actions.push(Action::CrashCoordinator(b));
            }
            if left(Fault::ClockBack) && current && !coordinator.clock_back {
                actions.push(Action::StepClockBack(b));
            }
            for (i, slot) in coordinator.slots.iter().enumerate() {
                let id = TransactionalId(i as u8);
                if let Some(Stage::WritingMarkers { queued, awaiting }) =
                    slot.pending.map(|p| p.stage)
                {
                    actions.extend(queued.iter().map(|p| Action::SendMarker(b, id, p)));
                    if left(Fault::ResendMarker) {
                        actions.extend(awaiting.iter().map(|p| Action::ResendMarker(b, id, p)));
                    }
                }
                if slot.metadata.is_some() && coordinator.role == Role::Leader {
                    if coordinator.may_time_out(&self.rules, id).is_some()
                        && (left(Fault::Timer) || self.must_time_out(state, b, id))
                    {
                        actions.push(Action::Timeout(b, id));
                    }
                    if left(Fault::IdExpiry) {
                        actions.push(Action::ExpireId(b, id));
                    }
                }
            }
        }
    }

    /// The candidate actions of a partition leader.
    #[inline]
    pub(crate) fn partition_actions(
        &self,
        partition: &Partition,
        budgets: &Budgets,
        actions: &mut Vec<Action>,
    ) {
        let left = |fault| budgets.left(fault) > 0;
        let p = partition.index;
        let is_offsets = self.is_offsets(p);
        if partition.recovering {
            actions.push(Action::Recover(p));
            return;
        }
        if partition.high_watermark < partition.log_end {
            actions.push(Action::Replicate(p));
        }
        if partition.applied < partition.log_end {
            actions.push(Action::ApplyRecord(p));
        }
        if left(Fault::Eviction) {
            actions.extend(
                partition
                    .producers
                    .iter()
                    .map(|e| Action::Evict(p, e.producer_id)),
            );
        }
        if partition.follower.is_some() {
            actions.push(Action::FollowerFetch(p));
            if left(Fault::Promotion) {
                actions.push(Action::Promote(p));
            }
        }
        if is_offsets {
            if left(Fault::Restart) {
                actions.push(Action::Restart(p));
            }
            return;
        }
        let faults = [
            (Fault::FailOver, Action::FailOver(p)),
            (Fault::Restart, Action::Restart(p)),
            (Fault::Snapshot, Action::TakeSnapshot(p)),
            (Fault::Compaction, Action::Compact(p)),
            (Fault::TopicDeletion, Action::DeleteTopic(p)),
            (Fault::OperatorMarker, Action::OperatorMarker(p)),
        ];
        actions.extend(faults.into_iter().filter(|(f, _)| left(*f)).map(|(_, a)| a));
    }

    /// The candidate actions of the group coordinator.
    #[inline]
    pub(crate) fn group_actions(
        &self,
        group: &Group,
        budgets: &Budgets,
        actions: &mut Vec<Action>,
    ) {
        let producers = self.scenario.workloads.len() as u8;
        let members = (0..producers).map(ProducerIndex);
        if !group.unapplied.is_empty() {
            actions.push(Action::Materialise);
        }
        if budgets.left(Fault::Rebalance) > 0 {
            actions.push(Action::PrepareRebalance);
        }
        if budgets.left(Fault::MemberExpiry) > 0 {
            actions.push(Action::ExpireMember);
        }
        if budgets.left(Fault::StaticReplacement) > 0 {
            let others = members.clone().filter(|index| *index != group.member);
            actions.extend(others.map(Action::ReplaceStaticMember));
        }
        if group.state == GroupState::PreparingRebalance {
            let alone = producers == 1;
            let next = members.filter(|index| *index != group.member || alone);
            actions.extend(next.map(Action::CompleteRebalance));
        }
        if budgets.left(Fault::OffsetExpiry) > 0 && group.may_expire_offsets(&self.rules.group) {
            actions.push(Action::ExpireOffsets);
        }
    }

    /// Whether `partition` is the offsets partition.
    pub(crate) fn is_offsets(&self, partition: PartitionIndex) -> bool {
        self.scenario.offsets && partition.0 == self.scenario.partitions
    }
}

/// Whether the request is for the transaction coordinator. Any broker that considers itself the coordinator may receive
/// it.
pub(crate) fn is_to_coordinator_role(message: &Message) -> bool {
    matches!(
        message,
        Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::VerifyPartition(_)
    )
}
