//! The actions that an assumption rules out. They are no part of the proved protocol.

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
    vec![
        ("sender", append_overtaken),
        ("transaction-log", lose_prepare),
        ("replicated-loads", load_unreplicated),
        ("operators", operator_marker),
    ]
}
