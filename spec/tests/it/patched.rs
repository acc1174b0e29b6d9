//! Searches a world whose step function is replaced.

use super::search::broken;
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::properties::{NAMES, violated, violated_terminally};
use fencepost_spec::world::{Action, State, World};
use stateright::Model;

type Step = dyn Fn(&World, &State, Action) -> Option<State> + Send + Sync;

struct Patched(World, Box<Step>);

impl Model for Patched {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        self.0.init_states()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.0.actions(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.1(&self.0, state, action)
    }
}

/// The properties that are violated with this step function.
pub(crate) fn broken_with(world: World, step: Box<Step>) -> Vec<String> {
    let checks = Checks::new(
        NAMES.iter().copied(),
        |it: &Patched, state| u64::from(violated(&it.0, state)),
        |it: &Patched, state| u64::from(violated_terminally(&it.0, state)),
    );
    let checks = checks.expect("there are fewer than 64 properties");
    let outcome = run_bfs(&Patched(world, step), &checks, &Options::default());
    assert_eq!(outcome.incomplete, None);
    broken(&outcome)
}

/// The properties that are violated if only the steps that `allows` accepts can be taken.
pub(crate) fn broken_if(world: &World, allows: fn(&State, &Action) -> bool) -> Vec<String> {
    let step = move |world: &World, state: &State, action| {
        world
            .take(state, &action)
            .filter(|_| allows(state, &action))
    };
    broken_with(world.clone(), Box::new(step))
}
