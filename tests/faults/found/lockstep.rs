//! Lockstep detects every state-machine fault and reports a trace for it.

use Fault::*;
use fencepost::fault::{self, Fault};
use fencepost_lockstep::{Options, ReplayError, Run, replay, run_case, run_offsets_case};
use fencepost_spec_models::offsets::catalogue;
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2, Upgrade};
use fencepost_spec::scenario::find;
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::trace_file::TraceFile;
use std::collections::BTreeSet;

/// The scenario and rule set that expose each fault.
const FAULTS: &[(Fault, &str, RuleSet)] = &[
    (DecisionKeepsEpoch, "smoke", Tv2),
    (OlderEpochEnds, "retry-eager", Tv2),
    (RetryIgnoresDirection, "timer", Tv2),
    (PartitionsSurviveCompletion, "smoke", Tv1),
    (OpenByIdOnly, "smoke", Tv2),
    (MarkerOfSameEpoch, "markers", Tv2),
    (FenceKeepsEpoch, "zombie", Tv1),
    (TimerKeepsEpoch, "timer", Tv1),
    (TransactionNeverTimesOut, "abandoned", Tv2),
    (ZombieCoordinatorWrites, "eviction", Tv1),
    (OlderEpochAppends, "zombie", Tv1),
    (RetriedCommitRefused, "retry-once", Tv1),
    (RepeatedMarkerRefused, "markers", Tv2),
    (UnknownProducerRefused, "eviction", Tv1),
    (NobodyIsAsked, "late", Tv1),
    (GuardNotCompared, "late", Tv1),
    (AbortAnswersCommit, "timer", Tv1),
    (AnsweredBeforeDurable, "smoke", Tv1),
    (AnsweredBeforeReplicated, "storage", Tv1),
    (PreparedNotResumed, "offsets-election", Tv1),
    (FirstRecordCounts, "smoke", Tv1),
    (RecoveryForgetsAborted, "storage", Tv1),
    (TornBatchAccepted, "smoke", Tv1),
    (FirstMarkerCompletes, "smoke", Tv1),
    (LostMarkerForgotten, "lost-marker", Tv1),
    (DeletedPartitionBlocks, "deleted-topic", Tv1),
    (PendingSurvivesFailure, "failed-append", Tv1),
    (StagedUnasked, "offsets-only", Tv1),
    (UnstableAnswered, "rebalance", Tv1),
    (AnyGenerationStages, "rebalance", Tv1),
    (MarkerIgnoredInRebalance, "rebalance", Tv1),
    (OffsetsAddNothing, "offsets-only", Tv1),
    (StableIsReplicated, "smoke", Tv1),
    (AbortedListEmpty, "reader", Tv1),
    (MarkerLeavesOpen, "smoke", Tv1),
    (SnapshotForgetsOpen, "storage", Tv1),
    (AnySequence, "idempotent", Tv1),
    (WindowOfOne, "idempotent", Tv1),
    (OldIdentityAnswered, "rotation", Tv2),
    (NeverRotates, "rotation", Tv2),
    (FailedFenceRaisesAgain, "failed-fence", Tv1),
    (FencedByPartition, "zombie", Tv1),
    (UnknownIdIsFenced, "expired-id", Tv1),
    (ClockBackRefused, "clock", Tv1),
    (FailedSendForgotten, "bump-retry", Tv1),
    (BatchNumberedAgain, "pipeline", Tv1),
    (FailedEndIsSuccess, "timer", Tv1),
    (GivenUpWithoutBump, "bump-retry", Tv1),
    (SequencesSurviveEpoch, "retry-eager", Tv2),
    (UpgradeWithoutBump, "upgrade", Upgrade),
    (MappingErrorAborts, "expired-id", Tv1),
    (FencedAborts, "zombie", Tv1),
    (OffsetsUnregistered, "offsets-only", Tv1),
    (StaleMarkerResponseCounts, "smoke", Tv2),
    (StaleAppendCounts, "offsets-election", Tv1),
    (StaleProduceResponseCounts, "smoke", Tv1),
    (TransactionTimesOutEarly, "timer", Tv1),
    (IdExpiresEarly, "expired-id", Tv1),
    (ProducerExpiresEarly, "eviction", Tv1),
    (OffsetsExpireEarly, "offsets-only", Tv1),
    (TruncationKeepsProducers, "storage", Tv1),
    (TruncationKeepsAborted, "storage", Tv1),
];

/// Faults that need a plain commit or a deleted input topic, which only the offsets model has.
const OFFSETS_FAULTS: &[(Fault, &str)] = &[
    (PendingOffsetAlwaysWins, "group-plain-commit"),
    (DeletedTopicKeepsPending, "group-deleted-topic"),
];

/// Runs a case with this fault enabled.
fn run(fault: Option<Fault>, scenario: &str, rules: RuleSet) -> Run {
    run_with(fault, scenario, rules, Options::default())
}

fn run_with(fault: Option<Fault>, scenario: &str, rules: RuleSet, options: Options) -> Run {
    let entry = find(scenario).unwrap_or_else(|| panic!("no scenario {scenario}"));
    fault::set(fault);
    let run = run_case(entry, rules, options);
    fault::set(None);
    run
}

/// The differences at the first divergence of a fault's run.
fn first_difference(fault: Fault) -> String {
    let case = FAULTS.iter().find(|(it, ..)| *it == fault);
    let (_, scenario, rules) = case.unwrap_or_else(|| panic!("{fault:?} has no case"));
    let divergence = run(Some(fault), scenario, *rules).divergence;
    divergence.map_or_else(String::new, |it| it.differences.join("\n"))
}

