//! Runs scenarios in lockstep: `lockstep SCENARIO RULES [MAX_PAIRS]`, `lockstep default [MAX_PAIRS]` for the default
//! cases, `lockstep sample [STEPS]` for random walks through the others, `lockstep quick` for a part of both, or
//! `lockstep catalogue [MAX_PAIRS]` for every scenario under each of its rule sets.

use fencepost_lockstep::{
    DEFAULT, MUTATION, Options, Report, Run, SAMPLED_STEPS, run, run_case, run_offsets_case,
    run_replicas_case,
};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::named;
use fencepost_spec_models::{offsets, replicas};
use std::collections::BTreeMap;

// As in the binary: these runs spend much of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let options = |at: usize| Options {
        max_pairs: words.get(at).and_then(|word| word.parse().ok()),
        ..Options::default()
    };
    if words.first().is_some_and(|word| word == "default") {
        let mut runs = run(DEFAULT, options(1)).runs;
        for entry in offsets::catalogue::CATALOGUE {
            runs.extend(entry.runs.iter().map(|it| run_offsets_case(entry, it.0)));
        }
        let report = Report::of(runs);
        report.runs.iter().for_each(print);
        let mut left_out: BTreeMap<&str, u64> = BTreeMap::new();
        for row in report.runs.iter().flat_map(|run| &run.exclusions) {
            *left_out.entry(&row.what).or_default() += row.count;
        }
        for (what, count) in left_out {
            println!("excluded {count} times: {what}");
        }
        let walks_agree = sample(SAMPLED_STEPS);
        println!("{}", report.claim());
        let runs_agree = report.runs.iter().all(|run| run.divergence.is_none());
        std::process::exit(i32::from(!(runs_agree && walks_agree)));
    }
    if words.first().is_some_and(|word| word == "quick") {
        std::process::exit(i32::from(!quick()));
    }
    if words.first().is_some_and(|word| word == "sample") {
        let steps = words.get(1).and_then(|word| word.parse().ok());
        std::process::exit(i32::from(!sample(steps.unwrap_or(SAMPLED_STEPS))));
    }
    if words.first().is_some_and(|word| word == "catalogue") {
        for entry in fencepost_spec::scenario::CATALOGUE.iter() {
            for (rules, _) in &entry.runs {
                print(&run_case(entry, *rules, options(1)));
            }
        }
        return;
    }
    let replicas = words.first().and_then(|word| replicas::Entry::find(word));
    if let Some((entry, rules)) = replicas.zip(words.get(1).and_then(|word| RuleSet::parse(word))) {
        return print_details(&run_replicas_case(entry, rules, options(2)));
    }
    let (Some(entry), Some(rules)) = (
        words.first().and_then(|word| named(word).ok()),
        words.get(1).and_then(|word| RuleSet::parse(word)),
    ) else {
        eprintln!(
            "usage: lockstep SCENARIO RULES [MAX_PAIRS] | default [MAX_PAIRS] | sample [STEPS] | quick | catalogue [MAX_PAIRS]"
        );
        return;
    };
    print_details(&run_case(&entry, rules, options(2)));
}

/// The verdict of `cargo verify-rule`: every state of small scenarios, then the decision tables and short walks through all scenarios.
fn quick() -> bool {
    let report = run(MUTATION, Options::default());
    if let Some(failed) = report.runs.iter().find(|run| !run.is_ok()) {
        print_details(failed);
        return false;
    }
    println!("{}", report.claim());
    sample(SAMPLED_STEPS / 10)
}

fn print_details(run: &Run) {
    print(run);
    for row in &run.exclusions {
        println!(
            "  excluded {} times: {} ({})",
            row.count, row.what, row.reason
        );
    }
    for row in &run.crash_points {
        println!("  {} crashes {}: {}", row.count, row.moment, row.write);
    }
    println!("  {:?}", run.properties);
    for row in &run.hidden_reasons {
        println!(
            "  hidden in {} of the first states: {}",
            row.count, row.what
        );
    }
    if let Some(divergence) = &run.divergence {
        println!("{divergence}");
    }
}

fn sample(steps: usize) -> bool {
    fencepost_lockstep::sample(
        |entry| entry.runs.iter().map(|it| (entry.clone(), it.0)).collect(),
        steps,
    )
    .inspect(|steps| println!("random walks: {steps} steps agree"))
    .inspect_err(|divergence| println!("{divergence}"))
    .is_ok()
}

fn print(run: &Run) {
    println!(
        "{} {}: {} model states, {} edges, {} refused, {} production states, {} hidden, {}, {:.1} s, {:.0} edges/s",
        run.scenario,
        run.rules,
        run.model_states,
        run.edges,
        run.refused_actions,
        run.impl_states,
        run.hidden_states,
        match (&run.divergence, run.complete) {
            (Some(_), _) => "DIVERGES",
            (None, true) if run.properties.ok => "complete",
            (None, true) => "BREAKS OTHER PROPERTIES",
            (None, false) => "bounded",
        },
        run.seconds,
        run.edges as f64 / run.seconds
    );
}
