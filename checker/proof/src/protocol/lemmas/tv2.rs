//! The lemmas that rest on "one transaction per epoch", and those about takeovers.

use super::descends;
use crate::logic::{Formula, TRUE, Term, all, any};
use crate::protocol::state::*;

pub(super) fn lemmas() -> Vec<Formula> {
    [transactions(), responses(), partitions(), outcomes()].concat()
}

pub(super) fn log_record() -> Term {
    let is_usable = |x: Term| FIRST_EPOCH.at_most(x.clone().epoch()) & x.epoch().at_most(EXHAUSTED);
    all([
        (has_next() | member(ANY_P)).implies(is_active()),
        commits().implies(phase().is(PREPARE)),
        (!phase().is(ABSENT)).implies(is_usable(latest())),
        phase()
            .is(ONGOING)
            .implies(is_usable(stored()) & prev_pid().is(stored().pid())),
        phase()
            .is(PREPARE)
            .implies(FIRST_EPOCH.below(stored().epoch())),
    ])
}

fn transactions() -> Vec<Formula> {
    let since = || origin(held(txn()));
    vec![
        Formula::new(
            "prepared",
            "A Prepare record has its transaction's epoch plus one, and its outcome.",
            phase().is(PREPARE).implies(all([
                begun(txn()),
                is_bump(held(txn()), stored()),
                decided(held(txn()), commits()),
            ])),
        ),
        Formula::new(
            "only_takeovers",
            "During a transaction, only keepPreparedTxn admits a newer instance.",
            is_active().implies(
                (is_issued(ANY_X) & since().below(origin(ANY_X))).implies(keeps(owner(ANY_X)))
                    & (started(ANY_I) & since().below(started_at(ANY_I))).implies(keeps(ANY_I)),
            ),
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

fn responses() -> Vec<Formula> {
    let retries_lead_to = |x: Term, prev: Term, outcome: Term| {
        (FIRST_EPOCH.at_most(ANY_Y.epoch()) & is_retry(ANY_Y, x.clone(), prev))
            .implies(descends(ANY_Y, x) & decided(ANY_Y, outcome))
    };
    vec![
        Formula::new(
            "end_response",
            "EndTxn and an epoch bump return a later producer ID and epoch of the same instance. An acknowledged commit was decided.",
            end_response(ANY_T, ANY_X, ANY_C).implies(all([
                begun(ANY_T),
                descends(held(ANY_T), ANY_X),
                ANY_C.implies(decided(held(ANY_T), TRUE)),
            ])),
        ),
        Formula::new(
            "retry_of_cached",
            "Only the instance that owns a Complete record's producer ID and epoch passes for a retry, with its outcome.",
            cached_complete(ANY_X, ANY_PID, ANY_C).implies(retries_lead_to(ANY_X, ANY_PID, ANY_C)),
        ),
        Formula::new(
            "retry_of_prepared",
            "The same will hold when the prepared transaction completes.",
            phase()
                .is(PREPARE)
                .implies(retries_lead_to(latest(), prev_pid(), commits())),
        ),
    ]
}

fn partitions() -> Vec<Formula> {
    vec![
        Formula::new(
            "marker_epoch",
            "A marker has its transaction's outcome and epoch plus one, and that transaction is not later than the log's.",
            (marker(ANY_P, ANY_X, ANY_T, ANY_C) | written(ANY_P, ANY_X, ANY_T, ANY_C)).implies(
                all([
                    begun(ANY_T),
                    is_bump(held(ANY_T), ANY_X),
                    decided(held(ANY_T), ANY_C),
                    (is_active() & same_pid(held(ANY_T), held(txn())))
                        .implies(held(ANY_T).epoch().at_most(held(txn()).epoch())),
                ]),
            ),
        ),
        Formula::new(
            "marker_fences",
            "A marker after a record has its epoch plus one. Once it has ended the record, no verification of that epoch counts.",
            followed(ANY_R, ANY_X, ANY_T).implies(is_bump(writer(ANY_R), ANY_X))
                & ((committed(ANY_R) | aborted(ANY_R))
                    & verified(partition_of(ANY_R), writer(ANY_R)))
                .implies(is_fenced(partition_of(ANY_R), writer(ANY_R))),
        ),
        Formula::new(
            "stale_verification",
            "A verification is for the log's transaction, or a replicated marker has fenced it.",
            verified(ANY_P, ANY_X).implies(any([
                awaits_marker(ANY_P) & ANY_X.is(held(txn())),
                is_fenced(ANY_P, ANY_X),
                deleted(ANY_P),
            ])),
        ),
    ]
}

fn outcomes() -> Vec<Formula> {
    vec![
        Formula::new(
            "one_outcome",
            "A producer ID and epoch get one outcome, and are never current afterwards.",
            decided(ANY_X, ANY_C).implies(all([
                is_issued(ANY_X),
                !decided(ANY_X, !ANY_C),
                !is_current(ANY_X),
            ])),
        ),
        Formula::new(
            "takeover",
            "A takeover shares its outcome with the transaction that it kept.",
            is_takeover(next()).implies(kept(next(), txn()) & keeps(owner(next())))
                & kept(ANY_X, ANY_T).implies(all([
                    is_issued(ANY_X) & begun(ANY_T),
                    decided(ANY_X, ANY_C).implies(decided(held(ANY_T), ANY_C)),
                    is_current(ANY_X).implies(all([
                        is_takeover(ANY_X),
                        ANY_T.is(txn()),
                        !ANY_X.is(stored()),
                    ])),
                ])),
        ),
        Formula::new(
            "commit_is_wanted",
            "An acknowledged commit was decided, a decided one was requested, and a requested one was flushed.",
            all([
                acknowledged(ANY_T)
                    .implies(begun(ANY_T) & !current(ANY_T) & decided(held(ANY_T), TRUE)),
                decided(ANY_X, TRUE).implies(wanted(ANY_X)),
                commit_requested(ANY_X).implies(all([
                    is_issued(ANY_X),
                    wanted(ANY_X),
                    is_takeover(ANY_X).implies(wanted(stored())),
                ])),
                wanted(ANY_X).implies(flushed(ANY_X)),
            ]),
        ),
    ]
}
