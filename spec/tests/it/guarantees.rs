//! Guarantees that span partitions or systems, and the assumptions that they rest on.

use super::search::{broken, search, world};
use fencepost_spec::actors::producer::Outcome::{AbortAcknowledged, CommitAcknowledged};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2};
use fencepost_spec::system::{Action, System};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec_models::scenarios::waiver;
use fencepost_spec_models::trace_file::TraceFile;
use itertools::Itertools;

fn violated(scenario: &str, rules: RuleSet) -> Vec<String> {
    broken(&search(&world(scenario, rules)))
}

#[test]
fn an_input_that_is_committed_twice_violates_exactly_once_wherever_its_outputs_go() {
    for [first, second] in [
        ["send p0,", "send p0,"],
        ["send p0,", "send p1,"],
        ["send p0,", ""],
        ["", ""],
    ] {
        let scenario = format!(
            "P: id 0, 1 input, fetch offset, {first} commit offset;\
             Q: id 1, 1 input, fetch offset, {second} commit offset;\
             faults: rebalance;answers: at once"
        );
        assert_eq!(violated(&scenario, Tv2), [""; 0], "{scenario}");
        let unfenced = format!("{scenario};rule: group.check_generation=off");
        assert_eq!(violated(&unfenced, Tv2), ["S6"], "{scenario}");
    }
}

#[test]
fn a_late_init_producer_id_contradicts_the_database_unless_it_is_fenced() {
    let resent = "P: two-phase, send p0;faults: resent-request";
    let of_crashed = "P: two-phase, send p0;\
        Q: two-phase, send p0, takes over P, after crash of P;\
        faults: producer-crash;answers: at once;rule: repair.guard_only_for_tv1=on";
    for scenario in [resent, of_crashed] {
        assert_eq!(violated(scenario, Tv2), ["S16"], "{scenario}");
        for rules in ["tv2-fixed", "fencepost"] {
            let repaired = format!("{scenario};rules: {rules}");
            assert_eq!(violated(&repaired, Tv2), [""; 0], "{repaired}");
        }
    }
}

#[test]
fn the_database_decides_each_transaction_and_each_is_compared() {
    // R can abort only the transaction of P, which needs a record that Q has prepared and committed.
    let second = "P: fetch offset, poll p0, send p1, commit offset, two-phase;\
        Q: id 1, send p0, two-phase;R: 0 transactions;answers: at once";
    assert_eq!(violated(second, Tv2), ["S16"]);

    let system = world("P: 2 transactions, two-phase, send p0", Tv2);
    let mut state = system.initial();
    for result in [Abort, Commit] {
        let is_allowed =
            |action: &Action| !matches!(action, Action::ManagerDecides(_, it) if *it != result);
        let finished = state.producers[0].txn;
        while state.producers[0].txn == finished {
            let next = system
                .enabled(&state)
                .into_iter()
                .find(|(it, _)| is_allowed(it));
            (_, state) = next.expect("the transaction can end");
        }
    }
    assert_eq!(
        state.producers[0].outcome[..2],
        [AbortAcknowledged, CommitAcknowledged]
    );
}

const TAKEOVER: &str = "P: two-phase, send p0;\
    Q: 0 transactions, two-phase, takes over P, after crash of P;faults: producer-crash";

#[test]
fn the_database_must_not_commit_after_a_recovery_has_aborted() {
    assert_eq!(violated(TAKEOVER, Tv2), [""; 0]);
    let lifted = format!("{TAKEOVER};rule: allow.commit_after_recovery=on");
    assert_eq!(violated(&lifted, Tv2), ["S16"]);
}

#[test]
fn an_instance_that_does_not_keep_the_transaction_prepared_is_a_waived_violation() {
    for successor in [
        "Q: 0 transactions",
        "Q: 0 transactions, takes over P;faults: timer",
    ] {
        let scenario = format!("P: two-phase, send p0;{successor};rules: tv2-fixed");
        assert!(
            violated(&scenario, Tv2).contains(&"S16".to_owned()),
            "{scenario}"
        );
        assert!(waiver(&world(&scenario, Tv2).scenario, Id::S16).is_some());
    }
    assert_eq!(waiver(&world("two-phase", Tv2).scenario, Id::S16), None);
}

const PIPELINED: &str = "P: no id, 2 in flight, send p0, send p0;faults: partition-fail-over;\
    replication: in steps;rule: later.empty_log_starts_at_0=on";

