//! The example `check_scenario`.

use fencepost_search::{Checks, Options, Outcome, run_bfs};
use fencepost_spec::scenario::{self, RuleSet};
use fencepost_spec::system::{Action, NAMES, State, System};

fn check(rules: RuleSet) -> Outcome<State, Action> {
    let retry = scenario::find("retry").expect("it is in the catalogue");
    let world = System::of(retry, rules);
    let checks = Checks::new(
        NAMES.iter().copied(),
        |world: &System, state| u64::from(world.violated(state)),
        |world: &System, state| u64::from(world.violated_terminally(state)),
    );
    let checks = checks.expect("there are at most 64 properties");

    let outcome = run_bfs(&world, &checks, &Options::default());
    assert!(outcome.incomplete.is_none(), "the search is exhaustive");
    let violated: Vec<_> = outcome.violations.iter().map(|it| &it.name).collect();
    println!(
        "{}: {} states, violated: {violated:?}",
        rules.name(),
        outcome.distinct
    );
    outcome
}

#[test]
fn main() {
    assert!(check(RuleSet::Tv2).violations.is_empty());

    let violations = check(RuleSet::Tv1).violations;
    let aborted_read = violations.iter().find(|it| it.name == "S2");
    let aborted_read = aborted_read.expect("version 1 violates S2");
    println!("The shortest trace that violates S2 (no aborted read):");
    for action in &aborted_read.trace.actions {
        println!("  {}", action.line());
    }
}
