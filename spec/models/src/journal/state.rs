//! The state of a node and its clients.

use super::{Journal, Node};
use fencepost_spec::clone_in_place;
use fencepost_spec::system;

/// The global state.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The actors' in-memory state and the network, which includes held responses.
    pub world: system::State,
    /// The journal.
    pub journal: Journal,
    /// How often the power may still fail.
    pub power_cuts: u8,
    /// How often the process may still be killed.
    pub kills: u8,
}

clone_in_place!(State {
    values: [power_cuts, kills],
    lists: [],
    others: [world, journal],
});

impl Node {
    /// The initial state, in which everything is durable.
    pub fn initial(&self) -> State {
        let world = self.system.initial();
        State {
            journal: Journal::new(&world, self.scenario.producer_ids),
            world,
            power_cuts: self.scenario.power_cuts,
            kills: self.scenario.kills,
        }
    }
}
