//! Searches a world whose step function is replaced.

use super::search::broken;
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::properties::NAMES;
use fencepost_spec::system::{Action, State, System};
use stateright::Model;

type Step = dyn Fn(&System, &State, Action) -> Option<State> + Send + Sync;

struct Patched(System, Box<Step>);

impl Model for Patched {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.0.initial()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.0.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.1(&self.0, state, action)
    }
}

/// The properties that are violated with this step function.
pub(crate) fn broken_with(world: System, step: Box<Step>) -> Vec<String> {
    let checks = Checks::new(
        NAMES.iter().copied(),
        |it: &Patched, state| u64::from(it.0.violated(state)),
        |it: &Patched, state| u64::from(it.0.violated_terminally(state)),
    );
    let checks = checks.expect("there are fewer than 64 properties");
    let outcome = run_bfs(&Patched(world, step), &checks, &Options::default());
    assert_eq!(outcome.incomplete, None);
    broken(&outcome)
}

/// The properties that are violated if only the steps that `allows` accepts can be taken.
pub(crate) fn broken_if(world: &System, allows: fn(&State, &Action) -> bool) -> Vec<String> {
    let step = move |world: &System, state: &State, action| {
        world
            .take(state, &action)
            .filter(|_| allows(state, &action))
    };
    broken_with(world.clone(), Box::new(step))
}
