//! The model with all safety properties combined into one, so that stateright evaluates each state once, as this engine does.

use fencepost_runs::property_checks;
use fencepost_search::{Checks, TooManyProperties};
use fencepost_spec::system::{Action, State, System};
use stateright::{Model, Property};

#[derive(Clone)]
pub(crate) struct Combined(pub System);

impl Model for Combined {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        self.0.init_states()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.0.actions(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.0.next_state(state, action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("safety", |model: &Self, state| {
            model.0.violated(state) == 0
        })]
    }
}

/// The checks that this engine runs in `check`: each property separately, including those of terminal states.
pub(crate) fn checks() -> Result<Checks<Combined>, TooManyProperties> {
    let checks = property_checks(|model: &Combined| &model.0, 0)?;
    Ok(checks.stepping(|model, from, action, to| model.0.take_into(from, &action, to)))
}
