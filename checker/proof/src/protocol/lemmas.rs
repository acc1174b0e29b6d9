//! The lemmas that make the theorems inductive.
//!
//! The log issues each producer ID and epoch once, to one instance, which gives S8 and S14. A partition accepts records only
//! of the transaction in the log, and only until its marker is replicated, which gives S4 and S5.

use super::state::*;
use crate::logic::{Formula, Term, all, any};

pub(super) fn all_lemmas() -> Vec<Formula> {
    [
        transaction(),
        issuing(),
        responses(),
        instances(),
        partitions(),
    ]
    .concat()
}

fn transaction() -> Vec<Formula> {
    let since = || origin(held(txn()));
    vec![
        Formula::new(
            "idle",
            "Outside a transaction the record has no partitions and no NextProducerId, and only Prepare awaits markers.",
            (has_next() | member(ANY_P)).implies(is_active())
                & acked(ANY_P).implies(phase().is(PREPARE)),
        ),
        Formula::new(
            "ongoing",
            "An Ongoing record has its transaction's producer ID and epoch.",
            phase()
                .is(ONGOING)
                .implies(begun(txn()) & stored().is(held(txn()))),
        ),
        Formula::new(
            "prepared",
            "A Prepare record has its transaction's epoch plus one.",
            phase()
                .is(PREPARE)
                .implies(begun(txn()) & is_bump(held(txn()), stored())),
        ),
        Formula::new(
            "only_takeovers",
            "During a transaction, only keepPreparedTxn admits a newer instance.",
            is_active().implies(
                (is_issued(ANY_X) & since().below(origin(ANY_X))).implies(keeps(owner(ANY_X)))
                    & (started(ANY_I) & since().below(started_at(ANY_I))).implies(keeps(ANY_I)),
            ),
        ),
    ]
}

fn issuing() -> Vec<Formula> {
    vec![
        Formula::new(
            "issued_range",
            "Only epochs from 0 to 32766 are issued.",
            is_issued(ANY_X)
                .implies(FIRST_EPOCH.at_most(ANY_X.epoch()) & ANY_X.epoch().at_most(EXHAUSTED)),
        ),
        Formula::new(
            "issued_pid",
            "An issued producer ID belongs to this transactional ID and cannot be allocated again.",
            is_issued(ANY_X).implies(taken(ANY_X.pid()) & !foreign(ANY_X.pid()))
                & foreign(ANY_PID).implies(taken(ANY_PID)),
        ),
        Formula::new(
            "issued_time",
            "All recorded times are in the past.",
            all([
                NEVER.at_most(clock()),
                is_issued(ANY_X).implies(
                    origin(ANY_X).at_most(issued_at(ANY_X)) & issued_at(ANY_X).at_most(clock()),
                ),
                started(ANY_I).implies(started_at(ANY_I).at_most(clock())),
            ]),
        ),
        Formula::new(
            "issued_order",
            "The epochs of a producer ID are issued in increasing order.",
            all([
                is_issued(ANY_X),
                issued_at(ANY_X).below(issued_at(ANY_Y)),
                same_pid(ANY_X, ANY_Y),
            ])
            .implies(ANY_X.epoch().below(ANY_Y.epoch())),
        ),
        Formula::new(
            "latest_epoch",
            "The log holds the highest epoch issued for its producer ID.",
            (!phase().is(ABSENT)).implies(
                is_issued(latest())
                    & (is_issued(ANY_X) & same_pid(ANY_X, latest()))
                        .implies(ANY_X.epoch().at_most(latest().epoch())),
            ),
        ),
        Formula::new(
            "latest_origin",
            "The log's producer ID and epoch descend from the last InitProducerId.",
            (!phase().is(ABSENT)).implies(
                is_issued(ANY_X).implies(origin(ANY_X).at_most(origin(latest())))
                    & started(ANY_I).implies(started_at(ANY_I).at_most(origin(latest()))),
            ),
        ),
    ]
}

