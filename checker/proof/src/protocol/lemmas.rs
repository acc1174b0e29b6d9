//! The lemmas that make the theorems inductive.
//!
//! The log issues each producer ID and epoch once, to one instance, which gives S8 and S14. A partition accepts records only
//! of the transaction in the log, and only until its marker is replicated, which gives S4 and S5. Each producer ID and epoch
//! gets one outcome, and a commit follows the replication of every record, which gives S1, S2 and S3. A transaction that can
//! still commit reads from the committed offset, or from the one that a decided commit is about to store, which gives EO.

use super::state::*;
use crate::logic::{FALSE, Formula, TRUE, Term, all, any};

pub(super) fn all_lemmas() -> Vec<Formula> {
    [
        transaction(),
        issuing(),
        responses(),
        instances(),
        partitions(),
        outcomes(),
        records(),
        input(),
        // Last, because a failure is easier to read in a more specific lemma.
        vec![log_record()],
    ]
    .concat()
}

/// The only lemma that mentions nothing but the log's record. Production code is run from every record that satisfies it.
pub(super) fn log_record() -> Formula {
    let is_usable = |x: Term| FIRST_EPOCH.at_most(x.clone().epoch()) & x.epoch().at_most(EXHAUSTED);
    Formula::new(
        "log_record",
        "The record's epochs are in range, and only a transaction has partitions and a NextProducerId.",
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
        ]),
    )
}

fn transaction() -> Vec<Formula> {
    let since = || origin(held(txn()));
    vec![
        Formula::new(
            "idle",
            "Only Prepare awaits markers.",
            acked(ANY_P).implies(phase().is(PREPARE)),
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
            "The log holds the epoch that was issued last, which is the highest of its producer ID.",
            (!phase().is(ABSENT)).implies(
                is_issued(latest())
                    & issued_at(latest()).is(clock())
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
    let retries_lead_to = |x: Term, prev: Term, outcome: Term| {
        (FIRST_EPOCH.at_most(ANY_Y.epoch()) & is_retry(ANY_Y, x.clone(), prev))
            .implies(descends(ANY_Y, x) & decided(ANY_Y, outcome))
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
            "EndTxn returns a later producer ID and epoch of the same instance, and succeeds only with the decided outcome.",
            end_response(ANY_T, ANY_X, ANY_C).implies(all([
                begun(ANY_T),
                descends(held(ANY_T), ANY_X),
                decided(held(ANY_T), ANY_C),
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
            "stale_verification",
            "A verification is for the log's transaction, or a replicated marker has fenced it.",
            verified(ANY_P, ANY_X).implies(any([
                awaits_marker(ANY_P) & ANY_X.is(held(txn())),
                is_fenced(ANY_P, ANY_X),
                deleted(ANY_P),
            ])),
        ),
        Formula::new(
            "open_is_known",
            "Only the log's transaction is open on a partition, and the coordinator still owes it a marker.",
            open(ANY_R).implies(all([
                sent(ANY_R) & txn_of(ANY_R).is(txn()),
                awaits_marker(partition_of(ANY_R)),
                !deleted(partition_of(ANY_R)),
            ])),
        ),
        Formula::new(
            "log_order",
            "A marker follows exactly the open records of its own transaction.",
            followed(ANY_R, ANY_X).implies(open(ANY_R) & is_bump(writer(ANY_R), ANY_X))
                & (open(ANY_R) & written(partition_of(ANY_R), ANY_X, txn_of(ANY_R), ANY_C))
                    .implies(followed(ANY_R, ANY_X)),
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
            is_takeover(next()).implies(kept(next(), txn()))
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
                acknowledged(ANY_T).implies(begun(ANY_T) & decided(held(ANY_T), TRUE)),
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

fn records() -> Vec<Formula> {
    let (p, x) = (|| partition_of(ANY_R), || writer(ANY_R));
    let has_ended = || committed(ANY_R) | aborted(ANY_R);
    vec![
        Formula::new(
            "flushed_is_durable",
            "Every record of a flushed transaction is replicated.",
            sent(ANY_R).implies(
                begun(txn_of(ANY_R)) & flushed(x()).implies(durable(ANY_R) | deleted(p())),
            ),
        ),
        Formula::new(
            "durable_stays",
            "A replicated record is open, or has ended with its transaction's outcome.",
            all([
                durable(ANY_R).implies(open(ANY_R) | has_ended()),
                committed(ANY_R).implies(sent(ANY_R) & decided(x(), TRUE)),
                aborted(ANY_R).implies(sent(ANY_R) & decided(x(), FALSE)),
            ]),
        ),
        Formula::new(
            "ended_stays_ended",
            "Once a marker has ended a record, its transaction cannot write to that partition again.",
            has_ended().implies(
                !(is_open_in(ANY_Q, p()) & txn_of(ANY_Q).is(txn_of(ANY_R)))
                    & verified(p(), x()).implies(is_fenced(p(), x())),
            ),
        ),
    ]
}

fn input() -> Vec<Formula> {
    let will_move = || is_committing() & is_pending_offset(ANY_R);
    let may_commit = phase().is(ONGOING) | is_committing();
    // Naming the record avoids an existential quantifier.
    let is_ahead = all([
        is_committing() & is_pending_offset(carried()),
        acknowledged(txn()) & continues(instance(txn())),
        ANY_O.is(input_end(txn())),
    ]);
    let is_in_step = ANY_O.is(group_offset()) & !will_move();
    let may_continue = all([
        current(ANY_T) & continues(instance(ANY_T)) & position(ANY_T, ANY_O),
        is_offset_of(ANY_R, ANY_T) & committed(ANY_R),
        !phase().is(ABSENT) & owner(latest()).is(instance(ANY_T)),
        origin(latest()).is(origin(held(ANY_T))),
    ]);
    vec![
        Formula::new(
            "position_is_current",
            "A transaction that can still commit an offset reads from the committed one, or from the one that is about to replace it.",
            position(ANY_T, ANY_O).implies(all([
                begun(ANY_T),
                is_current(held(ANY_T)).implies(any([is_in_step, is_ahead, deleted(offsets())])),
                (ANY_T.is(txn()) & will_move()).implies(ANY_O.is(group_offset())),
            ])),
        ),
        Formula::new(
            "own_offset_stays",
            "Until the newest instance begins its next transaction or loses the input, the offset that it committed stays.",
            may_continue.implies(
                group_offset().is(input_end(ANY_T)) & is_active().implies(txn().is(ANY_T)),
            ),
        ),
        Formula::new(
            "pending_is_current",
            "A pending offset that can still be committed starts at the committed one.",
            (may_commit & is_pending_offset(ANY_R)).implies(input_start(txn()).is(group_offset())),
        ),
        Formula::new(
            "one_member",
            "While this transactional ID has a position or a pending offset, no other has.",
            (other_position() | other_pending())
                .implies(!position(ANY_T, ANY_O) & !is_pending_offset(ANY_R)),
        ),
    ]
}

/// The transaction that holds `x` can still be decided.
fn is_current(x: Term) -> Term {
    (!phase().is(ABSENT) & x.clone().is(latest())) | (phase().is(ONGOING) & x.is(stored()))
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
