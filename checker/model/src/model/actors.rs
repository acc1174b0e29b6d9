//! The parts of [`Model`](super::Model) that every model with the protocol's actors shares.

use fencepost_spec::condition::Condition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::scenario::Granularity;
use fencepost_spec::system::{Action, State, System};

pub(super) fn blind_spot(system: &System, condition: &Condition) -> Option<&'static str> {
    if condition.names_abortable_error() {
        return Some(
            "an application aborts in the step in which it gets an abortable error, unless a request is in flight; \
                 search for the response or for `P0's abort is requested` instead",
        );
    }
    let is_merged = system.scenario.granularity == Granularity::E2;
    (is_merged && condition.may_need_response_in_flight())
        .then_some("a producer receives a response in the step that sends it")
}

pub(super) fn result(system: &System, state: &State, action: &Action) -> Option<ErrorCode> {
    Some(system.output(state, action).cell?.answer)
}
