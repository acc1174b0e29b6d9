//! The search modes of `fencepost check`: breadth first, depth first or random walks, with optional checkpoints and symmetry
//! reduction.

mod checkpoint;
mod method;
mod symmetry;
mod uncovered;

pub(crate) use checkpoint::{Checkpoint, Codec};
pub(crate) use fencepost_runs::instrumented::Observations;
pub(crate) use method::{How, Method};
pub(crate) use symmetry::Symmetry;
pub(crate) use uncovered::Uncovered;

use crate::exit::Failure;
use crate::run::Found;
use crate::select::Run;
use fencepost_runs::instrumented::{self, Instrumented};
use fencepost_runs::{FaultCoverage, FaultInteraction};
use fencepost_search::Options;
use fencepost_spec::fault::Budgets;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::pairs::reasons;
use fencepost_spec::world::{Idle, State, World};
use symmetry::Orbits;

/// The data that a search records besides its verdict. Only the protocol model is instrumented.
#[derive(Default)]
pub struct Observed {
    /// Whether the search resumed from a checkpoint, and so covered only the remaining states.
    pub resumed: bool,
    /// The actions and decision-table cells that were covered.
    pub seen: Option<Observations>,
    /// Actions that the scenario allows but that were never taken.
    pub never: Option<Vec<String>>,
    /// The faults and actors that never acted.
    pub idle: Option<Vec<Idle>>,
    /// With fault sampling, the fault budgets of each counterexample.
    pub sampled_faults: Vec<Budgets>,
    /// The effect of symmetry reduction, if enabled.
    pub symmetry: Option<Symmetry>,
    /// The interaction of a fault pair. `None` for other runs, and unless the search was a simulation or a complete in-memory
    /// breadth-first search without symmetry reduction.
    pub met: Option<FaultInteraction>,
    /// With fault sampling, the fault combinations that were covered.
    pub together: Option<FaultCoverage>,
    /// The flags that the model does not support.
    pub ignored_flags: Vec<&'static str>,
}

/// Searches a run by this method.
///
/// # Errors
/// [`Failure`] for a checkpoint that cannot be used.
pub(crate) fn search(
    method: &Method,
    run: Run,
    name: &str,
    world: World,
    options: &Options,
) -> Result<(Found, Observed), Failure> {
    let orbits = method.symmetry.then(|| Orbits::of(&world));
    let mut checks = instrumented::checks()?;
    if let Some(orbits) = &orbits {
        checks = orbits.reduce(checks)?;
    }
    let watched = Instrumented::new(world);
    let (mut resumed, mut met, mut coverage) = (false, None, None);
    let codec = (State::encode as _, State::decode as _);
    let kept = Checkpoint::of(method, name, label(method, run, name), Some(codec))?;
    let found = match (&method.how, &kept) {
        (How::Bfs(_), Some(kept)) => {
            resumed = kept.storage.resume;
            let found = watched.search_within(&checks, options, &kept.storage, kept.visited_memory);
            found.map_err(|source| kept.failed(source))?
        }
        (How::Bfs(_), None) => match run.0.strike().filter(|_| !method.symmetry) {
            Some(pair) => {
                let requested = (pair.faults, method.reports_details);
                let (found, coverage) = watched.search_meeting(&checks, options, requested)?;
                met = Some(coverage);
                found
            }
            None => watched.search(&checks, options),
        },
        (How::Dfs, _) => watched.search_depth_first(&checks, options),
        (How::Simulate(walks), _) => match run.0.strike() {
            Some(combination) => {
                let (found, coverage) =
                    watched.walk_until_met(options, *walks, combination.faults)?;
                met = Some(coverage);
                found
            }
            None if watched.has_many_faults() => {
                let known = |faults| mask(&reasons::breaks(faults, run.1));
                let (found, injected) = watched.walk_with_few_faults(options, *walks, known)?;
                coverage = Some(injected);
                found
            }
            None => watched.simulate(&checks, options, *walks),
        },
    };
    let seen = (!resumed).then(|| watched.seen());
    let sampled_hits = found.violations.iter().filter(|_| coverage.is_some());
    let sampled = matches!(method.how, How::Simulate(_));
    let observed = Observed {
        resumed,
        never: seen
            .as_ref()
            .map(|seen| uncovered::never(&watched.world.scenario, seen)),
        seen,
        idle: (!resumed).then(|| watched.activity().idle(&watched.world)),
        sampled_faults: sampled_hits
            .map(|hit| hit.trace.states[0].budgets)
            .collect(),
        met: met.filter(|_| sampled || found.incomplete.is_none()),
        together: coverage,
        ignored_flags: Vec::new(),
        symmetry: orbits.map(|orbits| orbits.report(found.distinct, !sampled && !resumed)),
    };
    Ok((found, observed))
}

fn mask(ids: &[Id]) -> u32 {
    ids.iter().fold(0, |mask, id| mask | id.bit())
}

/// Identifies a checkpoint's run. For a user-defined scenario it includes the whole definition, which the user may edit.
fn label(method: &Method, run: Run, name: &str) -> String {
    let symmetry = if method.symmetry {
        " with symmetry"
    } else {
        ""
    };
    match run.0.is_built_in() {
        true => format!("{name}{symmetry}"),
        false => format!("{name}: {}{symmetry}", run.0.word()),
    }
}
