//! Verdicts on generated scenarios.

use super::naive::random_path;
use super::scenario_text::{ScenarioText, for_all, for_all_small, nightly};
use crate::liveness::fair;
use crate::search::checks;
use fencepost_search::{Checks, Options, Random, run_bfs, run_liveness};
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::rules::Client;
use fencepost_spec::scenario::{Entry, Granularity, KEYS, RuleSet, Scenario, Seed};
use fencepost_spec::system::{Fault, System};
use fencepost_spec_models::scenarios::named;
use fencepost_spec_models::scenarios::waiver;
use std::collections::BTreeSet;

/// How many scenarios an oracle gets, and how many states of each it searches.
#[derive(Clone, Copy)]
struct Effort {
    seed: u64,
    cases: u64,
    states: u64,
}

const QUICK: Effort = Effort {
    seed: 98,
    cases: 200,
    states: 1_000,
};

fn worlds(entry: Option<Entry>) -> impl Iterator<Item = System> {
    entry.into_iter().flat_map(|entry| {
        let sets = entry.runs.clone().into_iter();
        sets.map(move |(set, _)| System::of(&entry, set))
    })
}

/// A takeover has a known violation even without faults, which `tv2-fixed` repairs.
fn has_takeover(world: &System) -> bool {
    let scenario = &world.scenario;
    matches!(scenario.seed, Seed::TakenOver { .. })
        || scenario.workloads.iter().any(|it| it.takes_over.is_some())
}

fn limit(states: u64) -> Options {
    Options {
        threads: 1,
        max_states: Some(states),
        ..Options::default()
    }
}

/// The violated properties as a mask, and whether the search was complete.
fn search(world: &System, checks: &Checks<System>, states: u64) -> (u32, bool) {
    let outcome = run_bfs(world, checks, &limit(states));
    let violated = outcome.violations.iter().map(|it| 1 << it.bit);
    (violated.sum(), outcome.incomplete.is_none())
}

/// The violations of a search and, where that is incomplete, of random walks, which get deeper.
fn violated(world: &System, states: u64) -> u32 {
    let (mut violated, is_complete) = search(world, &checks(), states);
    for walk in (0..states / 50).filter(|_| !is_complete) {
        let path = random_path(world, &mut Random::new(0, walk));
        for state in &path.states {
            violated |= world.violated_by_actors(state);
        }
        if let Some(last) = path.states.last().filter(|_| path.is_complete) {
            violated |= world.violated_terminally_by_actors(last);
        }
    }
    violated
}

fn holds_unless_waived(world: System, states: u64) -> Result<(), String> {
    let in_states = Id::in_mask(violated(&world, states));
    let retrying = System::new(world.scenario.sending_retriable_errors(), world.rules);
    let lassos = run_liveness(&retrying, &fair(), &limit(states / 2)).violations;
    let on_cycles = lassos.iter().filter_map(|it| Id::parse(&it.property));
    let ids = in_states.chain(on_cycles);
    let ids = Vec::from_iter(ids.filter(|id| waiver(&retrying.scenario, *id).is_none()));
    match ids.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "violates {ids:?} under {}",
            retrying.rules.transaction_version
        )),
    }
}

fn nothing_is_violated_without_faults(effort: Effort) {
    for_all(effort.seed, effort.cases, |text| {
        let mut entry = text.with("faults: none");
        // librdkafka needs no fault for Early abort, nor for Zombie abort beside a TV2 instance.
        if entry
            .as_ref()
            .is_some_and(|it| it.clients().include(Client::Librdkafka))
        {
            let repairs =
                "rule: repair.abort_waits_for_registration=on;rule: repair.retry_needs_tv2=on";
            entry = text.with(&format!("faults: none;{repairs}"));
        }
        // An upgrade is a fault.
        let mut worlds = worlds(entry).filter(|it| !it.rules.upgrade && !has_takeover(it));
        worlds.try_for_each(|world| holds_unless_waived(world, effort.states))
    });
}

