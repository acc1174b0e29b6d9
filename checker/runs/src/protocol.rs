//! The searches of the protocol model that the commands run. None is generic, so all are compiled here, with full optimization.

use crate::layer::property_checks;
use crate::{FaultCoverage, QueryResult, SAMPLE_SIZE, instrumented};
use fencepost_search::{
    Checks, Estimate, LivenessOutcome, Options, Outcome, Simulation, Storage, StorageError,
    TooManyProperties, run_bfs,
};
use fencepost_spec::coverage::Cell;
use fencepost_spec::extended::{Action, ExtendedWorld, State};
use fencepost_spec::query::QueryModel;
use fencepost_spec::scenario::pairs::Faults;
use std::collections::BTreeMap;
use std::time::Duration;

pub type Found = Outcome<State, Action>;
pub type Instrumented = instrumented::Instrumented<ExtendedWorld>;
pub type FaultInteraction = crate::FaultInteraction<State, Action>;

/// Checks every property, breadth first and without recording coverage.
#[inline(never)]
pub fn search(model: &ExtendedWorld, options: &Options) -> Result<Found, TooManyProperties> {
    let checks = property_checks(|model: &ExtendedWorld| model, 0)?;
    let checks = checks.stepping(|model, from, action, to| model.take_into(from, &action, to));
    Ok(run_bfs(model, &checks, options))
}

#[inline(never)]
pub fn cycles(model: &ExtendedWorld, options: &Options) -> LivenessOutcome<State, Action> {
    crate::cycles::lassos(model, options)
}

#[inline(never)]
pub fn cells(model: &ExtendedWorld, options: &Options) -> (Found, BTreeMap<Cell, u64>) {
    crate::cells::count(model, options)
}

#[inline(never)]
pub fn find(
    query: &QueryModel<ExtendedWorld>,
    options: &Options,
) -> Result<QueryResult<State, Action>, TooManyProperties> {
    crate::find_in(query, options)
}

#[inline(never)]
pub fn estimate_within(model: &ExtendedWorld, limit: Duration) -> (Estimate, bool) {
    fencepost_search::estimate_within(model, SAMPLE_SIZE, limit)
}

#[inline(never)]
pub fn checks() -> Result<Checks<Instrumented>, TooManyProperties> {
    instrumented::checks_of()
}

/// A search that records coverage. Its methods are those of [`instrumented::Instrumented`].
pub struct Search<'a> {
    pub model: &'a Instrumented,
    pub checks: &'a Checks<Instrumented>,
    pub options: &'a Options,
}

impl Search<'_> {
    #[inline(never)]
    pub fn breadth_first(&self) -> Found {
        self.model.search(self.checks, self.options)
    }

    #[inline(never)]
    pub fn stored(
        &self,
        storage: &Storage<State>,
        visited_memory: Option<usize>,
    ) -> Result<Found, StorageError> {
        self.model
            .search_within(self.checks, self.options, storage, visited_memory)
    }

    #[inline(never)]
    pub fn interaction(
        &self,
        faults: Faults,
        with_path: bool,
    ) -> Result<(Found, FaultInteraction), TooManyProperties> {
        self.model
            .search_meeting(self.checks, self.options, (faults, with_path))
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
