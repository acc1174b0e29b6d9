//! Ties the abstract protocol to the model. No test here needs the solver.

use super::*;
use crate::Version::{self, Tv1, Tv2};
use fencepost_search::Random;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::{self, RuleSet};
use fencepost_spec::system::{Action, Fault, System};
use fencepost_spec_models::mutants;
use fencepost_spec_models::mutants::{Expect, MUTANTS, Mutant};
use fencepost_spec_models::scenarios;

fn world(scenario: &str, version: Version, mutant: Option<&str>) -> System {
    let mutant = mutant.map(|it| mutants::find(it).expect(it));
    assumptions::world(scenario::find(scenario).expect(scenario), version, mutant)
}

fn correct(version: Version) -> Protocol {
    Protocol::new(&assumptions::rules(version, None))
}

fn mismatch(protocol: &Protocol, world: &System) -> Option<Mismatch> {
    check(protocol, world).failure.map(|it| it.mismatch)
}

/// Returns the actions that no scenario takes. The solver has proved the lemmas, so a false one here means that the two back ends
/// disagree.
fn check_lemmas(version: Version, scenarios: &str) -> Vec<String> {
    let protocol = correct(version);
    let mut taken = BTreeSet::new();
    for name in scenarios.split_whitespace() {
        let world = world(name, version, None);
        let (result, simulation) = search(&protocol, &world, TransactionalId(0), MAX_STATES);
        assert!(result.failure.is_none(), "{result:#?}");
        for state in simulation.expect("the initial state is valid").states() {
            let violated = state.first_false(&protocol.lemmas);
            assert!(violated.is_none(), "{name}: {violated:?} in {state:?}");
        }
        taken.extend(result.actions);
    }
    let untaken = protocol.actions().filter(|it| !taken.contains(*it));
    untaken.map(str::to_owned).collect()
}

/// The model's TV2 client never bumps its epoch, so only production code takes those actions under TV2.
#[test]
fn reachable_states_take_the_actions_and_satisfy_every_lemma() {
    let scenarios = "compaction deleted-topic eviction expired-id failed-fence inputs-continue offsets-only rebalance rotation \
        storage timer-once two-phase-double-overflow two-phase-rotation offsets-election stale-coordinator";
    assert_eq!(
        check_lemmas(Tv2, scenarios),
        ["bump_epoch", "retry_bump", "keep_position"]
    );
}

#[test]
fn reachable_tv1_states_take_the_actions_and_satisfy_every_lemma() {
    let scenarios = "bump-retry compaction deleted-topic eviction expired-id inputs-continue retry-once rotation storage timer-once";
    assert_eq!(check_lemmas(Tv1, scenarios), ["keep_position"]);
}

/// With the same bug in both, the abstract protocol follows the model until its theorem of the same name fails.
#[test]
fn each_theorem_is_violated_where_the_model_violates_the_property() {
    for (mutant, scenario, property) in [
        ("M01c", "timer", "S1"),
        ("M33", "smoke", "S4"),
        ("M07", "zombie", "S5"),
        ("M19a", "exhaustion", "S8"),
        ("M19b", "exhaustion", "S14"),
        ("M19c", "exhaustion", "S14"),
        ("M66b", "exhaustion", "S14"),
    ] {
        let world = world(scenario, Tv2, Some(mutant));
        let found = mismatch(&Protocol::new(&world.rules), &world);
        let is_expected =
            matches!(&found, Some(Mismatch::Violation { violated }) if violated.name == property);
        assert!(is_expected, "{mutant}: {found:?}");
    }
}

/// Whether the catalogue expects the mutant to violate something in this run that the theorems rule out.
fn violates_a_theorem(mutant: &Mutant, run: (RuleSet, &str), has_group: bool) -> bool {
    let plans = mutant
        .plans
        .iter()
        .filter(|it| (it.rules, it.scenario) == run);
    let violated = Vec::from_iter(plans.filter_map(|plan| match plan.expect {
        Expect::Killed(id) => Some(id),
        _ => None,
    }));
    // With a group, S6 is violated by skipped or repeated input.
    violated
        .iter()
        .any(|id| PROPERTIES.contains(id) || (*id == Id::S6 && has_group))
}

fn never_completes(mutant: &Mutant) -> bool {
    let is_stuck = |plan: &mutants::Plan| matches!(plan.expect, Expect::Killed(Id::L2));
    mutant.plans.iter().any(is_stuck)
}

