//! Compares the list of our broker's differences and limits with the manual, with `check --rules fencepost` and with the broker.

use std::collections::BTreeSet;

use fencepost_broker::test_support::{self, Client, requests};
use fencepost_conformance::suite::wire::{ErrorCode, GroupMember, TopicPartition, TxnOffsetCommit};
use fencepost_model::args::RulesArg;
use fencepost_model::defects::KNOWN;
use fencepost_model::model::{SCENARIOS, Target};
use fencepost_spec::scenario::Profile;
use fencepost_spec_models::scenarios::fencepost::DIFFERENCES;
use fencepost_spec_models::scenarios::limits::{LIMITS, Limit};
use fencepost_storage::{Fsync, Options, SimDisk};
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::serve::Serve;

use crate::support::{code, fencepost, json, root, stderr};
use crate::txn::fixture::Fixture;

const ID: &str = "shop";

fn findings() -> String {
    std::fs::read_to_string(root().join("conformance/findings.md")).unwrap()
}

/// `findings::on_fencepost` checks the same entries against the experiments.
#[test]
fn the_manual_has_the_entries_that_follow_from_the_list() {
    let page = findings();
    let mut unmentioned = BTreeSet::from_iter(DIFFERENCES.iter().flat_map(|it| it.findings));
    for line in page.lines() {
        let Some((evidence, entry)) = line.split_once(" Fencepost: ") else {
            continue;
        };
        let finding = evidence.split(['=', '`']).nth(2).expect(line);
        let difference = DIFFERENCES.iter().find(|it| it.findings.contains(&finding));
        let expected = match difference {
            None => "as Kafka.",
            // The transaction has timed out, so only the error can differ.
            Some(_) if finding == "late_commit" => "TRANSACTION_ABORTABLE.",
            Some(_) => "unaffected.",
        };
        assert!(entry.starts_with(expected), "{finding}: {entry}");
        unmentioned.retain(|it| **it != finding);
    }
    assert!(unmentioned.is_empty(), "{unmentioned:?}");
    let page = std::fs::read_to_string(root().join("docs/results/kafka-violations.md")).unwrap();
    for limit in LIMITS {
        let row = format!("| {} | {} | {} |", limit.name, limit.cause, limit.scenario);
        assert!(page.replace('`', "").contains(&row), "{row}");
    }
}

/// The catalogue's claim, which `check` prints, and the developers' page.
#[test]
#[ignore = "long"]
fn our_rules_have_a_defect_of_kafka_only_if_the_catalogue_says_so() {
    let _cores = cpu::reserve(1);
    let page = findings();
    let mut wrong = Vec::new();
    for summary in KNOWN.iter() {
        let defect = summary.first_result();
        let rules = format!("fencepost-{}", defect.rules).replace("-tv2", "");
        let violation = format!("{} is violated", defect.property.name());
        let condition = defect.condition_on_fencepost.or(defect.condition);
        let condition = condition.unwrap_or(&violation);
        let output = fencepost(&["find", condition, defect.scenario, "--rules", &rules]);
        assert!(code(&output) < 2, "{summary}: {}", stderr(&output));
        let occurs = code(&output) == 0;
        if occurs != defect.occurs_on_fencepost {
            wrong.push((summary.name, occurs));
        }
        let section = page.split(&format!("\n### {}. ", defect.number)).nth(1);
        let section = section.and_then(|rest| rest.split("\n##").next());
        if let Some((_, entry)) = section.and_then(|text| text.split_once(" Fencepost: ")) {
            assert_eq!(entry.starts_with("as Kafka"), occurs, "{summary}");
        }
    }
    assert_eq!(wrong, []);
}

#[test]
fn without_verification_both_sides_check_a_commits_member_before_its_epoch() {
    let scenario = "like: zombie-unverified;faults: stranger 1";
    let output = crate::support::fencepost(&["conform", scenario, "--rules", "tv1"]);
    let report = String::from_utf8_lossy(&output.stdout);
    // It exits with 1 all the same, because the arbitrary client causes violations that the scenario does not list.
    assert!(report.contains("under tv1: agrees."), "{report}");
}

