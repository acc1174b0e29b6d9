//! Exhaustive search of a system.

use fencepost_search::{Checks, Options, Outcome, run_bfs};
use fencepost_spec::properties::NAMES;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::scenarios::named;

/// The checks of the properties, in the order of their bits.
pub(crate) fn checks() -> Checks<System> {
    Checks::new(
        NAMES.iter().copied(),
        |system: &System, state: &State| u64::from(system.violated(state)),
        |system: &System, state: &State| u64::from(system.violated_terminally(state)),
    )
    .expect("there are fewer than 64 properties")
    .stepping(|system: &System, from, action, to| system.take_into(from, &action, to))
}

/// Searches `system` exhaustively.
pub(crate) fn search(system: &System) -> Outcome<State, Action> {
    let options = Options {
        threads: 2,
        ..Options::default()
    };
    run_bfs(system, &checks(), &options)
}

/// The system of a scenario's name or text.
pub(crate) fn world(scenario: &str, rules: RuleSet) -> System {
    System::of(&named(scenario).expect("a scenario"), rules)
}

/// The names of the properties that a run violated.
pub(crate) fn broken<S, A>(outcome: &Outcome<S, A>) -> Vec<String> {
    outcome.violations.iter().map(|v| v.name.clone()).collect()
}