fn tv2_fixed_violates_only_what_is_waived(effort: Effort) {
    let oracle = |text: &ScenarioText| {
        // librdkafka has TV1's defects on any broker.
        let mut worlds = worlds(text.with("rules: tv2-fixed;routing: shared"))
            .filter(|world| !world.rules.clients.include(Client::Librdkafka));
        worlds.try_for_each(|world| holds_unless_waived(world, effort.states))
    };
    for_all(effort.seed, effort.cases * 3 / 2, oracle);
    if effort.cases > QUICK.cases {
        for_all_small(effort.seed, effort.cases / 4, oracle);
    }
}

/// A search that stops early must find no violation that a complete one lacks.
fn same_verdict(what: &str, one: (u32, bool), other: (u32, bool)) -> Result<(), String> {
    let (only_one, only_other) = (one.0 & !other.0, other.0 & !one.0);
    if only_one != 0 && other.1 || only_other != 0 && one.1 {
        let [one, other] = [one, other].map(|it| Vec::from_iter(Id::in_mask(it.0)));
        return Err(format!("violates {one:?} with {what}, {other:?} without"));
    }
    Ok(())
}

fn reductions_agree(world: &System, states: u64) -> Result<(), String> {
    let verdict = |granularity, prune, blocking, states| {
        let scenario = Scenario {
            granularity,
            prune,
            blocking,
            ..world.scenario.clone()
        };
        search(
            &System::new(scenario, world.rules.clone()),
            &checks(),
            states,
        )
    };
    let safety = |(violated, is_complete): (u32, bool)| {
        let ids = Id::in_mask(violated).filter(|id| id.row().kind == Kind::Safety);
        (ids.map(Id::bit).sum(), is_complete)
    };
    let Scenario {
        granularity,
        blocking,
        ..
    } = world.scenario;
    let own = verdict(granularity, true, blocking, states);
    let symmetries = world.symmetries();
    if !symmetries.is_empty() {
        let reduced = checks().symmetry(move |_, state| state.canonical(&symmetries).0);
        same_verdict("symmetry", search(world, &reduced, states), own)?;
    }
    if !own.1 {
        return Ok(());
    }
    let [eager, stepwise] =
        [Granularity::E2, Granularity::E0].map(|it| verdict(it, true, blocking, states * 4));
    same_verdict("`answers: at once`", eager, stepwise)?;
    let unpruned = verdict(granularity, false, blocking, states * 4);
    same_verdict("pruning", own, unpruned)?;
    // A request that is retried for ever ends in no terminal state.
    let [held, sent] = [true, false].map(|it| safety(verdict(granularity, true, it, states * 4)));
    same_verdict("`retriable: held`", held, sent)?;
    let report = ActorSystem::from_system(world).search(1, Some(states as usize));
    let by_stateright = report.violated().into_iter().map(Id::bit).sum();
    same_verdict(
        "our engine",
        safety(own),
        (by_stateright, report.is_complete),
    )
}

fn no_reduction_changes_a_verdict(effort: Effort) {
    for_all(effort.seed, effort.cases / 2, |text| {
        worlds(text.entry()).try_for_each(|world| {
            let version = world.rules.transaction_version;
            reductions_agree(&world, effort.states / 2)
                .map_err(|it| format!("{it}, under {version}"))
        })
    });
}

#[test]
fn without_faults_every_property_holds() {
    nothing_is_violated_without_faults(QUICK);
}

#[test]
fn with_faults_tv2_fixed_violates_only_waived_properties() {
    tv2_fixed_violates_only_what_is_waived(QUICK);
}

#[test]
fn rarely_generated_scenarios_raise_no_false_alarm() {
    for text in [
        // Only a timeout ends the transaction for whose offsets the fenced instance waits.
        "P: fetch offset;Q: commit offset;faults: producer-crash",
        // The topic's deletion removes the only record of the transaction that Q takes over.
        "P: send p0;Q: commit offset, takes over Q;start: id 0 ongoing at 42/5, client 42/6, next producer id 73;faults: topic-deletion",
        // Another client repeats the bump that used the last epoch.
        "P: 2 transactions;start: id 0 at 200/32766, next producer id 1;faults: stranger 1",
    ] {
        let entry = fencepost_spec_models::scenarios::named(&format!("{text};rules: tv2-fixed"))
            .expect(text);
        for world in worlds(Some(entry)) {
            assert_eq!(holds_unless_waived(world, 10_000), Ok(()), "{text}");
        }
    }
}

