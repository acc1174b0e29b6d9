//! Producer instances. A crashed instance simply takes no more steps.

use super::state::*;
use super::theorems;
use crate::logic::{Action, TRUE, ite};

pub(super) fn actions() -> Vec<Action> {
    vec![start(), begin_next()]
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

fn begin_next() -> Action {
    let description = "an instance receives its EndTxn response and begins the next transaction";
    let is_current = ite(ANY_T.is(U), TRUE, current(ANY_T) & !ANY_T.is(T));
    Action::new("begin_next", &[T, U, X], description)
        .require(end_response(T, X))
        .require(current(T) & !begun(U))
        .assert(theorems::s8_increase())
        .set(begun(U), TRUE)
        .set(current(ANY_T), is_current)
        .set(instance(U), instance(T))
        .set(held(U), X)
}
