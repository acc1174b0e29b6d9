//! The released functions that evaluate properties on a [`World`].

use super::world::World;
use crate::actors::producer::Producer;
use crate::properties::{Place, evidence, fair, invariants, witness};
use crate::protocol::property_id::Id;
use crate::system::{Actors, System, exemptions};
use stateright::Property;

/// The safety properties that `state` violates, as a mask of bits.
pub fn violated(world: &World, state: &Actors) -> u32 {
    System::from(world).violated_by_actors(state)
}

/// The properties that `state` violates if it is terminal.
pub fn violated_terminally(world: &World, state: &Actors) -> u32 {
    System::from(world).violated_terminally_by_actors(state)
}

/// The safety properties as stateright's own, for its Explorer and its search.
#[inline]
pub fn as_stateright() -> Vec<Property<World>> {
    let released = invariants!(World, violates).filter(|(id, _)| id.released().is_some());
    released.map(|(_, property)| property).collect()
}

impl World {
    fn violates(&self, state: &Actors, mask: u32) -> bool {
        violated(self, state) & mask != 0
    }
}

/// The released form of [`evidence()`].
pub fn blamed(world: &World, state: &Actors, id: Id) -> Vec<Place> {
    evidence(&world.into(), state, id)
}

/// Whether there is a cause to fence or reject this producer in transaction `txn`.
pub fn excused(world: &World, state: &Actors, producer: &Producer, txn: u8) -> bool {
    exemptions::excused(&world.into(), state, producer, txn)
}

/// The released form of [`fair::is_settled`].
pub fn settled(world: &World, state: &Actors, id: Id) -> bool {
    fair::is_settled(&world.into(), state, id)
}

/// The released form of [`witness::witnessed`].
pub fn reached(world: &World, state: &Actors) -> u32 {
    witness::witnessed(&world.into(), state)
}
