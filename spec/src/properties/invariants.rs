//! Evaluates every property on a state of the [`System`], and makes that a stateright [`Model`].

use super::{safety, terminal};
use crate::protocol::message::Message;
use crate::protocol::property_id::{Id, Kind, PROPERTIES};
use crate::scenario::Invariant;
use crate::scenario::RuleSet;
use crate::system::{Action, Actors, State, System, World};
use stateright::{Model, Property};

/// The properties that are checked on cycles, and S1 for its clause that an acknowledged commit becomes visible.
pub const WITH_LASSOS: [Id; 5] = [Id::L1, Id::L2, Id::L3, Id::L4, Id::S1];

/// What a group of invariants is about. Each group reads little of a state, so a search can cache its result.
#[derive(Clone, Copy, Debug)]
pub enum Subject<M = Message> {
    /// The partitions' records and their outcomes.
    Logs,
    /// The producers' epochs and errors.
    Producers,
    /// The coordinators' caches, and what the steps so far have violated.
    Coordinators,
    /// A message in flight.
    Message(M),
}

impl<M: Copy> Subject<M> {
    /// The properties that any subject violates in a state with this network, as a mask of bits.
    #[inline]
    pub fn violated<'a>(
        network: impl IntoIterator<Item = &'a M>,
        mut violated_by: impl FnMut(Self) -> u32,
    ) -> u32
    where
        M: 'a,
    {
        let mut violated = violated_by(Self::Logs);
        violated |= violated_by(Self::Producers) | violated_by(Self::Coordinators);
        for message in network {
            violated |= violated_by(Self::Message(*message));
        }
        violated
    }
}

impl System {
    /// The safety properties that `state` violates, as a mask of bits.
    pub fn violated(&self, state: &State) -> u32 {
        let built_in = self.violated_by_world(&state.world);
        match self.has_invariants() {
            true => built_in | self.violated_invariants(state),
            false => built_in,
        }
    }

    /// The safety properties that it checks: the built-in ones, and the scenario's invariants.
    pub fn safety_properties(&self) -> impl Iterator<Item = Id> {
        let built_in = PROPERTIES.iter().filter(|row| row.kind == Kind::Safety);
        let invariants = self.scenario.invariants.iter().map(Invariant::id);
        built_in.map(|row| row.id).chain(invariants)
    }

    /// The invariants of one subject that `state` violates.
    pub fn violated_by(&self, state: &State, subject: Subject) -> u32 {
        self.violated_in(&state.world, subject)
    }

    /// [`Self::violated`] for a model that embeds these actors. Only the protocol model checks S15.
    pub fn violated_by_actors(&self, world: &Actors) -> u32 {
        self.violated_by_world(world) & !Id::S15.bit()
    }

    pub(crate) fn violated_by_world(&self, world: &impl World) -> u32 {
        Subject::violated(world.network(), |it| self.violated_in(world, it))
    }

    #[inline]
    fn violated_in(&self, world: &impl World, subject: Subject) -> u32 {
        match subject {
            Subject::Logs => safety::violated_by_logs(self, world),
            Subject::Producers => safety::violated_by_producers(self, world),
            Subject::Coordinators => {
                safety::violated_by_coordinators(self, world) | world.ghost_violated()
            }
            Subject::Message(message) => safety::violated_by_message(world, &message),
        }
    }

    /// The properties that `state` violates if it is terminal.
    pub fn violated_terminally(&self, state: &State) -> u32 {
        self.violated_terminally_by_actors(&state.world)
    }

    /// The properties that a state with these actors violates if it is terminal.
    pub fn violated_terminally_by_actors(&self, world: &Actors) -> u32 {
        terminal::violated(self, world)
    }

    /// Whether `state` violates any of these properties, including those that apply only if it is terminal.
    pub fn violates(&self, state: &State, mask: u32) -> bool {
        self.violated(state) & mask != 0
            || self.violated_terminally(state) & mask != 0 && self.enabled(state).is_empty()
    }
}

/// A run that shows that a property is not vacuous, by violating it under Kafka's own rules.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Witness {
    /// The scenario's name.
    pub scenario: &'static str,
    /// The rule set.
    pub rules: RuleSet,
    /// What happens.
    pub description: &'static str,
}

/// The witness of a property whose precondition no predicate on a state describes.
pub fn witness(id: Id) -> Option<Witness> {
    let (scenario, rules, description) = match id {
        Id::S15 => (
            "paused-timeout",
            RuleSet::Tv2,
            "A commit meets a pending fence, and its handler throws.",
        ),
        _ => return None,
    };
    Some(Witness {
        scenario,
        rules,
        description,
    })
}

/// Declares each safety property of a system to stateright, given whether a model's state satisfies the property with a given bit. stateright takes
/// plain functions, so there is one for each bit.
macro_rules! invariants {
    ($system:expr, $holds:expr) => {
        $crate::properties::invariants!($system, $holds, 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31)
    };
    ($system:expr, $holds:expr, $($bit:literal)+) => {{
        let conditions: [fn(&_, &_) -> bool; 32] = [$(|model, state| $holds(model, state, 1 << $bit)),+];
        $system.safety_properties().map(move |id| (id, conditions[id as usize]))
    }};
}

pub(crate) use invariants;

impl Model for System {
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
        let invariants = invariants!(self, |system: &Self, state, bit| !system
            .violates(state, bit));
        invariants
            .map(|(id, holds)| Property::always(id.name(), holds))
            .collect()
    }
}
