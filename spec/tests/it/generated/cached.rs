//! The search with cached steps gives exactly the result of the one that asks the model at every step.

use super::scenario_text::{for_all, for_all_small, nightly};
use crate::search::world;
use fencepost_runs::Found;
use fencepost_runs::instrumented::{Instrumented, checks};
use fencepost_search::Options;
use fencepost_spec::scenario::{CATALOGUE, Entry};
use fencepost_spec::system::System;
use fencepost_spec_models::mutants::MUTANTS;

/// Everything that a search reports, apart from times and sizes.
fn report(model: &Instrumented, found: Found) -> impl PartialEq + use<> {
    let hits = found.violations.into_iter().chain(found.ways);
    let hits = Vec::from_iter(hits.map(|hit| (hit.bit, hit.place, hit.trace)));
    let seen = model.seen();
    (
        (found.levels, found.generated, found.digest),
        (found.terminal, found.deadlocks, found.incomplete, hits),
        (seen.tried, seen.taken, seen.cells, model.activity()),
    )
}

/// Compares the whole levels that hold about `states` states.
fn compare(system: &System, states: u64) -> Result<(), String> {
    let checks = checks().map_err(|it| it.to_string())?;
    let probe = Options {
        threads: 1,
        max_states: Some(states),
        ..Options::default()
    };
    let depth = Instrumented::new(system.clone()).check(&probe).depth;
    let options = |threads| Options {
        threads,
        share: 16,
        max_depth: Some(depth),
        ..Options::default()
    };
    let [plain, cached] = [(); 2].map(|()| Instrumented::new(system.clone()));
    let expected = report(&plain, plain.search(&checks, &options(1)));
    if report(&cached, cached.check(&options(2))) != expected {
        return Err(format!(
            "differs under {}",
            system.rules.transaction_version
        ));
    }
    Ok(())
}

fn compare_runs(entry: Option<&Entry>, states: u64) -> Result<(), String> {
    let Some(entry) = entry else {
        return Ok(());
    };
    let mut sets = entry.runs.iter();
    sets.try_for_each(|(set, _)| compare(&System::of(entry, *set), states))
}

fn compare_built_in(states: u64) {
    for entry in CATALOGUE.iter() {
        assert_eq!(compare_runs(Some(entry), states), Ok(()), "{}", entry.name);
    }
}

#[test]
fn on_the_built_in_scenarios() {
    compare_built_in(3_000);
}

#[test]
fn on_each_mutant() {
    for mutant in MUTANTS.iter() {
        for plan in mutant.plans {
            let mut system = world(plan.scenario, plan.rules);
            mutant.apply(&mut system.rules);
            assert_eq!(compare(&system, 3_000), Ok(()), "{}", mutant.id);
        }
    }
}

#[test]
fn on_generated_scenarios() {
    for_all(124, 100, |text| compare_runs(text.entry().as_ref(), 1_000));
    for_all_small(124, 100, |text| compare_runs(text.entry().as_ref(), 2_000));
}

#[test]
#[ignore = "takes minutes"]
fn on_many_scenarios() {
    compare_built_in(10_000);
    let (seed, cases) = nightly(2_000);
    for_all(seed, cases, |text| {
        compare_runs(text.entry().as_ref(), 10_000)
    });
    for_all_small(seed, cases, |text| {
        compare_runs(text.entry().as_ref(), 50_000)
    });
}
