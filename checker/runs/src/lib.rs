//! The search engine, instantiated for the protocol model.
//!
//! Generic code is compiled where it is used. Calling these functions instead of the engine's compiles it once, in parallel with
//! the binary's other dependencies. The commands call `protocol`. Functions on `World` that only libraries call are `#[inline]`, so
//! that the binary's build skips them.

mod cells;
pub mod combined;
mod compat;
mod contested;
mod cycles;
mod fault_interaction;
mod fault_sampling;
mod find;
pub mod instrumented;
mod layer;
mod minimal_faults;
#[doc(hidden)]
pub mod protocol;
mod sum;

pub use cells::cells;
pub use compat::*;
pub use contested::contested;
pub use cycles::{cycles, find_cycle};
pub use fault_interaction::FaultInteraction;
pub use fault_sampling::{AT_ONCE, FaultCoverage};
pub use find::{Path, QueryResult, find, find_in};
#[doc(hidden)]
pub use layer::Layer;
pub use minimal_faults::minimal_faults;

use fencepost_search::{Checks, Estimate, Options, Outcome, TooManyProperties, run_bfs};
use fencepost_spec::world::{Action, State, World};
use layer::property_checks;
use std::time::Duration;

/// The states per level from which the size of a model is estimated.
const SAMPLE_SIZE: usize = 1_500;

/// The result of a search.
pub type Found = Outcome<State, Action>;

/// Every property, in every state and in terminal ones.
///
/// # Errors
/// Never: the model has too few properties for [`TooManyProperties`].
pub fn checks() -> Result<Checks<World>, TooManyProperties> {
    let checks = property_checks(|it: &World| it, 0)?;
    Ok(checks.stepping(|world, from, action, to| world.take_into(from, &action, to, |_| ())))
}

/// Searches for the first violation of a property outside the bit mask `known`.
///
/// # Errors
/// Never: the model has too few properties for [`TooManyProperties`].
#[inline(never)]
pub fn search_news(
    world: &World,
    known: u32,
    options: &Options,
) -> Result<Found, TooManyProperties> {
    let checks = property_checks(|it: &World| it, known)?;
    let checks =
        checks.stepping(|world, from, action, to| world.take_into(from, &action, to, |_| ()));
    let options = Options {
        stop_at_first: true,
        ..options.clone()
    };
    Ok(run_bfs(world, &checks, &options))
}

/// Estimates the number of states.
#[inline]
pub fn estimate(world: &World) -> Estimate {
    estimate_within(world, Duration::MAX).0
}

/// [`estimate`] with a time limit. The flag is false if deeper levels were left uncounted.
#[inline]
pub fn estimate_within(world: &World, limit: Duration) -> (Estimate, bool) {
    fencepost_search::estimate_within(world, SAMPLE_SIZE, limit)
}

/// Searches breadth first.
#[inline(never)]
pub fn search(world: &World, checks: &Checks<World>, options: &Options) -> Found {
    run_bfs(world, checks, options)
}
