//! Replaying the journal model detects a broker that responds too early or does not persist what it acknowledged.

use fencepost::fault::{self, Fault};
use fencepost_conformance::journal_replay::{replay, replay_cluster};
use fencepost_spec_models::cluster::Entry;
use fencepost_spec_models::journal::catalogue::find;
use fencepost_spec::scenario::RuleSet;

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
