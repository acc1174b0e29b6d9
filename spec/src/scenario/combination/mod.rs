//! Builds a scenario from a set of clients and a set of faults.

mod cast;
mod faults;

pub use cast::Cast;
pub use faults::Faults;

use super::Scenario;
use crate::fault::Fault;
use std::fmt;

/// Faults that strike a cast.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Strike {
    /// Who takes part.
    pub cast: Cast,
    /// What goes wrong.
    pub faults: Faults,
}

impl Strike {
    /// The scenario; its rules bring the upgrade along.
    pub(super) fn scenario(self) -> Scenario {
        let faults = self.faults.iter();
        let mut scenario = faults.fold(self.cast.scenario(self.faults), cast::with);
        // What a member leaves open holds up the next one until it times out.
        if self.cast == Cast::Group && self.faults.contains(Fault::ProducerCrash) {
            scenario = cast::with(scenario, Fault::Timer);
        }
        match self.has_late_answers() {
            true => scenario,
            false => scenario.eager(),
        }
    }

    /// Whether every delivery is a step, so that something can come between an answer and who waits for it: wherever that
    /// does not make too many states.
    fn has_late_answers(self) -> bool {
        let by_cast = match self.cast {
            Cast::Alone => !self.faults.contains(Fault::Stranger),
            Cast::Gone => true,
            Cast::Two => self.faults.contains(Fault::Upgrade),
            Cast::Group => false,
        };
        // Else a lost marker would be sent again at once.
        by_cast || self.faults.contains(Fault::LoseMarker)
    }
}

/// The name of its scenario, as in `two.timer.election`.
impl fmt::Display for Strike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.cast.name(), self.faults)
    }
}