/// A taker ends the transaction that it finds, which need not be its predecessor's or the last one that the database commits.
#[test]
fn a_third_instance_beside_a_takeover_raises_no_false_alarm() {
    for text in [
        "P: takes over P;Q: send p1, two-phase",
        "P: send p0, two-phase;Q: send p1, two-phase;R: two-phase, takes over P",
        "P: send p0, two-phase;Q: send p1, two-phase, takes over P;R: two-phase, takes over Q",
        "P: send p0, two-phase;Q: send p1, two-phase;R: two-phase, takes over P;start: id 0 at 42/32764, next producer id 73",
    ] {
        for world in worlds(Some(
            named(&format!("{text};rules: tv2-fixed")).expect(text),
        )) {
            let (violated, is_complete) = search(&world, &checks(), 200_000);
            assert!(is_complete, "{text}");
            // An instance that takes over nothing may abort a prepared transaction.
            assert_eq!(Vec::from_iter(Id::in_mask(violated)), [Id::S16], "{text}");
        }
    }
}

#[test]
fn reductions_keep_verdicts() {
    no_reduction_changes_a_verdict(QUICK);
}

fn long() -> Effort {
    let (seed, cases) = nightly(10_000);
    Effort {
        seed,
        cases,
        ..QUICK
    }
}

#[test]
#[ignore = "takes minutes"]
fn many_scenarios_without_faults() {
    nothing_is_violated_without_faults(long());
}

#[test]
#[ignore = "takes minutes"]
fn many_scenarios_with_faults() {
    tv2_fixed_violates_only_what_is_waived(long());
}

#[test]
#[ignore = "takes minutes"]
fn many_scenarios_with_reductions() {
    no_reduction_changes_a_verdict(Effort {
        states: 5_000,
        ..long()
    });
}

#[test]
fn a_printed_scenario_parses_to_the_same_model() {
    for_all(QUICK.seed, 1_000, |text| {
        let entry = text.entry().expect("a scenario");
        let printed = named(&entry.file()).map_err(|error| error.to_string())?;
        let model = |it: &Entry| {
            (
                it.scenario(RuleSet::Tv2),
                it.protocol_rules(RuleSet::Tv2),
                it.runs.clone(),
            )
        };
        match model(&entry) == model(&printed) {
            true => Ok(()),
            false => Err(format!("prints as {}", printed.word())),
        }
    });
}

/// The parser's errors list what it accepts, so a new key, clause or value fails this test until it is generated.
#[test]
fn every_clause_of_the_grammar_is_generated() {
    let without_arguments = |clause: &str| {
        let is_word = |word: &&str| !word.contains(|c: char| c.is_numeric() || c.is_uppercase());
        let words = clause.split([' ', ',']).filter(is_word);
        String::from_iter(words.map(|word| word.trim_end_matches('s')))
    };
    let mut generated = BTreeSet::new();
    for case in 0..QUICK.cases * 3 / 2 {
        for (key, clauses) in ScenarioText::generate(&mut Random::new(QUICK.seed, case)).0 {
            generated.extend(clauses.iter().map(|it| (key, without_arguments(it))));
        }
    }
    let mut grammar = Vec::from_iter(Fault::ALL.iter().map(|it| ("faults", it.name().to_owned())));
    // `invariants.rs` adds these two.
    for (key, _) in KEYS
        .iter()
        .filter(|it| !["unawaited", "invariant"].contains(&it.0))
    {
        assert!(generated.iter().any(|it| it.0 == *key), "no `{key}` line");
        let (prefix, separator) = match *key {
            "scenario" | "says" | "like" | "rules" | "breaks" | "rule" | "faults" => continue,
            "ids" | "brokers" | "partitions" | "Q" | "R" | "S" => continue,
            "reader" => ("p0 ", " or "),
            "start" => ("", "; "),
            _ => ("", " or "),
        };
        let error = named(&format!("P: send p0;{key}: {prefix}???")).expect_err("no such value");
        let values = error.expected.split(separator);
        grammar.extend(values.map(|it| (*key, it.trim_start_matches("or ").to_owned())));
    }
    grammar.retain(|(key, value)| !generated.contains(&(*key, without_arguments(value))));
    assert_eq!(grammar, [], "never generated");
}