/// Runs every mutant in each of its scenarios, whatever the catalogue expects there. The mapping must expose a bug by itself:
/// `Mismatch::Property` means that only the model's verdict did.
fn assert_no_violating_mutant_refines(version: Version) {
    let (protocol, mut missed) = (correct(version), Vec::new());
    for mutant in MUTANTS {
        for name in BTreeSet::from_iter(mutant.plans.iter().map(|it| it.scenario)) {
            let mut tried = world(name, version, Some(mutant.id));
            let must_fail =
                violates_a_theorem(mutant, (version.rule_set(), name), tried.scenario.offsets);
            // The theorems are about transactions, so a bug of the idempotent producer is tried with a transactional one.
            if tried.scenario.ids == 0 {
                tried = world("pipeline", version, Some(mutant.id));
            } else if !must_fail
                && (version == Tv1 || assumptions::scenarios(Tv2).all(|it| it.name != name))
            {
                continue;
            }
            // The fence would stop the late write of a producer that wrongly keeps its epoch, and hide that bug.
            tried.rules.repair.connection_fence &= tried.rules.client.bump_after_give_up;
            let limit = if must_fail { MAX_STATES } else { 3_000 };
            let (result, _) = search(&protocol, &tried, TransactionalId(0), limit);
            match result.failure.map(|it| it.mismatch) {
                Some(Mismatch::Guard { .. } | Mismatch::State { .. }) => {}
                // Omitting a step refines any protocol, so only the terminal state can show it.
                Some(Mismatch::Property { property: "S1" }) if never_completes(mutant) => {}
                None if !must_fail => {}
                found => missed.push(format!("{} in {name}: {found:?}", mutant.id)),
            }
        }
    }
    assert!(missed.is_empty(), "{missed:#?}");
}

#[test]
fn no_mutant_that_violates_a_theorem_refines_the_correct_protocol() {
    assert_no_violating_mutant_refines(Tv1);
    assert_no_violating_mutant_refines(Tv2);
}

/// So `request-order` and `abandoned-writes` are no stronger than the `assume.no_late_*` rules.
#[test]
fn nothing_is_excluded_when_the_model_drops_late_messages() {
    let (protocol, mut random) = (correct(Tv1), Random::from_seed(0));
    let rules = "rules: fencepost-tv1;rule: assume.no_late_coordinator_request=on;rule: assume.no_late_write=on;rule: assume.no_late_marker=on;\
        rule: repair.cleaner_keeps_last_entry=off";
    for entry in assumptions::scenarios(Tv1).filter(|it| it.name != "operator") {
        let ordered =
            scenarios::named(&format!("like: {};{rules}", entry.name)).expect(&entry.name);
        let model = System::of(&ordered, RuleSet::Tv1);
        for _ in 0..10 {
            let (mut state, mut image) = (model.initial(), 0);
            let mapping = Mapping::new(&model, TransactionalId(0));
            let mut simulation =
                Simulation::new(&protocol, mapping, &state.world).expect(&entry.name);
            for _ in 0..200 {
                let mut actions = Vec::new();
                model.candidates(&state, &mut actions);
                actions.retain(|it| !matches!(it, Action::Varied(_) | Action::Resume(..)));
                let mut successors =
                    Vec::from_iter(actions.iter().filter_map(|it| model.take(&state, it)));
                let Some(choice) = random.below(successors.len()) else {
                    break;
                };
                let next = successors.swap_remove(choice);
                image = simulation
                    .follow((&state.world, image), (&next.world, None))
                    .expect(&entry.name);
                state = next;
            }
        }
    }
}

#[test]
fn refinement_needs_the_assumed_fixes() {
    let without_f1 = |it: &mut ProtocolRules| it.markers.drop_leaderless = true;
    let without_f5 = |it: &mut ProtocolRules| it.storage.compact_after_replicas = false;
    for (scenario, edit) in [
        ("leaderless", without_f1 as fn(&mut ProtocolRules)),
        ("compaction-replica", without_f5),
    ] {
        let mut world = world(scenario, Tv2, None);
        assert_eq!(mismatch(&correct(Tv2), &world), None);
        edit(&mut world.rules);
        let found = mismatch(&correct(Tv2), &world);
        assert!(matches!(found, Some(Mismatch::State { .. })), "{found:?}");
    }
}

#[test]
fn an_operators_markers_are_counted_as_excluded() {
    let result = check(&correct(Tv2), &world("operator", Tv2, None));
    assert!(
        result.failure.is_none() && result.excluded > 0,
        "{result:#?}"
    );
}

/// Both copies of a batch are verified, and the second response arrives after the cleaner has removed the abort marker.
#[test]
fn compaction_that_overtakes_a_verification_is_counted_as_excluded() {
    let name = "two.resent-batch.compaction";
    let world = assumptions::world(&scenarios::named(name).expect(name), Tv2, None);
    let result = check(&correct(Tv2), &world);
    assert!(
        result.failure.is_none() && result.excluded > 0,
        "{result:#?}"
    );
}

#[test]
fn a_search_that_reaches_its_limit_is_incomplete() {
    let (protocol, world) = (correct(Tv2), world("smoke", Tv2, None));
    let (result, _) = search(&protocol, &world, TransactionalId(0), 100);
    assert_eq!((result.states, result.incomplete), (100, true));
    assert!(!check(&protocol, &world).incomplete);
}

