//! No exclusion ends a path: in the catalogue, in the generated fault pairs, or in scenarios that combine more faults.

use fencepost_lockstep::{
    Comparison, Deviation, Exclusion, Options, ReplayError, deviations, reachable_states, replay,
    run_case, walk_settings,
};
use fencepost_search::Random;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{CATALOGUE, Entry, RuleSet};
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::{named, pairs};
use fencepost_spec_models::trace_file::TraceFile;
use std::path::Path;

const MEMBER: &str = "fetch offset, send p0, commit offset, 1 input";

fn scenario(text: &str) -> Entry {
    named(&text.replace("MEMBER", MEMBER)).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// Takes about `steps` random steps under each rule set, none of which may diverge or be excluded.
fn walk(entry: &Entry, steps: usize) {
    let seed = std::env::var("FENCEPOST_SEED").map_or(890, |it| it.parse().expect("a number"));
    let mut random = Random::from_seed(seed);
    for (rules, _) in &entry.runs {
        let mut world = System::of(entry, *rules);
        for setting in walk_settings() {
            world.rules.set(&setting);
        }
        for deviation in deviations(entry, *rules) {
            let setting = Setting::read(deviation.rule).expect("a rule");
            world.rules.set(&setting);
        }
        let lockstep = Comparison::new(world);
        let mut taken = 0;
        while taken < steps {
            let choices = Vec::from_iter((0..400).map(|_| (random.number() >> 32) as u32));
            let walk = lockstep.walk(&choices);
            taken += walk.actions.len().max(1);
            if let Some(divergence) = lockstep.divergence(&walk, entry, *rules) {
                panic!("seed {seed}\n{divergence}");
            }
            let met = walk.exclusions.keys().copied();
            let cuts = Vec::from_iter(met.filter(|it| it.cuts()).map(Exclusion::what));
            assert!(
                cuts.is_empty(),
                "{} {rules:?}, seed {seed}: {cuts:?}",
                entry.word()
            );
        }
    }
}

fn built_in() -> impl Iterator<Item = Entry> {
    let all = CATALOGUE.iter().cloned().chain(pairs::scenarios());
    // `faults.rs` has the others, some of whose steps production cannot take.
    all.filter(|entry| !entry.has_internal_faults())
}

const COMBINED: [&str; 21] = [
    "P: id 0, send p0;Q: id 0, send p0, takes over P;faults: resent-request 1;rules: tv1",
    "P: id 0, send p0, two-phase;Q: id 0, send p0, two-phase, takes over P;faults: stranger 4;answers: at once;retriable: sent;rules: tv2",
    "P: id 0;faults: timer 1",
    "P: id 0, fetch offset, commit offset, 2 inputs, 2 transactions;retriable: sent",
    "P: id 0, send p0, commit offset;faults: rebalance 1, member-expiry 1",
    "P: id 0, send p0, send p0, send p0, send p0, 3 in flight;faults: resent-batch 2, partition-fail-over 1, given-up-produce 1",
    "P: no id, send p0, send p0, send p1, send p0, 3 in flight;faults: given-up-produce 2, resent-batch 1, broker-restart 1, resent-request 1",
    "P: no id, send p0, send p0;Q: id 0, send p0, 2 transactions;faults: topic-deletion 1, producer-eviction 2, broker-restart 1",
    "P: no id, send p0, send p0;faults: resent-batch 1;rules: upgrade",
    "P: id 0, send p0;Q: id 1, send p0;faults: timer 2, id-expiry 2, producer-eviction 2",
    "P: id 0, send p0, 3 transactions;Q: id 1, send p0, 2 transactions;reader: p0 read_committed;faults: compaction 4, broker-restart 2",
    "P: id 0, send p0, 3 transactions;faults: compaction 4, broker-restart 2, timer 1, resent-batch 1, resent-marker 1",
    "P: id 0, send p0, 2 transactions;reader: p0 read_committed;faults: topic-deletion 1, broker-restart 1",
    "like: compaction-replica;reader: p0 read_committed;faults: partition-fail-over 1",
    "like: storage;faults: resent-batch 4, resent-marker 3, lost-marker-answer 2;answers: in steps",
    "P: id 0, send p0, 2 transactions, two-phase;Q: id 0, send p0, two-phase, takes over P;faults: producer-crash 1, given-up-produce 1, election 1;rules: tv2",
    "P: id 0, send p0;Q: id 0, send p0, takes over P;faults: timer 1, resent-request 1;rules: tv2",
    "P: id 0, MEMBER;Q: id 1, MEMBER;R: id 1, MEMBER;faults: rebalance 2, static-replacement 2, member-expiry 1",
    "like: static-member;faults: static-replacement 3, rebalance 3, member-expiry 2, broker-restart 1",
    "like: offsets;faults: offset-expiry 2, broker-restart 4, rebalance 1",
    "P: id 0, 3 transactions, send p0;faults: given-up-produce 1, resent-request 1;rules: upgrade",
];

#[test]
fn no_step_of_a_built_in_scenario_is_excluded() {
    built_in().for_each(|entry| walk(&entry, 1));
}

#[test]
fn no_step_of_a_scenario_with_many_faults_is_excluded() {
    COMBINED
        .into_iter()
        .for_each(|text| walk(&scenario(text), 1_000));
}

#[test]
fn no_step_of_a_crowd_is_excluded() {
    walk(&scenario("like: crowd"), 3_000);
}

#[test]
#[ignore = "nightly"]
fn no_step_of_a_long_walk_is_excluded() {
    let scale = std::env::var("FENCEPOST_SCALE").map_or(100, |it| it.parse().expect("a number"));
    built_in().for_each(|entry| walk(&entry, 30 * scale));
    COMBINED
        .into_iter()
        .for_each(|text| walk(&scenario(text), 1_000 * scale));
}

/// Each has a step that production takes in another form, which the report must name.
#[test]
fn the_search_continues_after_an_adapted_step() {
    for (text, adapted) in [
        (
            "P: id 0, commit offset;faults: offset-expiry 1, rebalance 1",
            "during a rebalance",
        ),
        (
            "P: id 0, commit offset;faults: broker-restart 1, rebalance 1",
            "coordinator is down",
        ),
        (
            "like: offsets-only;faults: none;replication: in steps",
            "before its log is replicated",
        ),
    ] {
        let run = run_case(&scenario(text), RuleSet::Tv2, Options::default());
        assert_eq!(run.divergence, None, "{text}");
        assert_eq!(
            run.model_states,
            reachable_states(&scenario(text), RuleSet::Tv2),
            "{text}"
        );
        assert!(
            run.exclusions.iter().any(|it| it.what.contains(adapted)),
            "{text}"
        );
    }
}

#[test]
fn a_compacted_log_is_compared_without_an_adapted_step() {
    let entry = scenario("P: id 0, send p0;faults: compaction 2, broker-restart 1");
    let run = run_case(&entry, RuleSet::Tv2, Options::default());
    assert!(run.is_ok(), "{run:?}");
    assert_eq!(run.model_states, reachable_states(&entry, RuleSet::Tv2));
    assert!(run.exclusions.iter().all(|it| !it.what.contains("batch")));
}

#[test]
fn keep_prepared_txn_under_tv1_is_compared_as_a_rejection() {
    let entry = scenario("P: id 0, send p0;Q: id 0, send p0, takes over P;rules: tv1");
    let run = run_case(&entry, RuleSet::Tv1, Options::default());
    assert!(run.is_ok(), "{run:?}");
    let rule = "repair.keep_prepared_needs_tv2=on";
    assert!(
        deviations(&entry, RuleSet::Tv1)
            .iter()
            .any(|it| it.rule == rule)
    );
    assert_eq!(run.model_states, reachable_states(&entry, RuleSet::Tv1));
}

#[test]
fn producer_state_that_kafkas_snapshot_omits_is_compared_as_recovered() {
    for text in [
        "P: send p0, send p0, 2 in flight;faults: snapshot, broker-restart",
        "P: no id, send p0, send p0, 2 in flight;faults: snapshot, broker-restart",
        "P: send p0;faults: snapshot, producer-eviction, broker-restart",
    ] {
        let entry = scenario(&format!("{text};replication: in steps"));
        let run = run_case(&entry, RuleSet::Tv2, Options::default());
        assert!(run.is_ok() && run.properties.violated.is_empty(), "{run:?}");
        let rule = "repair.snapshot_keeps_batches=on";
        assert!(
            deviations(&entry, RuleSet::Tv2)
                .iter()
                .any(|it| it.rule == rule)
        );
    }
}

#[test]
fn production_lacks_the_violations_of_the_kafka_rules_that_it_does_not_follow() {
    for (name, rule) in [
        ("leaderless", "markers.drop_leaderless=off"),
        ("compaction-replica", "storage.compact_after_replicas=on"),
    ] {
        let rules = deviations(&scenario(name), RuleSet::Tv2);
        assert_eq!(rules[0].rule, rule);
        assert!(Deviation::default_fixes().all(|fix| rules.contains(&fix)));
        let when_fixed = deviations(&scenario(name).fixed(), RuleSet::Tv2);
        assert!(when_fixed.iter().all(|it| it.rule != rule));
        let run = run_case(&scenario(name), RuleSet::Tv2, Options::default());
        let properties = &run.properties;
        assert!(
            run.is_ok() && properties.violated.is_empty() && !properties.expected.is_empty(),
            "{run:?}"
        );
    }
}

#[test]
fn a_trace_of_kafka_agrees_up_to_a_deliberate_difference() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/traces/kafka");
    let mut deliberate = 0;
    for entry in std::fs::read_dir(folder).expect("the directory exists") {
        let path = entry.expect("an entry").path();
        // Traces of the other models do not parse as the protocol's.
        let file = TraceFile::read(&std::fs::read_to_string(&path).expect("a UTF-8 trace"));
        match file
            .ok()
            .filter(|it| it.mutant.is_none())
            .map(|it| replay(&it))
        {
            None | Some(Ok(_)) => {}
            Some(Err(ReplayError::Excluded { reason, .. })) if reason.contains("deliberately") => {
                deliberate += 1
            }
            Some(Err(error)) => panic!("{path:?}: {error:?}"),
        }
    }
    assert!(deliberate >= 2, "{deliberate}");
}
