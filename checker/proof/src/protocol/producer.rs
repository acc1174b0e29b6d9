//! Producer instances and their applications. A crashed instance simply takes no more steps.

use super::state::*;
use super::theorems;
use super::version::Version;
use crate::logic::{Action, TRUE, all, ite};

/// Those of both transaction versions.
pub(super) fn actions(version: Version) -> Vec<Action> {
    vec![
        start(),
        send(version),
        flush(version),
        begin_next(version),
        continue_reading(version),
        keep_position(version),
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

fn send(version: Version) -> Action {
    let description = "an application sends a record or an offset";
    Action::new("send", &[R, T, P], description)
        .require(!sent(R) & begun(T))
        .assume("flush", !version.flushed(T))
        .set(sent(R), TRUE)
        .set(txn_of(R), T)
        .set(partition_of(R), P)
        .set(sends_offset(T), sends_offset(T) | P.is(offsets()))
}

/// With acks=all, a successful response shows that the record was replicated. Its topic may have been deleted since.
fn flush(version: Version) -> Action {
    let description = "a producer has a successful response to every send of its transaction";
    let is_own = sent(ANY_R) & txn_of(ANY_R).is(T);
    let has_succeeded = durable(ANY_R) | deleted(partition_of(ANY_R));
    Action::new("flush", &[T], description)
        .require(begun(T))
        .assume("flush", is_own.implies(has_succeeded))
        .set(version.flushed(T), TRUE)
}

/// Under TV2.
pub(super) fn request_commit() -> Action {
    let description =
        "a producer sends EndTxn to commit its transaction, or the one that it took over";
    let is_covered = ANY_X.is(held(T)) | all([is_takeover(held(T)), ANY_X.is(stored())]);
    Action::new("request_commit", &[T], description)
        .require(begun(T) & flushed(held(T)))
        .assume("takeover", is_takeover(held(T)).implies(flushed(stored())))
        .set(commit_requested(held(T)), TRUE)
        .set(wanted(ANY_X), wanted(ANY_X) | is_covered)
}

fn begin_next(version: Version) -> Action {
    let description =
        "an instance has a response to EndTxn or an epoch bump, and begins the next transaction";
    next_transaction(
        version,
        Action::new("begin_next", &[T, U, X, C], description),
    )
}

/// `t` read from `o`, and `r` is its offset commit. EndTxn responds before the markers are written, so `r` may still be pending.
/// After losing the input partition, the application takes `begin_next` and `fetch_offset` instead.
fn continue_reading(version: Version) -> Action {
    let description =
        "an instance begins the next transaction at its own position, without an OffsetFetch";
    let action = Action::new("continue_reading", &[T, U, X, C, R, O], description);
    next_transaction(version, action)
        .require(continues(instance(T)) & is_offset_of(R, T))
        .assume("rewind", C & position(T, O))
        .set(position(U, input_end(T)), TRUE)
        .set(carried(), ite(open(R), R, carried()))
}

/// `t` has left this input partition alone, or has aborted without ever requesting a commit. After a commit with an unknown
/// outcome, only the group knows the offset. So it does after a takeover.
fn keep_position(version: Version) -> Action {
    let description =
        "an instance begins the next transaction where the last one began, without an OffsetFetch";
    let may_have_moved = sends_offset(T) & version.commit_requested(T);
    let action = Action::new("keep_position", &[T, U, X, C, O], description);
    next_transaction(version, action)
        .require(continues(instance(T)))
        .assume("rewind", position(T, O) & !may_have_moved)
        .assume("rewind", !version.with_takeover(keeps(instance(T))))
        .set(position(U, O), TRUE)
}

fn next_transaction(version: Version, action: Action) -> Action {
    let is_current = ite(ANY_T.is(U), TRUE, current(ANY_T) & !ANY_T.is(T));
    action
        .assume("clients", end_response(T, X, C))
        .require(current(T) & !begun(U))
        .assert(theorems::s8_increase(version))
        .set(acknowledged(T), C)
        .set(begun(U), TRUE)
        .set(current(ANY_T), is_current)
        .set(instance(U), instance(T))
        .set(held(U), X)
}
