//! A search has the same result whether production takes each distinct local step once or every time.

use crate::generated::scenario_text::for_all;
use fencepost_lockstep::{MUTATION, Options, Run, run_case, run_case_uncached};
use fencepost_spec::rules::Clients;
use fencepost_spec::scenario::{CATALOGUE, Entry, RuleSet, find};

/// Compares every count, the verdicts and any divergence.
pub(crate) fn same_without_cache(
    entry: &Entry,
    rules: RuleSet,
    options: Options,
) -> Result<(), String> {
    let untimed = |run| Run {
        seconds: 0.0,
        ..run
    };
    let cached = untimed(run_case(entry, rules, options));
    let uncached = untimed(run_case_uncached(entry, rules, options));
    match cached == uncached {
        true => Ok(()),
        false => Err(format!(
            "with the cache {cached:?}\nwithout it {uncached:?}"
        )),
    }
}

fn bounded(max_pairs: usize) -> Options {
    Options {
        max_pairs: Some(max_pairs),
        ..Options::default()
    }
}

#[test]
fn the_cache_changes_nothing_for_any_kind_of_step() {
    let small = MUTATION
        .iter()
        .map(|case| (find(case.scenario).expect("a scenario"), case.rules));
    let further = CATALOGUE
        .iter()
        .filter(|entry| entry.has_internal_faults() || entry.clients() != Clients::DEFAULT)
        .chain(find("reader"));
    for (entry, rules) in small.chain(further.map(|entry| (entry, entry.runs[0].0))) {
        same_without_cache(entry, rules, bounded(4_000)).unwrap();
    }
}

/// Those with a changed rule diverge, and must do so at the same step.
#[test]
fn the_cache_changes_nothing_in_generated_scenarios() {
    for_all(83, 40, |text| {
        let entry = text.entry().expect("a scenario");
        same_without_cache(&entry, entry.runs[0].0, bounded(1_000))
    });
}
