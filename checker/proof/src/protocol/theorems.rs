//! S4, S5, S8 and S14, clause by clause as `properties/safety.rs` and `world/monitor.rs` of the model define them.
//!
//! A clause about a step is an assertion of its action, and mentions that action's parameters.

use super::state::*;
use crate::logic::{Formula, Term, all};

/// For `write_marker(p, m, t)`.
pub(super) fn s4_records() -> Formula {
    Formula::new(
        "S4",
        "A marker ends only records of the transaction that it was written for.",
        (open(P, ANY_U) & same_pid(held(ANY_U), M)).implies(ANY_U.is(T)),
    )
}

/// For `commit_offset(p, m, t, u)`.
pub(super) fn s4_offsets() -> Formula {
    Formula::new(
        "S4",
        "A marker commits only pending offsets of the transaction that it was written for.",
        U.is(T),
    )
}

/// For `append(p, t, u)`.
pub(super) fn s5_append() -> Formula {
    let was_taken_over = all([keeps(ANY_I), is_active(), txn().is(T)]);
    Formula::new(
        "S5",
        "Once a newer instance has its producer ID and epoch, no record or offset of an older one is appended, \
         except to a transaction that the newer one took over.",
        is_newer(ANY_I, instance(T)).implies(was_taken_over),
    )
}

/// For `end_txn`, which decides the transaction `ended`.
pub(super) fn s5_decision(ended: Term) -> Formula {
    Formula::new(
        "S5",
        "Once a newer instance has its producer ID and epoch, no transaction of an older one is committed, \
         unless the newer one took it over.",
        is_newer(ANY_I, instance(ended)).implies(keeps(ANY_I)),
    )
}

/// For `begin_next(t, u, x)`.
pub(super) fn s8_increase() -> Formula {
    let is_earlier = all([
        begun(ANY_T),
        instance(ANY_T).is(instance(T)),
        same_pid(held(ANY_T), X),
    ]);
    Formula::new(
        "S8",
        "An instance receives only epochs above all that it has held under the same producer ID.",
        is_earlier.implies(held(ANY_T).epoch().below(X.epoch())),
    )
}

/// The clauses about a single state.
pub(super) fn of_states() -> Vec<Formula> {
    let is_held = |x: Term| begun(ANY_T) & held(ANY_T).is(x);
    vec![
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
                    & end_response(ANY_U, ANY_X).implies(instance(ANY_T).is(instance(ANY_U))),
            ),
        ),
        Formula::new(
            "S8",
            "No instance holds or is sent a producer ID of another transactional ID or of an idempotent producer.",
            (is_held(ANY_X) | init_response(ANY_I, ANY_X) | end_response(ANY_T, ANY_X))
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

/// Instance `new` has its first producer ID and epoch, and they were issued after those of `old`.
fn is_newer(new: Term, old: Term) -> Term {
    started(new.clone()) & started_at(old).below(started_at(new))
}
