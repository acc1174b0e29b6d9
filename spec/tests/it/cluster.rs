//! The cluster model: pinned state counts and verdicts. `fencepost mutants` checks its mutants.

use fencepost_search::{Checks, Options, Outcome, run_bfs};
use fencepost_spec::properties::{self, Id};
use fencepost_spec::scenario::{Profile, RuleSet};
use fencepost_spec_models::cluster::{Action, CATALOGUE, Cluster, Entry, State};
use fencepost_spec_models::journal::Node;

fn search(cluster: &Cluster) -> Outcome<State, Action> {
    let checks = Checks::new(
        properties::NAMES.iter().copied(),
        |it: &Cluster, state| u64::from(it.leader.violated(&state.leader)),
        |it: &Cluster, state| u64::from(it.leader.violated_terminally(&state.leader)),
    )
    .expect("there are fewer than 64 properties")
    .stepping(|it, from, action, to| it.take_into(from, &action, to));
    let found = run_bfs(cluster, &checks, &Options::default());
    assert!(found.incomplete.is_none());
    found
}

#[test]
fn counts_and_verdicts_are_pinned() {
    let mut table = String::new();
    for entry in CATALOGUE.iter().filter(|it| it.profile == Profile::Default) {
        for (rules, known) in entry.runs {
            let found = search(&Cluster::new(entry, *rules, None));
            let run = format!("{:<26}{}", entry.name, rules.name());
            let violated = found.violations.iter().filter_map(|it| Id::parse(&it.name));
            assert_eq!(Vec::from_iter(violated), *known, "{run}");
            table += &format!(
                "{run}{:>7} distinct {:>5} terminal\n",
                found.distinct, found.terminal
            );
        }
    }
    insta::assert_snapshot!(table);
}

/// So the known violation of S7 does not hide one by the deposed leader.
#[test]
fn the_stale_coordinator_workload_holds_once_the_last_epoch_is_persisted() {
    let entry = Entry::find("cluster-expired-batch").expect("a built-in scenario");
    let mut cluster = Cluster::new(entry, RuleSet::Tv1, None);
    cluster.leader.rules.protocol.log.log_last_epoch = true;
    cluster.leader = Node::new(cluster.leader.scenario, cluster.leader.rules);
    assert!(search(&cluster).violations.is_empty());
}
