//! The next-state relation.

use super::action::{Action, Event, delivery};
use super::faults::spend;
use super::leader::{Leader, Observer};
use super::placement::{COORDINATOR, Position, REMOTE};
use super::shard::Shard;
use super::state::State;
use super::{Shards, procedures};
use fencepost_spec::actors::Out;
use fencepost_spec::actors::coordinator::Coordinator;
use fencepost_spec::actors::partition::{Partition, RecordKind};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{MarkerResponse, Message, WriteTxnMarkers};
use fencepost_spec::properties::Id;
use fencepost_spec::system;
use fencepost_spec::system::Fault;
use fencepost_spec::types::{PartitionIndex, TransactionalId};

impl Shards {
    /// The actions that may be enabled, in a fixed order.
    pub(super) fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let mut steps = Vec::new();
        if !state.operator.online.is_restored() {
            self.system.candidates(&state.world, &mut steps);
        }
        for step in steps {
            match step {
                system::Action::DeleteTopic(PartitionIndex(0)) => actions.push(Action::DeleteTopic),
                system::Action::DeleteTopic(_) => {}
                system::Action::Deliver {
                    message: message @ Message::Produce(request),
                    ..
                } if request.partition.0 == 0 && state.controller != Position::Created => {
                    actions.extend([Action::Step(step), Action::ProduceToDeleted(message)]);
                }
                _ => actions.push(Action::Step(step)),
            }
        }
        actions.extend(self.may_recreate(state).then_some(Action::RecreateTopic));
        for (number, shard) in state.shards.iter().enumerate() {
            // Handling a later message first would drop the earlier ones, which is the same as losing them.
            let receivable = (0..)
                .zip(&shard.stream)
                .filter(|(at, _)| *at == 0 || !self.rules.ordered_streams);
            actions.extend(receivable.map(|(at, it)| Action::Receive(it.message, at)));
            actions.extend(
                self.events(state, number)
                    .into_iter()
                    .map(|it| Action::Shard(number as u8, it)),
            );
        }
    }

    fn may_recreate(&self, state: &State) -> bool {
        let acknowledged = |shard: &Shard| match &shard.committed {
            Some(committed) if self.rules.gate_metadata_responses => committed.metadata,
            Some(_) | None => shard.metadata,
        };
        let is_reserved = self.rules.reuse_awaits_shards
            && (state.shards.iter()).any(|shard| acknowledged(shard) < Position::Deleted);
        state.controller == Position::Deleted && !is_reserved
    }

    fn events(&self, state: &State, number: usize) -> Vec<Event> {
        let (shard, placement) = (&state.shards[number], self.scenario.placement);
        let committed = shard.committed.as_deref();
        let is_ahead = committed.is_some_and(|it| *it != state.journal(placement, number));
        let backup = &state.operator.online;
        let events = [
            (
                Event::Commit,
                (is_ahead || !shard.gate.is_empty()) && !backup.is_holding(number),
            ),
            (Event::Elect, committed.is_some()),
            (Event::ElectUpToDate, is_ahead),
            (Event::CopyMetadata, shard.metadata < state.controller),
            (
                Event::LoseMessage,
                !shard.stream.is_empty() && state.faults.lost_messages > 0,
            ),
        ];
        let mut events = Vec::from_iter(events.into_iter().filter(|it| it.1).map(|it| it.0));
        let tokens = shard.verifying.iter().filter_map(|it| it.token);
        events.extend(tokens.map(|it| Event::VerificationTimeout(it.number)));
        if number == COORDINATOR {
            let partitions = (0..placement.shards.len() as u8).map(PartitionIndex);
            events.extend(
                partitions
                    .filter(|it| awaited_marker(state, *it).is_some())
                    .map(Event::MarkerTimeout),
            );
        }
        events.extend(state.operator.events(number));
        events.extend(backup.events(number, &self.rules));
        events
    }

    /// The successor by one of the state's actions; `None` if it is not enabled. `observer` sees each protocol step within it.
    pub fn take(
        &self,
        state: &State,
        action: &Action,
        observer: &mut Observer<'_>,
    ) -> Option<State> {
        let shard = self.shard_of(state, action)?;
        let mut next = state.clone();
        let mut leader = Leader {
            system: &self.system,
            rules: &self.rules,
            placement: self.scenario.placement,
            state: &mut next,
            shard,
            observer,
        };
        match *action {
            Action::Step(system::Action::Deliver { message, .. })
            | Action::ProduceToDeleted(message)
                if leader.holds(&message) =>
            {
                return None;
            }
            Action::Step(step) => leader.step(&step)?,
            Action::ProduceToDeleted(message) => leader.step(&delivery(message))?,
            Action::Receive(_, at) => {
                let envelope = leader.state.shards[shard].stream.remove(at.into());
                leader.receive(envelope)?;
            }
            Action::Shard(_, event) => self.apply(state, event, &mut leader)?,
            Action::DeleteTopic => {
                leader
                    .state
                    .world
                    .budgets
                    .spend(Fault::TopicDeletion)
                    .then_some(())?;
                leader.state.swap_topics();
                leader.state.controller = Position::Deleted;
            }
            Action::RecreateTopic => leader.state.controller = Position::Recreated,
        }
        leader.finish();
        // A shard may write to a deleted topic only until it learns of the deletion, and it could have done so at its start.
        let has_started_since = state.operator.started_at[shard] > Position::Created;
        // Once the name is reused, the producer means the new topic.
        let is_reused = state.controller == Position::Recreated;
        if matches!(action, Action::ProduceToDeleted(_) | Action::Receive(..))
            && (has_started_since || is_reused)
            && data_records(&next.deleted) > data_records(&state.deleted)
        {
            next.world.ghost_violated |= Id::S1.bit();
        }
        next.world.seal();
        next.deleted.seal();
        Some(next)
    }

    /// The shard that takes a step; `None` while its metadata makes the client retry. Any shard will do for a step of a client or
    /// the controller.
    #[doc(hidden)]
    pub fn shard_of(&self, state: &State, action: &Action) -> Option<usize> {
        let placement = self.scenario.placement;
        let known_to =
            |shard: usize, partition| placement.at(state.shards[shard].metadata, partition);
        let leader = |position, partition| {
            let it = placement.at(position, partition)?;
            (known_to(it.shard, partition) == Some(it)).then_some(it.shard)
        };
        match *action {
            Action::Step(system::Action::Deliver { message, .. }) => match message {
                Message::Produce(it) => leader(state.controller, it.partition),
                Message::AddPartitionsToTxn(it) => {
                    known_to(COORDINATOR, it.partition).map(|_| COORDINATOR)
                }
                Message::TxnOffsetCommit(_) | Message::OffsetFetch(_) => {
                    placement.shards.last().copied()
                }
                _ => Some(COORDINATOR),
            },
            Action::ProduceToDeleted(_) => leader(Position::Created, PartitionIndex(0)),
            Action::Receive(Message::WriteTxnMarkers(_) | Message::VerifyResponse { .. }, _) => {
                Some(REMOTE)
            }
            Action::Shard(number, _) => Some(number.into()),
            Action::Step(_) | Action::Receive(..) | Action::DeleteTopic | Action::RecreateTopic => {
                Some(COORDINATOR)
            }
        }
    }

    fn apply(&self, state: &State, event: Event, leader: &mut Leader<'_, '_>) -> Option<()> {
        let (shard, faults) = (leader.shard, &mut leader.state.faults);
        match event {
            Event::Commit => leader.commit(),
            Event::Hold => procedures::hold(leader),
            Event::Release => leader.state.operator.online.release(shard),
            Event::ExpireHold => leader.state.operator.online.interrupt(shard, &self.rules),
            Event::Restore => procedures::restore(leader),
            Event::AbortUndecided => procedures::abort_undecided(leader)?,
            Event::Restart => procedures::restart(leader)?,
            Event::BackUp => procedures::back_up(leader)?,
            Event::Recover(backup) => procedures::recover(leader, backup)?,
            Event::FenceProducers => procedures::fence_producers(leader)?,
            Event::AbortOrphan => procedures::abort_orphan(leader)?,
            Event::LowerOffset => leader.state.operator.consumer.lower_offset(&self.rules),
            Event::Consume => leader
                .state
                .operator
                .consumer
                .consume(&state.world.partitions[0])?,
            Event::CommitPosition => leader.state.operator.consumer.commit()?,
            Event::Elect => {
                spend(&mut faults.elections[shard])?;
                leader.elect(state.shards[shard].committed.as_ref()?);
            }
            Event::ElectUpToDate => {
                spend(&mut faults.elections[shard])?;
                leader.elect(&state.journal(self.scenario.placement, shard));
            }
            Event::CopyMetadata => leader.copy_metadata(),
            Event::LoseMessage => {
                spend(&mut faults.lost_messages)?;
                leader.state.shards[shard].stream.remove(0);
            }
            Event::MarkerTimeout(partition) => {
                let marker = awaited_marker(state, partition)?;
                if state
                    .undelivered()
                    .any(|it| is_marker_or_response(&it.message, &marker))
                {
                    spend(&mut faults.early_timeouts)?;
                }
                if self.rules.ignore_late_responses {
                    abandon(leader.state, &marker);
                }
                let error = match self.rules.resend_markers {
                    true => ErrorCode::NotLeaderOrFollower,
                    false => ErrorCode::UnknownTopicOrPartition,
                };
                leader.fail_marker(marker, error);
            }
            Event::VerificationTimeout(number) => {
                let mut tokens = state.shards[shard]
                    .verifying
                    .iter()
                    .filter_map(|it| it.token);
                let token = tokens.find(|it| it.number == number)?;
                if state.undelivered().any(|it| it.token == Some(token)) {
                    spend(&mut faults.early_timeouts)?;
                }
                leader.verified(token, ErrorCode::CoordinatorLoadInProgress);
            }
        }
        Some(())
    }
}

