//! Replaying the journal model detects a broker that responds too early or does not persist what it acknowledged.

use fencepost::fault::{self, Fault};
use fencepost_conformance::journal_replay::replay;
use fencepost_spec::journal::catalogue::find;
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
