//! Builds a scenario from a set of clients and a set of faults.

mod client_set;
mod faults;

pub use client_set::ClientSet;
pub use faults::Faults;

use fencepost_spec::scenario::{Entry, Scenario};
use fencepost_spec::system::Fault;
use std::fmt;

/// A fault combination with the clients that it runs against.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FaultCombination {
    /// The clients.
    pub cast: ClientSet,
    /// The faults.
    pub faults: Faults,
}

impl FaultCombination {
    /// The combination that generated this scenario, if any.
    pub fn of(entry: &Entry) -> Option<Self> {
        // No name in the catalogue has a dot, but that of a user's scenario may.
        let (cast, faults) = entry.name.split_once('.').filter(|_| entry.is_built_in())?;
        Some(Self {
            cast: ClientSet::ALL.into_iter().find(|it| it.name() == cast)?,
            faults: Faults::parse(faults)?,
        })
    }

    /// The scenario. An upgrade comes from its rule set.
    pub(super) fn scenario(self) -> Scenario {
        let faults = self.faults.members().filter(|fault| !fault.is_variation());
        let mut scenario = faults.fold(self.cast.scenario(self.faults), client_set::with);
        // A crashed member's open transaction blocks the next member until it times out.
        if self.cast == ClientSet::Group && self.faults.has(Fault::ProducerCrash) {
            scenario = client_set::with(scenario, Fault::Timer);
        }
        // `late-callback` comes first, because its election also serves `unreplicated-tail`.
        for fault in Fault::variations()
            .rev()
            .filter(|fault| self.faults.has(*fault))
        {
            scenario = client_set::prepared_for(scenario, fault).fault(fault, 1);
        }
        match self.has_late_responses() {
            true => scenario,
            false => scenario.eager(),
        }
    }

    /// Whether every delivery is a step, so that other steps can interleave before a response arrives. True wherever
    /// the state space stays small enough.
    fn has_late_responses(self) -> bool {
        let by_cast = match self.cast {
            ClientSet::Alone => !self.faults.has(Fault::ArbitraryClient),
            ClientSet::Gone => true,
            ClientSet::Two => self.faults.has(Fault::Upgrade),
            ClientSet::Group => false,
        };
        // Otherwise a lost marker would be resent immediately.
        by_cast && !self.faults.has_variation() || self.faults.has(Fault::LoseMarker)
    }
}

/// The name of its scenario, as in `two.timer.election`.
impl fmt::Display for FaultCombination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.cast.name(), self.faults)
    }
}
