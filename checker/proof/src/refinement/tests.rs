//! Ties the abstract protocol to the model. No test here needs the solver.

use super::*;
use fencepost_search::Random;
use fencepost_spec::mutants::{self, Expect, MUTANTS};
use fencepost_spec::rules::Rules;
use fencepost_spec::scenario::{self, RuleSet};

fn world(scenario: &str, mutant: Option<&str>) -> World {
    let mutant = mutant.map(|it| mutants::find(it).expect(it));
    assumptions::world(scenario::find(scenario).expect(scenario), mutant)
}

fn correct() -> Protocol {
    Protocol::new(&assumptions::rules(None))
}

fn mismatch(protocol: &Protocol, world: &World) -> Option<Mismatch> {
    check(protocol, world).failure.map(|it| it.mismatch)
}

/// The solver has proved the lemmas, so a false one here means that the two back ends disagree.
#[test]
fn reachable_states_take_every_action_and_satisfy_every_lemma() {
    let protocol = correct();
    let mut taken = BTreeSet::new();
    for name in [
        "compaction",
        "deleted-topic",
        "eviction",
        "expired-id",
        "failed-fence",
        "offsets-only",
        "rotation",
        "storage",
        "timer-once",
        "two-phase-double-overflow",
        "two-phase-rotation",
        "offsets-election",
        "stale-coordinator",
    ] {
        let world = world(name, None);
        let (result, simulation) = search(&protocol, &world, TransactionalId(0), MAX_STATES);
        assert!(result.failure.is_none(), "{result:#?}");
        for state in simulation.expect("the initial state is valid").states() {
            let violated = state.first_false(&protocol.lemmas);
            assert!(violated.is_none(), "{name}: {violated:?} in {state:?}");
        }
        taken.extend(result.actions);
    }
    let untaken = protocol.actions().filter(|it| !taken.contains(*it));
    assert_eq!(Vec::from_iter(untaken), [""; 0]);
}

/// With the same bug in both, the abstract protocol follows the model until its theorem of the same name fails.
#[test]
fn each_theorem_is_violated_where_the_model_violates_the_property() {
    for (mutant, scenario, property) in [
        ("M33", "smoke", "S4"),
        ("M07", "zombie", "S5"),
        ("M19a", "exhaustion", "S8"),
        ("M19b", "exhaustion", "S14"),
        ("M19c", "exhaustion", "S14"),
        ("M66b", "exhaustion", "S14"),
    ] {
        let world = world(scenario, Some(mutant));
        let found = mismatch(&Protocol::new(&world.rules), &world);
        let is_expected =
            matches!(&found, Some(Mismatch::Violation { violated }) if violated.name == property);
        assert!(is_expected, "{mutant}: {found:?}");
    }
}

/// The mapping must expose the bug by itself, without the model's verdict.
#[test]
fn no_mutant_that_violates_a_theorem_refines_the_correct_protocol() {
    let protocol = correct();
    let mut checked = Vec::new();
    for mutant in MUTANTS {
        for plan in mutant.plans.iter().filter(|it| it.rules == RuleSet::Tv2) {
            if matches!(plan.expect, Expect::Killed(id) if PROPERTIES.contains(&id)) {
                let found = mismatch(&protocol, &world(plan.scenario, Some(mutant.id)));
                let is_rejected =
                    matches!(found, Some(Mismatch::Guard { .. } | Mismatch::State { .. }));
                assert!(is_rejected, "{}: {found:?}", mutant.id);
                checked.push(mutant.id);
            }
        }
    }
    for id in ["M07", "M14d", "M19b", "M22", "M33"] {
        assert!(checked.contains(&id), "{id}");
    }
}

#[test]
fn refinement_needs_the_assumed_fixes() {
    let without_f1 = |it: &mut Rules| it.markers.drop_leaderless = true;
    let without_f5 = |it: &mut Rules| it.storage.compact_after_replicas = false;
    for (scenario, edit) in [
        ("leaderless", without_f1 as fn(&mut Rules)),
        ("compaction-replica", without_f5),
    ] {
        let mut world = world(scenario, None);
        assert_eq!(mismatch(&correct(), &world), None);
        edit(&mut world.rules);
        let found = mismatch(&correct(), &world);
        assert!(matches!(found, Some(Mismatch::State { .. })), "{found:?}");
    }
}

#[test]
fn an_operators_markers_are_counted_as_excluded() {
    let result = check(&correct(), &world("operator", None));
    assert!(
        result.failure.is_none() && result.excluded > 0,
        "{result:#?}"
    );
}

#[test]
fn a_search_that_reaches_its_limit_is_incomplete() {
    let (protocol, world) = (correct(), world("smoke", None));
    let (result, _) = search(&protocol, &world, TransactionalId(0), 100);
    assert_eq!((result.states, result.incomplete), (100, true));
    assert!(!check(&protocol, &world).incomplete);
}

/// One random path to a terminal state. Faults are drawn rarely, so that they also occur late.
fn walk(protocol: &Protocol, world: &World, random: &mut Random) -> Result<(), String> {
    let mut state = world.initial();
    let mapping = Mapping::new(world, TransactionalId(0));
    let mut simulation = Simulation::new(protocol, mapping, &state).expect("a valid start");
    let (mut image, mut trace) = (0, Vec::new());
    let rarity = 2 << (random.number() % 5);
    while trace.len() < 200 {
        let mut enabled = world.enabled(&state);
        enabled.retain(|(action, _)| !assumptions::excludes(action));
        if random.below(rarity) != Some(0) && enabled.iter().any(|it| it.1.budgets == state.budgets)
        {
            enabled.retain(|(_, next)| next.budgets == state.budgets);
        }
        let Some(choice) = random.below(enabled.len()) else {
            break;
        };
        let (action, next) = enabled.swap_remove(choice);
        trace.push(action);
        let followed = simulation.follow((&state, image), (&next, None));
        let checked = followed.and_then(|it| agrees_with_the_theorems(world, &next).map(|()| it));
        image = checked.map_err(|mismatch| {
            let lines = Vec::from_iter(trace.iter().map(|it| Line::from(it).to_string()));
            format!(
                "{}: {mismatch:?} after\n{}",
                world.scenario.name,
                lines.join("\n")
            )
        })?;
        state = next;
    }
    Ok(())
}

fn walk_fault_combinations(size: usize, walks: usize, seed: u64) {
    let (protocol, mut random) = (correct(), Random::from_seed(seed));
    let mut entries = scenario::pairs::sets(size);
    entries.retain(|it| it.runs.iter().any(|(set, _)| *set == RuleSet::Tv2));
    assert!(entries.len() > 1000);
    for entry in entries {
        let world = assumptions::world(entry, None);
        for _ in 0..walks {
            if let Err(failure) = walk(&protocol, &world, &mut random) {
                panic!("seed {seed}, {failure}");
            }
        }
    }
}

#[test]
fn random_paths_with_every_pair_of_faults_refine_the_protocol() {
    walk_fault_combinations(2, 1, 0);
}

#[test]
#[ignore = "nightly"]
fn random_paths_with_every_triple_of_faults_refine_the_protocol() {
    let seed = std::env::var("FENCEPOST_SEED").map_or(0, |it| it.parse().expect("a number"));
    walk_fault_combinations(3, 10, seed);
}
