//! Partition leaders, including that of the offsets partition, and their consumers.
//!
//! They accept more than Kafka does. Sequences, the verification guard and the coordinator epoch only reject further
//! requests. The theorems need them only under TV1, which adds them.

use super::state::*;
use super::theorems;
use super::version::Version;
use crate::logic::{Action, FALSE, TRUE, Term, all, ite};
use fencepost_spec::rules::{OpenRule, ProtocolRules};

pub(super) fn tv2_actions(rules: &ProtocolRules) -> Vec<Action> {
    let is_awaited = phase().is(PREPARE) & M.is(stored());
    vec![
        append(rules, TRUE),
        write_marker(&[P, M, T, C], rules.strict_marker_epoch),
        replicate_marker(&[P, M, T, C, R], is_awaited),
    ]
}

/// Those of both transaction versions.
pub(super) fn actions() -> Vec<Action> {
    vec![
        replicate_record(),
        lose_open(),
        lose_written(),
        consume(),
        reset_producer_state(),
        delete_topic(),
    ]
}

/// Verification is skipped if some record `q` with the same producer ID and epoch is open and `is_unmarked`. An offset commit
/// covers the input from `o` to `end`, and its member must still own the input partition (KIP-447).
pub(super) fn append(rules: &ProtocolRules, is_unmarked: Term) -> Action {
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
        .require(is_verified | all([is_open_in(Q, p()), is_same_txn, is_unmarked]))
        .assume("generation", is_offset().implies(position(t(), O)))
        .assume("offset-order", has_moved_on.implies(END.is(input_end(t()))))
        .assert(theorems::s5_append(Version::of(rules)))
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
pub(super) fn write_marker(parameters: &[Term], needs_higher_epoch: bool) -> Action {
    let is_new_enough = if needs_higher_epoch {
        writer(ANY_R).epoch().below(M.epoch())
    } else {
        writer(ANY_R).epoch().at_most(M.epoch())
    };
    let precedes = || is_open_in(ANY_R, P) & same_pid(writer(ANY_R), M);
    let description = "a partition appends a marker";
    Action::new("write_marker", parameters, description)
        .require(marker(P, M, T, C))
        .require(precedes().implies(is_new_enough))
        .assert(theorems::s4_written(precedes()))
        .set(written(P, M, T, C), TRUE)
        .set(followed(ANY_R, M, T), followed(ANY_R, M, T) | precedes())
}

/// `r` is a record that the marker ends, if there is any. On the offsets partition this is also the moment at which the
/// group coordinator applies the marker.
pub(super) fn replicate_marker(parameters: &[Term], is_awaited: Term) -> Action {
    let old = || min_epoch(P, M.pid());
    let commits_offset = || all([C, P.is(offsets()), is_ended(R)]);
    let new_offset = ite(commits_offset(), input_end(txn_of(R)), group_offset());
    let remains = |fact: Term| fact & !is_ended(ANY_R);
    let description = "a marker is replicated";
    Action::new("replicate_marker", parameters, description)
        .require(written(P, M, T, C))
        .require(is_ended(ANY_R).implies(is_ended(R)))
        .assert(theorems::s4_replicated())
        .assert(theorems::exactly_once(commits_offset()))
        .set(open(ANY_R), remains(open(ANY_R)))
        .set(
            followed(ANY_R, ANY_X, ANY_T),
            remains(followed(ANY_R, ANY_X, ANY_T)),
        )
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
        .set(followed(R, ANY_X, ANY_T), FALSE)
}

fn lose_written() -> Action {
    let description =
        "no copy of a marker awaits replication any more, for example after a failover";
    let is_elsewhere = followed(ANY_R, M, T) & !partition_of(ANY_R).is(P);
    Action::new("lose_written", &[P, M, T, C], description)
        .require(written(P, M, T, C))
        .set(written(P, M, T, C), FALSE)
        .set(followed(ANY_R, M, T), is_elsewhere)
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
        followed(ANY_R, ANY_X, ANY_T),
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
