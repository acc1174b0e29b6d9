//! Producer instances and their applications. A crashed instance simply takes no more steps.

use super::state::*;
use super::theorems;
use crate::logic::{Action, TRUE, all, ite};

pub(super) fn actions() -> Vec<Action> {
    vec![
        start(),
        send(),
        flush(),
        request_commit(),
        begin_next(),
        continue_reading(),
    ]
}

fn start() -> Action {
    let description = "an instance receives its first producer ID and epoch";
    Action::new("start", &[I, T, X], description)
        .require(init_response(I, X))
        .require(!started(I) & !begun(T))
        .set(started(I), TRUE)
        .set(started_at(I), issued_at(X))
        .set(begun(T), TRUE)
        .set(current(T), TRUE)
        .set(instance(T), I)
        .set(held(T), X)
}

fn send() -> Action {
    let description = "an application sends a record or an offset";
    Action::new("send", &[R, T, P], description)
        .require(!sent(R) & begun(T))
        .assume("flush", !flushed(held(T)))
        .set(sent(R), TRUE)
        .set(txn_of(R), T)
        .set(partition_of(R), P)
}

/// With acks=all, a successful response shows that the record was replicated. Its topic may have been deleted since.
fn flush() -> Action {
    let description = "a producer has a successful response to every send of its transaction";
    let is_own = sent(ANY_R) & txn_of(ANY_R).is(T);
    let has_succeeded = durable(ANY_R) | deleted(partition_of(ANY_R));
    Action::new("flush", &[T], description)
        .require(begun(T))
        .assume("flush", is_own.implies(has_succeeded))
        .set(flushed(held(T)), TRUE)
}

fn request_commit() -> Action {
    let description =
        "a producer sends EndTxn to commit its transaction, or the one that it took over";
    let is_covered = ANY_X.is(held(T)) | all([is_takeover(held(T)), ANY_X.is(stored())]);
    Action::new("request_commit", &[T], description)
        .require(begun(T) & flushed(held(T)))
        .assume("takeover", is_takeover(held(T)).implies(flushed(stored())))
        .set(commit_requested(held(T)), TRUE)
        .set(wanted(ANY_X), wanted(ANY_X) | is_covered)
}

fn begin_next() -> Action {
    let description = "an instance receives its EndTxn response and begins the next transaction";
    next_transaction(Action::new("begin_next", &[T, U, X, C], description))
}

/// `t` read from `o`, and `r` is its offset commit. EndTxn responds before the markers are written, so `r` may still be pending.
/// After an abort or a rebalance, the application takes `begin_next` and `fetch_offset` instead.
fn continue_reading() -> Action {
    let description =
        "an instance begins the next transaction at its own position, without an OffsetFetch";
    next_transaction(Action::new(
        "continue_reading",
        &[T, U, X, C, R, O],
        description,
    ))
    .require(continues(instance(T)) & is_offset_of(R, T))
    .assume("rewind", C & position(T, O))
    .set(position(U, input_end(T)), TRUE)
    .set(carried(), ite(open(R), R, carried()))
}

fn next_transaction(action: Action) -> Action {
    let is_current = ite(ANY_T.is(U), TRUE, current(ANY_T) & !ANY_T.is(T));
    action
        .assume("clients", end_response(T, X, C))
        .require(current(T) & !begun(U))
        .assert(theorems::s8_increase())
        .set(acknowledged(T), C)
        .set(begun(U), TRUE)
        .set(current(ANY_T), is_current)
        .set(instance(U), instance(T))
        .set(held(U), X)
}
