//! The parts of [`Model`](super::Model) that the models around `World` share.

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::extended::Id;
use fencepost_spec::fault::AllBudgets;
use fencepost_spec::properties::{self, Place};
use fencepost_spec::query::Query;
use fencepost_spec::scenario::Granularity;
use fencepost_spec::world::{Action, State, World};

pub(super) trait Inner {
    fn blind_spot(&self, condition: &Query) -> Option<&'static str>;
    fn faults_left(state: &State) -> u32;
    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode>;
    fn blamed(&self, state: &State, id: Id) -> Vec<Place>;
}

impl Inner for World {
    fn blind_spot(&self, condition: &Query) -> Option<&'static str> {
        if condition.names_abortable_error() {
            return Some(
                "an application aborts in the step in which it gets an abortable error, unless a request is in flight; \
                 search for the response or for `P0's abort is requested` instead",
            );
        }
        let is_merged = self.scenario.granularity == Granularity::E2;
        (is_merged && condition.may_need_response_in_flight())
            .then_some("a producer receives a response in the step that sends it")
    }

    fn faults_left(state: &State) -> u32 {
        AllBudgets::from(state.budgets).total()
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        Some(self.cell(state, action, &mut state.clone())?.answer)
    }

    fn blamed(&self, state: &State, id: Id) -> Vec<Place> {
        id.released()
            .map_or_else(Vec::new, |id| properties::blamed(self, state, id))
    }
}
