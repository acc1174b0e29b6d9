//! The released searches, which take a [`World`]. They are `#[inline]`, so that only a program that calls them compiles them.

pub mod combined;
mod layers;

use crate::fault_interaction::WithInteraction;
use crate::find::{QueryResult, find_in};
use crate::instrumented::Instrumented;
use crate::layer::{Layer, property_checks};
use crate::protocol::SAMPLE_SIZE;
use fencepost_search::{
    Checks, Estimate, LivenessOutcome, Options, Outcome, TooManyProperties, run_bfs,
};
use fencepost_spec::coverage::Cell;
use fencepost_spec::precedence::Precedence;
use fencepost_spec::query::QueryModel;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::pairs::Faults;
use fencepost_spec::world::{Action, State, World};
use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

/// The model that [`Instrumented`] wraps unless it names another.
pub(crate) type DefaultModel = World;

pub use crate::fault_interaction::FaultInteraction as Met;
pub use crate::fault_sampling::FaultCoverage as Together;
pub use crate::find::{Path as Way, QueryResult as Answer};

/// The released name of [`combined`](crate::combined).
pub mod judged {
    pub use super::combined::{Combined as Judged, bench_actors, checks};
}

/// The released name of [`instrumented`](crate::instrumented).
pub mod watched {
    pub use crate::instrumented::{Instrumented as Watched, Observations as Seen, checks};
}

/// The result of a search.
pub type Found = Outcome<State, Action>;

/// Every property, in every state and in terminal ones.
///
/// # Errors
/// Never: the model has too few properties for [`TooManyProperties`].
#[inline]
pub fn checks() -> Result<Checks<World>, TooManyProperties> {
    let checks = property_checks(|it: &World| it, 0)?;
    Ok(checks.stepping(|world, from, action, to| world.take_into(from, &action, to, |_| ())))
}

/// Searches for the first violation of a property outside the bit mask `known`.
///
/// # Errors
/// Never: the model has too few properties for [`TooManyProperties`].
#[inline]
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
#[inline]
pub fn search(world: &World, checks: &Checks<World>, options: &Options) -> Found {
    run_bfs(world, checks, options)
}

/// Finds the shortest path to a state that satisfies the condition.
///
/// # Errors
/// Never returns [`TooManyProperties`]: there is only one condition.
#[inline]
pub fn find(query: &QueryModel, options: &Options) -> Result<QueryResult, TooManyProperties> {
    find_in(query, options)
}

/// Searches a world without checking properties, and counts the states in which each cell applies.
#[inline]
pub fn cells(world: &World, options: &Options) -> (Found, BTreeMap<Cell, u64>) {
    crate::cells::count(world, options)
}

/// Looks for a fair run of the world that violates each liveness property, or the liveness clause of S1.
#[inline]
pub fn cycles(world: &World, options: &Options) -> LivenessOutcome<State, Action> {
    crate::cycles::lassos(world, options)
}

/// Searches a world, without checking properties, for guard orders that change some response relative to Kafka's order.
#[inline]
pub fn contested(
    world: &World,
    orders: &[Precedence],
    options: &Options,
) -> (Found, HashSet<Precedence>) {
    let (_, contested) = crate::contested::contested(&world.into(), orders, options);
    (run_bfs(world, &Checks::none(), options), contested)
}

impl<W: Layer> Instrumented<W> {
    /// Runs a breadth-first search and reports whether the faults interact. Includes a witness path if `with_path` is set.
    ///
    /// # Errors
    /// Never returns [`TooManyProperties`]: the model is within the limit.
    pub fn search_meeting(
        &self,
        checks: &Checks<Self>,
        options: &Options,
        (faults, with_path): (Faults, bool),
    ) -> Result<WithInteraction<W>, TooManyProperties> {
        let (_, met) = Self::new(self.world.clone()).interaction(options, faults, with_path)?;
        Ok((self.search(checks, options), met))
    }
}

impl Instrumented {
    /// Wraps a world whose guards are evaluated in this order.
    pub fn in_order(mut world: World, order: Precedence) -> Self {
        let mut rules = ProtocolRules::from(&world.rules);
        rules.precedence = order;
        world.rules = (&rules).into();
        Self::new(world)
    }
}
