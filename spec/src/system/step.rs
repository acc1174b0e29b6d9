//! One step: the environment admits an action, its actor takes it, and the messages that it sends join the network.

use super::environment::Admission;
use super::rejection::Rejection;
use super::{Actors, State, System, World, WorldMut};
use crate::actors::{Actor, Address, Input, Out, Step};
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
        let Some(admission) = self.admit(&state.world, action) else {
            return false;
        };
        self.advance(state, action, admission, next, cell)
    }

    /// [`Self::take_into`] without assuming that a broker handles a connection's batches one at a time, for a model that checks this.
    pub fn take_unordered_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        let Some(admission) = self.admit_unordered(&state.world, action) else {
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
        let mut out = Out::default();
        if let Some(admission) = self.admit_unordered(&state.world, action) {
            self.apply(action, admission, &mut state.clone(), &mut out);
        }
        out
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
        let Some(admission) = self.admit(&before.world, action) else {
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
        let mut out = Out::default();
        let step = self.apply(action, admission, next, &mut out);
        *cell = out.cell;
        if step == Step::NotEnabled {
            return false;
        }
        next.send(&out.messages);
        self.settle(before, next);
        let is_allowed =
            self.finish_step(&before.world, Some(action), &out.messages, &mut next.world);
        if is_allowed && self.has_invariants() {
            self.monitor_invariants(before, Some((action, &out.messages)), next);
        }
        next.seal();
        is_allowed
    }

    /// Spends the action's faults, takes its message out of the network, and runs its actor. After `NotEnabled`, the state must be
    /// discarded.
    #[inline]
    fn apply(
        &self,
        action: &Action,
        admission: Admission,
        state: &mut State,
        out: &mut Out,
    ) -> Step {
        Self::spend_faults(&mut state.world, action);
        if !self.withdraw_messages(state, action) {
            return Step::NotEnabled;
        }
        if admission == Admission::Lost {
            return Step::Handled;
        }
        self.run(action, state, out)
    }

    #[inline]
    pub(crate) fn spend_faults(world: &mut impl WorldMut, action: &Action) {
        for fault in action.faults().into_iter().flatten() {
            world.budgets_mut().spend(fault);
        }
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
        world: &impl World,
        producer: ProducerIndex,
    ) -> Vec<Message> {
        let ctx = self.client_context(world, producer);
        world.producer(producer).unwritten_batches(&ctx)
    }

    /// Runs the action at its actor, and then at the actor that this one signals.
    pub(super) fn run(&self, action: &Action, state: &mut State, out: &mut Out) -> Step {
        let Some(mut actor) = self.recipient(action) else {
            return Step::NotEnabled;
        };
        let mut input = match *action {
            Action::ArbitraryRequest { .. } => Input::ArbitraryRequest(*action),
            // A coordinator numbers only its own threads.
            Action::Resume(broker, position) => {
                match state.pause_order.threads().nth(position.into()) {
                    Some((owner, own)) if owner == broker => {
                        Input::Action(Action::Resume(broker, own))
                    }
                    Some(_) | None => return Step::NotEnabled,
                }
            }
            _ => Input::Action(*action),
        };
        self.share_routing(&mut state.world, action);
        loop {
            let world = &mut state.world;
            let step = match actor {
                Address::Producer(index) => self.run_producer(index, &input, world, out),
                Address::Coordinator(broker) => self.run_coordinator(broker, &input, state, out),
                Address::Log => world.log.step(&self.rules, (), &input, out),
                Address::Partition(index) => self.run_partition(index, &input, world, out),
                Address::Consumer(index) => self.run_consumer(index, &input, world, out),
                Address::Manager => world.manager.step(&self.rules.assume, (), &input, out),
                Address::Controller => world.version.step(&self.scenario.brokers, (), &input, out),
                // It discards every response.
                Address::ArbitraryClient => Step::Handled,
            };
            match out.signal.take() {
                Some(signal) if step == Step::Handled => (actor, input) = signal,
                Some(_) | None => return step,
            }
        }
    }

    fn run_producer(
        &self,
        index: ProducerIndex,
        input: &Input,
        world: &mut Actors,
        out: &mut Out,
    ) -> Step {
        let ctx = self.client_context(world, index);
        let producer = &mut world.producers[usize::from(index.0)];
        let Input::Action(Action::Deliver { message, .. }) = input else {
            return producer.step(&ctx, (), input, out);
        };
        let first_identity = producer.first_identity;
        let rejection = Rejection::of(producer, message);
        let step = producer.step(&ctx, (), input, out);
        self.monitor_response(world, index, first_identity, rejection);
        step
    }

    fn run_coordinator(
        &self,
        broker: BrokerId,
        input: &Input,
        state: &mut State,
        out: &mut Out,
    ) -> Step {
        let ctx = self.context(state.version);
        let Some(coordinator) = state.world.coordinators.get_mut(usize::from(broker.0)) else {
            return Step::NotEnabled;
        };
        let resumed = match *input {
            Input::Action(Action::Resume(_, own)) => Some(own),
            _ => None,
        };
        let paused = coordinator.paused.clone();
        let step = coordinator.step(&ctx, (), input, out);
        state
            .pause_order
            .follow(broker, &paused, &coordinator.paused, resumed);
        step
    }

    fn run_partition(
        &self,
        index: PartitionIndex,
        input: &Input,
        world: &mut Actors,
        out: &mut Out,
    ) -> Step {
        let Some(partition) = world.partitions.get_mut(usize::from(index.0)) else {
            return Step::NotEnabled;
        };
        let ctx = self.leader_context(index, world.version);
        match &mut world.group {
            Some(group) if ctx.is_offsets => group.step(&ctx, partition, input, out),
            Some(_) | None => partition.step(&ctx, (), input, out),
        }
    }

    fn run_consumer(&self, index: u8, input: &Input, world: &mut Actors, out: &mut Out) -> Step {
        let Some(consumer) = world.consumers.get_mut(usize::from(index)) else {
            return Step::NotEnabled;
        };
        consumer.step(&self.consumer_context(index), (), input, out)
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