fn responses() -> Vec<Formula> {
    let retries_lead_to = |x: Term, prev: Term| {
        (FIRST_EPOCH.at_most(ANY_Y.epoch()) & is_retry(ANY_Y, x.clone(), prev))
            .implies(descends(ANY_Y, x))
    };
    vec![
        Formula::new(
            "init_response",
            "InitProducerId returns a producer ID and epoch that it issued for the requester.",
            init_response(ANY_I, ANY_X).implies(all([
                is_issued(ANY_X),
                owner(ANY_X).is(ANY_I),
                origin(ANY_X).is(issued_at(ANY_X)),
            ])),
        ),
        Formula::new(
            "end_response",
            "EndTxn returns a later producer ID and epoch of the same instance.",
            end_response(ANY_T, ANY_X).implies(begun(ANY_T) & descends(held(ANY_T), ANY_X)),
        ),
        Formula::new(
            "retry_of_cached",
            "Only the instance that owns a Complete record's producer ID and epoch passes for a retry.",
            cached_complete(ANY_X, ANY_PID).implies(retries_lead_to(ANY_X, ANY_PID)),
        ),
        Formula::new(
            "retry_of_prepared",
            "The same will hold when the prepared transaction completes.",
            phase()
                .is(PREPARE)
                .implies(retries_lead_to(latest(), prev_pid())),
        ),
    ]
}

fn instances() -> Vec<Formula> {
    vec![
        Formula::new(
            "held_is_owned",
            "An instance holds only what descends from its own InitProducerId.",
            begun(ANY_T).implies(all([
                started(instance(ANY_T)),
                is_issued(held(ANY_T)),
                owner(held(ANY_T)).is(instance(ANY_T)),
                origin(held(ANY_T)).is(started_at(instance(ANY_T))),
            ])),
        ),
        Formula::new(
            "current_is_last",
            "An instance's current transaction has its latest producer ID and epoch.",
            current(ANY_T).implies(
                begun(ANY_T)
                    & all([
                        begun(ANY_U),
                        instance(ANY_U).is(instance(ANY_T)),
                        !ANY_U.is(ANY_T),
                    ])
                    .implies(issued_at(held(ANY_U)).below(issued_at(held(ANY_T)))),
            ),
        ),
        Formula::new(
            "one_txn_per_epoch",
            "A producer ID and epoch identify one transaction.",
            all([begun(ANY_T), begun(ANY_U), held(ANY_T).is(held(ANY_U))]).implies(ANY_T.is(ANY_U)),
        ),
    ]
}

fn partitions() -> Vec<Formula> {
    let awaits_marker = || all([is_active(), member(ANY_P), !acked(ANY_P)]);
    vec![
        Formula::new(
            "marker_epoch",
            "A marker has its transaction's epoch plus one, and that transaction is not later than the log's.",
            (marker(ANY_P, ANY_X, ANY_T) | written(ANY_P, ANY_X, ANY_T)).implies(all([
                begun(ANY_T),
                is_bump(held(ANY_T), ANY_X),
                (is_active() & same_pid(held(ANY_T), held(txn())))
                    .implies(held(ANY_T).epoch().at_most(held(txn()).epoch())),
            ])),
        ),
        Formula::new(
            "stale_verification",
            "A verification is for the log's transaction, or a replicated marker has fenced it.",
            verified(ANY_P, ANY_X).implies(any([
                awaits_marker() & ANY_X.is(held(txn())),
                ANY_X.epoch().below(min_epoch(ANY_P, ANY_X.pid())),
                deleted(ANY_P),
            ])),
        ),
        Formula::new(
            "open_is_known",
            "Only the log's transaction is open on a partition, and the coordinator still owes it a marker.",
            open(ANY_P, ANY_T).implies(all([awaits_marker(), ANY_T.is(txn()), !deleted(ANY_P)])),
        ),
    ]
}

/// `new` was issued after `old`, for the same instance and without an InitProducerId between them.
fn descends(old: Term, new: Term) -> Term {
    all([
        is_issued(old.clone()),
        issued_at(old.clone()).below(issued_at(new.clone())),
        owner(old.clone()).is(owner(new.clone())),
        origin(old).is(origin(new)),
    ])
}
