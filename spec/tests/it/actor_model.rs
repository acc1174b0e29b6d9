//! The actor model against `System`: the same states without reductions, and the same verdicts with them.

use super::search::{checks, search, world};
use fencepost_search::{Fingerprint, Options, run_bfs};
use fencepost_spec::actor_model::{ActorSystem, Report};
use fencepost_spec::properties::{Id, Kind, PROPERTIES};
use fencepost_spec::rules::precedence::Precedence;
use fencepost_spec::scenario::{CATALOGUE, Entry, Profile, RuleSet, find};
use fencepost_spec::system::{Fault, System};
use fencepost_spec_models::mutants::{Expect, MUTANTS};
use stateright::{Checker, Model, Path};
use std::collections::{BTreeSet, HashSet};
use std::hash::Hash;

/// A run is compared by default if it has at most this many states without reductions.
const SMALL: u64 = 25_000;

/// The actors of a run fit in memory if it has at most this many states without reductions, unless `FENCEPOST_STATES` is set.
const LARGE_LIMIT: usize = 3_000_000;

fn safety_properties() -> BTreeSet<Id> {
    let rows = PROPERTIES.iter().filter(|it| it.kind == Kind::Safety);
    rows.map(|it| it.id).collect()
}

/// The safety properties that `System`'s own engine finds violated within `max_states`, and whether it finished.
fn search_up_to(world: &System, max_states: u64) -> (Vec<Id>, bool) {
    let options = Options {
        max_states: Some(max_states),
        ..Options::default()
    };
    let outcome = run_bfs(world, &checks(), &options);
    let ids = outcome
        .violations
        .iter()
        .filter_map(|it| Id::parse(&it.name));
    (
        ids.filter(|it| it.row().kind == Kind::Safety).collect(),
        outcome.incomplete.is_none(),
    )
}

/// Searches with stateright, and replays each counterexample on `System`.
fn check(system: &ActorSystem, max_generated: Option<usize>) -> Report {
    let (report, world) = (system.search(2, max_generated), system.system());
    for found in &report.counterexamples {
        let mut state = world.initial();
        for action in &found.actions {
            assert_eq!(
                world.violated_at_end(&state) & found.property.bit(),
                0,
                "{found:#?}"
            );
            state = world.take(&state, action).expect("an enabled action");
        }
        assert_ne!(
            world.violated_at_end(&state) & found.property.bit(),
            0,
            "{found:#?}"
        );
    }
    report
}

/// The default runs that are small, or those that are not. `catalogue` checks that each violates what its entry lists.
fn default_runs(small: bool) -> impl Iterator<Item = (String, ActorSystem, Vec<Id>)> {
    let entries = CATALOGUE.iter().filter(|it| it.profile == Profile::Default);
    let runs = entries.flat_map(|entry| entry.runs.iter().map(move |run| (entry, run)));
    runs.filter_map(move |(entry, (set, violated)): (&Entry, _)| {
        let system = ActorSystem::from_system(&System::of(entry, *set));
        let safety = violated
            .iter()
            .copied()
            .filter(|it| it.row().kind == Kind::Safety);
        let name = format!("{} {}", entry.name, set.name());
        (search_up_to(system.system(), SMALL).1 == small).then(|| (name, system, safety.collect()))
    })
}

#[test]
#[ignore = "long"]
fn small_default_runs_have_the_same_verdicts() {
    let (mut runs, mut with_violations, mut eager) = (0, 0, 0);
    for (name, system, expected) in default_runs(true) {
        let report = check(&system, None);
        assert_eq!(report.violated(), expected, "{name}");
        runs += 1;
        with_violations += usize::from(!expected.is_empty());
        eager += usize::from(system.disabled_reductions().len() == 2);
    }
    assert!(
        runs >= 50 && with_violations >= 8 && eager >= 20,
        "{runs} {with_violations} {eager}"
    );
}

#[test]
#[ignore = "searches millions of states for each large run"]
fn the_actors_of_every_default_run_that_fits_in_memory_have_the_same_verdicts() {
    let limit = std::env::var("FENCEPOST_STATES")
        .map_or(LARGE_LIMIT as u64, |limit| limit.parse().expect("a number"));
    for (name, system, expected) in default_runs(false) {
        if !search_up_to(system.system(), limit).1 {
            println!("{name}: skipped, over {limit} states");
            continue;
        }
        let report = check(&system, None);
        println!("{name}: {} states", report.distinct);
        assert!(report.is_complete, "{name}");
        assert_eq!(report.violated(), expected, "{name}");
    }
}

