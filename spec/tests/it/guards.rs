//! Each guard has a safety and a liveness mutant, or an exhaustive search shows that disabling it causes no such
//! violation.

use super::liveness;
use super::search::search;
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::rules::Rule;
use fencepost_spec::scenario::find;
use fencepost_spec_models::mutants;
use fencepost_spec_models::mutants::{Cannot, Expect, FAIR_PLANS, GUARDS, NO_GUARDS, Side};
use std::collections::BTreeSet;

#[test]
fn every_rule_is_classified_as_guard_or_non_guard() {
    let guards = GUARDS.iter().map(|guard| guard.rule);
    let known: BTreeSet<String> = guards
        .chain(NO_GUARDS.iter().copied())
        .map(String::from)
        .collect();
    let rules = BTreeSet::from_iter(
        Rule::all()
            .filter(|rule| rule.is_in_kafka())
            .map(|rule| rule.key.to_owned()),
    );
    let forgotten: Vec<_> = rules.difference(&known).collect();
    assert!(
        forgotten.is_empty(),
        "{forgotten:?} is in neither GUARDS nor NO_GUARDS (spec/models/src/mutants/guards.rs)"
    );
    let gone: Vec<_> = known.difference(&rules).collect();
    assert!(gone.is_empty(), "{gone:?} is no longer a rule");
    assert_eq!(known.len(), GUARDS.len() + NO_GUARDS.len());
}

/// Whether some plan expects this mutant to violate a property of this kind.
fn breaks(id: &str, kind: Kind) -> bool {
    let mutant = mutants::find(id).expect("a mutant of the catalogue");
    let of_kind = |id: Id| id.row().kind == kind;
    let by_states = mutant.plans.iter().any(|plan| match plan.expect {
        Expect::Killed(id)
        | Expect::Equivalent {
            pair_breaks: id, ..
        } => of_kind(id),
        Expect::Expected { .. } | Expect::Pending { .. } => false,
    });
    by_states || (kind == Kind::Liveness && FAIR_PLANS.iter().any(|plan| plan.mutant == id))
}

/// The new violations of this kind when a guard is disabled. Its row claims that there are none.
fn news(cannot: &Cannot, kind: Kind) -> Vec<String> {
    let entry = find(cannot.scenario).expect("a scenario of the catalogue");
    let known = entry.runs.iter().find(|(set, _)| *set == cannot.rules);
    let (_, known) = known.expect("the scenario runs under these rules");
    let world = liveness::world(cannot.scenario, cannot.rules, Some(cannot.mutant));
    let broken: Vec<String> = match kind {
        Kind::Liveness => {
            let found = liveness::check_world(&world);
            found
                .violations
                .into_iter()
                .map(|lasso| lasso.property)
                .collect()
        }
        Kind::Safety => {
            let world =
                fencepost_spec::system::System::new(entry.scenario(cannot.rules), world.rules);
            let found = search(&world);
            assert!(found.incomplete.is_none());
            found.violations.into_iter().map(|hit| hit.name).collect()
        }
    };
    let new = |name: &String| {
        let id = Id::parse(name).expect("a property");
        id.row().kind == kind && !known.contains(&id)
    };
    broken.into_iter().filter(new).collect()
}

#[test]
fn every_guard_has_safety_and_liveness_mutants_or_a_verified_exemption() {
    let mut wrong = Vec::new();
    for guard in GUARDS {
        for (kind, side) in [
            (Kind::Safety, guard.safety),
            (Kind::Liveness, guard.liveness),
        ] {
            match side {
                Side::By(id) if breaks(id, kind) => {}
                Side::By(id) => wrong.push(format!(
                    "{}: {id} violates no {kind:?} property",
                    guard.rule
                )),
                Side::Cannot(cannot) => {
                    let news = news(&cannot, kind);
                    if !news.is_empty() {
                        let (mutant, rules) = (cannot.mutant, cannot.rules.name());
                        let at = cannot.scenario;
                        wrong.push(format!(
                            "{}: {mutant} in {at} under {rules} violates {news:?}",
                            guard.rule
                        ));
                    }
                }
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
}
