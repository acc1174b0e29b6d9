//! The released form of [`crate::system`].

use super::world::World;
use crate::actors::Out;
use crate::properties::invariants;
use crate::protocol::coverage::Cell;
use crate::query::{Fact, Observable, Term, Txn};
use crate::scenario::{self, Entry, RuleSet};
use crate::system::{self, Actors, FaultEffects, System};
use crate::trace;
use serde::{Deserialize, Serialize};
use stateright::{Model, Property};
use std::hash::{Hash, Hasher};

pub use super::fault::{ExtendedBudgets, ExtendedFault};
pub use crate::system::{Action, AppendError, Id, LoadError, MarkerError, Pause, Variation};

/// The named scenarios with an [`ExtendedFault`].
pub const CATALOGUE: &[Entry] = scenario::EXTENDED;

/// A [`System`] in two layers. It converts itself and its states in every call, so it is slower.
#[derive(Clone, Debug)]
pub struct ExtendedWorld {
    /// The actors, with the other faults and the rules.
    pub world: World,
    faults: ExtendedBudgets,
}

/// The released form of [`system::State`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The actors and the network.
    pub world: Actors,
    /// The remaining budgets of the extended faults.
    pub budgets: ExtendedBudgets,
    effects: FaultEffects,
}

impl From<&ExtendedWorld> for System {
    fn from(model: &ExtendedWorld) -> Self {
        let mut system = Self::from(&model.world);
        model.faults.put(&mut system.scenario.budgets);
        system
    }
}

impl From<&System> for ExtendedWorld {
    fn from(system: &System) -> Self {
        let mut budgets = system.scenario.budgets;
        Self {
            world: system.into(),
            faults: ExtendedBudgets::take(&mut budgets),
        }
    }
}

impl From<World> for ExtendedWorld {
    fn from(world: World) -> Self {
        Self {
            world,
            faults: ExtendedBudgets::default(),
        }
    }
}

impl From<system::State> for State {
    fn from(system::State { mut world, effects }: system::State) -> Self {
        let budgets = ExtendedBudgets::take(&mut world.budgets);
        Self {
            world,
            budgets,
            effects,
        }
    }
}

impl From<State> for system::State {
    fn from(
        State {
            mut world,
            budgets,
            effects,
        }: State,
    ) -> Self {
        budgets.put(&mut world.budgets);
        Self { world, effects }
    }
}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        system::State::from(self.clone()).hash(hasher);
    }
}

impl State {
    /// Appends the state's encoding, which only this build can decode.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        system::State::from(self.clone()).encode(bytes);
    }

    /// Decodes exactly one state; `None` if the bytes are invalid or have trailing data.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        system::State::decode(bytes).map(Self::from)
    }

    /// Every fact of the state, in a fixed order.
    pub fn facts(&self) -> Vec<trace::Fact> {
        system::State::from(self.clone()).facts()
    }
}

impl ExtendedWorld {
    /// The model of any scenario under a rule set.
    pub fn new(entry: &Entry, rules: RuleSet) -> Self {
        Self::from(&System::of(entry, rules))
    }

    /// The initial budgets.
    pub fn faults(&self) -> ExtendedBudgets {
        self.faults
    }

    /// The released form of [`System::stated_assumptions`].
    pub fn stated_assumptions(&self) -> Vec<&'static str> {
        System::from(self).stated_assumptions()
    }

    /// Takes `action` in `state`; `None` where it is not enabled.
    pub fn take(&self, state: &State, action: &Action) -> Option<State> {
        System::from(self)
            .take(&state.clone().into(), action)
            .map(State::from)
    }

    /// Overwrites `next` with the successor. If the action is disabled, returns false and leaves `next` unspecified.
    pub fn take_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        self.step_into(state, action, next, &mut None)
    }

    /// The released form of [`System::output`].
    pub fn output(&self, state: &State, action: &Action) -> Out {
        System::from(self).output(&state.clone().into(), action)
    }

    /// The released form of [`System::violated`].
    pub fn violated(&self, state: &State) -> u32 {
        System::from(self).violated(&state.clone().into())
    }

    /// The released form of [`System::violated_terminally`].
    pub fn violated_terminally(&self, state: &State) -> u32 {
        System::from(self).violated_terminally(&state.clone().into())
    }

    /// The released form of [`System::violates`].
    pub fn violates(&self, state: &State, mask: u32) -> bool {
        System::from(self).violates(&state.clone().into(), mask)
    }
}

super::adapt! {
    ExtendedWorld => System, State, Action;
    properties: invariants!(Self, violates).map(|(_, property)| property).collect();
}
