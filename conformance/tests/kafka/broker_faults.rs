//! Tests that need control of the Kafka process: the tour with replication blocked, cases with a paused leader or a restart,
//! and random walks.

use std::time::Duration;

use crate::cases;
use crate::cluster::{Permit, started};
use crate::report::settled;
use fencepost_conformance::suite::{
    Configuration, Level, ManagedBroker, Options, Report, Verdict, Walks, run_fencepost_only_cases,
};

fn judge(configuration: Configuration, transaction_version: i16) -> Option<ManagedBroker> {
    started(ManagedBroker::start(configuration, transaction_version))
}

/// Runs the selected cases, none of which may fail or be inconclusive.
fn all_pass(judge: &ManagedBroker, options: Options) -> Report {
    let options = Options {
        judge: Some(judge.clone()),
        ..options
    };
    cases::all_pass(judge.bootstrap(), &options)
}

fn chosen(level: Level, globs: &[&str]) -> Options {
    Options {
        globs: globs.iter().map(|it| (*it).to_owned()).collect(),
        level: Some(level),
        ..Options::default()
    }
}

/// Cells that need blocked replication, a fencing marker or a second broker. The rest of the tour is in the full level, which
/// `cases` runs.
fn held_tour(transaction_version: i16) {
    let _permit = Permit::wait();
    let Some(judge) = judge(Configuration::ReplicatedLog, transaction_version) else {
        return;
    };
    let fault = all_pass(&judge, chosen(Level::Fault, &["tour"]));
    assert_eq!(fault.skipped, 0, "{}", fault.summary());
    let elsewhere = all_pass(&judge, chosen(Level::Full, &["tour/*/not_leading/*"]));
    assert_eq!(elsewhere.skipped, 0, "{}", elsewhere.summary());
}

#[test]
fn tour_with_replication_blocked_at_transaction_version_2() {
    held_tour(2);
}

#[test]
fn tour_with_replication_blocked_at_transaction_version_1() {
    held_tour(1);
}

fn a_leader_is_halted(transaction_version: i16) {
    let _permit = Permit::wait();
    let Some(judge) = judge(Configuration::TwoBrokers, transaction_version) else {
        return;
    };
    let ids = ["end/32", "end/33", "end/34", "end/35"];
    let report = all_pass(&judge, chosen(Level::Fault, &ids));
    assert_eq!(report.passed, 4, "{}", report.summary());
}

#[test]
fn end_txn_with_a_paused_leader_at_transaction_version_2() {
    a_leader_is_halted(2);
}

#[test]
fn end_txn_with_a_paused_leader_at_transaction_version_1() {
    a_leader_is_halted(1);
}

fn walks_then_restarts(transaction_version: i16) {
    let _permit = Permit::wait();
    let Some(judge) = judge(Configuration::OneNode, transaction_version) else {
        return;
    };
    let walks = Walks {
        steps: 2_000,
        ..Walks::default()
    };
    let walked = all_pass(
        &judge,
        Options {
            walks,
            ..Options::default()
        },
    );
    assert!(walked.steps >= 2_000, "{}", walked.summary());
    let ids = ["parts/24", "end/36", "init/23", "visible/11", "seq/15"];
    let restarted = all_pass(&judge, chosen(Level::Fault, &ids));
    assert_eq!(restarted.passed, 5, "{}", restarted.summary());
}

#[test]
fn walks_then_restarts_at_transaction_version_2() {
    walks_then_restarts(2);
}

#[test]
fn walks_then_restarts_at_transaction_version_1() {
    walks_then_restarts(1);
}

/// The Fencepost-specific cases that run on any broker: multi-member groups, limits, malformed batches and consumer groups.
const ASKED_OF_KAFKA_TOO: [&str; 55] = [
    "load/03",
    "load/04",
    "size/01",
    "size/02",
    "size/03",
    "size/04",
    "size/05",
    "size/06",
    "size/08",
    "group/01",
    "group/03",
    "party/01",
    "party/02",
    "party/03",
    "party/09",
    "party/10",
    "party/13",
    "party/14",
    "party/15",
    "epochs/07",
    "rights/02",
    "rights/03",
    "consumer/01",
    "consumer/02",
    "consumer/03",
    "consumer/04",
    "consumer/05",
    "consumer/06",
    "consumer/07",
    "consumer/08",
    "consumer/09",
    "consumer/10",
    "consumer/11",
    "consumer/12",
    "consumer/13",
    "consumer/20",
    "consumer/21",
    "consumer/22",
    "consumer/23",
    "consumer/24",
    "consumer/25",
    "consumer/26",
    "consumer/27",
    "consumer/30",
    "consumer/31",
    "consumer/32",
    "consumer/33",
    "consumer/34",
    "consumer/40",
    "consumer/41",
    "consumer/42",
    "consumer/43",
    "consumer/44",
    "consumer/45",
    "consumer/46",
];

#[test]
fn fencepost_specific_cases_pass_on_kafka() {
    let _permit = Permit::wait();
    let Some(judge) = judge(Configuration::OneNode, 2) else {
        return;
    };
    let report = settled(run_fencepost_only_cases(&judge).expect("a broker"));
    let passed = report
        .cases
        .iter()
        .filter(|case| case.verdict == Verdict::Pass);
    let passed: Vec<&str> = passed.map(|case| case.id.as_str()).collect();
    // The others need fault injection that only our broker supports.
    assert_eq!(passed, ASKED_OF_KAFKA_TOO, "{}", report.summary());
}

#[test]
#[ignore = "ten minutes: 1,000 exchanges for each of FENCEPOST_SCALE (100)"]
fn long_random_walks_pass() {
    let scale = std::env::var("FENCEPOST_SCALE").map_or(100, |it| it.parse().expect("a number"));
    let steps = 1_000 * scale;
    let _permit = Permit::wait();
    let Some(judge) = judge(Configuration::OneNode, 2) else {
        return;
    };
    let walks = Walks {
        steps,
        seed: 10_000,
        parallel: 4,
    };
    let report = all_pass(
        &judge,
        Options {
            walks,
            total_limit: Duration::from_secs(900),
            ..Options::default()
        },
    );
    assert!(report.steps >= steps, "{}", report.summary());
}
