//! Published bugs that no rule expresses, injected around the model's steps.

use super::patched::{broken_if, broken_with};
use super::search::{broken, search, world};
use fencepost_spec::error_code::ErrorCode::{
    self, InvalidProducerEpoch, InvalidProducerIdMapping, InvalidTxnState, ProducerFenced,
    UnknownServerError,
};
use fencepost_spec::message::Message;
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2};
use fencepost_spec::system::{Action, State, System};

fn is_timeout(action: &Action) -> bool {
    matches!(action, Action::Timeout(..))
}

/// nisshi #712 had no timer at all.
#[test]
fn a_timer_that_never_fires_or_is_lost_in_a_failover_violates_l1() {
    let only_before_failover =
        |state: &State, action: &Action| !is_timeout(action) || state.log.epoch.0 == 0;
    for rules in [Tv1, Tv2] {
        let world = world("abandoned", rules);
        assert_eq!(broken_if(&world, |_, _| true), [""; 0]);
        assert_eq!(broken_if(&world, |_, action| !is_timeout(action)), ["L1"]);
        assert_eq!(broken_if(&world, only_before_failover), ["L1"]);
    }
}

/// The violations if brokers return the error `wrong` to producers in place of `right`.
fn with_error(scenario: &str, rules: RuleSet, right: ErrorCode, wrong: ErrorCode) -> Vec<String> {
    let step = move |world: &System, from: &State, mut action: Action| {
        let mut from = from.clone();
        if let Action::Deliver { message, .. } = &mut action {
            for message in from.network.iter_mut().chain([message]) {
                let error = match message {
                    Message::CoordinatorResponse(response) => &mut response.error,
                    Message::ProduceResponse { error, .. }
                    | Message::TxnOffsetCommitResponse { error, .. } => error,
                    _ => continue,
                };
                if *error == right {
                    *error = wrong;
                }
            }
        }
        world.take(&from, &action)
    };
    broken_with(world(scenario, rules), Box::new(step))
}

#[test]
fn a_fault_excuses_only_the_errors_that_kafka_returns_after_it() {
    for (scenario, rules, right, wrong) in [
        // KAFKA-10687
        ("timer-once", Tv1, InvalidProducerEpoch, ProducerFenced),
        ("timer-once", Tv2, InvalidProducerEpoch, ProducerFenced),
        // KAFKA-19690
        ("timer-once", Tv2, InvalidProducerEpoch, InvalidTxnState),
        ("timer-once", Tv1, ProducerFenced, InvalidTxnState),
        ("timer-once", Tv2, InvalidTxnState, UnknownServerError),
        ("timer-once", Tv2, InvalidTxnState, InvalidProducerIdMapping),
        (
            "alone.id-expiry",
            Tv2,
            InvalidProducerIdMapping,
            ProducerFenced,
        ),
    ] {
        assert_eq!(with_error(scenario, rules, right, right), [""; 0]);
        assert_eq!(
            with_error(scenario, rules, right, wrong),
            ["S7"],
            "{scenario} {rules:?} {wrong:?}"
        );
    }
}

/// Every scenario but `sender-race` assumes that the race does not occur.
#[test]
fn an_end_txn_that_overtakes_its_batches_keeps_fencing_and_liveness() {
    for scenario in ["retry", "zombie", "timer", "late", "rotation", "pipeline"] {
        let text = format!("like: {scenario};rule: client.end_waits_for_registration=off");
        let violated = broken(&search(&world(&text, Tv2)));
        let of_outcome = ["S1", "S2", "S3", "S4", "S7", "S18"];
        assert!(
            violated.iter().any(|id| id == "S7")
                && violated.iter().all(|id| of_outcome.contains(&&**id)),
            "{scenario}: {violated:?}"
        );
    }
}

/// Mutant M45c, with the retriable errors that make the client repeat EndTxn.
#[test]
fn an_end_txn_that_overtakes_its_batches_is_not_renumbered_without_bound() {
    let world = world(
        "like: smoke;retriable: sent;rule: client.end_waits_for_registration=off",
        Tv2,
    );
    let outcome = search(&world);
    assert!(outcome.violation("S7").is_some());
    assert!(outcome.depth < 100, "{}", outcome.depth);
}
