//! Scenarios in which Kafka violates nothing, and which are easy to model as if it did.

use super::search::{broken, search, world};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2};
use fencepost_spec_models::scenarios::named;
use fencepost_spec_models::scenarios::waiver;

fn violated(scenario: &str, rules: RuleSet) -> Vec<String> {
    broken(&search(&world(scenario, rules)))
}

#[test]
fn pipelined_batches_are_not_rejected_for_a_gap_that_has_closed() {
    for rules in [Tv1, Tv2] {
        assert_eq!(
            violated("P: id 0, send p0, send p0, 2 in flight", rules),
            [""; 0]
        );
    }
}

#[test]
fn records_of_two_idempotent_producers_are_not_duplicates() {
    assert_eq!(
        violated("P: no id, send p0;Q: no id, send p0", Tv2),
        [""; 0]
    );
}

#[test]
fn transaction_abortable_lets_a_late_commit_abort_and_continue() {
    let abortable =
        |cell| format!("like: timer;rule: end_txn.cell=tv2:{cell}:TRANSACTION_ABORTABLE");
    assert_eq!(
        violated(&abortable("complete_abort:commit:retry"), Tv2),
        [""; 0]
    );
    // Without a timeout, nothing justifies it.
    assert_eq!(violated(&abortable("ongoing:commit:current"), Tv2), ["S7"]);
}

/// One scenario for each class of false alarm that generated scenarios have shown.
#[test]
fn unusual_scripts_and_fault_triples_violate_nothing() {
    for scenario in [
        "P: id 0, 2 transactions",
        "P: id 0, fetch offset, send p0, 1 input",
        "P: id 0, fetch offset, commit offset, 1 input",
        "P: id 0, fetch offset, send p0, send p0, commit offset, 2 inputs, 2 transactions",
        "P: id 0, fetch offset, send p0, commit offset, 1 input;Q: id 1, send p0",
        "P: id 1, send p0, fetch offset, 2 in flight, 1 input;Q: id 1",
        "P: no id, send p0, 2 inputs",
        "P: no id, send p0;Q: no id, send p0;start: sequence 7",
        "P: id 0, send p0;Q: no id, send p0;faults: topic-deletion 1",
        "P: id 0, send p0;reader: p0 read_uncommitted;faults: topic-deletion 1",
        "P: id 0, send p0;faults: producer-eviction 1, snapshot 1, broker-restart 1",
        "P: id 0, send p0;faults: compaction 2, snapshot 1, broker-restart 1",
        "P: id 0, fetch offset, send p0, commit offset, 1 input, 2 in flight, 2 transactions;faults: rebalance 1",
    ] {
        for rules in [Tv1, Tv2] {
            assert_eq!(violated(scenario, rules), [""; 0], "{scenario} {rules:?}");
        }
    }
}

#[test]
fn a_takeover_is_attributed_to_the_transaction_that_was_prepared() {
    for scenario in [
        "P: send p0, two-phase, 2 transactions;Q: two-phase, takes over P, 0 transactions;faults: producer-crash 1",
        "P: send p0, two-phase;Q: takes over P, 0 transactions;R: takes over P, 0 transactions;answers: at once",
        "P: send p1, commit offset;Q: takes over P;start: id 0 ongoing at 42/5, client 42/6, next producer id 73",
    ] {
        assert_eq!(violated(scenario, Tv2), [""; 0], "{scenario}");
    }
}

/// The same scripts must still show a broker's bugs.
#[test]
fn unusual_scripts_detect_duplicates_and_losses() {
    let two_outputs = "P: fetch offset, send p0, send p0, commit offset, 1 input";
    for (scenario, expected) in [
        (format!("{two_outputs};rule: client.keeps_sequence=off"), "S1"),
        (
            format!("{two_outputs}, 2 transactions, 2 inputs;faults: offset-expiry 1"),
            "S6",
        ),
        (
            "P: no id, send p0;Q: no id, send p0;replication: in steps;faults: partition-fail-over 1;\
             rule: produce.ack_after_replication=off"
                .to_owned(),
            "S1",
        ),
    ] {
        assert!(violated(&scenario, Tv2).contains(&expected.to_owned()), "{scenario}");
    }
}

