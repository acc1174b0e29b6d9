//! Reachability queries.

use fencepost_search::{Checks, Options, Reason, SearchModel, TooManyProperties, run_bfs};
use fencepost_spec_models::query::{Observable, QueryModel};

/// The result of a search for a condition.
pub struct QueryResult<S, A> {
    /// The shortest path to a state that satisfies the condition, if any.
    pub way: Option<Path<S, A>>,
    /// The number of states visited. A state counts once for each distinct observation history that reaches it.
    pub distinct: u64,
    /// Why the search was incomplete; `None` if it was exhaustive or found a path.
    pub incomplete: Option<Reason>,
}

/// A path: its actions, and the states before, between and after them.
pub struct Path<S, A> {
    /// The steps.
    pub actions: Vec<A>,
    /// The states, one more than there are steps.
    pub states: Vec<S>,
}

/// Finds the shortest path to a state that satisfies the condition. It is compiled in the caller's crate.
///
/// # Errors
/// Never returns [`TooManyProperties`]: there is only one condition.
pub fn find_in<M: Observable + SearchModel + 'static>(
    query: &QueryModel<M>,
    options: &Options,
) -> Result<QueryResult<M::State, M::Action>, TooManyProperties> {
    Ok(shortest(query, &condition_checks()?, options))
}

pub(crate) fn condition_checks<M: Observable + 'static>()
-> Result<Checks<QueryModel<M>>, TooManyProperties> {
    let checks = Checks::new(
        ["condition"],
        |query: &QueryModel<M>, moment| u64::from(query.holds(moment)),
        |query: &QueryModel<M>, moment| u64::from(query.holds_at_end(moment)),
    )?;
    Ok(checks.stepping(|query, from, action, to| query.step(from, &action, to)))
}

pub(crate) fn shortest<M: Observable + SearchModel>(
    query: &QueryModel<M>,
    checks: &Checks<QueryModel<M>>,
    options: &Options,
) -> QueryResult<M::State, M::Action> {
    let mut found = run_bfs(query, checks, options);
    let path = found.violations.pop().map(|hit| Path {
        actions: hit.trace.actions,
        states: hit
            .trace
            .states
            .into_iter()
            .map(|moment| moment.state)
            .collect(),
    });
    QueryResult {
        incomplete: found.incomplete.filter(|_| path.is_none()),
        distinct: found.distinct,
        way: path,
    }
}
