//! Partition leaders and the group coordinator.
//!
//! They accept more than Kafka does. Sequences, the verification guard, the coordinator epoch and unreplicated markers only
//! reject further requests, and the theorems need none of them.

use super::state::*;
use super::theorems;
use crate::logic::{Action, FALSE, TRUE, Term, all, ite};
use fencepost_spec::rules::{OpenRule, Rules};

pub(super) fn actions(rules: &Rules) -> Vec<Action> {
    vec![
        append(rules),
        write_marker(rules),
        commit_offset(),
        replicate_marker(),
        reset_producer_state(),
        delete_topic(),
    ]
}

/// Verification is skipped if some transaction `u` with the same producer ID and epoch is open.
fn append(rules: &Rules) -> Action {
    let description = "a partition appends a batch or a transactional offset commit";
    let continues = match rules.produce.open_rule {
        OpenRule::SameEpoch => held(U).is(held(T)),
        OpenRule::AnyEpoch => same_pid(held(U), held(T)),
    };
    let is_verified = if rules.produce.ask_coordinator {
        verified(P, held(T))
    } else {
        TRUE
    };
    Action::new("append", &[P, T, U], description)
        .require(begun(T) & !deleted(P))
        .require(min_epoch(P, held(T).pid()).at_most(held(T).epoch()))
        .require(is_verified | (open(P, U) & continues))
        .assert(theorems::s5_append())
        .set(open(P, T), TRUE)
}

fn write_marker(rules: &Rules) -> Action {
    let is_new_enough = if rules.strict_marker_epoch {
        held(ANY_U).epoch().below(M.epoch())
    } else {
        held(ANY_U).epoch().at_most(M.epoch())
    };
    Action::new("write_marker", &[P, M, T], "a partition appends a marker")
        .require(marker(P, M, T))
        .require((open(P, ANY_U) & same_pid(held(ANY_U), M)).implies(is_new_enough))
        .assert(theorems::s4_records())
        .set(written(P, M, T), TRUE)
}

/// The group coordinator applies a marker some time after it is written, which counts as its replication.
fn commit_offset() -> Action {
    let description = "the group coordinator applies a marker to a pending offset";
    Action::new("commit_offset", &[P, M, T, U], description)
        .require(written(P, M, T))
        .require(open(P, U) & precedes_marker(U))
        .assert(theorems::s4_offsets())
}

fn replicate_marker() -> Action {
    let old = || min_epoch(P, M.pid());
    let is_awaited = phase().is(PREPARE) & M.is(stored());
    Action::new("replicate_marker", &[P, M, T], "a marker is replicated")
        .require(written(P, M, T))
        .set(open(P, ANY_U), open(P, ANY_U) & !precedes_marker(ANY_U))
        .set(old(), ite(old().below(M.epoch()), M.epoch(), old()))
        .set(acked(P), acked(P) | is_awaited)
}

/// The guard is an assumption: producer state outlives every verification that it has fenced.
fn reset_producer_state() -> Action {
    let description = "expiry, compaction or recovery changes a partition's epoch of a producer";
    let is_fenced = all([
        verified(P, ANY_X),
        ANY_X.pid().is(PID),
        ANY_X.epoch().below(min_epoch(P, PID)),
    ]);
    Action::new("reset_producer_state", &[P, PID, E], description)
        .require(is_fenced.implies(ANY_X.epoch().below(E)))
        .set(min_epoch(P, PID), E)
}

fn delete_topic() -> Action {
    Action::new("delete_topic", &[P], "a topic is deleted")
        .set(deleted(P), TRUE)
        .set(open(P, ANY_T), FALSE)
        .set(min_epoch(P, ANY_PID), FIRST_EPOCH)
}

fn precedes_marker(t: Term) -> Term {
    same_pid(held(t.clone()), M) & held(t).epoch().below(M.epoch())
}
