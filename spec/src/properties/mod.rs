//! Evaluates the properties: safety in every state, liveness in terminal states and on [fair cycles](fair).

mod evidence;
mod exactly_once;
pub mod fair;
mod logs;
pub(crate) mod outcome;
pub(crate) mod safety;
mod terminal;
pub mod witness;

pub use crate::protocol::property_id::{Id, Kind, NAMES, PROPERTIES, Row};
pub use crate::system::exemptions::excused;
pub use evidence::{Place, blamed};
#[doc(hidden)]
pub use outcome::{commit_requested, outcome as known_outcome};

use crate::system::{Action, State, World};
use stateright::{Model, Property};

/// The safety properties that `state` violates, as a mask of bits.
pub fn violated(world: &World, state: &State) -> u32 {
    state.ghost_broken | safety::violated(world, state)
}

/// The properties that `state` violates if it is terminal.
pub fn violated_terminally(world: &World, state: &State) -> u32 {
    terminal::violated(world, state)
}

/// The safety properties as stateright's own, for its Explorer and its search.
pub fn as_stateright() -> Vec<Property<World>> {
    vec![
        Property::always("S1", |w, s| violated(w, s) & Id::S1.bit() == 0),
        Property::always("S2", |w, s| violated(w, s) & Id::S2.bit() == 0),
        Property::always("S3", |w, s| violated(w, s) & Id::S3.bit() == 0),
        Property::always("S4", |w, s| violated(w, s) & Id::S4.bit() == 0),
        Property::always("S5", |w, s| violated(w, s) & Id::S5.bit() == 0),
        Property::always("S6", |w, s| violated(w, s) & Id::S6.bit() == 0),
        Property::always("S7", |w, s| violated(w, s) & Id::S7.bit() == 0),
        Property::always("S8", |w, s| violated(w, s) & Id::S8.bit() == 0),
        Property::always("S9", |w, s| violated(w, s) & Id::S9.bit() == 0),
        Property::always("S10", |w, s| violated(w, s) & Id::S10.bit() == 0),
        Property::always("S11", |w, s| violated(w, s) & Id::S11.bit() == 0),
        Property::always("S12", |w, s| violated(w, s) & Id::S12.bit() == 0),
        Property::always("S13", |w, s| violated(w, s) & Id::S13.bit() == 0),
        Property::always("S14", |w, s| violated(w, s) & Id::S14.bit() == 0),
    ]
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