fn data_records(partition: &Partition) -> usize {
    partition
        .log
        .iter()
        .filter(|record| record.kind == RecordKind::Data)
        .count()
}

/// The marker whose acknowledgement the coordinator awaits. Scenarios have at most one transactional ID.
fn awaited_marker(state: &State, partition: PartitionIndex) -> Option<WriteTxnMarkers> {
    state.world.coordinators[0].slots.first()?;
    let mut out = Out::default();
    Coordinator::clone(&state.world.coordinators[0]).resend_marker(
        TransactionalId(0),
        partition,
        &mut out,
    );
    match out.messages.first()? {
        Message::WriteTxnMarkers(marker) => Some(*marker),
        _ => None,
    }
}

/// Each copy of a marker has its own token. Rounds count from 1, so round 0 stands for a token that is no longer awaited.
fn abandon(state: &mut State, marker: &WriteTxnMarkers) {
    let undelivered = state
        .shards
        .iter_mut()
        .flat_map(|it| it.gate.iter_mut().chain(&mut it.stream));
    for envelope in undelivered.filter(|it| is_marker_or_response(&it.message, marker)) {
        if let Message::WriteTxnMarkers(WriteTxnMarkers { round, .. })
        | Message::WriteTxnMarkersResponse(MarkerResponse { round, .. }) = &mut envelope.message
        {
            *round = 0;
        }
    }
}

fn is_marker_or_response(message: &Message, marker: &WriteTxnMarkers) -> bool {
    match message {
        Message::WriteTxnMarkers(it) => it == marker,
        Message::WriteTxnMarkersResponse(it) => {
            (it.coordinator_epoch, it.round, it.partition)
                == (marker.coordinator_epoch, marker.round, marker.partition)
        }
        _ => false,
    }
}
