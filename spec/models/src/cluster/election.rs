//! A change of leader: what the log keeps, how the new leader loads, and what the old one can still do.

use super::Cluster;
use super::action::Election;
use super::connections::{client_of, disconnect};
use super::rules::UnknownOutcome;
use super::state::{Phase, State};
use crate::journal::{self, Record};
use fencepost_spec::actors::Out;
use fencepost_spec::actors::partition::{self, Partition};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{CoordinatorResponse, Message, RequestKind};
use fencepost_spec::system::Action;
use fencepost_spec::system::Actors;
use fencepost_spec::types::ShortList;
use fencepost_spec::types::{CoordinatorEpoch, ProducerIndex};

impl Cluster {
    /// Begins a term whose leader has `retained` of the unapplied records.
    pub(super) fn elect(&self, state: &mut State, election: Election, mut retained: u8) {
        let old = state.leader.clone();
        let leader = &mut state.leader;
        if !self.rules.apply_only_committed {
            let records = &mut leader.journal.unflushed;
            let truncated: Vec<_> = records.drain(usize::from(retained)..).collect();
            records.extend(
                truncated
                    .into_iter()
                    .filter(|it| matches!(it, Record::Partition(_))),
            );
            retained = leader.journal.end();
        }
        self.leader.lose(leader, retained);
        leader.journal.trusted = old.journal.trusted.min(retained);
        for (partition, offset) in state.holes.drain(..) {
            let log = &mut leader.world.partitions[usize::from(partition.0)].log;
            log.retain(|record| record.offset != offset);
        }
        for producer in old.world.producers.iter().map(|it| it.index) {
            self.fail_over(&old, &mut leader.world, election, producer);
        }
        leader.world.network.sort_short();
        if election == Election::Partition {
            state.deposed = Some(Box::new(without_clients(old)));
        }
        state.faults.elections -= 1;
        state.phase = Phase::Elected;
        state.rejoined = election == Election::Rejoin;
        state.rejected = 0;
    }

    /// Decides what becomes of one producer's messages to and from the old leader.
    fn fail_over(
        &self,
        old: &journal::State,
        world: &mut Actors,
        election: Election,
        producer: ProducerIndex,
    ) {
        let is_own = |message: &Message| client_of(message) == Some(producer);
        let held = old.journal.waiting.iter().map(|it| it.answer).find(is_own);
        if election == Election::Partition {
            world
                .network
                .extend(old.world.network.iter().copied().filter(is_own));
            if held.is_none() {
                return;
            }
        } else if let Some(response) = held.and_then(|it| self.on_resignation(it)) {
            world.network.push(response);
            return;
        }
        disconnect(&self.leader.system, world, producer);
    }

    /// The response that a resigning leader sends in place of a held one.
    fn on_resignation(&self, held: Message) -> Option<Message> {
        match (self.rules.unknown_outcome, held) {
            (UnknownOutcome::RejectEndTxn, Message::CoordinatorResponse(response))
                if response.request == RequestKind::EndTxn =>
            {
                Some(Message::CoordinatorResponse(CoordinatorResponse {
                    error: ErrorCode::InvalidTxnState,
                    identity: None,
                    ..response
                }))
            }
            (UnknownOutcome::AcknowledgeProduce, Message::ProduceResponse { .. }) => Some(held),
            (_, _) => None,
        }
    }

    /// Loads the new leader's state machines from the applied records.
    pub(super) fn load(&self, state: &mut State) {
        let leader = &mut state.leader;
        if leader.journal.end() > 0 {
            let (network, term) = (leader.world.network.clone(), leader.world.log.epoch);
            self.leader.lose(leader, 0);
            (leader.world.network, leader.world.log.epoch) = (network, term);
        }
        if let Some(stale) = state.absent.take() {
            self.install_snapshot(&mut leader.world.partitions[0], stale);
        }
        self.leader.recover(leader);
        if !self.rules.load_restores_sequences {
            let partitions = leader.world.partitions.iter_mut();
            partitions
                .flat_map(|it| &mut it.producers)
                .for_each(|it| it.batches.clear());
        }
        if std::mem::take(&mut state.rejoined)
            && let Some(deposed) = state.deposed.take()
            && !self.rules.resignation_drops_state
        {
            leader.world.coordinators[0].slots = deposed.world.coordinators[0].slots.clone();
        }
        state.phase = Phase::Serving;
    }

    /// Turns the sender's partition into that of the receiver, whose log was `stale`.
    fn install_snapshot(&self, partition: &mut Partition, mut stale: Vec<partition::Record>) {
        let rules = &self.leader.system.rules;
        partition.recover_state(rules);
        partition.write_snapshot(rules);
        partition.restart(&mut Out::default());
        if !self.rules.snapshot_replaces_logs {
            let last = stale.last().map(|record| record.offset);
            stale.extend(partition.log.iter().filter(|it| Some(it.offset) > last));
            partition.log = stale.into();
        }
    }

    /// Delivers a request to the deposed leader. If its response needs a quorum, the client times out and retries.
    pub(super) fn deliver_to_deposed(&self, state: &mut State, step: Action) -> Option<()> {
        let Action::Deliver { message, .. } = step else {
            return None;
        };
        let (mut before, world) = (*state.deposed.take()?, &mut state.leader.world);
        let at = world.network.iter().position(|it| *it == message)?;
        before.world.network.push(world.network.remove(at));
        before.world.producers.clone_from(&world.producers);
        // Stale metadata can send a client back after the new leader has responded to it.
        for producer in &mut before.world.producers {
            producer.known_coordinator = CoordinatorEpoch(0);
        }
        let mut after = before.clone();
        if !self
            .leader
            .apply(&before, &journal::Action::Step(step), &mut after)
        {
            return None;
        }
        after.release();
        let needs_quorum = |response: &Message| match journal::error_of(response) {
            _ if !after.may_leave(response) => true,
            ErrorCode::None => self.rules.confirm_reads,
            _ => self.rules.confirm_rejections,
        };
        match after
            .world
            .network
            .iter()
            .find(|it| it.is_response_to_producer())
        {
            Some(response) if !(needs_quorum(response) && self.rules.deposed_has_no_quorum) => {
                world.network.push(*response);
                world.network.sort_short();
            }
            Some(_) | None => disconnect(&self.leader.system, world, client_of(&message)?),
        }
        state.deposed = Some(Box::new(without_clients(after)));
        state.faults.stale_requests -= 1;
        Some(())
    }
}

/// Reduces a state to the broker's memory, so that equal memories compare equal.
fn without_clients(mut node: journal::State) -> journal::State {
    node.world.producers.clear();
    node.world.consumers.clear();
    node.world.network.clear();
    node.world.budgets = Default::default();
    node.world.ghost_newest = [None; 2];
    node.journal.waiting.clear();
    node.journal.fetches.clear();
    node.journal.flush(node.journal.trusted);
    node
}
