//! The actions that an assumption rules out. They are no part of the proved protocol.

use super::coordinator::{is_fresh, issue};
use super::state::*;
use crate::logic::{Action, FALSE, TRUE};

/// Each action with the name of its assumption.
pub(super) fn actions() -> Vec<(&'static str, Action)> {
    let is_ongoing = || phase().is(ONGOING) & is_bump(stored(), M);
    let description = "the transaction log loses a replicated Prepare record";
    let lose_prepare = Action::new("lose_prepare", &[], description)
        .require(phase().is(PREPARE))
        .set(phase(), ONGOING)
        .set(commits(), FALSE)
        .set(stored(), held(txn()));
    let description = "a new coordinator sends a marker for an unreplicated PrepareCommit, which the next election truncates";
    let load_unreplicated = Action::new("load_unreplicated", &[P, M], description)
        .require(is_ongoing() & member(P) & commit_requested(stored()))
        .set(marker(P, M, txn(), TRUE), TRUE);
    let description = "an operator sends an abort marker";
    let operator_marker = Action::new("operator_marker", &[P, M], description)
        .require(is_ongoing())
        .set(marker(P, M, txn(), FALSE), TRUE);
    let description =
        "a batch that EndTxn has overtaken is appended with the next transaction's epoch";
    let append_overtaken = Action::new("append_overtaken", &[R, U], description)
        .require(sent(R) & current(U) & instance(U).is(instance(txn_of(R))))
        .require(verified(partition_of(R), held(U)))
        .set(open(R), TRUE);
    let description = "an epoch bump creates the expired transactional ID anew";
    let bump_unknown = Action::new("bump_unknown", &[T, X], description)
        .require(phase().is(ABSENT) & begun(T) & is_fresh(X))
        .set(phase(), EMPTY)
        .set(stored(), X)
        .set(end_response(T, X, FALSE), TRUE);
    let bump_unknown = issue(bump_unknown, X, instance(T), origin(held(T)));
    let description = "a copy of the coordinator's own marker outlasts its transaction";
    let delay_marker = Action::new("delay_marker", &[P, M, T, C], description)
        .require(marker(P, M, T, C))
        .set(sent_by(P, T, leader()), TRUE);
    let description = "a partition takes a write for verified";
    let skip_verification =
        Action::new("skip_verification", &[P, X], description).set(verified(P, X), TRUE);
    let description = "the last batch of a transaction is acknowledged as a duplicate of an earlier transaction's";
    let is_other = sent(ANY_R) & txn_of(ANY_R).is(T) & !ANY_R.is(R);
    let mistake_for_duplicate = Action::new("mistake_for_duplicate", &[T, R, Q], description)
        .require(sent(R) & txn_of(R).is(T) & is_other.implies(durable(ANY_R)))
        .require(durable(Q) & partition_of(Q).is(partition_of(R)))
        .require(!txn_of(Q).is(T) & held(txn_of(Q)).is(held(T)))
        .set(txn_flushed(T), TRUE);
    vec![
        ("duplicates", mistake_for_duplicate),
        ("id-expiry", bump_unknown),
        ("marker-order", delay_marker),
        ("verification", skip_verification),
        ("sender", append_overtaken),
        ("transaction-log", lose_prepare),
        ("replicated-loads", load_unreplicated),
        ("operators", operator_marker),
    ]
}