#[test]
fn only_reordered_responses_refute_the_fix_for_an_overtaken_first_batch() {
    assert_eq!(violated(PIPELINED, Tv2), [""; 0]);
    let lifted = format!("{PIPELINED};rule: allow.reordered_responses=on");
    assert!(violated(&lifted, Tv2).contains(&"S7".to_owned()));
}

/// Whether every path from the initial state delivers the Produce responses in the order in which they were sent.
fn delivers_in_order(system: &System) -> bool {
    let mut pending = vec![(system.initial(), Vec::new())];
    while let Some((state, sent)) = pending.pop() {
        for (action, next) in system.enabled(&state) {
            let mut sent = sent.clone();
            if let Action::Deliver { message, .. } = action
                && message.is_response_to_producer()
                && sent.remove(0) != message
            {
                return false;
            }
            let output = system.output(&state, &action).messages.into_iter();
            sent.extend(output.filter(|message| message.is_response_to_producer()));
            pending.push((next, sent));
        }
    }
    true
}

#[test]
fn responses_keep_their_order_for_every_producer() {
    for (id, rules) in [("no id", Tv2), ("id 0;rule: verification=off", Tv1)] {
        let scenario = format!("P: 3 in flight, send p0, send p0, send p0, {id}");
        assert!(delivers_in_order(&world(&scenario, rules)), "{scenario}");
        let lifted = format!("{scenario};rule: allow.reordered_responses=on");
        assert!(!delivers_in_order(&world(&lifted, rules)), "{lifted}");
    }
}

#[test]
fn a_retry_after_five_later_batches_is_rejected_unless_the_producer_waits() {
    let scenario = |batches| {
        let sends = vec!["send p0"; batches].join(", ");
        format!("P: 2 in flight, {sends};faults: resent-batch")
    };
    assert_eq!(violated(&scenario(5), Tv2), [""; 0]);
    assert_eq!(violated(&scenario(6), Tv2), ["S7"]);
    let repaired = format!("{};rule: repair.batches_stay_in_window=on", scenario(6));
    assert_eq!(violated(&repaired, Tv2), [""; 0]);
}

/// Stored traces must still replay, although they do not name the rule that they need.
#[test]
fn a_trace_that_needs_former_behaviour_replays_with_the_rule_for_it() {
    for (scenario, rule, property) in [
        (TAKEOVER, "allow.commit_after_recovery=on", "S16"),
        (PIPELINED, "allow.reordered_responses=on", "S7"),
        (
            "like: offsets-two-writers",
            "group.offsets_in_log_order=off",
            "S17",
        ),
    ] {
        let outcome = search(&world(&format!("{scenario};rule: {rule}"), Tv2));
        let actions = &outcome.violation(property).expect(rule).trace.actions;
        let steps = actions.iter().map(Action::line).join("\n");
        let header = format!("story: -\nscenario: {scenario}\nrules: tv2\nmutant: none");
        let text = format!("{header}\nexpect: violates {property}\n{steps}");
        let trace = TraceFile::read(&text).expect("a trace");
        assert!(trace.replay().is_ok(), "{text}");
        let mut settings = trace.scenario.settings().iter();
        assert!(settings.any(|it| it.to_string() == rule), "{text}");
    }
}

#[test]
fn a_trace_with_one_decision_for_two_transactions_replays() {
    let scenario = "P: id 1, two-phase;Q: 2 transactions, two-phase, send p0";
    let system = world(
        &format!("{scenario};rule: assume.one_database_decision=on"),
        Tv2,
    );
    let (mut state, mut lines) = (system.initial(), Vec::new());
    let is_of_q = |(action, _): &(Action, _)| action.line().actor != "P";
    while let Some((action, next)) = system.enabled(&state).into_iter().find(is_of_q) {
        let line = action.line().to_string();
        lines.push(line.replace("decide result=abort txn=Q0", "decide result=abort"));
        state = next;
    }
    assert_eq!(state.producers[1].txn, 2);
    let header = format!("story: -\nscenario: {scenario}\nrules: tv2\nmutant: none\nexpect: holds");
    let trace = TraceFile::read(&format!("{header}\n{}", lines.join("\n"))).expect("a trace");
    assert_eq!(trace.replay().expect("it replays").last(), &state);
}
