//! The protocol model with the faults, rules and properties that the released types of [`World`] cannot hold.
//!
//! A step here is a step of `World`, a [`Variation`] of one, or the second half of a paused one. All call the same step
//! functions, so the protocol is written once. Without an extended fault it has the states and verdicts of `World`.
//!
//! [`Id`], `Row`, `Expect` and the lists of properties are supersets of the released items of the same names.

mod action;
mod environment;
mod errors;
mod group;
mod inspect;
mod properties;
mod state;
mod step;
mod tail;
mod text;
mod threads;

pub use crate::fault::{ExtendedBudgets, ExtendedFault};
pub use crate::property_id::extended::Id;
#[doc(hidden)]
pub use crate::property_id::extended::{NAMES, PROPERTIES, Row};
#[doc(hidden)]
pub use crate::trace::expect::Expect;
pub use action::{Action, AppendError, LoadError, MarkerError, Pause, Variation};
#[doc(hidden)]
pub use inspect::Callback;
#[doc(hidden)]
pub use properties::{ON_CYCLES, WITH_LASSOS, Witness, witness};
pub use state::State;

use crate::rules::ExtendedRules;
use crate::scenario::{self, Entry, RuleSet};
use crate::world::World;
use stateright::{Model, Property};

/// The named scenarios with an extended fault.
pub const CATALOGUE: &[Entry] = scenario::EXTENDED;

/// A scenario under rules: a [`stateright::Model`].
#[derive(Clone, Debug)]
pub struct ExtendedWorld {
    /// The actors, with the released faults and rules.
    pub world: World,
    faults: ExtendedBudgets,
    rules: ExtendedRules,
}

impl ExtendedWorld {
    /// The model of any scenario under a rule set.
    pub fn new(entry: &Entry, rules: RuleSet) -> Self {
        Self {
            world: World::new(entry.scenario(rules), entry.rules(rules)),
            faults: entry.extended_faults(),
            rules: entry.extended_rules(),
        }
    }

    /// The initial budgets.
    pub fn faults(&self) -> ExtendedBudgets {
        self.faults
    }

    /// The assumptions and reductions that exclude some of Kafka's behaviour, each as a sentence.
    pub fn stated_assumptions(&self) -> Vec<&'static str> {
        self.world.assumptions_with(self.faults, self.rules)
    }
}

impl Model for ExtendedWorld {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::new(self.world.initial(), self.faults)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.take(state, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties::as_stateright()
    }
}
