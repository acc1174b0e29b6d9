//! The conformance cases detect state-machine faults over TCP: a fault is enabled on the thread that runs the loopback broker's
//! state machines, and a case that otherwise passes must fail.

use CaseSet::*;
use fencepost::fault::{self, Fault};
use fencepost::types::TransactionVersion::{self, V1, V2};
use fencepost_conformance::suite::loopback::Tamper;
use fencepost_conformance::suite::{Configuration, InProcessRun, Level, Verdict, run_in_process};
use std::collections::BTreeSet;

/// The suite that a case belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum CaseSet {
    /// The cases of a level, which apply to any broker.
    Any(Level),
    /// The cases that need Fencepost's broker, to control its clock, disk and restarts.
    FencepostOnly,
}

/// Full includes core.
const FULL: CaseSet = Any(Level::Full);

/// A fault, the case that must detect it, and the cluster's transaction version.
struct Row {
    fault: Fault,
    /// Enables the fault on the state machines' thread when the coordinator receives its first input.
    tamper: Tamper,
    version: TransactionVersion,
    case_set: CaseSet,
    id: &'static str,
}

macro_rules! rows {
    ($(($fault:ident, $version:ident, $case_set:expr, $id:literal)),+ $(,)?) => {
        static ROWS: &[Row] = &[$(Row {
            fault: Fault::$fault,
            tamper: Tamper {
                coordinator_takes: |input| {
                    fault::set(Some(Fault::$fault));
                    input
                },
                ..Tamper::NONE
            },
            version: $version,
            case_set: $case_set,
            id: $id,
        }),+];
    };
}

rows! {
    (DecisionKeepsEpoch, V2, FULL, "end/16"),
    (OlderEpochEnds, V2, FULL, "end/14"),
    (RetryIgnoresDirection, V2, FULL, "end/21"),
    (PartitionsSurviveCompletion, V2, FULL, "parts/07"),
    (MarkerOfSameEpoch, V2, FULL, "markers/05"),
    (FenceKeepsEpoch, V1, FULL, "fence/01"),
    (TimerKeepsEpoch, V1, FencepostOnly, "time/01"),
    (ZombieCoordinatorWrites, V2, Any(Level::Fault), "init/21"),
    (OlderEpochAppends, V2, FULL, "markers/12"),
    (RetriedCommitRefused, V2, FULL, "end/06"),
    (RepeatedMarkerRefused, V2, FULL, "markers/08"),
    (UnknownProducerRefused, V2, FULL, "markers/11"),
    (NobodyIsAsked, V2, FULL, "tv2/01"),
    (AbortAnswersCommit, V2, FULL, "end/07"),
    (AnsweredBeforeReplicated, V2, FencepostOnly, "disk/01"),
    (FirstRecordCounts, V2, FencepostOnly, "load/03"),
    (StagedUnasked, V2, FULL, "offsets/03"),
    (UnstableAnswered, V2, FULL, "offsets/01"),
    (AnyGenerationStages, V2, FULL, "offsets/08"),
    (OffsetsAddNothing, V2, FULL, "parts/12"),
    (StableIsReplicated, V2, FULL, "lso/03"),
    (AbortedListEmpty, V2, FULL, "lso/05"),
    (MarkerLeavesOpen, V2, FULL, "seq/06"),
    (SnapshotForgetsOpen, V2, FencepostOnly, "load/04"),
    (AnySequence, V2, FULL, "seq/02"),
    (WindowOfOne, V2, FULL, "seq/03"),
    (OldIdentityAnswered, V2, Any(Level::TwoPhase), "2pc/03"),
    (NeverRotates, V2, Any(Level::Slow), "epoch/01"),
    (FencedByPartition, V2, FULL, "fence/10"),
    (UnknownIdIsFenced, V2, FULL, "parts/01"),
    (AnsweredBeforeDurable, V2, FencepostOnly, "disk/05"),
    (PendingSurvivesFailure, V1, FencepostOnly, "disk/05"),
    (FailedFenceRaisesAgain, V1, FencepostOnly, "disk/06"),
    (OpenByIdOnly, V2, Any(Level::Fault), "tour/produce/open/concurrent_transactions"),
    (FirstMarkerCompletes, V2, Any(Level::Fault), "tour/add_offsets_to_txn/pending_prepare_abort/concurrent_transactions"),
    (PreparedNotResumed, V2, FencepostOnly, "undone/01"),
    (LostMarkerForgotten, V2, FencepostOnly, "undone/02"),
    (DeletedPartitionBlocks, V2, FencepostOnly, "undone/03"),
    (ClockBackRefused, V2, FencepostOnly, "undone/04"),
    (MarkerIgnoredInRebalance, V2, FencepostOnly, "party/15"),
}

/// Runs the row's case and returns its verdict.
fn verdict(row: &'static Row, tamper: Tamper) -> (Verdict, String) {
    let run = InProcessRun {
        transaction_version: row.version,
        configuration: Configuration::OneNode,
        level: match row.case_set {
            Any(level) => level,
            FencepostOnly => Level::Fault,
        },
        globs: std::slice::from_ref(&row.id),
        ours: row.case_set == FencepostOnly,
        walked: 0,
    };
    let report = run_in_process(&run, tamper).unwrap_or_else(|error| panic!("{}: {error}", row.id));
    let [case] = report.cases.as_slice() else {
        panic!("{}: {} cases", row.id, report.cases.len());
    };
    (case.verdict, case.story())
}

#[test]
fn a_fault_in_the_cores_is_caught_by_a_case_that_passes_without_it() {
    for row in ROWS {
        let (fault, id) = (row.fault, row.id);
        let (right, transcript) = verdict(row, Tamper::NONE);
        assert_eq!(right, Verdict::Pass, "{id} without a fault: {transcript}");
        let (wrong, transcript) = verdict(row, row.tamper);
        assert_eq!(wrong, Verdict::Fail, "{fault:?}, {id}: {transcript}");
        let last = transcript.lines().rev().nth(1).unwrap_or_default();
        println!("{fault:?} ({}): {id}.{last}", fault.bug());
    }
    let faults: BTreeSet<String> = ROWS.iter().map(|it| format!("{:?}", it.fault)).collect();
    assert_eq!(faults.len(), ROWS.len(), "a fault stands twice");
}
