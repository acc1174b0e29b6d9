//! Partition leaders, including that of the offsets partition, and their consumers.
//!
//! They accept more than Kafka does. Sequences, the verification guard and the coordinator epoch only reject further
//! requests, and the theorems need none of them.

use super::state::*;
use super::theorems;
use crate::logic::{Action, FALSE, TRUE, Term, all, ite};
use fencepost_spec::rules::{OpenRule, Rules};

pub(super) fn actions(rules: &Rules) -> Vec<Action> {
    vec![
        append(rules),
        replicate_record(),
        write_marker(rules),
        replicate_marker(),
        lose_open(),
        lose_written(),
        consume(),
        reset_producer_state(),
        delete_topic(),
    ]
}

/// Verification is skipped if some record `q` with the same producer ID and epoch is open. An offset commit covers the input
/// from `o` to `end`, and must carry the generation in which `o` was fetched (KIP-447).
fn append(rules: &Rules) -> Action {
    let description = "a partition appends a record or a transactional offset commit";
    let (t, p) = (|| txn_of(R), || partition_of(R));
    let is_same_txn = match rules.produce.open_rule {
        OpenRule::SameEpoch => writer(Q).is(writer(R)),
        OpenRule::AnyEpoch => same_pid(writer(Q), writer(R)),
    };
    let is_verified = if rules.produce.ask_coordinator {
        verified(p(), writer(R))
    } else {
        TRUE
    };
    let is_earlier_marker = written(p(), ANY_X, ANY_T, ANY_C) & same_pid(ANY_X, writer(R));
    let is_offset = || p().is(offsets());
    let has_moved_on = all([is_offset(), continues(instance(t())), acknowledged(t())]);
    Action::new("append", &[R, Q, O, END], description)
        .require(sent(R) & !deleted(p()))
        .require(!is_fenced(p(), writer(R)))
        .require(is_earlier_marker.implies(ANY_X.epoch().at_most(writer(R).epoch())))
        .require(is_verified | (is_open_in(Q, p()) & is_same_txn))
        .assume("generation", is_offset().implies(position(t(), O)))
        .assume("offset-order", has_moved_on.implies(END.is(input_end(t()))))
        .assert(theorems::s5_append())
        .set(open(R), TRUE)
        .set(input_start(t()), ite(is_offset(), O, input_start(t())))
        .set(input_end(t()), ite(is_offset(), END, input_end(t())))
}

fn replicate_record() -> Action {
    Action::new("replicate_record", &[R], "a record is replicated")
        .require(open(R))
        .set(durable(R), TRUE)
}

/// The marker follows every open record of its producer ID, whatever their epochs.
fn write_marker(rules: &Rules) -> Action {
    let is_new_enough = if rules.strict_marker_epoch {
        writer(ANY_R).epoch().below(M.epoch())
    } else {
        writer(ANY_R).epoch().at_most(M.epoch())
    };
    let precedes = || is_open_in(ANY_R, P) & same_pid(writer(ANY_R), M);
    let description = "a partition appends a marker";
    Action::new("write_marker", &[P, M, T, C], description)
        .require(marker(P, M, T, C))
        .require(precedes().implies(is_new_enough))
        .assert(theorems::s4_written(precedes()))
        .set(written(P, M, T, C), TRUE)
        .set(followed(ANY_R, M), followed(ANY_R, M) | precedes())
}

/// `r` is a record that the marker ends, if there is any. On the offsets partition this is also the moment at which the
/// group coordinator applies the marker.
fn replicate_marker() -> Action {
    let old = || min_epoch(P, M.pid());
    let is_awaited = phase().is(PREPARE) & M.is(stored());
    let commits_offset = || all([C, P.is(offsets()), is_ended(R)]);
    let new_offset = ite(commits_offset(), input_end(txn_of(R)), group_offset());
    let remains = |fact: Term| fact & !is_ended(ANY_R);
    let description = "a marker is replicated";
    Action::new("replicate_marker", &[P, M, T, C, R], description)
        .require(written(P, M, T, C))
        .require(is_ended(ANY_R).implies(is_ended(R)))
        .assert(theorems::s4_replicated())
        .assert(theorems::exactly_once(commits_offset()))
        .set(open(ANY_R), remains(open(ANY_R)))
        .set(followed(ANY_R, ANY_X), remains(followed(ANY_R, ANY_X)))
        .set(durable(ANY_R), durable(ANY_R) | is_ended(ANY_R))
        .set(committed(ANY_R), committed(ANY_R) | (is_ended(ANY_R) & C))
        .set(aborted(ANY_R), aborted(ANY_R) | (is_ended(ANY_R) & !C))
        .set(group_offset(), new_offset)
        .set(old(), ite(old().below(M.epoch()), M.epoch(), old()))
        .set(acked(P), acked(P) | is_awaited)
}

fn lose_open() -> Action {
    Action::new("lose_open", &[R], "a failover truncates a record")
        .require(open(R))
        .assume("clean-elections", !durable(R))
        .set(open(R), FALSE)
        .set(followed(R, ANY_X), FALSE)
}

fn lose_written() -> Action {
    let description =
        "no copy of a marker awaits replication any more, for example after a failover";
    let is_elsewhere = followed(ANY_R, M) & !partition_of(ANY_R).is(P);
    Action::new("lose_written", &[P, M, T, C], description)
        .require(written(P, M, T, C))
        .set(written(P, M, T, C), FALSE)
        .set(followed(ANY_R, M), is_elsewhere)
}

/// A record below the last stable offset is replicated and not open. The consumer drops those of aborted transactions.
fn consume() -> Action {
    let description = "a read_committed consumer delivers or drops a record";
    Action::new("consume", &[R, C], description)
        .require(durable(R) & !open(R))
        .require(C.is(!aborted(R)))
        .assert(theorems::s1_consumed())
        .set(consumed(R, C), TRUE)
}

fn reset_producer_state() -> Action {
    let description = "expiry, compaction or recovery changes a partition's epoch of a producer";
    let is_stale = all([verified(P, ANY_X), ANY_X.pid().is(PID), is_fenced(P, ANY_X)]);
    Action::new("reset_producer_state", &[P, PID, E], description)
        .assume("producer-state", is_stale.implies(ANY_X.epoch().below(E)))
        .set(min_epoch(P, PID), E)
}

fn delete_topic() -> Action {
    let facts = [
        open(ANY_R),
        durable(ANY_R),
        followed(ANY_R, ANY_X),
        committed(ANY_R),
        aborted(ANY_R),
    ];
    let action = Action::new("delete_topic", &[P], "a topic is deleted")
        .set(deleted(P), TRUE)
        .set(min_epoch(P, ANY_PID), FIRST_EPOCH);
    facts.into_iter().fold(action, |action, fact| {
        action.set(fact.clone(), fact & !partition_of(ANY_R).is(P))
    })
}
