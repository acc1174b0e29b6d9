//! The state of a run.

use super::actor_states::Actors;
use super::pause_order::PauseOrder;
use super::world::World;
use crate::actors::coordinator::Thread;
use crate::clone_in_place;
use crate::protocol::types::BrokerId;
use std::ops::{Deref, DerefMut};

/// The global state. It dereferences to its [`Actors`].
#[derive(Debug, PartialEq, Eq)]
pub struct State {
    /// The actors, the network and the remaining fault budgets.
    pub world: Actors,
    pub(crate) pause_order: PauseOrder,
}

clone_in_place!(State {
    values: [],
    lists: [],
    others: [world, pause_order],
});

impl Deref for State {
    type Target = Actors;

    #[inline]
    fn deref(&self) -> &Actors {
        &self.world
    }
}

impl DerefMut for State {
    #[inline]
    fn deref_mut(&mut self) -> &mut Actors {
        &mut self.world
    }
}

impl State {
    /// The paused threads of all brokers, in the order in which a trace numbers them.
    pub(crate) fn paused_threads(&self) -> impl Iterator<Item = (BrokerId, &Thread)> {
        let threads = self.pause_order.threads();
        threads.map(|(broker, own)| {
            (
                broker,
                &self.world.coordinator(broker).paused[usize::from(own)],
            )
        })
    }
}
