//! Builds a scenario from a set of clients and a set of faults.

mod cast;
mod faults;

pub use cast::Cast;
pub use faults::Faults;

use super::Scenario;
use crate::fault::Fault;
use std::fmt;

/// A fault combination with the clients that it runs against.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Strike {
    /// The clients.
    pub cast: Cast,
    /// The faults.
    pub faults: Faults,
}

impl Strike {
    /// The scenario. An upgrade comes from its rule set.
    pub(super) fn scenario(self) -> Scenario {
        let faults = self.faults.iter();
        let mut scenario = faults.fold(self.cast.scenario(self.faults), cast::with);
        // A crashed member's open transaction blocks the next member until it times out.
        if self.cast == Cast::Group && self.faults.contains(Fault::ProducerCrash) {
            scenario = cast::with(scenario, Fault::Timer);
        }
        match self.has_late_answers() {
            true => scenario,
            false => scenario.eager(),
        }
    }

    /// Whether every delivery is a step, so that other steps can interleave before a response arrives. True wherever
    /// the state space stays small enough.
    fn has_late_answers(self) -> bool {
        let by_cast = match self.cast {
            Cast::Alone => !self.faults.contains(Fault::Stranger),
            Cast::Gone => true,
            Cast::Two => self.faults.contains(Fault::Upgrade),
            Cast::Group => false,
        };
        // Otherwise a lost marker would be resent immediately.
        by_cast || self.faults.contains(Fault::LoseMarker)
    }
}

/// The name of its scenario, as in `two.timer.election`.
impl fmt::Display for Strike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.cast.name(), self.faults)
    }
}
