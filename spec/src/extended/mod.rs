//! The protocol model that every command checks: [`World`], with the faults, rules and properties that its released types cannot hold.
//!
//! A step here is a step of `World`, a [`Variation`] of one, or the second half of a paused one. All call the same step
//! functions, so the protocol is written once. Without an extended fault it has the states and digests of `World`, until a handler throws.
//!
//! [`Id`], `Row`, `Expect` and the lists of properties are supersets of the released items of the same names.

mod action;
mod broker;
mod environment;
mod errors;
mod exceptions;
mod group;
mod inspect;
mod properties;
mod state;
mod step;
mod symmetry;
pub(crate) mod tail;
mod text;
mod threads;

pub use crate::protocol::fault::{ExtendedBudgets, ExtendedFault};
pub use crate::protocol::property_id::extended::Id;
#[doc(hidden)]
pub use crate::protocol::property_id::extended::{NAMES, PROPERTIES, Row};
#[doc(hidden)]
pub use crate::trace::expect::Expect;
pub use action::{Action, AppendError, LoadError, MarkerError, Pause, Variation};
#[doc(hidden)]
pub use inspect::Callback;
#[doc(hidden)]
pub use properties::{MUTANT_PLANS, ON_CYCLES, WITH_LASSOS, Witness, witness};
pub use state::State;

pub(crate) use broker::Broker;
pub(crate) use exceptions::has_thrown;
pub(crate) use properties::invariants;
pub(crate) use state::{DeposedGroup, Thread};
pub(crate) use step::delivery_variations;

use crate::protocol::fault::AllBudgets;
use crate::rules::ExtendedRules;
use crate::scenario::{self, Entry, RuleSet};
use crate::system::{self as world, Activity, Idle, World};
use stateright::{Model, Property};

/// The named scenarios with an extended fault.
pub const CATALOGUE: &[Entry] = scenario::EXTENDED;

/// A scenario under rules: a [`stateright::Model`].
#[derive(Clone, Debug)]
pub struct ExtendedWorld {
    /// The actors, with the released faults and rules.
    pub world: World,
    faults: ExtendedBudgets,
    pub(crate) rules: ExtendedRules,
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

    /// The initial budgets of all faults.
    #[doc(hidden)]
    pub fn budgets(&self) -> AllBudgets {
        AllBudgets {
            base: self.world.scenario.budgets,
            extended: self.faults,
        }
    }

    /// The same model with other budgets.
    #[doc(hidden)]
    pub fn with_budgets(mut self, budgets: AllBudgets) -> Self {
        (self.world.scenario.budgets, self.faults) = (budgets.base, budgets.extended);
        self
    }

    /// The initial state.
    #[doc(hidden)]
    pub fn initial(&self) -> State {
        self.around(self.world.initial())
    }

    /// A state of `World`, before any extended fault.
    pub(crate) fn around(&self, world: world::State) -> State {
        let is_plain =
            self.faults == ExtendedBudgets::default() && !self.rules.changes_environment();
        State::new(world, self.faults, is_plain)
    }

    /// The faults and actors that take part in a step that leads to `next`.
    #[doc(hidden)]
    #[inline]
    pub fn activity(action: &Action, next: &State) -> Activity {
        match action {
            Action::Step(base) => Activity::of(base, &next.world),
            Action::Varied(..) | Action::Resume(..) => {
                let faults = [
                    action.base_fault().map(Into::into),
                    action.fault().map(Into::into),
                ];
                Activity::of_faults(faults.into_iter().flatten())
            }
        }
    }

    /// The faults and actors that took no part in a search.
    #[doc(hidden)]
    pub fn idle(&self, activity: Activity) -> Vec<Idle> {
        activity.idle(&self.world, self.budgets())
    }

    /// The assumptions and reductions that exclude some of Kafka's behaviour, each as a sentence.
    pub fn stated_assumptions(&self) -> Vec<&'static str> {
        self.world.assumptions_with(self.faults, self.rules)
    }
}

impl From<World> for ExtendedWorld {
    fn from(world: World) -> Self {
        Self {
            world,
            faults: ExtendedBudgets::default(),
            rules: ExtendedRules::default(),
        }
    }
}

impl Model for ExtendedWorld {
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
        invariants!(Self, violates)
            .map(|(_, property)| property)
            .collect()
    }
}
