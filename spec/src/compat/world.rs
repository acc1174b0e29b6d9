//! The released form of [`crate::system`] without variations.

use super::fault::ExtendedBudgets;
use super::handlers::ClientContext;
use super::properties::as_stateright;
use super::rules::Rules;
use crate::protocol::coverage::Cell;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;
use crate::protocol::types::{PartitionIndex, ProducerIndex};
use crate::rules::precedence::Precedence;
use crate::scenario::{Entry, Granularity, RuleSet, Scenario};
use crate::system::System;
use crate::system::symmetry::Renaming;
use stateright::{Model, Property};

pub use crate::actors::manager::Manager;
pub use crate::scenario::seed::Seed;
pub use crate::system::{Actors as State, BaseAction as Action, Part, symmetry};

/// A [`System`] that injects no [variation](crate::system::Variation). It converts itself in every call, so it is slower.
#[derive(Clone, Debug)]
pub struct World {
    /// The actors and fault budgets.
    pub scenario: Scenario,
    /// The rules.
    pub rules: Rules,
}

impl From<&World> for System {
    fn from(world: &World) -> Self {
        let mut scenario = world.scenario.clone();
        ExtendedBudgets::take(&mut scenario.budgets);
        Self::new(scenario, (&world.rules).into())
    }
}

impl From<&System> for World {
    fn from(system: &System) -> Self {
        let mut scenario = system.scenario.clone();
        ExtendedBudgets::take(&mut scenario.budgets);
        Self::new(scenario, (&system.rules).into())
    }
}

impl World {
    /// The model of `scenario` under `rules`.
    pub fn new(scenario: Scenario, rules: Rules) -> Self {
        Self { scenario, rules }
    }

    /// The initial state.
    pub fn initial(&self) -> State {
        System::from(self).initial_actors()
    }

    /// Every candidate action in `state`, in a fixed order.
    pub fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        System::from(self).base_candidates(state, actions);
    }

    /// Every action that is enabled in `state`, in order, with the state it leads to.
    pub fn enabled(&self, state: &State) -> Vec<(Action, State)> {
        System::from(self).enabled_base(state)
    }

    /// Takes `action` in `state`; `None` where it is not enabled.
    pub fn take(&self, state: &State, action: &Action) -> Option<State> {
        System::from(self).take_base(state, action)
    }

    /// Takes `action`, and returns the decision-table cell that it took too.
    pub fn take_with_cell(&self, state: &State, action: &Action) -> Option<(State, Option<Cell>)> {
        System::from(self).take_with_cell(state, action)
    }

    /// Overwrites `next`, any state of this world, with the successor, and passes `note` the cell that the step took or that left its
    /// request waiting. If the action is disabled, returns false and leaves `next` unspecified.
    pub fn take_into(
        &self,
        state: &State,
        action: &Action,
        next: &mut State,
        note: impl FnOnce(Cell),
    ) -> bool {
        System::from(self).take_base_into(state, action, next, note)
    }

    /// [`Self::take_into`] with the guards in this order.
    pub fn take_in_order(
        &self,
        order: &Precedence,
        state: &State,
        action: &Action,
        next: &mut State,
    ) -> bool {
        let mut system = System::from(self);
        system.rules.precedence = *order;
        system.take_base_into(state, action, next, |_| ())
    }

    /// The cell that `action` selects in `state`, even if its retriable error leaves the request waiting. `scratch` is
    /// any state of this world, and is left unspecified.
    pub fn cell(&self, state: &State, action: &Action, scratch: &mut State) -> Option<Cell> {
        System::from(self).cell(state, action, scratch)
    }

    /// The messages that `action` sends in `state`, including those that the scenario delivers or drops within the step.
    pub fn sent(&self, state: &State, action: &Action) -> Vec<Message> {
        System::from(self).sent(state, action)
    }

    /// The released form of [`System::broken_by`].
    pub fn broken_by(&self, before: &State, action: &Action, after: &State) -> u32 {
        System::from(self).broken_by(before, action, after)
    }

    /// The released form of [`System::first_refusal`].
    pub fn first_refusal(
        &self,
        state: &State,
        action: &Action,
        order: &Precedence,
    ) -> Option<ErrorCode> {
        System::from(self).first_refusal(state, action, order)
    }

    /// The released form of [`System::symmetries`].
    #[inline]
    pub fn symmetries(&self) -> Vec<Renaming> {
        System::from(self).symmetries()
    }

    /// The released form of [`System::client_context`].
    pub fn client_context(&self, state: &State, producer: ProducerIndex) -> ClientContext<'_> {
        ClientContext {
            rules: &self.rules,
            version: state.version,
            workload: &self.scenario.workloads[usize::from(producer.0)],
            offsets: PartitionIndex(self.scenario.partitions),
            tagged: self.scenario.granularity == Granularity::E2,
            ghost_key: self.scenario.ghost_key,
            prepared: state
                .manager
                .prepared
                .map(|identity| (identity, state.manager.decision)),
        }
    }
}

impl Model for World {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.initial()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.take(state, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        as_stateright()
    }
}

impl State {
    /// The start of a scenario.
    pub fn initial(scenario: &Scenario, rules: &Rules) -> Self {
        World::new(scenario.clone(), rules.clone()).initial()
    }
}

impl Entry {
    /// The released form of [`Self::protocol_rules`].
    ///
    /// # Panics
    /// If the process has converted several hundred distinct combinations of the rules that have no field in [`Rules`].
    pub fn rules(&self, rules: RuleSet) -> Rules {
        Rules::from(&self.protocol_rules(rules))
    }
}
