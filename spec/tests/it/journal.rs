//! The journal model: state counts are pinned, each run violates exactly its expected properties, and every mutant is
//! checked.

use super::search::search as search_world;
use fencepost_search::{Checks, Observer, Options, Outcome, run_bfs, run_bfs_observed};
use fencepost_spec::properties::{self, Id};
use fencepost_spec::scenario::{Profile, RuleSet};
use fencepost_spec::system::{self, System};
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::journal::catalogue::{CATALOGUE, find};
use fencepost_spec_models::journal::mutants::{Expect, MUTANTS, Plan};
use fencepost_spec_models::journal::trace::TraceFile;
use fencepost_spec_models::journal::{Action, Node, Rules, Scenario, State};
use std::collections::BTreeSet;
use std::fmt::Write;

fn checks() -> Checks<Node> {
    Checks::new(
        properties::NAMES.iter().copied(),
        |node: &Node, state| u64::from(node.violated(state)),
        |node: &Node, state| u64::from(node.violated_terminally(state)),
    )
    .expect("there are fewer than 64 properties")
}

fn search(node: &Node) -> Outcome<State, Action> {
    let checks = checks().stepping(|node, from, action, to| node.take_into(from, &action, to));
    let found = run_bfs(node, &checks, &Options::default());
    assert!(found.incomplete.is_none());
    found
}

fn broken(found: &Outcome<State, Action>) -> Vec<Id> {
    let names = found.violations.iter().map(|hit| &hit.name);
    names.filter_map(|name| Id::parse(name)).collect()
}

#[test]
fn counts_and_verdicts_are_pinned() {
    let mut table = String::new();
    for entry in CATALOGUE.iter().filter(|e| e.profile == Profile::Default) {
        for (set, expected) in entry.runs {
            let found = search(&entry.model(*set, None));
            assert_eq!(broken(&found), *expected, "{} {}", entry.name, set.name());
            writeln!(
                table,
                "{:<25}{:<5}{:>7} distinct {:>7} generated {:>3} levels {:>5} terminal  {}",
                entry.name,
                set.name(),
                found.distinct,
                found.generated,
                found.depth,
                found.terminal,
                found.digest,
            )
            .expect("writing to a String cannot fail");
        }
    }
    insta::assert_snapshot!(table);
}

#[test]
#[ignore = "minutes"]
fn nightly_runs_are_as_expected() {
    for entry in CATALOGUE.iter().filter(|e| e.profile == Profile::Nightly) {
        for (set, expected) in entry.runs {
            let found = search(&entry.model(*set, None));
            assert_eq!(broken(&found), *expected, "{} {}", entry.name, set.name());
        }
    }
}

/// The properties that a mutant violates and the unmutated rules do not.
fn news(node: &Node, known: &[Id]) -> Vec<Id> {
    let mut news = broken(&search(node));
    news.retain(|id| !known.contains(id));
    news
}

#[test]
fn every_mutant_has_its_expected_result() {
    for mutant in MUTANTS {
        let kills = |plan: &Plan| matches!(plan.expect, Expect::Killed(_));
        assert!(mutant.plans.iter().any(kills), "{}", mutant.id);
        for plan in mutant.plans {
            let entry = find(plan.scenario).expect("a scenario of the catalogue");
            let known = entry.known_broken(plan.rules);
            let node = entry.model(plan.rules, Some(mutant));
            let news_alone = news(&node, known);
            let what = format!("{} in {} {}", mutant.id, entry.name, plan.rules.name());
            match plan.expect {
                Expect::Killed(id) => assert!(news_alone.contains(&id), "{what}: {news_alone:?}"),
                Expect::Equivalent {
                    guard_off,
                    pair_breaks,
                    ..
                } => {
                    assert_eq!(news_alone, [], "{what}");
                    let mut rules = node.rules;
                    guard_off(&mut rules);
                    let pair = news(&Node::new(node.scenario, rules), known);
                    assert!(pair.contains(&pair_breaks), "{what}: {pair:?}");
                }
            }
        }
    }
}

/// The verdicts are the same whether or not messages between state machines are separate steps.
#[test]
fn atomic_and_stepwise_request_handling_give_the_same_verdicts() {
    for name in [
        "power-cut",
        "power-cut-twice",
        "power-cut-offsets",
        "power-cut-timer",
        "kill",
    ] {
        let entry = find(name).expect("a scenario of the catalogue");
        for (set, expected) in entry.runs {
            for stepwise in [false, true] {
                let node = entry.model(*set, None);
                let scenario = Scenario {
                    stepwise,
                    ..node.scenario
                };
                let found = search(&Node::new(scenario, node.rules));
                assert_eq!(
                    broken(&found),
                    *expected,
                    "{name} {} {stepwise}",
                    set.name()
                );
            }
        }
    }
}