/// `check` fails for any other violation of our rules.
#[test]
fn every_known_violation_of_our_rules_has_a_limit() {
    let defaults = SCENARIOS.iter().filter(|it| it.profile == Profile::Default);
    for target in defaults.flat_map(|it| Target::all(it, RulesArg::Fencepost)) {
        for property in target.known_violations() {
            let title = target.title();
            assert!(target.limit(property).is_some(), "{title} {property:?}");
        }
    }
}

#[test]
fn the_model_shows_each_limit() {
    for row in LIMITS {
        let output = fencepost(&["check", row.scenario, "--rules", "fencepost", "--json"]);
        let report = json(&output);
        let violations = report["runs"][0]["violations"].as_array().expect("a list");
        assert!(!violations.is_empty(), "{}", row.name);
        for violation in violations {
            let mut properties = row.violates.iter();
            assert!(properties.any(|it| violation["property"] == it.name()));
            // This scenario changes a rule, so its violations are new.
            if row.limit != Limit::NoFence {
                assert_eq!(violation["limit"], row.name);
            }
        }
    }
}

#[test]
fn the_broker_has_each_limit() {
    let _cores = cpu::reserve(1);
    for row in LIMITS {
        match row.limit {
            Limit::RecreatedTopic => {
                let broker = Serve::start(program(), &[]).unwrap();
                let cluster = Fixture(broker.address());
                recreated_topic(cluster, cluster.topic("orders", 1));
            }
            Limit::NoFsync => {
                assert!(loses_a_write(Fsync::Never) && !loses_a_write(Options::default().fsync))
            }
            // Lockstep runs our own producer, which lacks these defects of the Java producer.
            Limit::SenderRace | Limit::EarlyBump => {}
            Limit::StuckAbort
            | Limit::EarlyAbort
            | Limit::OutdatedRetry
            | Limit::NoRewind
            | Limit::ForgedRequest
            | Limit::NoFence
            | Limit::OffsetRetention => {
                let run = &json(&fencepost(&["conform", row.scenario, "--json"]))["runs"][0];
                assert!(run["divergence"].is_null(), "{run}");
                assert!(run["properties"]["violated"][0].is_string(), "{run}");
            }
        }
    }
}

fn recreated_topic(cluster: Fixture, orders: TopicPartition) {
    let (producer, mut connection) = (cluster.init(ID), cluster.connect());
    let added = connection.add_offsets_to_txn(3, ID, producer, ID);
    assert_eq!(added.unwrap(), ErrorCode::NONE);
    assert_eq!(connection.delete_topic("orders").unwrap(), ErrorCode::NONE);
    cluster.topic("orders", 1);
    let commit = TxnOffsetCommit {
        transactional_id: ID,
        producer,
        group_id: ID,
        member: GroupMember::unknown(),
        partition: orders.clone(),
        offset: 7,
    };
    connection.txn_offset_commit(3, &commit).unwrap();
    cluster.commit(ID, producer);
    let committed = connection.offset_fetch(ID, &orders, true).unwrap();
    assert_eq!(committed.offset, 7, "an offset in an empty topic");
}

/// Only a simulated disk can lose its power.
fn loses_a_write(fsync: Fsync) -> bool {
    (0..10).any(|seed| {
        let options = Options {
            fsync,
            ..Options::default()
        };
        let mut broker = test_support::Fixture::on(SimDisk::new(seed), options, |_| {});
        broker.create_topic("orders", 1);
        broker.succeed(9, &requests::produce_value("orders", 0, "acknowledged"));
        broker.disk.lose_power();
        broker.restart();
        let end = broker.succeed(7, &requests::list_offsets("orders", -1));
        end.topics[0].partitions[0].offset == 0
    })
}