#[test]
#[ignore = "searches every default run twice"]
fn with_reductions_stateright_completes_every_default_run() {
    let entries = fencepost_spec::scenario::CATALOGUE.iter();
    let mut total = 0;
    for entry in entries.filter(|entry| entry.profile == Profile::Default) {
        for (rules, _) in &entry.runs {
            let name = format!("{} {}", entry.name, rules.name());
            // Without an extended fault it has the states of `System`, and it also checks terminal states.
            let model = System::of(entry, *rules);
            let ours = search(&model).distinct;
            let checker = model.checker().threads(2).spawn_bfs().join();
            assert_eq!(checker.unique_state_count() as u64, ours, "{name}");
            let known = entry.known_violations(*rules).into_iter();
            let known = known
                .filter(|id| id.row().kind == Kind::Safety)
                .map(Id::name);
            assert_eq!(
                BTreeSet::from_iter(checker.discoveries().into_keys()),
                known.collect(),
                "{name}"
            );
            total += ours;
        }
    }
    println!("{total} states");
}

#[test]
fn mutants_violate_every_safety_property() {
    let (mut killed, mut violated) = (0, BTreeSet::new());
    for (mutant, plan) in MUTANTS
        .iter()
        .flat_map(|it| it.plans.iter().map(move |plan| (it, plan)))
    {
        let Expect::Killed(id) = plan.expect else {
            continue;
        };
        let entry = find(plan.scenario).expect("a scenario of the catalogue");
        let mut rules = entry.protocol_rules(plan.rules);
        mutant.apply(&mut rules);
        let system = ActorSystem::from_system(&System::new(entry.scenario(plan.rules), rules));
        if id.row().kind == Kind::Liveness {
            continue;
        }
        let system = system.checking(id.bit());
        // A property's first mutant may take longer to find.
        let limit = if violated.contains(&id) { 2_000 } else { SMALL };
        if search_up_to(system.system(), limit).0.contains(&id) {
            let report = check(&system, Some(LARGE_LIMIT));
            assert_eq!(
                report.violated(),
                [id],
                "{} in {}",
                mutant.id,
                plan.scenario
            );
            killed += 1;
            violated.insert(id);
        }
    }
    assert_eq!(violated, safety_properties());
    assert!(killed >= 80, "{killed}");
}

/// Visits every reachable state of `model`.
fn visit_all<M: Model<State: Hash>>(model: &M, mut visit: impl FnMut(&M::State)) {
    let (mut seen, mut pending) = (HashSet::new(), model.init_states());
    while let Some(state) = pending.pop() {
        visit(&state);
        let successors = model.next_states(&state).into_iter();
        pending.extend(successors.filter(|it| seen.insert(Fingerprint::of(it))));
    }
}

/// Asserts that both models reach the same states and agree on the properties in each. Returns the faults that acted.
fn assert_same_states(name: &str, model: &System) -> BTreeSet<Fault> {
    let system = ActorSystem::from_system(model);
    let (mut expected, mut reached, mut acted) = (HashSet::new(), HashSet::new(), BTreeSet::new());
    visit_all(system.system(), |state| {
        expected.insert(Fingerprint::of(state));
    });
    visit_all(&system, |actors| {
        let Some(state) = system.system_state(actors) else {
            return;
        };
        assert!(
            expected.contains(&Fingerprint::of(&state)),
            "{name}: {actors:#?}"
        );
        reached.insert(Fingerprint::of(&state));
        for bit in PROPERTIES.iter().map(|row| row.id.bit()) {
            assert_eq!(
                system.violates_any(actors, bit),
                system.system().violates(&state, bit),
                "{name}"
            );
        }
        acted.extend(
            model
                .scenario
                .budgets
                .spent(*state.world.budgets)
                .faults()
                .map(|(fault, _)| fault),
        );
    });
    assert_eq!(reached.len(), expected.len(), "{name}");
    acted
}

#[test]
fn every_fault_acts_and_reaches_the_same_states() {
    for fault in Fault::ALL
        .iter()
        .copied()
        .filter(|fault| !fault.is_variation())
    {
        let clients = match fault {
            Fault::Rebalance | Fault::MemberExpiry | Fault::OffsetExpiry => {
                "P: id 0, fetch offset, send p0, commit offset, 1 input"
            }
            Fault::StaticReplacement => "P: id 0, commit offset;Q: no id, send p0",
            Fault::Promotion => "P: id 0, send p0;follower: yes",
            Fault::SkippedTest => "P: id 0, send p0;rule: markers.test_after_every_ack=off",
            _ => "P: id 0, send p0",
        };
        let runs = match fault {
            Fault::Upgrade => vec![(clients.to_owned(), RuleSet::Upgrade)],
            _ => [RuleSet::Tv1, RuleSet::Tv2]
                .map(|set| (format!("{clients};faults: {} 1", fault.name()), set))
                .into(),
        };
        for (text, set) in runs {
            let acted = assert_same_states(&text, &world(&text, set));
            assert_eq!(acted, BTreeSet::from([fault]), "{text}");
        }
    }
}

