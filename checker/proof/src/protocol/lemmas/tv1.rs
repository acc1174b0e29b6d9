//! The lemmas that replace "one transaction per epoch" under transaction version 1.
//!
//! The log's transaction is its instance's current one until it is decided, and it is decided once. A partition accepts its records
//! only until its first marker there, and its markers only until it completes.

use super::descends;
use crate::logic::{FALSE, Formula, TRUE, Term, all, any};
use crate::protocol::state::*;

pub(super) fn lemmas() -> Vec<Formula> {
    [transactions(), outcomes(), partitions()].concat()
}

pub(super) fn log_record() -> Term {
    let epoch = || stored().epoch();
    all([
        member(ANY_P).implies(is_active()),
        has_next().implies(all([
            phase().is(PREPARE) & epoch().is(MAX_EPOCH),
            !same_pid(next(), stored()) & next().epoch().is(FIRST_EPOCH),
        ])),
        commits().implies(phase().is(PREPARE)),
        (!phase().is(ABSENT)).implies(FIRST_EPOCH.at_most(epoch())),
        (phase().is(ONGOING) | commits()).implies(epoch().at_most(EXHAUSTED)),
        is_active().implies(prev_pid().is(stored().pid())),
    ])
}

fn is_ongoing(t: Term) -> Term {
    phase().is(ONGOING) & txn().is(t)
}

/// The log's transaction has the producer ID and epoch of `t`.
fn shares_epoch(t: Term) -> Term {
    is_active() & held(txn()).is(held(t))
}

fn transactions() -> Vec<Formula> {
    let is_sibling = begun(ANY_U) & instance(ANY_U).is(instance(ANY_T));
    vec![
        Formula::new(
            "prepared",
            "A Prepare record has its transaction's outcome, and its epoch unless the coordinator has fenced that.",
            phase().is(PREPARE).implies(all([
                txn_decided(txn(), commits()),
                stored().is(held(txn())) | is_bump(held(txn()), stored()),
                origin(latest()).is(origin(held(txn()))),
            ])),
        ),
        Formula::new(
            "fence_is_unused",
            "No instance receives the epoch of a fence before its transaction completes.",
            (phase().is(PREPARE) & !held(txn()).is(latest())).implies(all([
                !(begun(ANY_T) & held(ANY_T).is(latest())),
                !init_response(ANY_I, latest()) & !end_response(ANY_T, latest(), ANY_C),
            ])),
        ),
        Formula::new(
            "current_is_last",
            "An instance has one current transaction, which has its latest producer ID and epoch.",
            current(ANY_T).implies(
                begun(ANY_T)
                    & is_sibling.implies(
                        issued_at(held(ANY_U)).at_most(issued_at(held(ANY_T)))
                            & current(ANY_U).implies(ANY_U.is(ANY_T)),
                    ),
            ),
        ),
        Formula::new(
            "earlier_has_ended",
            "An instance keeps its epoch for the next transaction only after EndTxn, when the previous one is not Ongoing.",
            all([begun(ANY_T), !current(ANY_T), is_current(held(ANY_T))])
                .implies(ending(ANY_T) & !is_ongoing(ANY_T)),
        ),
        Formula::new(
            "added_is_logged",
            "Once a current transaction has added a partition, the log has no other with its epoch.",
            (added(ANY_T) | ending(ANY_T)).implies(begun(ANY_T))
                & all([added(ANY_T), current(ANY_T), shares_epoch(ANY_T)]).implies(txn().is(ANY_T)),
        ),
    ]
}

fn outcomes() -> Vec<Formula> {
    let is_ended = all([
        ANY_X.is(held(ANY_T)) & ending(ANY_T) & !is_ongoing(ANY_T),
        ANY_C.implies(txn_commit_requested(ANY_T)),
        (ANY_C & current(ANY_T)).implies(!txn_decided(ANY_T, FALSE)),
    ]);
    let is_bumped = descends(held(ANY_T), ANY_X) & !ANY_C;
    let is_last_decided = all([
        current(ANY_T) & held(ANY_T).is(latest()),
        txn_decided(ANY_T, ANY_C),
    ]);
    vec![
        Formula::new(
            "end_response",
            "EndTxn succeeds only when its transaction is over, with the right outcome. An epoch bump returns a later epoch.",
            end_response(ANY_T, ANY_X, ANY_C).implies(begun(ANY_T) & (is_ended | is_bumped)),
        ),
        Formula::new(
            "last_outcome",
            "The record has the outcome of the current transaction, if that has one.",
            is_last_decided.implies(
                phase().is(PREPARE).implies(txn().is(ANY_T))
                    & phase()
                        .is(COMPLETE)
                        .implies(!cached_complete(ANY_X, ANY_PID, !ANY_C)),
            ),
        ),
        Formula::new(
            "one_outcome",
            "A transaction gets one outcome, and cannot begin again afterwards.",
            txn_decided(ANY_T, ANY_C).implies(all([
                begun(ANY_T) & !txn_decided(ANY_T, !ANY_C) & !is_ongoing(ANY_T),
                is_current(held(ANY_T)).implies(ending(ANY_T)),
            ])),
        ),
        Formula::new(
            "commit_is_wanted",
            "An acknowledged commit was not aborted. It was requested, as was a decided one, and a requested one was flushed.",
            all([
                acknowledged(ANY_T).implies(!current(ANY_T) & !txn_decided(ANY_T, FALSE)),
                (acknowledged(ANY_T) | txn_decided(ANY_T, TRUE))
                    .implies(txn_commit_requested(ANY_T)),
                txn_commit_requested(ANY_T).implies(ending(ANY_T) & txn_flushed(ANY_T)),
                !kept(ANY_X, ANY_T),
            ]),
        ),
    ]
}

fn partitions() -> Vec<Formula> {
    let is_rejected = || is_deposed(ANY_P, held(ANY_T).pid(), ANY_K) | deleted(ANY_P);
    let is_in_time = all([
        phase().is(PREPARE) & txn().is(ANY_T) & member(ANY_P),
        ANY_K.is(leader()) | coordinator_epoch(ANY_K).below(coordinator_epoch(leader())),
        acked(ANY_P).implies(ANY_K.is(leader())),
    ]);
    let has_ended = committed(ANY_R) | aborted(ANY_R);
    vec![
        Formula::new(
            "marker_outcome",
            "A marker has its transaction's outcome and producer ID.",
            (marker(ANY_P, ANY_X, ANY_T, ANY_C) | written(ANY_P, ANY_X, ANY_T, ANY_C))
                .implies(txn_decided(ANY_T, ANY_C) & same_pid(ANY_X, held(ANY_T))),
        ),
        Formula::new(
            "stale_marker",
            "A marker is for the log's transaction, or the partition rejects its coordinator epoch.",
            sent_by(ANY_P, ANY_T, ANY_K).implies(begun(ANY_T) & (is_in_time | is_rejected())),
        ),
        Formula::new(
            "stale_verification",
            "A verification is for the log's transaction, which has no marker on that partition yet.",
            verified(ANY_P, ANY_X).implies(any([
                all([
                    awaits_marker(ANY_P) & ANY_X.is(held(txn())),
                    !written(ANY_P, ANY_Y, txn(), ANY_C),
                    !all([
                        has_ended,
                        txn_of(ANY_R).is(txn()),
                        partition_of(ANY_R).is(ANY_P),
                    ]),
                ]),
                deleted(ANY_P),
            ])),
        ),
    ]
}
