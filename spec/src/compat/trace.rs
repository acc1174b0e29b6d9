//! The released functions on traces.

use super::world::World;
use crate::protocol::property_id::Id;
use crate::system::{Actors, System};
use crate::trace::{Line, NoLasso, NotEnabled, Replayed, TraceFile};

impl TraceFile {
    /// The released form of [`Self::system`].
    pub fn world(&self) -> World {
        World::from(&self.system())
    }
}

impl Replayed {
    /// The released form of [`Self::is_lasso_in`].
    ///
    /// # Errors
    /// [`NoLasso`] with the reason.
    #[inline]
    pub fn lasso(&self, world: &World, id: Id, from: usize) -> Result<(), NoLasso> {
        self.is_lasso_in(&world.into(), id, from)
    }
}

/// The released form of [`System::replay`].
///
/// # Errors
/// [`NotEnabled`] for the first line that is not the text of an enabled action.
pub fn replay(world: &World, lines: &[(usize, Line)]) -> Result<Replayed, NotEnabled> {
    System::from(world).replay(lines)
}

/// The properties that a state violates, including the terminal-state properties if it is terminal.
pub fn violated_at_end(world: &World, state: &Actors) -> u32 {
    System::from(world).violated_at_end(state)
}
