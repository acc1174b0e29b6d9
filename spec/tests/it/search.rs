//! Exhaustive search of a world.

use fencepost_search::{Checks, Options, Outcome, run_bfs};
use fencepost_spec::properties;
use fencepost_spec::scenario::{RuleSet, named};
use fencepost_spec::world::{Action, State, World};

/// The checks of a world, in the order of the properties' bits.
pub(crate) fn checks() -> Checks<World> {
    Checks::new(
        properties::NAMES.iter().copied(),
        |w: &World, s| u64::from(properties::violated(w, s)),
        |w: &World, s| u64::from(properties::violated_terminally(w, s)),
    )
    .expect("there are fewer than 64 properties")
    .stepping(|w: &World, from, action, to| w.take_into(from, &action, to, |_| ()))
}

/// Searches `world` exhaustively.
pub(crate) fn search(world: &World) -> Outcome<State, Action> {
    let options = Options {
        threads: 2,
        ..Options::default()
    };
    run_bfs(world, &checks(), &options)
}

/// The world of a scenario's name or text.
pub(crate) fn world(scenario: &str, rules: RuleSet) -> World {
    let entry = named(scenario).expect("a scenario");
    World::new(entry.scenario(rules), entry.rules(rules))
}

/// The names of the properties that a run violated.
pub(crate) fn broken(outcome: &Outcome<State, Action>) -> Vec<String> {
    outcome.violations.iter().map(|v| v.name.clone()).collect()
}
