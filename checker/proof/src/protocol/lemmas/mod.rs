//! The lemmas that make the theorems inductive.
//!
//! The argument under TV2 follows; `tv1` has what differs.
//!
//! The log issues each producer ID and epoch once, to one instance, which gives S8 and S14. A partition accepts records only
//! of the transaction in the log, and only until its marker is replicated, which gives S4 and S5. Each producer ID and epoch
//! gets one outcome, and a commit follows the replication of every record, which gives S1, S2 and S3. A transaction that can
//! still commit reads from the committed offset, or from the one that a decided commit is about to store, which gives EO.

mod tv1;
mod tv2;

use super::state::*;
use super::version::Version;
use crate::logic::{FALSE, Formula, TRUE, Term, all, any};

pub(super) fn all_lemmas(version: Version) -> Vec<Formula> {
    let own = match version {
        Version::Tv1 => tv1::lemmas(),
        Version::Tv2 => tv2::lemmas(),
    };
    [
        transaction(),
        issuing(version),
        instances(),
        own,
        records(version),
        input(version),
        // Last, because a failure is easier to read in a more specific lemma.
        vec![log_record(version)],
    ]
    .concat()
}

/// The only lemma that mentions nothing but the log's record. Production code is run from every record that satisfies it.
pub(super) fn log_record(version: Version) -> Formula {
    Formula::new(
        "log_record",
        "The record's epochs are in range, and only a transaction has partitions and a NextProducerId.",
        match version {
            Version::Tv1 => tv1::log_record(),
            Version::Tv2 => tv2::log_record(),
        },
    )
}

fn transaction() -> Vec<Formula> {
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
    ]
}

fn issuing(version: Version) -> Vec<Formula> {
    let highest = match version {
        Version::Tv1 => MAX_EPOCH,
        Version::Tv2 => EXHAUSTED,
    };
    vec![
        Formula::new(
            "issued_range",
            "Only epochs from 0 to 32766 are issued, and 32767 by a TV1 abort.",
            is_issued(ANY_X)
                .implies(FIRST_EPOCH.at_most(ANY_X.epoch()) & ANY_X.epoch().at_most(highest)),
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

fn instances() -> Vec<Formula> {
    let is_taken_over = || phase().is(ONGOING) & has_next();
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
            "last_epoch_is_reserved",
            "No response carries epoch 32767.",
            (init_response(ANY_I, ANY_X) | end_response(ANY_T, ANY_X, ANY_C))
                .implies(!ANY_X.epoch().is(MAX_EPOCH)),
        ),
        Formula::new(
            "retry_of_bump",
            "Only the instance that owns the record's producer ID and epoch passes for the retry of an epoch bump.",
            has_last().implies(
                !phase().is(ABSENT)
                    & latest()
                        .epoch()
                        .is(MAX_EPOCH)
                        .implies(last_epoch().is(EXHAUSTED)),
            ) & all([is_issued(ANY_Y), is_bump_retry(ANY_Y), !is_taken_over()])
                .implies(descends(ANY_Y, latest())),
        ),
        Formula::new(
            "previous_id",
            "PrevProducerId is another one only at the first epoch after a rotation.",
            all([
                !phase().is(ABSENT),
                !is_taken_over(),
                !prev_pid().is(latest().pid()),
            ])
            .implies(latest().epoch().is(FIRST_EPOCH)),
        ),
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
    ]
}

fn records(version: Version) -> Vec<Formula> {
    let (p, t) = (|| partition_of(ANY_R), || txn_of(ANY_R));
    let has_ended = || committed(ANY_R) | aborted(ANY_R);
    vec![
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
            followed(ANY_R, ANY_X, ANY_T).implies(open(ANY_R) & t().is(ANY_T))
                & (open(ANY_R) & written(p(), ANY_X, t(), ANY_C)).implies(followed(
                    ANY_R,
                    ANY_X,
                    t(),
                )),
        ),
        Formula::new(
            "ended_stays_ended",
            "Once a marker has ended a record, its transaction has no open one on that partition.",
            has_ended().implies(!(is_open_in(ANY_Q, p()) & txn_of(ANY_Q).is(t()))),
        ),
        Formula::new(
            "flushed_is_durable",
            "Every record of a flushed transaction is replicated.",
            sent(ANY_R).implies(
                begun(txn_of(ANY_R)) & version.flushed(t()).implies(durable(ANY_R) | deleted(p())),
            ),
        ),
        Formula::new(
            "durable_stays",
            "A replicated record is open, or has ended with its transaction's outcome.",
            all([
                durable(ANY_R).implies(open(ANY_R) | has_ended()),
                committed(ANY_R).implies(sent(ANY_R) & version.decided(t(), TRUE)),
                aborted(ANY_R).implies(sent(ANY_R) & version.decided(t(), FALSE)),
            ]),
        ),
    ]
}

fn input(version: Version) -> Vec<Formula> {
    let will_move = || is_committing() & is_pending_offset(ANY_R);
    let may_commit = phase().is(ONGOING) | is_committing();
    // Naming the record avoids an existential quantifier.
    let is_ahead = all([
        is_committing() & is_pending_offset(carried()),
        acknowledged(txn()) & continues(instance(txn())),
        ANY_O.is(input_end(txn())),
    ]);
    let is_in_step = ANY_O.is(group_offset()) & !will_move();
    let is_valid = any([is_in_step, is_ahead, deleted(offsets())]);
    let is_newest = all([
        current(ANY_T) & continues(instance(ANY_T)) & position(ANY_T, ANY_O),
        !phase().is(ABSENT) & owner(latest()).is(instance(ANY_T)),
        origin(latest()).is(origin(held(ANY_T))),
    ]);
    let may_continue = is_newest.clone() & is_offset_of(ANY_R, ANY_T) & committed(ANY_R);
    let may_keep = all([
        is_newest & !version.with_takeover(keeps(instance(ANY_T))),
        !(sends_offset(ANY_T) & version.commit_requested(ANY_T)),
    ]);
    vec![
        Formula::new(
            "position_is_current",
            "A transaction that can still commit an offset reads from the committed one, or from the one that is about to replace it.",
            position(ANY_T, ANY_O).implies(all([
                begun(ANY_T),
                version.can_be_decided(ANY_T).implies(is_valid.clone()),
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
            "unmoved_position",
            "The newest instance's position stays valid through a transaction that cannot commit an offset.",
            is_offset_of(ANY_R, ANY_T).implies(sends_offset(ANY_T)) & may_keep.implies(is_valid),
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

/// `new` was issued after `old`, for the same instance and without an InitProducerId between them.
fn descends(old: Term, new: Term) -> Term {
    all([
        is_issued(old.clone()),
        issued_at(old.clone()).below(issued_at(new.clone())),
        owner(old.clone()).is(owner(new.clone())),
        origin(old).is(origin(new)),
    ])
}
