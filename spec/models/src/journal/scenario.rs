//! A scenario of the journal model: the actors' scenario plus machine failures.

use super::Fsync;
use fencepost_spec::scenario;

/// A configuration of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Scenario {
    /// The actors and protocol faults, with one broker and a step for every delivery (E0).
    pub actors: scenario::Scenario,
    /// When the journal is flushed.
    pub fsync: Fsync,
    /// How often the power fails.
    pub power_cuts: u8,
    /// How often the process is killed.
    pub kills: u8,
    /// How many producer ids a block has.
    pub producer_ids: u8,
    /// Whether messages between the node's state machines are delivered in separate steps. Otherwise the node runs each
    /// request to completion before the next.
    pub stepwise: bool,
}

impl Scenario {
    /// A node with group commit and no failures.
    pub fn of(actors: scenario::Scenario) -> Self {
        Self {
            actors,
            fsync: Fsync::Group,
            power_cuts: 0,
            kills: 0,
            producer_ids: 16,
            stepwise: false,
        }
    }

    /// The same with `n` power cuts.
    pub fn power_cuts(self, n: u8) -> Self {
        Self {
            power_cuts: n,
            ..self
        }
    }

    /// The same with the process killed `n` times.
    pub fn kills(self, n: u8) -> Self {
        Self { kills: n, ..self }
    }

    /// The same with `fsync=never`.
    pub fn never_flushed(self) -> Self {
        Self {
            fsync: Fsync::Never,
            ..self
        }
    }

    /// The same with blocks of `n` producer ids.
    pub fn producer_ids(self, n: u8) -> Self {
        Self {
            producer_ids: n,
            ..self
        }
    }

    /// The same with messages between state machines delivered in separate steps.
    pub fn stepwise(self) -> Self {
        Self {
            stepwise: true,
            ..self
        }
    }
}
