//! The searches of the protocol model that the commands run. None is generic, so all are compiled here, with full optimization.

use crate::{FaultCoverage, instrumented};
use fencepost_search::{
    Checks, Estimate, LivenessOutcome, Options, Simulation, Storage, StorageError,
    TooManyProperties,
};
use fencepost_spec::coverage::Cell;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::scenarios::pairs::Faults;
use std::collections::BTreeMap;
use std::time::Duration;

pub use crate::contested::contested;

/// The states per level from which the size of a model is estimated.
pub(crate) const SAMPLE_SIZE: usize = 1_500;

pub use crate::checks::Found;
pub use crate::fault_interaction::FaultInteraction;
pub use crate::instrumented::{Instrumented, checks};

/// Checks every property, breadth first.
pub fn search(model: &System, options: &Options) -> Found {
    search_except(model, 0, options)
}

/// Checks every property outside the bit mask `ignored`, breadth first.
pub fn search_except(model: &System, ignored: u32, options: &Options) -> Found {
    Instrumented::new(model.clone()).check_except(ignored, options)
}

/// Searches breadth first, without recording coverage.
#[inline(never)]
pub fn search_with(model: &System, checks: Checks<Instrumented>, options: &Options) -> Found {
    instrumented::search_unrecorded(model, checks, options)
}

#[inline(never)]
pub fn cycles(model: &System, options: &Options) -> LivenessOutcome<State, Action> {
    crate::cached::lassos(model, options)
}

#[inline(never)]
pub fn cells(model: &System, options: &Options) -> (Found, BTreeMap<Cell, u64>) {
    crate::cells::count(model, options)
}

#[inline(never)]
pub fn paths_to_cells(model: &System, max_states: usize) -> (BTreeMap<Cell, Vec<Action>>, bool) {
    crate::cells::paths(model, max_states)
}

#[inline(never)]
pub fn estimate_within(model: &System, limit: Duration) -> (Estimate, bool) {
    fencepost_search::estimate_within(model, SAMPLE_SIZE, limit)
}

/// A search that records coverage. Its methods are those of [`instrumented::Instrumented`].
pub struct Search<'a> {
    pub model: &'a Instrumented,
    pub checks: &'a Checks<Instrumented>,
    /// Whether they reduce by symmetry. That renames whole states, so a breadth-first search cannot cache its steps.
    pub has_symmetry: bool,
    pub options: &'a Options,
}

impl Search<'_> {
    #[inline(never)]
    pub fn breadth_first(&self) -> Found {
        if self.has_symmetry {
            return self.model.search(self.checks, self.options);
        }
        self.model.check(self.options)
    }

    #[inline(never)]
    pub fn stored(
        &self,
        storage: &Storage<State>,
        visited_memory: Option<usize>,
    ) -> Result<Found, StorageError> {
        if self.has_symmetry {
            return self
                .model
                .search_within(self.checks, self.options, storage, visited_memory);
        }
        self.model
            .check_within(self.options, storage, visited_memory)
    }

    /// Checks every property, whatever [`Self::checks`] has.
    #[inline(never)]
    pub fn interaction(
        &self,
        faults: Faults,
        with_path: bool,
    ) -> Result<(Found, FaultInteraction), TooManyProperties> {
        self.model.interaction(self.options, faults, with_path)
    }

    #[inline(never)]
    pub fn depth_first(&self) -> Found {
        self.model.search_depth_first(self.checks, self.options)
    }

    #[inline(never)]
    pub fn walks(&self, walks: Simulation) -> Found {
        self.model.simulate(self.checks, self.options, walks)
    }

    #[inline(never)]
    pub fn walks_injecting(
        &self,
        walks: Simulation,
        faults: Faults,
    ) -> Result<(Found, FaultInteraction), TooManyProperties> {
        self.model.walk_until_met(self.options, walks, faults)
    }

    #[inline(never)]
    pub fn walks_sampling(
        &self,
        walks: Simulation,
        known: &dyn Fn(Faults) -> u32,
    ) -> Result<(Found, FaultCoverage), TooManyProperties> {
        self.model.walk_with_few_faults(self.options, walks, known)
    }
}
