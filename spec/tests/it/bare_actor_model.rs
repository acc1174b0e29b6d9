//! The world and the actor model run the same actors, so their state counts must be equal.
//!
//! Where a request can find an open transaction, retriable errors are actually sent. Otherwise a request that the world
//! leaves in flight during fencing would be requeued with a different sender in the actor model.

use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::actor_model::actor_model;
use fencepost_spec::client::Workload;
use fencepost_spec::fault::Fault;
use fencepost_spec::rules::Rules;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::types::TransactionVersion::{self, Tv1, Tv2};
use fencepost_spec::world::World;
use stateright::{Checker, Model};

/// The scenario in the form that both models support: every delivery is a step, and no message is pruned.
fn world(scenario: Scenario, version: TransactionVersion) -> World {
    let scenario = Scenario {
        prune: false,
        ..scenario
    };
    World::new(scenario, Rules::kafka(version))
}

fn plain(partitions: &[u8], transactions: u8) -> Scenario {
    Scenario::plain(vec![Workload::sending(partitions, transactions)], 2)
}

fn counts_agree(scenario: Scenario, version: TransactionVersion) -> u64 {
    let world = world(scenario, version);
    let actors = actor_model(&world).expect("the actor model supports the scenario");
    let none = Checks::new(["none"], |_: &World, _| 0, |_, _| 0).expect("one property");
    let native = run_bfs(&world, &none, &Options::default());
    let theirs = actors.checker().spawn_bfs().join();
    assert_eq!(native.distinct, theirs.unique_state_count() as u64);
    assert_eq!(native.generated, theirs.state_count() as u64);
    native.distinct
}

#[test]
fn actor_model_counts_agree_without_faults() {
    for version in [Tv1, Tv2] {
        assert!(counts_agree(plain(&[0, 1], 2), version) > 300);
    }
}

#[test]
fn actor_model_counts_agree_with_a_retried_request() {
    for version in [Tv1, Tv2] {
        let scenario = plain(&[0, 1], 2).fault(Fault::ResendRequest, 1).answering();
        assert!(counts_agree(scenario, version) > 2_000);
    }
}

#[test]
fn actor_model_counts_agree_with_resent_markers() {
    for version in [Tv1, Tv2] {
        let scenario = plain(&[0, 1], 2).fault(Fault::ResendMarker, 1);
        assert!(counts_agree(scenario, version) > 1_000);
    }
}

#[test]
fn actor_model_counts_agree_with_two_instances_and_a_timeout() {
    for version in [Tv1, Tv2] {
        let p = Workload::sending(&[0], 1);
        let scenario = Scenario::plain(vec![p.clone(), p], 1)
            .fault(Fault::Timer, 1)
            .answering();
        assert!(counts_agree(scenario, version) > 2_000);
    }
}

#[test]
fn actor_model_counts_agree_with_transactional_offsets() {
    for version in [Tv1, Tv2] {
        let scenario = Scenario::plain(vec![Workload::sending(&[0], 2).with_offset()], 1)
            .fault(Fault::ResendRequest, 1)
            .answering();
        assert!(counts_agree(scenario, version) > 2_000);
    }
}

#[test]
fn actor_model_rejects_unsupported_scenarios() {
    let election = plain(&[0], 1).fault(Fault::Election, 1);
    assert!(actor_model(&world(election, Tv2)).is_none());
    assert!(actor_model(&world(plain(&[0], 1).eager(), Tv2)).is_none());
}

#[test]
fn stateright_bfs_gives_the_same_state_counts() {
    for (name, rules) in [("smoke", Tv1), ("smoke", Tv2), ("timer-once", Tv1)] {
        let entry = fencepost_spec::scenario::find(name).expect("a scenario of the catalogue");
        let set = match rules {
            Tv1 => fencepost_spec::scenario::RuleSet::Tv1,
            Tv2 => fencepost_spec::scenario::RuleSet::Tv2,
        };
        let world = World::new(entry.scenario(set), entry.rules(set));
        let native = super::search::search(&(&world).into());
        let theirs = world.checker().spawn_bfs().join();
        assert_eq!(
            native.distinct,
            theirs.unique_state_count() as u64,
            "{name}"
        );
        assert_eq!(native.generated, theirs.state_count() as u64, "{name}");
    }
}
