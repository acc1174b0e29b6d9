//! Runs the experiments on Fencepost. Each outcome ends the
//! experiment's line on the page. Fencepost's design requires these changes to the experiments:
//!
//! | Experiments | On Fencepost |
//! |---|---|
//! | `stale_verification`, `stale_rejection`, `failed_completion` | The leader is cut off from its followers, and still receives the client's request. If it rejects that retriably or disconnects, the client retries at the new leader |
//! | `unreplicated_commit`, `unreplicated_begin` | The record reaches no follower, because one that reaches a follower is committed. One election truncates it |
//! | `compacted_marker`, `compacted_tombstone` | One voter lags during the compaction, and then receives the leadership. It catches up from the uncompacted journal; one that is further behind would get a snapshot (`fencepost check cluster-snapshot`) |
//! | `unclean_election` | One voter lags, and the leader stops. The voter that has the marker wins the election |
//! | `duplicate_marker` | The experiment does not wait for the second marker, because a shard discards a message that others have overtaken |
//! | `s7_timeout`, `s7_rotation` | A TV2 commit after the timeout gets TRANSACTION_ABORTABLE |
//! | `s7_expiry` | The producer of the expired ID continues |
//! | `leaderless` | The transaction completes only when the partition has a leader again |

use super::client::Client;
use super::exemptions::EXEMPTIONS;
use super::experiment::Experiment;
use super::testbed::Testbed;
use super::{GROUPS, Group, PAGE, selected};

/// These delay messages between brokers, or stop one.
const NEED_A_CLUSTER: [&str; 12] = [
    "leaderless",
    "stale_verification",
    "stale_rejection",
    "failed_completion",
    "mixed_versions",
    "duplicate_marker",
    "expired_batch",
    "compacted_marker",
    "compacted_tombstone",
    "unclean_election",
    "unreplicated_commit",
    "unreplicated_begin",
];

/// They need about 32,765 epoch bumps.
const SLOW: [&str; 2] = ["retried_last_bump", "retried_rotation"];
/// It only shows that Kafka lacks a feature, and has no cell.
const KAFKA_ONLY: &str = "two_phase_takeover";

const UPDATE: &str = "FENCEPOST_UPDATE_DOCS";

#[test]
fn the_fencepost_column_is_current() {
    check_on_one_node(|name| {
        !NEED_A_CLUSTER.contains(&name) && !SLOW.contains(&name) && name != KAFKA_ONLY
    });
}

#[test]
#[ignore = "slow: .ci/nightly findings"]
fn the_slow_cells_are_current() {
    check_on_one_node(|name| SLOW.contains(&name) && selected().contains(&name));
}

fn check_on_one_node(is_due: impl Fn(&'static str) -> bool) {
    let experiments = GROUPS.iter().flat_map(Group::experiments);
    let experiments = Vec::from_iter(experiments.filter(|experiment| is_due(experiment.name)));
    check_cells(&experiments, || Testbed::on_fencepost(&[], false));
}

#[test]
#[ignore = "waits for elections: .ci/nightly findings"]
fn the_cells_that_need_a_cluster_are_current() {
    let selected = selected();
    let is_due = |name| NEED_A_CLUSTER.contains(&name) && selected.contains(&name);
    for group in &GROUPS {
        let experiments = Vec::from_iter(
            group
                .experiments()
                .filter(|experiment| is_due(experiment.name)),
        );
        check_cells(&experiments, || {
            Testbed::on_fencepost(group.properties, true)
        });
    }
}

/// `s7_operator_marker` is omitted: a single node verifies at once, and shards have no verification guard to clear.
#[test]
#[ignore = "nightly, like the same experiments on Kafka: .ci/nightly findings"]
fn the_errors_that_s7_allows_are_as_on_kafka() {
    let selected = selected();
    let is_due = |name| name != "s7_operator_marker" && selected.contains(&name);
    for version in [1, 2] {
        for (name, check) in EXEMPTIONS.iter().filter(|(name, _)| is_due(*name)) {
            println!("\n{name}, transaction.version {version}");
            let testbed = Testbed::on_fencepost(&[], false);
            testbed.set_transaction_version(version);
            check(Client::new(&testbed, version == 2));
        }
    }
}

fn check_cells(experiments: &[&Experiment], start: impl FnOnce() -> Testbed) {
    if experiments.is_empty() {
        return;
    }
    let testbed = start();
    let cells = Vec::from_iter(experiments.iter().map(|it| outcome(it, &testbed)));
    let page = std::fs::read_to_string(PAGE).unwrap();
    let mut current = page.clone();
    for (experiment, cell) in experiments.iter().zip(cells) {
        let name = format!("`FINDING={}`", experiment.name);
        let line = page.lines().find(|line| line.contains(&name)).expect(&name);
        let (evidence, _) = line.split_once(" Fencepost: ").expect(&name);
        current = current.replace(line, &format!("{evidence} Fencepost: {cell}."));
    }
    if std::env::var_os(UPDATE).is_some() {
        return std::fs::write(PAGE, current).unwrap();
    }
    for (documented, current) in page.lines().zip(current.lines()) {
        assert_eq!(documented, current, "{UPDATE}=1 regenerates the outcomes");
    }
}

fn outcome(experiment: &Experiment, testbed: &Testbed) -> String {
    let version = experiment.transaction_version;
    println!("\n{}, transaction.version {version}", experiment.name);
    testbed.set_transaction_version(version);
    let run = |fault| {
        if testbed.is_cluster() {
            testbed.fail_over_to(1);
        }
        (experiment.run)(Client::new(testbed, version == 2), fault)
    };
    assert_eq!(run(false), experiment.without_fault, "the control");
    match run(true) {
        outcome if outcome == experiment.with_fault => "as Kafka".to_owned(),
        outcome if outcome == experiment.without_fault => "unaffected".to_owned(),
        outcome => outcome,
    }
}
