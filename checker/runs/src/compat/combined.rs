//! The world with all safety properties combined into one, so that stateright evaluates each state once, as this engine does.

use crate::layer::property_checks;
use fencepost_search::{
    BenchReport, BenchRow, Checks, Effort, TooManyProperties, bench_bfs, bench_spawn_bfs,
};
use fencepost_spec::actor_model::Role;
use fencepost_spec::properties;
use fencepost_spec::world::{Action, State, World};
use stateright::actor::ActorModel;
use stateright::{Model, Property};

/// A world with one property.
#[derive(Clone)]
pub struct Combined(pub World);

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
        vec![Property::always("safety", |judged: &Self, state| {
            properties::violated(&judged.0, state) == 0
        })]
    }
}

/// The checks that this engine runs in `check`: each property separately, including those of terminal states.
///
/// # Errors
/// Never returns [`TooManyProperties`]: the model is within the limit.
#[inline]
pub fn checks() -> Result<Checks<Combined>, TooManyProperties> {
    let checks = property_checks(|it: &Combined| &it.0, 0)?;
    Ok(checks
        .stepping(|combined, from, action, to| combined.0.take_into(from, &action, to, |_| ())))
}

impl Combined {
    /// Measures this engine.
    #[inline]
    pub fn bench(&self, name: &str, checks: &Checks<Self>) -> BenchRow {
        bench_bfs(name, self, checks, 1)
    }

    /// Measures stateright's engine.
    #[inline]
    pub fn bench_spawn(&self, name: &str) -> BenchRow {
        bench_spawn_bfs(name, self.clone(), 1)
    }

    /// Measures both, as [`BenchReport::compare`].
    #[inline]
    pub fn compare(
        &self,
        measured: &mut BenchReport,
        name: &str,
        checks: &Checks<Self>,
        effort: Effort,
    ) {
        measured.compare(name, self, checks, effort);
    }
}

/// Measures stateright's search of the same scenario as actors.
#[inline]
pub fn bench_actors(name: &str, actors: &ActorModel<Role>) -> BenchRow {
    bench_spawn_bfs(name, actors.clone(), 1)
}
