//! The model and production agree on scenarios drawn from the whole grammar, and their clients classify errors alike.

#[path = "../../../../spec/tests/it/generated/scenario_text.rs"]
pub(crate) mod scenario_text;

use fencepost::client::{Api, Class};
use fencepost_lockstep::map::impl_error;
use fencepost_lockstep::{Divergence, Options, run_case, sample_runs};
use fencepost_spec::actors::producer::{ErrorClass, classify};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::RequestKind;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::named;
use scenario_text::{for_all, for_all_small, nightly};

fn agree(seed: u64, cases: u64) {
    const STEPS: usize = 150;
    for_all(seed, cases, |text| {
        let entry = text.entry().expect("a scenario");
        // Production does not have the rules that a `rule` line changes.
        let entry = entry.without_settings();
        let runs = entry.runs.iter().map(|(rules, _)| (entry.clone(), *rules));
        sample_runs(runs, STEPS)
            .map(drop)
            .map_err(|it| format!("differs after {} steps: {:?}", it.steps, it.differences))
    });
}

#[test]
fn generated_scenarios_agree_on_random_walks() {
    agree(98, 200);
}

#[test]
#[ignore = "takes minutes"]
fn many_generated_scenarios_agree() {
    let (seed, cases) = nightly(20_000);
    agree(seed, cases);
}

/// A few walks rarely take the one interleaving in which a fault matters, so small scenarios are searched breadth first.
fn agree_breadth_first(seed: u64, cases: u64, max_pairs: usize) {
    let options = Options {
        max_pairs: Some(max_pairs),
        ..Options::default()
    };
    for_all_small(seed, cases, |text| {
        let entry = text.entry().expect("a scenario").without_settings();
        let mut runs = entry.runs.iter().map(|(rules, _)| *rules);
        runs.try_for_each(|rules| match run_case(&entry, rules, options).divergence {
            Some(it) => Err(format!(
                "differs under {}: {:?}",
                rules.name(),
                it.differences
            )),
            None => Ok(()),
        })
    });
}

#[test]
#[ignore = "searches 257 scenarios"]
fn each_single_fault_agrees_on_each_kind_of_producer() {
    agree_breadth_first(98, 0, 5_000);
}

#[test]
#[ignore = "takes minutes"]
fn many_small_scenarios_agree() {
    let (seed, cases) = nightly(20_000);
    agree_breadth_first(seed, cases / 50, 5_000);
}

/// Searches every state: a short random walk rarely injects two given faults in a given order.
fn divergence(scenario: &str, rules: RuleSet) -> Option<Divergence> {
    let entry = named(scenario).expect("a scenario");
    run_case(&entry, rules, Options::default()).divergence
}

#[test]
fn a_batch_keeps_its_payload_when_the_position_changes() {
    let scenario = "P: send p1, fetch offset, commit offset, 2 transactions, 5 in flight, 2 inputs";
    assert_eq!(divergence(scenario, RuleSet::Tv2), None);
}

#[test]
fn an_offset_fetch_waits_for_an_idempotent_producers_bump() {
    let scenario = "P: no id, send p0, send p0, fetch offset, 2 in flight;faults: given-up-produce";
    assert_eq!(divergence(scenario, RuleSet::Tv2), None);
}

#[test]
fn a_producer_that_expires_between_two_markers_is_recovered_from_the_log() {
    let scenario =
        "P: send p0;replication: in steps;faults: snapshot, broker-restart, producer-eviction";
    assert_eq!(divergence(scenario, RuleSet::Tv1), None);
}

#[test]
fn compaction_agrees_while_a_second_marker_is_unreplicated() {
    for (sends, fault) in [
        ("send p0", "producer-eviction"),
        ("send p0, send p0", "snapshot"),
    ] {
        let scenario =
            format!("P: {sends};replication: in steps;faults: broker-restart, compaction, {fault}");
        if let Some(divergence) = divergence(&scenario, RuleSet::Tv1) {
            panic!("{scenario}: {divergence}");
        }
    }
}

#[test]
fn three_copies_of_a_named_clients_batch_agree() {
    let scenario = "P: send p0, 2 transactions, client java;faults: resent-batch 2";
    assert_eq!(divergence(scenario, RuleSet::Tv2), None);
}

#[test]
fn adding_a_partition_can_fail_while_a_batch_is_in_flight() {
    let scenario = "P: send p0, send p1, 2 in flight;faults: unexpected-error";
    assert_eq!(divergence(scenario, RuleSet::Tv1), None);
}

