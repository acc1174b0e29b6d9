//! Liveness on fair cycles: every retriable error is actually sent, so that a livelock is a cycle.
//!
//! The unmutated rules have only their known violations. Each liveness mutant has a lasso, which is checked
//! independently of the search.

use fencepost_search::{Goal, Liveness, LivenessOutcome, Options, Strength, run_liveness};
use fencepost_spec::properties::fair::{
    FAIR_CLASSES, FAIR_SCENARIOS, ON_CYCLES, fair_class, is_settled,
};
use fencepost_spec::scenario::{RuleSet, find};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::mutants;
use fencepost_spec_models::mutants::FAIR_PLANS;

pub(crate) fn fair() -> Liveness<System> {
    let mut liveness = Liveness::new();
    for (index, class) in FAIR_CLASSES.iter().enumerate() {
        let strength = if class.strong {
            Strength::Strong
        } else {
            Strength::Weak
        };
        liveness = liveness.fair(class.name, strength, move |_: &System, _, action| {
            fair_class(action) == Some(index)
        });
    }
    for id in ON_CYCLES {
        let goal = Goal::AlwaysEventually(Box::new(move |w: &System, s: &State| {
            is_settled(w, &s.world, id)
        }));
        liveness = liveness.property(id.name(), goal);
    }
    liveness
}

/// The scenario with every retriable error actually sent, optionally with a mutant.
pub(crate) fn world(name: &str, set: RuleSet, mutant: Option<&str>) -> System {
    let entry = find(name).expect("a scenario of the catalogue");
    let mut rules = entry.protocol_rules(set);
    if let Some(id) = mutant {
        let mutant = mutants::find(id).expect("a mutant of the catalogue");
        mutant.apply(&mut rules);
    }
    System::new(entry.scenario(set).sending_retriable_errors(), rules)
}

pub(crate) fn check_world(world: &System) -> LivenessOutcome<State, Action> {
    let outcome = run_liveness(world, &fair(), &Options::default());
    assert!(outcome.incomplete.is_none());
    for lasso in &outcome.violations {
        lasso.check(world, &fair()).expect("a lasso is a fair run");
    }
    outcome
}

#[test]
fn unmutated_rules_have_only_known_liveness_violations() {
    for name in FAIR_SCENARIOS {
        for (set, known) in &find(name).expect("a scenario of the catalogue").runs {
            let outcome = check_world(&world(name, *set, None));
            let broken: Vec<_> = outcome.violations.iter().map(|l| &l.property).collect();
            let known = known.iter().filter(|id| ON_CYCLES.contains(id));
            let known: Vec<_> = known.map(|id| id.name()).collect();
            assert_eq!(broken, known, "{name} under {}", set.name());
        }
    }
}

/// Plans in these large scenarios are left to `fencepost mutants`.
const LARGE: [&str; 2] = ["exhaustion", "storage"];

#[test]
fn each_liveness_mutant_has_a_lasso() {
    for plan in FAIR_PLANS {
        if LARGE.contains(&plan.scenario) {
            continue;
        }
        let outcome = check_world(&world(plan.scenario, plan.rules, Some(plan.mutant)));
        let broken: Vec<_> = outcome.violations.iter().map(|l| &l.property).collect();
        assert!(
            outcome.violation(plan.breaks.name()).is_some(),
            "{} in {} under {}: {broken:?}",
            plan.mutant,
            plan.scenario,
            plan.rules.name()
        );
    }
}

#[test]
fn each_liveness_property_has_a_mutant_on_fair_cycles() {
    for id in ON_CYCLES {
        assert!(
            FAIR_PLANS.iter().any(|plan| plan.breaks == id),
            "{}",
            id.name()
        );
    }
}