/// One random path to a terminal state. Faults are drawn rarely, so that they also occur late.
fn walk(
    protocol: &Protocol,
    world: &System,
    random: &mut Random,
) -> Result<(), (Mismatch, String)> {
    let mut state = world.initial();
    let mapping = Mapping::new(world, TransactionalId(0));
    let mut simulation = Simulation::new(protocol, mapping, &state)
        .map_err(|mismatch| (mismatch, format!("the start of {}", world.scenario.name)))?;
    let (mut image, mut trace) = (0, Vec::new());
    let rarity = 2 << (random.number() % 5);
    while trace.len() < 200 {
        let mut enabled = world.enabled(&state);
        enabled.retain(|(action, _)| !assumptions::excludes(&state, action));
        if random.below(rarity) != Some(0) && enabled.iter().any(|it| it.1.budgets == state.budgets)
        {
            enabled.retain(|(_, next)| next.budgets == state.budgets);
        }
        let Some(choice) = random.below(enabled.len()) else {
            break;
        };
        let (action, next) = enabled.swap_remove(choice);
        let followed = simulation.follow((&state, image), (&next, None));
        if followed
            .as_ref()
            .is_err_and(|it| simulation.is_assumed_away(&action, it))
        {
            break;
        }
        trace.push(action);
        let violated = world.violated_by_actors(&next);
        // If a mutant's cleaner removes an abort marker, the next one may stand in for it. No outcome changes, and so no image.
        if followed.is_ok() && violated == Id::S4.bit() && matches!(action, Action::Compact(_)) {
            break;
        }
        let checked = followed.and_then(|it| agrees_with_the_theorems(violated).map(|()| it));
        image = checked.map_err(|mismatch| {
            let lines = Vec::from_iter(trace.iter().map(|it| Line::from(it).to_string()));
            let text = format!(
                "{}: {mismatch:?} after\n{}",
                world.scenario.name,
                lines.join("\n")
            );
            (mismatch, text)
        })?;
        state = next;
    }
    Ok(())
}

fn walk_fault_combinations(version: Version, size: usize, walks: usize, seed: u64) {
    let (protocol, mut random) = (correct(version), Random::from_seed(seed));
    let mut entries = Vec::from_iter(scenarios::pairs::scenarios_of(size));
    entries.retain(|it| !it.has_internal_faults());
    entries.retain(|it| it.runs.iter().any(|(set, _)| *set == version.rule_set()));
    assert!(entries.len() > 1000);
    for entry in entries {
        let world = assumptions::world(&entry, version, None);
        for _ in 0..walks {
            if let Err((_, failure)) = walk(&protocol, &world, &mut random) {
                panic!("seed {seed}, {failure}");
            }
        }
    }
}

#[test]
fn random_paths_with_every_pair_of_faults_refine_the_protocol() {
    walk_fault_combinations(Tv1, 2, 1, 0);
    walk_fault_combinations(Tv2, 2, 1, 0);
}

#[test]
fn random_paths_of_members_that_keep_their_position_refine_the_protocol() {
    let (protocol, mut random) = (correct(Tv2), Random::from_seed(0));
    let script = world("inputs-continue", Tv2, None)
        .scenario
        .workloads
        .remove(0)
        .items;
    // Each scenario contributes its faults, its instances and its initial state.
    for entry in assumptions::scenarios(Tv2) {
        let mut world = assumptions::world(entry, Tv2, None);
        world.scenario.offsets = true;
        world.scenario.budgets = world.scenario.budgets.with(Fault::Rebalance, 2);
        for workload in &mut world.scenario.workloads {
            if workload.transactional_id.is_some() && !workload.two_phase {
                workload.items.clone_from(&script);
                (workload.transactions, workload.inputs) = (3, 3);
            }
        }
        for _ in 0..10 {
            if let Err((_, failure)) = walk(&protocol, &world, &mut random) {
                panic!("{failure}");
            }
        }
    }
}

#[test]
#[ignore = "nightly"]
fn random_paths_with_every_triple_of_faults_refine_the_protocol() {
    walk_fault_combinations(Tv2, 3, 10, nightly_seed());
}

#[test]
#[ignore = "nightly"]
fn the_large_tv1_scenarios_refine_the_protocol() {
    for name in assumptions::LARGE_UNDER_TV1 {
        let result = check(&correct(Tv1), &world(name, Tv1, None));
        assert!(
            result.failure.is_none() && !result.incomplete,
            "{result:#?}"
        );
    }
}

/// A walk follows one transactional ID, while the model's verdict covers all.
#[test]
#[ignore = "nightly"]
fn no_mutant_violates_a_property_unnoticed_on_random_paths_of_any_scenario() {
    let (protocol, mut random) = (correct(Tv2), Random::from_seed(nightly_seed()));
    for mutant in MUTANTS {
        let worlds =
            assumptions::scenarios(Tv2).map(|it| assumptions::world(it, Tv2, Some(mutant)));
        for world in worlds.filter(|it| it.scenario.ids == 1) {
            for _ in 0..3 {
                if let Err((Mismatch::Property { .. }, failure)) =
                    walk(&protocol, &world, &mut random)
                {
                    panic!("seed {}, {} in {failure}", nightly_seed(), mutant.id);
                }
            }
        }
    }
}

fn nightly_seed() -> u64 {
    std::env::var("FENCEPOST_SEED").map_or(0, |it| it.parse().expect("a number"))
}
