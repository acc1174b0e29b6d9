//! Evidence that a property did not hold vacuously in a set of runs.

use crate::model::{AnyModel, Catalogued, Expected, MUTANTS, Model, Target};
use fencepost_spec::properties::Id;
use fencepost_spec::properties::witness::{WITNESSES, witnessed};
use fencepost_spec::system::{Budgets, System};
use stateright::Model as _;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Random walks cost far less than a second search. One that misses a witness only makes the report claim less.
const WALKS: usize = 60;
const MAX_STEPS: usize = 200;
/// Beyond this number of runs, only those that the catalogue names for a witness get all the walks.
const FEW_RUNS: usize = 8;

/// Those of the `wanted` properties that one of the targets exercises, as a mask.
pub(super) fn by(targets: &[Target], wanted: u32) -> u32 {
    let mut found = targets.iter().fold(0, |mask, it| mask | by_mutants(it));
    for target in targets.iter().filter(|target| !target.fair) {
        let open = wanted & !found;
        let mut witnesses = WITNESSES.iter().filter(|it| open & it.id.bit() != 0);
        let is_promising =
            targets.len() <= FEW_RUNS || witnesses.any(|it| it.scenario == target.scenario.name);
        found |= by_walks(target, open, if is_promising { WALKS } else { 1 });
        // A random walk injects a fault such as a timeout so early that it seldom reaches a commit.
        if targets.len() <= FEW_RUNS && target.entry().is_some() && wanted & !found != 0 {
            let faultless = target.with_faults(Budgets::default());
            found |= by_walks(&faultless, wanted & !found, WALKS);
        }
    }
    found & wanted
}

/// A property that a mutant violates in this run is exercised by it.
fn by_mutants(target: &Target) -> u32 {
    let here = (target.scenario.key(), target.rules);
    let plans = MUTANTS.iter().flat_map(|mutant| &mutant.plans);
    let plans = plans.filter(|plan| (plan.scenario, plan.rules) == here);
    plans.fold(0, |mask, plan| match plan.expected {
        Expected::Killed(id) => mask | id.bit(),
        Expected::Equivalent(..) | Expected::KnownLimit(..) | Expected::Pending(_) => mask,
    })
}

/// The properties whose witness a random walk reaches. Only the protocol model has witnesses.
fn by_walks(target: &Target, wanted: u32, walks: usize) -> u32 {
    let Some((entry, _)) = target.entry().filter(|_| wanted != 0) else {
        return 0;
    };
    let (system, model) = (System::build(entry, target), target.model());
    let mut scripts = system.scenario.workloads.iter();
    let processes_input = scripts.any(|script| script.processes_input());
    let mut found = 0;
    for walk in 0..walks {
        let mut state = model.init_states().swap_remove(0);
        for step in 0..MAX_STEPS {
            let mut successors = model.successors(&state);
            if successors.is_empty() || wanted & !found == 0 {
                break;
            }
            (_, state) = successors.swap_remove(random(walk, step) % successors.len());
            found |= AnyModel::actors(&state).map_or(0, |actors| witnessed(&system, actors));
            // The witness of S6 is a retried batch. A loop over input also exercises it, by committing an output with its offset.
            if found & Id::S1.bit() != 0 && processes_input {
                found |= Id::S6.bit();
            }
            // S15 has no witness of its own: the coordinator's handlers have run once it has decided a transaction.
            if found & Id::S12.bit() != 0 {
                found |= Id::S15.bit();
            }
        }
    }
    found
}

/// The same number in every process, so that the report is reproducible.
fn random(walk: usize, step: usize) -> usize {
    let mut hasher = DefaultHasher::new();
    (walk, step).hash(&mut hasher);
    hasher.finish() as usize
}