#[test]
fn every_fault_is_found_by_a_trace_that_fails_until_it_is_gone() {
    let mut missed = Vec::new();
    for (fault, scenario, rules) in FAULTS.iter().copied() {
        let found = run(Some(fault), scenario, rules);
        let Some(divergence) = found.divergence else {
            missed.push(format!("{fault:?} in {scenario} {}", rules.name()));
            continue;
        };
        println!(
            "{fault:?} ({}, {}): {scenario} {}, {} steps. {}",
            fault.bug(),
            fault.kind(),
            rules.name(),
            divergence.steps,
            divergence.differences.first().map_or("", String::as_str)
        );
        let file = TraceFile::read(&divergence.to_string());
        let file = file.unwrap_or_else(|error| panic!("{fault:?}: {error}"));
        assert_eq!(replay(&file).ok(), Some(divergence.steps), "{fault:?}");
        fault::set(Some(fault));
        let again = replay(&file);
        fault::set(None);
        assert!(
            matches!(&again, Err(ReplayError::Differs(it)) if it.steps == divergence.steps),
            "{fault:?}: {again:?}"
        );
    }
    assert!(missed.is_empty(), "not found: {missed:#?}");
}

/// The rules of a default `conform` exclude late requests.
#[test]
fn every_fault_is_found_under_our_brokers_own_rules() {
    let mut missed = Vec::new();
    for (fault, scenario, rules) in FAULTS.iter().copied() {
        let entry = find(scenario).expect("a scenario").on_fencepost();
        fault::set(Some(fault));
        let run = run_case(&entry, rules, Options::default());
        fault::set(None);
        if run.divergence.is_none() {
            missed.push(fault);
        }
    }
    // An actor alone gets those too, and `conform/main.rs` shows that the command finds these bugs there.
    assert_eq!(missed, [MarkerOfSameEpoch, AbortAnswersCommit]);
}

#[test]
fn every_fault_has_a_case_and_every_kind_of_fault_in_the_cores_has_a_fault() {
    for fault in Fault::CORES {
        let cases = FAULTS.iter().filter(|(it, ..)| it == fault).count();
        let of_offsets = OFFSETS_FAULTS.iter().filter(|(it, _)| it == fault).count();
        assert_eq!(cases + of_offsets, 1, "{fault:?}");
        assert!(!fault.description().is_empty());
    }
    let kinds: BTreeSet<&str> = Fault::CORES.iter().map(|fault| fault.kind()).collect();
    assert!(kinds.len() >= 14, "{kinds:?}");
}

#[test]
fn without_a_fault_the_same_cases_agree() {
    let cases: BTreeSet<(&str, RuleSet)> = FAULTS
        .iter()
        .map(|(_, scenario, rules)| (*scenario, *rules))
        .filter(|(scenario, _)| *scenario != "markers")
        .collect();
    for (scenario, rules) in cases {
        let found = run(None, scenario, rules);
        assert!(
            found.is_ok(),
            "{scenario} {}: {:?}",
            rules.name(),
            found.divergence
        );
    }
}

/// Seeds B1 and B2: the transaction-state journal, and log recovery.
#[test]
fn a_recovery_that_reads_its_bytes_wrongly_is_found_by_a_crash() {
    for fault in [
        FirstRecordCounts,
        RecoveryForgetsAborted,
        PartitionsSurviveCompletion,
    ] {
        let found = first_difference(fault);
        assert!(
            found.starts_with("after a crash, after "),
            "{fault:?}: {found}"
        );
    }
    // A torn batch that is accepted as complete contains an undecodable record.
    let found = first_difference(TornBatchAccepted);
    assert!(found.contains("unexpected effect of log"), "{found}");
}

/// Why AddOffsets calls AddPartitions, what happens when marker writes fail after EndTxn, and what the coordinator
/// epoch is for. The run diverges if any of these mechanisms is removed, and agrees with all of them in place.
#[test]
fn add_offsets_marker_retries_and_the_coordinator_epoch_are_each_needed() {
    for fault in [
        OffsetsAddNothing,
        LostMarkerForgotten,
        ZombieCoordinatorWrites,
    ] {
        assert!(!first_difference(fault).is_empty(), "{fault:?}");
    }
    for (scenario, rules) in [
        ("offsets-only", Tv1),
        ("lost-marker", Tv1),
        ("eviction", Tv1),
    ] {
        let found = run(None, scenario, rules);
        assert!(found.is_ok(), "{scenario}: {:?}", found.divergence);
    }
}

/// The properties alone detect faults in production, with comparison disabled.
#[test]
fn the_properties_bite_on_production_without_any_comparison() {
    let options = Options {
        only_properties: true,
        ..Options::default()
    };
    let mut found = Vec::new();
    for (fault, scenario, rules) in FAULTS.iter().copied() {
        let divergence = run_with(Some(fault), scenario, rules, options).divergence;
        let differences = divergence
            .map(|it| it.differences.join(" "))
            .unwrap_or_default();
        if differences.starts_with("violated properties") {
            found.push((fault, differences));
        }
    }
    println!("{found:#?}");
    assert!(found.len() >= 10, "{found:#?}");
    let (scenario, rules) = ("smoke", Tv1);
    let right = run_with(None, scenario, rules, options);
    assert!(right.is_ok(), "{:?}", right.divergence);
}

#[test]
fn the_offsets_model_finds_its_faults() {
    for (fault, scenario) in OFFSETS_FAULTS {
        let entry = catalogue::find(scenario).expect("a scenario of the offsets model");
        fault::set(Some(*fault));
        let run = run_offsets_case(entry, Tv2);
        fault::set(None);
        let divergence = run.divergence.unwrap_or_else(|| panic!("{fault:?}"));
        println!("{fault:?}:\n{divergence}");
    }
}
