//! Replaying the models detects a broker that responds too early, does not persist what it acknowledged, loads part of a log, or
//! admits the wrong requests.

use fencepost::fault::{self, Fault};
use fencepost_conformance::journal_replay::{
    CONNECTIONS_PATHS, check_admission, replay, replay_cluster, replay_connections,
};
use fencepost_spec_models::cluster::Entry;
use fencepost_spec_models::connections;
use fencepost_spec_models::journal::catalogue::find;
use fencepost_spec::scenario::RuleSet;

/// A part of default `fencepost conform`. It returns the name of the first run that differs.
type Check = fn() -> Option<&'static str>;

fn admission() -> Option<&'static str> {
    check_admission(1).divergence.map(|_| "admission")
}

fn connections() -> Option<&'static str> {
    // Those with first batches come last in the catalogue.
    let mut entries = connections::CATALOGUE.iter().rev();
    let differs = entries.find(|entry| replay_connections(entry, CONNECTIONS_PATHS).divergence.is_some());
    differs.map(|entry| entry.name)
}

fn restarts() -> Option<&'static str> {
    let names = ["power-cut-offsets", "power-cut", "power-cut-reader"];
    names.into_iter().find(|name| {
        let entry = find(name).expect("a built-in scenario");
        replay(entry, RuleSet::Tv2, 100).divergence.is_some()
    })
}

fn elections() -> Option<&'static str> {
    let names = ["cluster-offsets", "cluster-elections", "cluster-consumer"];
    names.into_iter().find(|name| {
        let entry = Entry::find(name).expect("a built-in scenario");
        replay_cluster(entry, RuleSet::Tv2, 100).divergence.is_some()
    })
}

/// The checks of which one must find a bug.
fn checks_for(bug: Fault) -> &'static [Check] {
    match bug.kind() {
        "The node's side of the connection fence" => &[admission, connections],
        "Loading a log that has several segments or needs several reads" => &[restarts, elections],
        "A later batch overtakes its producer's first" => &[connections],
        other => panic!("no check for `{other}`"),
    }
}

#[test]
fn bugs_around_the_state_machines_are_found_within_the_default_budgets() {
    let all: [Check; 4] = [admission, connections, restarts, elections];
    assert_eq!(all.iter().find_map(|check| check()), None);
    let mut missed = Vec::new();
    for &bug in Fault::HANDLERS {
        fault::set(Some(bug));
        match checks_for(bug).iter().find_map(|check| check()) {
            Some(run) => println!("{bug:?}: {run}"),
            None => missed.push(bug),
        }
    }
    assert_eq!(missed, []);
}

#[test]
fn durability_bugs_diverge_from_the_model() {
    use Fault::*;
    let entry = find("power-cut-rebalance").expect("a built-in scenario");
    assert_eq!(replay(entry, RuleSet::Tv2, 100).divergence, None);
    for bug in [
        GateOpen,
        GateReleasesAll,
        GateOffByOne,
        AnsweredAtOnce,
        JournalNotFlushed,
        OffsetsNotWritten,
    ] {
        fault::set(Some(bug));
        assert!(
            replay(entry, RuleSet::Tv2, 100).divergence.is_some(),
            "{bug:?}"
        );
    }
}

#[test]
fn fail_over_bugs_diverge_from_the_cluster_model() {
    for (name, bug) in [
        ("cluster-elections", Fault::LoadedFromLaggingState),
        ("cluster-offsets", Fault::OffsetsNotWritten),
        ("cluster-snapshot", Fault::AbortedNotIndexed),
    ] {
        let entry = Entry::find(name).expect("a built-in scenario");
        for injected in [None, Some(bug)] {
            fault::set(injected);
            let divergence = replay_cluster(entry, RuleSet::Tv2, 100).divergence;
            assert_eq!(divergence.is_some(), injected.is_some(), "{bug:?}: {divergence:?}");
        }
    }
}