#[test]
fn every_fault_inside_a_broker_acts_and_reaches_the_same_states() {
    let scenarios = [
        "P: id 0;faults: election, coordinator-crash, unreplicated-tail",
        "P: id 0;faults: election, unreplicated-tail, unexpected-error;rules: trunk",
        "P: send p0;faults: timer, paused-handler",
        "P: send p0;Q: id 0;faults: paused-handler",
        "P: send p0;faults: coordinator-crash, paused-handler",
        "P: send p0;faults: election, late-callback",
        "P: id 0;faults: election, id-expiry, late-callback",
        "P: no id;ids: 1;faults: election 2, late-callback;rules: trunk",
        "P: fetch offset, commit offset, 1 input;faults: offsets-fail-over;replication: in steps",
        "P: send p0;faults: unexpected-error",
        "P: id 0;Q: id 0;faults: coordinator-crash, unexpected-error",
        "P: send p0, send p0, commit offset, 2 in flight;faults: rejected-request",
    ];
    let acted = BTreeSet::from_iter(
        scenarios
            .iter()
            .flat_map(|text| assert_same_states(text, &world(text, RuleSet::Tv2))),
    );
    assert!(
        Fault::variations().all(|fault| acted.contains(&fault)),
        "{acted:?}"
    );
}

#[test]
fn every_rule_of_the_environment_reaches_the_same_states() {
    for (fault, rule) in [
        ("resent-request", "assume.no_late_coordinator_request"),
        ("given-up-produce", "assume.no_late_write"),
        ("resent-marker, id-expiry", "assume.no_late_marker"),
        ("election", "allow.older_coordinator"),
        ("election", "repair.coordinator_confirms_leadership"),
        ("topic-deletion", "allow.early_topic_deletion"),
    ] {
        let text = format!("P: send p0;faults: {fault};rule: {rule}=on");
        assert_same_states(&text, &world(&text, RuleSet::Tv1));
    }
}

#[test]
fn a_guard_order_with_a_needless_fatal_error_reaches_the_same_states() {
    let text = "P: id 0, fetch offset, commit offset, 1 input;faults: timer, rebalance";
    let mut model = world(text, RuleSet::Tv2);
    let mut swaps = Precedence::swaps().into_iter();
    let swap = swaps.find(|it| it.to_string().starts_with("group.guards=current_epoch,"));
    model.rules.precedence = swap.expect("a swap").precedence;
    assert_same_states(text, &model);
}

#[test]
fn every_kind_of_actor_reaches_the_same_states() {
    let scenarios = [
        "P: id 0, send p0;reader: p0 read_committed;replication: in steps",
        "P: id 0, commit offset;faults: broker-restart 1",
        "P: id 0, send p0;retriable: sent;faults: election 1",
        "P: id 0, send p0, two-phase;Q: id 0, takes over P, after crash of P;faults: producer-crash 1",
        "two-phase-rotation",
        "offsets-election",
        "pipeline-verification",
        "sequence-wrap",
    ];
    for text in scenarios {
        assert_same_states(text, &world(text, RuleSet::Tv2));
    }
}

#[test]
fn stateright_gets_every_safety_property() {
    let system = ActorSystem::from_system(&world("smoke", RuleSet::Tv2));
    let names = system.properties().into_iter().map(|it| Id::parse(it.name));
    assert_eq!(names.collect::<Option<_>>(), Some(safety_properties()));
}

#[test]
fn a_search_that_reaches_its_limit_is_incomplete() {
    let world = world("timer", RuleSet::Tv2);
    let system = ActorSystem::from_system(&world);
    let report = system.search(1, Some(100));
    assert!(!report.is_complete);
    assert!(report.distinct < search(&world).distinct);
}

#[test]
fn the_explorer_shows_a_counterexample_in_the_words_of_a_trace() {
    let system = ActorSystem::from_system(&world("operator", RuleSet::Tv2));
    let report = system.search(1, None);
    assert!(report.is_complete);
    let found = &report.counterexamples[0];

    // As the Explorer does: an initial state, then an index into each state's actions.
    let indices = found
        .explorer_fragment
        .strip_prefix("#/steps/0/")
        .expect("a fragment");
    let start = system.init_states().remove(0);
    let (mut state, mut actions, mut outcome) = (start.clone(), Vec::new(), None);
    for index in indices.split('/') {
        let mut enabled = Vec::new();
        system.actions(&state, &mut enabled);
        let action = enabled.swap_remove(index.parse().expect("an index"));
        outcome = system.format_step(&state, action.clone());
        state = system.next_state(&state, action.clone()).expect("enabled");
        actions.push(action);
    }
    assert!(outcome.is_some_and(|it| it.contains("violates S1: no lost commit")));
    let path = Path::from_actions(&system, start, &actions).expect("a path");
    let svg = system.as_svg(path).expect("a diagram");
    let deliveries = found.steps.iter().filter(|it| it.contains('→'));
    assert_eq!(svg.matches("url(#arrow)").count(), deliveries.count());
    assert!(
        svg.contains("1 coordinator/0") && svg.contains(">EndTxn commit 1/0"),
        "{svg}"
    );
    insta::assert_snapshot!(format!(
        "{}\n\n{:#?}",
        found.steps.join("\n"),
        state.actor_states
    ));
}