/// TV1 has the same violations with and without power loss.
#[test]
fn power_loss_adds_no_violation_to_those_of_late_duplicates() {
    let entry = find("power-cut-retry").expect("a scenario of the catalogue");
    for (set, expected) in entry.runs {
        let node = entry.model(*set, None);
        let found = search(&Node::new(node.scenario.power_cuts(0), node.rules));
        assert_eq!(broken(&found), *expected, "{}", set.name());
    }
}

/// A connection must not process a batch while an earlier one awaits verification. Otherwise the later one may reach
/// the append first, and is rejected.
#[test]
fn reordering_the_batches_of_one_connection_violates_s7() {
    let entry = find("power-cut-pipeline").expect("a scenario of the catalogue");
    for (set, _) in entry.runs {
        let node = entry.model(*set, None);
        let found = search(&Node::new(node.scenario.stepwise(), node.rules));
        assert_eq!(broken(&found), [Id::S7], "{}", set.name());
    }
}

/// The actors of terminal states, as text.
#[derive(Default)]
struct Ends(BTreeSet<String>);

impl Observer<Node> for Ends {
    fn fork(&self) -> Self {
        Self::default()
    }

    fn join(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    fn terminal(&mut self, _: &Node, state: &State) {
        self.0.insert(format!("{:?}", state.world.world));
    }
}

impl Observer<System> for Ends {
    fn fork(&self) -> Self {
        Self::default()
    }

    fn join(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    fn terminal(&mut self, _: &System, state: &system::State) {
        self.0.insert(format!("{:?}", state.world));
    }
}

#[test]
fn a_failure_free_node_has_the_terminal_states_of_the_protocol_model() {
    for name in ["smoke", "zombie", "offsets-only"] {
        let entry = fencepost_spec::scenario::find(name).expect("a scenario of the catalogue");
        for (set, version) in [
            (RuleSet::Tv1, TransactionVersion::Tv1),
            (RuleSet::Tv2, TransactionVersion::Tv2),
        ] {
            let mut actors = entry.scenario(set);
            actors.budgets = Default::default();
            actors.brokers = 1;
            actors.granularity = fencepost_spec::scenario::Granularity::E0;
            let world = System::new(actors.clone(), entry.protocol_rules(set));
            let node = Node::new(Scenario::of(actors).stepwise(), Rules::right(version));
            let options = Options::default();
            let (_, alone) = run_bfs_observed(&world, &Checks::none(), &options, Ends::default());
            let (_, ends) = run_bfs_observed(&node, &Checks::none(), &options, Ends::default());
            assert!(search_world(&world).terminal > 0);
            assert_eq!(ends.0, alone.0, "{name} {}", set.name());
        }
    }
}

#[test]
fn a_counterexample_is_written_read_and_replayed() {
    let mutant = fencepost_spec_models::journal::mutants::find("j05").expect("a mutant");
    let entry = find("power-cut-reader").expect("a scenario of the catalogue");
    let found = search(&entry.model(RuleSet::Tv2, Some(mutant)));
    let hit = found.violation("S10").expect("the mutant violates S10");
    let file = TraceFile {
        story: mutant.description.to_owned(),
        scenario: entry,
        rules: RuleSet::Tv2,
        mutant: Some(mutant),
        expect: fencepost_spec_models::trace_file::Expect::Violates(vec![Id::S10]),
        lines: (1..)
            .zip(hit.trace.actions.iter().map(Action::to_string))
            .collect(),
    };
    let text = file.to_string();
    assert!(TraceFile::is_of_a_node(&text));
    let read = TraceFile::read(&text).expect("a printed trace parses");
    assert_eq!(read.to_string(), text);
    let run = read.replay().expect("each step is enabled");
    assert!(read.shows(&run));
    assert_eq!(run.states.last(), hit.trace.states.last());
    for typed in [
        text.replace(": ", "\t: ").to_ascii_uppercase(),
        text.replace(' ', "  ").replace('\n', " # so it is\r\n"),
    ] {
        assert!(TraceFile::is_of_a_node(&typed), "{typed}");
        let read = TraceFile::read(&typed).expect("case and spacing are ignored");
        assert!(read.replay().is_ok_and(|run| read.shows(&run)), "{typed}");
    }
    let without = TraceFile::read(&text.replace("J05", "none")).expect("a trace");
    assert!(!without.replay().is_ok_and(|run| without.shows(&run)));
    for (right, wrong, line) in [
        ("scenario: power-cut-reader", "scenario: power", 2),
        ("rules: tv2", "rules: upgrade", 3),
        ("mutant: J05", "mutant: J99", 4),
        ("expect: violates S10", "expect: violates S99", 5),
    ] {
        let error = TraceFile::read(&text.replace(right, wrong)).expect_err(wrong);
        assert_eq!(error.line, line, "{error}");
    }
    let error = TraceFile::read(&text.replace("node cut_power", "node cut_wire"))
        .expect("the header is valid")
        .replay()
        .expect_err("no such action");
    assert!(error.enabled.contains(&"node cut_power".to_owned()));
}