#[test]
fn a_pipelined_batch_that_can_only_expire_agrees() {
    for (rest, rules) in [
        (";faults: partition-fail-over 1", RuleSet::Tv1),
        (", 2 transactions;faults: topic-deletion 1", RuleSet::Tv2),
    ] {
        let scenario = format!("P: send p0, send p0, 2 in flight{rest}");
        if let Some(divergence) = divergence(&scenario, rules) {
            panic!("{scenario}: {divergence}");
        }
    }
}

#[test]
fn a_late_failure_of_a_copy_agrees() {
    for scenario in [
        "P: send p0, send p0, 2 in flight;retriable: sent;faults: id-expiry 1",
        "P: send p0, send p1;faults: resent-marker 1, leaderless-partition 1",
    ] {
        if let Some(divergence) = divergence(scenario, RuleSet::Tv2) {
            panic!("{scenario}: {divergence}");
        }
    }
}

#[test]
fn an_unstable_offset_after_a_commit_and_a_takeover_during_an_upgrade_agree() {
    for (scenario, rules) in [
        (
            "P: fetch offset, commit offset, 3 transactions, 2 inputs;retriable: sent",
            RuleSet::Tv2,
        ),
        (
            "P: send p0, two-phase;Q: send p0, takes over P;rules: upgrade",
            RuleSet::Upgrade,
        ),
    ] {
        if let Some(divergence) = divergence(scenario, rules) {
            panic!("{scenario}: {divergence}");
        }
    }
}

#[test]
fn a_start_that_production_cannot_follow_is_excluded_and_no_divergence() {
    for (start, excluded) in [
        (
            "id 0 at 17/32766, next producer id 255",
            "allocation of producer ID 255",
        ),
        (
            "id 0 ongoing at 42/5, client 42/6, next producer id 73",
            "fencing of a kept transaction under TV1",
        ),
    ] {
        let entry =
            named(&format!("P: send p0;Q: send p0;rules: tv1;start: {start}")).expect("a scenario");
        let report = run_case(&entry, RuleSet::Tv1, Options::default());
        assert!(report.divergence.is_none(), "{report:?}");
        assert!(
            report.exclusions.iter().any(|it| it.what == excluded),
            "{report:?}"
        );
    }
}

#[test]
fn every_fault_of_a_partition_agrees_after_its_topic_is_deleted() {
    for fault in [
        "partition-fail-over 1",
        "partition-fail-over 1;replication: in steps",
        "broker-restart 1",
        "snapshot 1",
        "producer-eviction 1",
        "operator-marker 1",
        "compaction 1",
        "promoted-replica 1;follower: yes",
    ] {
        let scenario = format!("P: send p0;answers: at once;faults: topic-deletion 1, {fault}");
        for rules in [RuleSet::Tv1, RuleSet::Tv2] {
            if let Some(divergence) = divergence(&scenario, rules) {
                panic!("{scenario}: {divergence}");
            }
        }
    }
}

#[test]
fn the_offsets_partition_agrees_after_a_duplicate_marker_and_after_expiry() {
    for faults in [
        "resent-marker 1",
        "offset-expiry 1, broker-restart 2",
        "offset-expiry 1, promoted-replica 1;follower: yes",
    ] {
        let scenario =
            format!("P: commit offset, 2 transactions;answers: at once;faults: {faults}");
        for rules in [RuleSet::Tv1, RuleSet::Tv2] {
            if let Some(divergence) = divergence(&scenario, rules) {
                panic!("{scenario}: {divergence}");
            }
        }
    }
}

#[test]
fn both_clients_classify_every_error_alike() {
    let requests = [
        (None, Api::Produce),
        (Some(RequestKind::InitProducerId), Api::InitProducerId),
        (
            Some(RequestKind::AddPartitionsToTxn),
            Api::AddPartitionsToTxn,
        ),
        (Some(RequestKind::AddOffsetsToTxn), Api::AddOffsetsToTxn),
        (Some(RequestKind::TxnOffsetCommit), Api::TxnOffsetCommit),
        (Some(RequestKind::EndTxn), Api::EndTxn),
    ];
    for (request, api) in requests {
        for error in ErrorCode::ALL {
            let code = impl_error(*error).expect("production knows the code");
            let expected = match fencepost::client::classify(api, code) {
                Class::Success => ErrorClass::Fine,
                Class::Retry | Class::FindAndRetry => ErrorClass::Retriable,
                Class::Abortable | Class::AbortableWithBump | Class::OutOfOrder => {
                    ErrorClass::Abortable
                }
                Class::Fatal => ErrorClass::Fatal,
            };
            assert_eq!(classify(request, *error), expected, "{api:?} {error}");
        }
    }
}
