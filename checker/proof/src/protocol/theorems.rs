//! The properties, clause by clause as `properties/safety.rs` and `world/monitor.rs` of the model define them. EO, exactly-once
//! offsets, is the part of S6 that concerns the input.
//!
//! A clause about a step is an assertion of its action, and mentions that action's parameters.

use super::state::*;
use super::version::Version;
use crate::logic::{Formula, TRUE, Term, all, any};

/// For `consume(r, commit)`.
pub(super) fn s1_consumed() -> Formula {
    Formula::new(
        "S1",
        "A read_committed consumer drops no record of an acknowledged commit.",
        is_acknowledged(R).implies(C),
    )
}

/// For `write_marker(p, m, t, commit)`, which follows the records that satisfy `precedes`.
pub(super) fn s4_written(precedes: Term) -> Formula {
    Formula::new(
        "S4",
        "A marker follows only open records of the transaction that it was written for.",
        precedes.implies(txn_of(ANY_R).is(T)),
    )
}

/// For `replicate_marker(p, m, t, commit, r)`.
pub(super) fn s4_replicated() -> Formula {
    Formula::new(
        "S4",
        "A replicated marker ends only records and pending offsets of that transaction.",
        is_ended(ANY_R).implies(txn_of(ANY_R).is(T)),
    )
}

/// For `replicate_marker(p, m, t, commit, r)`, which moves the committed offset to the end of the input that `r` covers.
pub(super) fn exactly_once(commits_offset: Term) -> Formula {
    Formula::new(
        "EO",
        "A transaction's offset is committed only if it read from the offset that it replaces, so no input is skipped or \
         committed twice.",
        commits_offset.implies(input_start(txn_of(R)).is(group_offset())),
    )
}

/// For `append(r, q, o, end)`.
pub(super) fn s5_append(version: Version) -> Formula {
    let was_taken_over = all([keeps(ANY_I), is_active(), txn().is(txn_of(R))]);
    Formula::new(
        "S5",
        "Once a newer instance has its producer ID and epoch, no record or offset of an older one is appended, \
         except to a transaction that the newer one took over.",
        is_newer(ANY_I, instance(txn_of(R))).implies(version.with_takeover(was_taken_over)),
    )
}

/// For `end_txn`, which decides the transaction `ended`.
pub(super) fn s5_decision(version: Version, ended: Term) -> Formula {
    Formula::new(
        "S5",
        "Once a newer instance has its producer ID and epoch, no transaction of an older one is committed, \
         unless the newer one took it over.",
        is_newer(ANY_I, instance(ended)).implies(version.with_takeover(keeps(ANY_I))),
    )
}

/// For `begin_next(t, u, x, commit)`.
pub(super) fn s8_increase(version: Version) -> Formula {
    let is_earlier = all([
        begun(ANY_T),
        instance(ANY_T).is(instance(T)),
        same_pid(held(ANY_T), X),
    ]);
    let is_higher = is_earlier.implies(held(ANY_T).epoch().below(X.epoch()));
    Formula::new(
        "S8",
        "An instance receives only epochs above all that it has held under the same producer ID.",
        match version {
            // TV1's EndTxn returns no epoch, so the instance keeps its own.
            Version::Tv1 => X.is(held(T)) | is_higher,
            Version::Tv2 => is_higher,
        },
    )
}

/// The clauses about a single state.
pub(super) fn of_states(version: Version) -> Vec<Formula> {
    let is_held = |x: Term| begun(ANY_T) & held(ANY_T).is(x);
    let is_sibling = all([
        committed(ANY_Q),
        sent(ANY_R),
        txn_of(ANY_R).is(txn_of(ANY_Q)),
    ]);
    vec![
        Formula::new(
            "S1",
            "Once a commit is acknowledged, each of its records and offsets is committed, or is replicated and owed a commit \
             marker, unless its topic was deleted.",
            is_acknowledged(ANY_R).implies(will_be_committed(ANY_R)),
        ),
        Formula::new(
            "S2",
            "A record or offset is committed only at the request of its application, or of one that took its transaction over.",
            committed(ANY_R).implies(version.wanted(txn_of(ANY_R))),
        ),
        Formula::new(
            "S2",
            "A read_committed consumer receives only such records.",
            consumed(ANY_R, TRUE).implies(sent(ANY_R) & version.wanted(txn_of(ANY_R))),
        ),
        Formula::new(
            "S3",
            "Once one record or offset of a transaction is committed, each of the others is too, or is replicated and owed a \
             commit marker, unless its topic was deleted.",
            is_sibling.implies(will_be_committed(ANY_R)),
        ),
        Formula::new(
            "S8",
            "Two instances never hold the same producer ID and epoch, even at different times.",
            (begun(ANY_U) & is_held(held(ANY_U))).implies(instance(ANY_T).is(instance(ANY_U))),
        ),
        Formula::new(
            "S8",
            "No response carries a producer ID and epoch that another instance has held.",
            is_held(ANY_X).implies(
                init_response(ANY_I, ANY_X).implies(instance(ANY_T).is(ANY_I))
                    & end_response(ANY_U, ANY_X, ANY_C)
                        .implies(instance(ANY_T).is(instance(ANY_U))),
            ),
        ),
        Formula::new(
            "S8",
            "No instance holds or is sent a producer ID of another transactional ID or of an idempotent producer.",
            (is_held(ANY_X) | init_response(ANY_I, ANY_X) | end_response(ANY_T, ANY_X, ANY_C))
                .implies(!foreign(ANY_X.pid())),
        ),
        Formula::new(
            "S8",
            "No epoch overflows, at an instance or at the coordinator.",
            begun(ANY_T).implies(FIRST_EPOCH.at_most(held(ANY_T).epoch()))
                & (!phase().is(ABSENT)).implies(FIRST_EPOCH.at_most(stored().epoch())),
        ),
        Formula::new(
            "S14",
            "No instance receives epoch 32767.",
            begun(ANY_T).implies(!held(ANY_T).epoch().is(MAX_EPOCH)),
        ),
    ]
}

/// The commit of transaction `T` was acknowledged, and it sent the record or took its transaction over.
fn is_acknowledged(r: Term) -> Term {
    let is_covered = txn_of(r.clone()).is(ANY_T) | kept(held(ANY_T), txn_of(r.clone()));
    all([acknowledged(ANY_T), sent(r), is_covered])
}

fn will_be_committed(record: Term) -> Term {
    let r = || record.clone();
    let is_owed = all([
        open(r()) & durable(r()),
        is_committing() & txn().is(txn_of(r())),
        awaits_marker(partition_of(r())),
    ]);
    !aborted(r()) & any([committed(r()), is_owed, deleted(partition_of(r()))])
}

/// Instance `new` has its first producer ID and epoch, and they were issued after those of `old`.
fn is_newer(new: Term, old: Term) -> Term {
    started(new.clone()) & started_at(old).below(started_at(new))
}
