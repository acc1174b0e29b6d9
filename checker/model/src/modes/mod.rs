//! The search modes of `fencepost check`: breadth first, depth first or random walks, with optional checkpoints and symmetry
//! reduction.

mod checkpoint;
mod method;
mod symmetry;
mod uncovered;

pub(crate) use checkpoint::Checkpoint;
pub(crate) use fencepost_runs::instrumented::Observations;
pub(crate) use method::{How, Method};
pub(crate) use symmetry::Symmetry;
pub(crate) use uncovered::{Uncovered, verb_name};

use crate::exit::Failure;
use crate::select::Run;
use fencepost_runs::FaultCoverage;
use fencepost_runs::protocol::{self, FaultInteraction, Found, Instrumented, Search};
use fencepost_search::{Options, StorageError};
use fencepost_spec::condition::Coverage;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{RuleSet, Seed};
use fencepost_spec::system::{Budgets, Fault, Idle, System};
use fencepost_spec_models::scenarios::pairs::{FaultCombination, reasons};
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
    /// How far each of the scenario's invariants was exercised; empty for a search of cycles.
    pub invariants: Vec<Coverage>,
    /// The flags that the model does not support.
    pub ignored_flags: Vec<&'static str>,
}

/// Searches a run by this method.
///
/// # Errors
/// [`Failure`] for a checkpoint that cannot be used.
pub(crate) fn search(
    method: &Method,
    run: &Run,
    name: &str,
    model: System,
    options: &Options,
) -> Result<(Found, Observed), Failure> {
    let orbits = method.symmetry.then(|| Orbits::of(&model));
    let mut checks = protocol::checks()?;
    if let Some(orbits) = &orbits {
        checks = orbits.reduce(checks)?;
    }
    let watched = Instrumented::new(model);
    let search = Search {
        model: &watched,
        checks: &checks,
        has_symmetry: orbits.as_ref().is_some_and(Orbits::has_any),
        options,
    };
    let (mut resumed, mut met, mut coverage) = (false, None, None);
    let spill = method
        .spill
        .map(|keep| fencepost_runs::spill(&watched.world, keep));
    let earlier_label = label(method, run, name);
    let is_revised = has_gained_steps(&watched.world, run.1);
    let revision = if is_revised { ", revision 2" } else { "" };
    let label = format!("{earlier_label}{revision}");
    let kept = Checkpoint::of(method, name, label, spill)?;
    let found = match (&method.how, &kept) {
        (How::Bfs(_), Some(kept)) => {
            resumed = kept.storage.resume;
            // Earlier releases labelled the runs with faults inside a broker by their name alone.
            let is_earlier = |found: &str| {
                found.trim_end_matches(" with aborts that overtake a batch") == earlier_label
                    || found == name && run.0.has_internal_faults()
            };
            let mut storage = kept.storage.clone();
            let found = match search.stored(&storage, kept.visited_memory) {
                Err(StorageError::OtherLabel { found, .. }) if is_earlier(&found) => {
                    if is_revised {
                        eprintln!(
                            "warning: the checkpoint of {name} is from a model with fewer steps, so the search starts again"
                        );
                        (resumed, storage.resume) = (false, false);
                    } else {
                        storage.label = found;
                    }
                    search.stored(&storage, kept.visited_memory)
                }
                found => found,
            };
            found.map_err(|source| kept.failed(source))?
        }
        (How::Bfs(_), None) => match FaultCombination::of(&run.0).filter(|_| !method.symmetry) {
            Some(pair) => {
                let (found, coverage) = search.interaction(pair.faults, method.reports_details)?;
                met = Some(coverage);
                found
            }
            None => search.breadth_first(),
        },
        (How::Dfs, _) => search.depth_first(),
        (How::Simulate(walks), _) => match FaultCombination::of(&run.0) {
            Some(combination) => {
                let (found, coverage) = search.walks_injecting(*walks, combination.faults)?;
                met = Some(coverage);
                found
            }
            None if watched.has_many_faults() => {
                let known = |faults| mask(&reasons::known_violations(faults, run.1));
                let (found, injected) = search.walks_sampling(*walks, &known)?;
                coverage = Some(injected);
                found
            }
            None => search.walks(*walks),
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
            .map(|hit| *hit.trace.states[0].world.budgets)
            .collect(),
        met: met.filter(|_| sampled || found.incomplete.is_none()),
        together: coverage,
        invariants: watched.world.coverage(),
        ignored_flags: Vec::new(),
        symmetry: orbits.map(|orbits| orbits.report(found.distinct, !sampled && !resumed)),
    };
    Ok((found, observed))
}

fn mask(ids: &[Id]) -> u32 {
    ids.iter().fold(0, |mask, id| mask | id.bit())
}

/// Identifies a checkpoint's run. For a user-defined scenario it includes the whole definition, which the user may edit.
fn label(method: &Method, run: &Run, name: &str) -> String {
    let mut label = name.to_owned();
    if !run.0.is_built_in() {
        label += &format!(": {}", run.0.word());
    }
    if method.symmetry {
        label += " with symmetry";
    }
    label
}

/// Whether the run has steps that an earlier release lacked. Resuming re-derives only the saved steps, so it would miss their states.
fn has_gained_steps(model: &System, rules: RuleSet) -> bool {
    let scenario = &model.scenario;
    let abort_overtakes_batch =
        !model.rules.client.end_waits_for_registration && rules != RuleSet::Tv1;
    let load_restores_epoch =
        scenario.budgets.has(Fault::UnexpectedError) && scenario.workloads.len() > 1;
    let sends_rotated_id =
        scenario.budgets.left(Fault::ArbitraryClient) > 0 && scenario.seed != Seed::Fresh;
    abort_overtakes_batch || load_restores_epoch || sends_rotated_id
}
