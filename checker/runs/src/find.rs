//! Searching the answer to a question.

use fencepost_search::{Checks, Options, Reason, SearchModel, TooManyProperties, run_bfs};
use fencepost_spec::ask::{Asked, Observable};
use fencepost_spec::world::{Action, State};

/// What a search for a condition says.
pub struct Answer<S = State, A = Action> {
    /// The shortest way to where it holds, if there is one.
    pub way: Option<Way<S, A>>,
    /// States visited, each counted once for all that was seen on the way to it.
    pub distinct: u64,
    /// Why not everything was seen; `None` where it was, or the way was found.
    pub incomplete: Option<Reason>,
}

/// Steps, and the states before, between and after them.
pub struct Way<S = State, A = Action> {
    /// The steps.
    pub actions: Vec<A>,
    /// The states: one more.
    pub states: Vec<S>,
}

/// Looks for the shortest way to where the condition holds.
///
/// # Errors
/// [`TooManyProperties`] never: there is one condition.
#[inline(never)]
pub fn find(asked: &Asked, options: &Options) -> Result<Answer, TooManyProperties> {
    find_in(asked, options)
}

/// [`find`] for any model. It is compiled in the caller's crate.
///
/// # Errors
/// As [`find`].
pub fn find_in<M: Observable + SearchModel + 'static>(
    asked: &Asked<M>,
    options: &Options,
) -> Result<Answer<M::State, M::Action>, TooManyProperties> {
    let checks = Checks::new(
        ["condition"],
        |asked: &Asked<M>, moment| u64::from(asked.holds(moment)),
        |asked: &Asked<M>, moment| u64::from(asked.holds_at_end(moment)),
    )?;
    let checks = checks.stepping(|asked, from, action, to| asked.step(from, &action, to));
    let mut found = run_bfs(asked, &checks, options);
    let way = found.violations.pop().map(|hit| Way {
        actions: hit.trace.actions,
        states: hit
            .trace
            .states
            .into_iter()
            .map(|moment| moment.state)
            .collect(),
    });
    Ok(Answer {
        incomplete: found.incomplete.filter(|_| way.is_none()),
        distinct: found.distinct,
        way,
    })
}
