//! One step: the environment admits an action, its actor takes it, and the messages that it sends join the network.

use super::environment::Admission;
use super::rejection::Rejection;
use super::{Actors, FaultEffects, State, System};
use crate::actors::coordinator::broker::Broker;
use crate::actors::group::actor::GroupActor;
use crate::actors::partition::actor::PartitionActor;
use crate::actors::transaction_log::actor::LogActor;
use crate::actors::{
    Address, Input, Out, Outbox, Step, consumer, controller, coordinator, manager, producer,
};
use crate::protocol::action::Action;
use crate::protocol::coverage::Cell;
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, PartitionIndex, ProducerIndex};

impl System {
    /// Takes `action` in `state`; `None` where it is not enabled.
    pub fn take(&self, state: &State, action: &Action) -> Option<State> {
        let mut next = state.clone();
        self.take_into(state, action, &mut next).then_some(next)
    }

    /// Overwrites `next`, any state of this system, with the successor. If the action is disabled, returns false and leaves `next`
    /// unspecified.
    pub fn take_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        self.take_noting(state, action, next, &mut None)
    }

    /// [`Self::take`], with the decision-table cell that the step took.
    pub fn take_with_cell(&self, state: &State, action: &Action) -> Option<(State, Option<Cell>)> {
        let (mut next, mut cell) = (state.clone(), None);
        self.take_noting(state, action, &mut next, &mut cell)
            .then_some((next, cell))
    }

    /// [`Self::take_into`], which also sets `cell` to the decision-table cell that the step took, or that left its request waiting.
    pub fn take_noting(
        &self,
        state: &State,
        action: &Action,
        next: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        *cell = None;
        let Some(admission) = self.admit(&state.world, &state.effects, action) else {
            return false;
        };
        self.advance(state, action, admission, next, cell)
    }

    /// [`Self::take_into`] without assuming that a broker handles a connection's batches one at a time, for a model that checks this.
    pub fn take_unordered_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        let Some(admission) = self.admit_unordered(&state.world, &state.effects, action) else {
            return false;
        };
        self.advance(state, action, admission, next, &mut None)
    }

    /// Every action that is enabled in `state`, in order, with the state that it leads to.
    pub fn enabled(&self, state: &State) -> Vec<(Action, State)> {
        let mut candidates = Vec::new();
        self.candidates(state, &mut candidates);
        let with_successor = |action| Some((action, self.take(state, &action)?));
        candidates.into_iter().filter_map(with_successor).collect()
    }

    /// The messages that `action` sends in `state`, even if the scenario delivers or drops them within the step, and the decision-table
    /// cell that it selects, even if its retriable error leaves the request waiting.
    pub fn output(&self, state: &State, action: &Action) -> Out {
        let mut outbox = Outbox::default();
        if let Some(admission) = self.admit_unordered(&state.world, &state.effects, action) {
            let State {
                mut world,
                mut effects,
            } = state.clone();
            self.apply(action, admission, &mut world, &mut effects, &mut outbox);
        }
        outbox.out
    }

    /// Overwrites `next` with the successor of `before`. Returns whether the action is enabled.
    fn advance(
        &self,
        before: &State,
        action: &Action,
        admission: Admission,
        next: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        next.clone_from(before);
        let is_enabled = self.advance_actors(before, action, admission, next, cell);
        if is_enabled {
            self.prune(&mut next.world);
        }
        is_enabled
    }

    /// The part of [`Self::take_noting`] that does not concern the messages that were in flight before: it turns `next`, a copy of
    /// `before`, into the successor, but leaves the network unsorted, and with messages that are not [alive](Self::is_alive).
    pub fn take_in_copy(
        &self,
        before: &State,
        action: &Action,
        next: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        let Some(admission) = self.admit(&before.world, &before.effects, action) else {
            return false;
        };
        self.advance_actors(before, action, admission, next, cell)
    }

    #[inline]
    fn advance_actors(
        &self,
        before: &State,
        action: &Action,
        admission: Admission,
        next: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        let State { world, effects } = next;
        let mut outbox = Outbox::default();
        let step = self.apply(action, admission, world, effects, &mut outbox);
        *cell = outbox.out.cell;
        if step == Step::NotEnabled || self.wastes_producer_id(before, world) {
            return false;
        }
        world.ghost_violated |= self.violated_by_precedence(before, action, &outbox.out);
        world.send(&outbox.out.messages);
        self.settle(before, world, effects);
        world.ghost_violated |= self.violated_by_step(before, action, world);
        if self.rules.allow.older_coordinator {
            Self::forget_coordinators(world);
        }
        world.seal();
        true
    }

    /// Spends the action's faults, takes its message out of the network, and runs its actor. After `NotEnabled`, the state must be
    /// discarded.
    #[inline]
    fn apply(
        &self,
        action: &Action,
        admission: Admission,
        world: &mut Actors,
        effects: &mut FaultEffects,
        outbox: &mut Outbox,
    ) -> Step {
        for fault in action.faults().into_iter().flatten() {
            world.budgets.spend(fault);
        }
        if !self.withdraw_messages(world, action) {
            return Step::NotEnabled;
        }
        if admission == Admission::Lost {
            return Step::Handled;
        }
        self.run(action, world, effects, outbox)
    }

    /// Takes the messages that a step consumes out of the network; false if one is not there.
    #[inline]
    fn withdraw_messages(&self, world: &mut Actors, action: &Action) -> bool {
        if let Action::End(producer, _) = *action {
            let batches = self.unwritten_batches(world, producer);
            return batches.iter().all(|batch| take_message(world, batch));
        }
        action
            .carried()
            .is_none_or(|message| take_message(world, &message))
    }

    /// The batches that a producer's EndTxn overtakes. They were never written to the connection, so they never arrive.
    pub(crate) fn unwritten_batches(
        &self,
        world: &Actors,
        producer: ProducerIndex,
    ) -> Vec<Message> {
        let ctx = self.client_context(world, producer);
        world.producers[usize::from(producer.0)].unwritten_batches(&ctx)
    }

    /// Runs the action at its actor, and then at the actor that this one signals.
    pub(super) fn run(
        &self,
        action: &Action,
        world: &mut Actors,
        effects: &mut FaultEffects,
        outbox: &mut Outbox,
    ) -> Step {
        let Some(mut actor) = self.recipient(action) else {
            return Step::NotEnabled;
        };
        let mut input = match *action {
            Action::ArbitraryRequest { .. } => Input::ArbitraryRequest(*action),
            _ => Input::Action(*action),
        };
        if let Action::Deliver { message, .. } | Action::ArbitraryRequest { message, .. } = action {
            self.share_routing(world, message);
        }
        loop {
            let step = match actor {
                Address::Producer(index) => self.run_producer(index, &input, world, outbox),
                Address::Coordinator(broker) => {
                    self.run_coordinator(broker, &input, world, effects, outbox)
                }
                Address::Log => self.run_log(&input, world, effects, outbox),
                Address::Partition(index) => {
                    self.run_partition(index, &input, world, effects, outbox)
                }
                Address::Consumer(index) => self.run_consumer(index.into(), &input, world, outbox),
                Address::Manager => manager::actor::step(&mut world.manager, &input),
                Address::Controller => controller::step(&mut world.version, &input, outbox),
                // It discards every response.
                Address::ArbitraryClient => Step::Handled,
            };
            if step == Step::NotEnabled || outbox.signal.is_none() {
                return step;
            }
            (actor, input) = outbox.signal.take().expect("there is a signal");
        }
    }

    #[inline]
    fn run_producer(
        &self,
        index: ProducerIndex,
        input: &Input,
        world: &mut Actors,
        outbox: &mut Outbox,
    ) -> Step {
        let ctx = self.client_context(world, index);
        let producer = &mut world.producers[usize::from(index.0)];
        let Input::Action(Action::Deliver { message, .. }) = input else {
            return producer::actor::step(producer, &ctx, input, outbox);
        };
        let first_identity = producer.first_identity;
        let rejection = Rejection::of(producer, message);
        let step = producer::actor::step(producer, &ctx, input, outbox);
        self.monitor_response(world, index, first_identity, rejection);
        step
    }

    #[inline]
    fn run_coordinator(
        &self,
        broker: BrokerId,
        input: &Input,
        world: &mut Actors,
        effects: &mut FaultEffects,
        outbox: &mut Outbox,
    ) -> Step {
        let Some(coordinator) = world.coordinators.get_mut(usize::from(broker.0)) else {
            return Step::NotEnabled;
        };
        let mut stale_at = None;
        let mut broker = Broker {
            ctx: self.context(world.version),
            coordinator,
            paused: &mut effects.paused,
            stale_at: &mut stale_at,
            ghost_has_thrown: &mut effects.ghost_has_thrown,
        };
        let step = coordinator::actor::step(&mut broker, input, outbox);
        effects.has_stale_cache |= stale_at == Some(world.log.epoch);
        step
    }

    #[inline]
    fn run_log(
        &self,
        input: &Input,
        world: &mut Actors,
        effects: &mut FaultEffects,
        outbox: &mut Outbox,
    ) -> Step {
        let epoch = world.log.epoch;
        let mut log = LogActor {
            rules: &self.rules,
            log: &mut world.log,
            timed_out: &mut effects.timed_out,
        };
        let step = log.step(input, outbox);
        // The leader at a new epoch loads a new cache.
        effects.has_stale_cache &= world.log.epoch == epoch;
        step
    }

    #[inline]
    fn run_partition(
        &self,
        index: PartitionIndex,
        input: &Input,
        world: &mut Actors,
        effects: &mut FaultEffects,
        outbox: &mut Outbox,
    ) -> Step {
        let Some(partition) = world.partitions.get_mut(usize::from(index.0)) else {
            return Step::NotEnabled;
        };
        let mut leader = PartitionActor {
            ctx: self.context(world.version),
            has_stale_routing: self.scenario.stale_routing,
            partition,
        };
        match &mut world.group {
            Some(group) if self.is_offsets(index) => {
                let deposed = &mut effects.deposed_group;
                GroupActor {
                    leader,
                    group,
                    deposed,
                }
                .step(input, outbox)
            }
            Some(_) | None => leader.step(input, outbox),
        }
    }

    fn run_consumer(
        &self,
        index: usize,
        input: &Input,
        world: &mut Actors,
        outbox: &mut Outbox,
    ) -> Step {
        let Some(fetch) = world.consumers.get_mut(index) else {
            return Step::NotEnabled;
        };
        if let Input::FetchResponse { from, to, records } = input {
            let isolation = fetch.isolation;
            self.check_delivery(world, index, isolation, (*from, *to), records);
            return Step::Handled;
        }
        let partition = &world.partitions[usize::from(fetch.partition.0)];
        consumer::actor::step(fetch, partition, &self.rules.fetch, input, outbox)
    }
}

/// Takes one copy of a message out of the network; false if there is none.
fn take_message(world: &mut Actors, message: &Message) -> bool {
    let network = world.network.untracked();
    let Some(position) = network.iter().position(|sent| sent == message) else {
        // This result holds only for networks that lack the message.
        world.network.note_access();
        return false;
    };
    network.remove(position);
    true
}