#[test]
fn a_commit_that_gets_a_retriable_error_for_ever_is_a_livelock_and_not_a_fatal_error() {
    let rule = "end_txn.cell=tv2:ongoing:commit:current:UNKNOWN_TOPIC_OR_PARTITION";
    assert_eq!(violated(&format!("P: send p0;rule: {rule}"), Tv2), ["L4"]);
}

/// Not a false alarm: the error that Produce can recover from is fatal for TxnOffsetCommit.
#[test]
fn a_late_txn_offset_commit_clears_the_next_guard_unless_tv2_is_fixed() {
    for fault in ["given-up-produce", "resent-request"] {
        let scenario = format!("P: commit offset, 2 transactions;faults: {fault} 1");
        assert_eq!(violated(&scenario, Tv2), ["S7"], "{fault}");
        let fixed = format!("{scenario};rules: tv2-fixed");
        assert_eq!(violated(&fixed, Tv2), [""; 0], "{fault}");
    }
}

/// KAFKA-14359.
#[test]
fn a_first_batch_is_overtaken_unless_tv2_is_fixed() {
    for faults in [
        "replication: in steps;faults: partition-fail-over 1",
        "faults: rejected-request 1",
    ] {
        let scenario = format!("P: no id, send p0, send p0, 2 in flight;{faults}");
        assert_eq!(violated(&scenario, Tv2), ["S6", "S7"]);
        let fixed = format!("{scenario};rules: tv2-fixed");
        assert_eq!(violated(&fixed, Tv2), [""; 0], "{faults}");
    }
}

#[test]
fn a_violation_that_needs_two_faults_is_waived_only_with_both() {
    for (id, clients, faults) in [
        (
            Id::S7,
            "P: send p0, send p0",
            ["operator-marker", "resent-batch"],
        ),
        (
            Id::S7,
            "P: send p0, send p0, 2 in flight;replication: in steps",
            ["snapshot", "broker-restart"],
        ),
        (
            Id::S6,
            "P: no id, send p0, send p0, 2 in flight;replication: in steps",
            ["snapshot", "broker-restart"],
        ),
        (
            Id::L4,
            "P: id 0, commit offset, two-phase;Q: id 1, fetch offset",
            ["member-expiry", "producer-crash"],
        ),
    ] {
        for count in [1, 2] {
            let text = format!(
                "{clients};rules: tv2-fixed;faults: {}",
                faults[..count].join(", ")
            );
            let is_violated = violated(&text, Tv2).contains(&id.name().to_owned());
            let is_waived = waiver(&world(&text, Tv2).scenario, id).is_some();
            assert_eq!([is_violated, is_waived], [count == 2; 2], "{text}");
        }
    }
}

#[test]
fn a_script_that_no_client_could_run_is_rejected() {
    for (scenario, cause) in [
        ("P: no id, commit offset", "without a transactional ID"),
        ("P: commit offset, fetch offset", "its own pending offset"),
        ("P: fetch offset;group: no", "a group for offsets"),
        ("P: send p255", "a partition that does not exist"),
        (
            "P: id 1;start: id 0 ongoing at 42/5, client 42/6, next producer id 73",
            "a transaction of id 0",
        ),
        (
            "P: id 0;start: id 0 ongoing at 42/5, client 42/4, next producer id 73",
            "no takeover",
        ),
    ] {
        let error = named(scenario).expect_err(scenario).to_string();
        assert!(error.contains(cause), "{scenario}: {error}");
    }
}

#[test]
fn a_stored_trace_opens_although_a_search_rejects_its_scenario_or_rules() {
    for scenario in [
        "P: no id, send p0, commit offset",
        "P: commit offset, fetch offset",
        "P: id 0, send p0;Q: id 0, send p0, takes over P",
    ] {
        let text = format!(
            "story: s\nscenario: {scenario}\nrules: tv1\nmutant: none\nexpect: holds\n\nP start\n"
        );
        let trace = fencepost_spec_models::trace_file::TraceFile::read(&text).expect(scenario);
        assert_eq!(trace.rules, Tv1);
    }
}
