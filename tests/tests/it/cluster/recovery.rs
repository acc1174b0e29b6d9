//! Moving members, and recovering from the loss of a majority.

use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use fencepost::client::{CallError, Cause};
use fencepost_broker::testing::{self, Producer, TransactionVersion};
use fencepost_conformance::suite::wire::{Connection, ErrorCode, TopicSpec};
use fencepost_tests::cluster::{Cluster, TIMEOUT, eventually, expect};
use fencepost_tests::program::program;

use crate::cluster::support::{
    SLOW_ELECTIONS, TOPIC, begin, commit, committed, followers, http_get, transfer_leader,
};

/// The error code of the response that made a producer's call fail.
fn error_code(error: &testing::Error) -> Option<testing::ErrorCode> {
    match error {
        testing::Error::Refused(code)
        | testing::Error::Producer(
            CallError::Abortable(Cause::Answered { code, .. })
            | CallError::Fatal(Cause::Answered { code, .. }),
        ) => Some(*code),
        _ => None,
    }
}

pub(crate) fn recover(directory: &Path, voters: &str) -> Output {
    let mut command = Command::new(program());
    command
        .args([
            "cluster",
            "recover",
            "--accept-data-loss",
            "--voters",
            voters,
            "--data-dir",
        ])
        .arg(directory);
    command.output().unwrap()
}

fn dry_run(directory: &Path, flags: &[&str]) -> (Option<i32>, serde_json::Value) {
    let mut command = Command::new(program());
    command.args(["cluster", "recover", "--dry-run", "--json", "--data-dir"]);
    let output = command.arg(directory).args(flags).output().unwrap();
    let report = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (output.status.code(), report)
}

fn last_entry(directory: &Path) -> [u64; 2] {
    let (_, report) = dry_run(directory, &[]);
    ["last_term", "last_index"].map(|it| report[it].as_u64().unwrap())
}

/// Stops a follower, runs `meanwhile` on the others, loses them, and recovers the follower.
pub(crate) fn lose_writes(cluster: &mut Cluster, meanwhile: impl FnOnce()) {
    let survivor = followers(cluster, cluster.leader())[0];
    cluster.await_replicas();
    cluster.process(survivor).kill().unwrap();
    meanwhile();
    for node in followers(cluster, survivor) {
        cluster.destroy(node);
    }
    let directory = cluster.process(survivor).data().to_owned();
    let output = recover(&directory, &cluster.member(survivor));
    assert!(output.status.success(), "{output:?}");
    cluster.process(survivor).restart().unwrap();
}

#[test]
fn recoveries_in_quick_succession_have_different_terms() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    cluster.await_replicas();
    let mut terms = Vec::new();
    for node in followers(&cluster, cluster.leader()) {
        cluster.process(node).kill().unwrap();
        let directory = cluster.process(node).data().to_owned();
        assert!(recover(&directory, &cluster.member(node)).status.success());
        terms.push(last_entry(&directory)[0]);
    }
    assert!(terms[0] < terms[1], "{terms:?}");
}

#[test]
fn a_corrupt_batch_is_reported_before_a_recovery() {
    let mut cluster = Cluster::start(1, &[]);
    commit(&cluster, "before");
    let node = cluster.leader();
    cluster.process(node).stop().unwrap();
    let directory = cluster.process(node).data().to_owned();
    let (code, intact) = dry_run(&directory, &["--verify"]);
    assert_eq!(code, Some(0), "{intact}");
    let corrupt_last_batch = |name: &str| {
        let mut topics = intact["topics"].as_array().unwrap().iter();
        let topic = topics.find(|topic| topic["name"] == name).unwrap();
        let mut ends = topic["end_offsets"].as_object().unwrap().iter();
        let (partition, _) = ends.find(|(_, end)| **end != 0).unwrap();
        let id = topic["topic_id"].as_str().unwrap();
        let path = directory.join(format!("topics/{id}-{partition}/{:020}.log", 0));
        let mut bytes = std::fs::read(&path).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        std::fs::write(&path, bytes).unwrap();
        path
    };

    let path = corrupt_last_batch(TOPIC);
    assert_eq!(dry_run(&directory, &[]).0, Some(0));
    let (code, report) = dry_run(&directory, &["--verify"]);
    let expected = serde_json::json!([
        { "topic": TOPIC, "partition": 0, "path": path, "intact_below": 1, "end_offset": 2 }
    ]);
    assert_eq!((code, &report["corrupt_segments"]), (Some(1), &expected));

    corrupt_last_batch("__transaction_state");
    assert_eq!(dry_run(&directory, &[]).0, Some(2));
    let output = recover(&directory, &cluster.member(node));
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{error}");
    assert!(error.contains("__transaction_state-"), "{error}");
}

/// Each producer is in another state in the recovered log, and has gone on since. None may commit what the log has of it.
#[test]
fn recovery_fences_every_producer() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    let connect = |(version, id): (TransactionVersion, String)| {
        Producer::connect(cluster.leader_address(), version, &id).unwrap()
    };
    let versions = [TransactionVersion::V1, TransactionVersion::V2];
    let mut producers = ["idle", "continued", "aborted"]
        .map(|name| versions.map(|it| connect((it, format!("{name}-{it:?}")))));
    let write = |producer: &mut Producer, value| {
        producer.begin().unwrap();
        producer.send(TOPIC, 0, value).unwrap();
    };
    let [idle, continued, aborted] = &mut producers;
    continued
        .iter_mut()
        .chain(&mut *aborted)
        .for_each(|it| write(it, "first"));
    lose_writes(&mut cluster, || {
        aborted.iter_mut().for_each(|it| it.abort().unwrap());
        idle.iter_mut()
            .chain(aborted)
            .for_each(|it| write(it, "lost"));
        continued
            .iter_mut()
            .for_each(|it| it.send(TOPIC, 0, "lost").unwrap());
    });
    commit(&cluster, "after");
    for producer in producers.iter_mut().flatten() {
        let mut other =
            Producer::connect(cluster.leader_address(), TransactionVersion::V2, "other").unwrap();
        producer.take_connection(&mut other);
        let error = producer.commit().unwrap_err();
        assert_eq!(
            error_code(&error),
            Some(testing::ErrorCode::InvalidProducerIdMapping),
            "{error}"
        );
    }
    assert_eq!(committed(&cluster), ["before", "after"]);

    // Only the first leader fences.
    let mut producer = begin(cluster.leader_address(), "last").unwrap();
    let survivor = cluster.leader();
    cluster.process(survivor).kill().unwrap();
    cluster.process(survivor).restart().unwrap();
    let mut other = eventually(|| {
        Ok(Producer::connect(
            cluster.leader_address(),
            TransactionVersion::V2,
            "other",
        )?)
    });
    producer.take_connection(&mut other);
    producer.commit().unwrap();
}

#[test]
fn a_recovered_member_rejects_writes_that_need_two_replicas() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let mut topic = TopicSpec::one_partition("safe");
    topic.configs = vec![("min.insync.replicas".to_owned(), "2".to_owned())];
    let created = eventually(|| {
        Ok(Connection::open(cluster.leader_address(), TIMEOUT)?.create_topic(&topic)?)
    });
    assert_eq!(created, ErrorCode::NONE);
    lose_writes(&mut cluster, || {});
    let mut producer = eventually(|| begin(cluster.leader_address(), "value"));
    producer.set_patience(Duration::from_secs(1));
    let error = producer.send("safe", 0, "value").unwrap_err();
    assert_eq!(
        error_code(&error),
        Some(testing::ErrorCode::NotEnoughReplicas),
        "{error}"
    );
    let status = cluster.admin(&["status"]).unwrap().to_string();
    assert!(
        status.contains("min.insync.replicas needs more"),
        "{status}"
    );
    eventually(|| {
        let page = http_get(&cluster, cluster.leader(), "/metrics")?;
        expect(
            page.contains("fencepost_writes_rejected{reason=\"min_insync_replicas\"} 1"),
            true,
        )
    });
}

#[test]
fn a_member_that_has_moved_can_lead_after_a_restart() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    let moved = followers(&cluster, cluster.leader())[0];
    cluster.process(moved).kill().unwrap();
    cluster.move_peer_address(moved);
    cluster.process(moved).restart().unwrap();
    cluster.add(moved);
    cluster.process(moved).kill().unwrap();
    cluster.process(moved).restart().unwrap();
    cluster.await_replicas();
    transfer_leader(&cluster, moved);
    commit(&cluster, "after");
    assert_eq!(committed(&cluster), ["before", "after"]);
}

#[test]
fn the_last_member_is_recovered_at_a_new_address_and_the_old_ones_stay_out() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    let survivor = cluster.leader();
    let others = followers(&cluster, survivor);
    let directory = cluster.process(survivor).data().to_owned();
    assert_eq!(
        recover(&directory, &cluster.member(survivor)).status.code(),
        Some(2),
        "the member runs"
    );

    cluster.await_replicas();
    cluster.process(survivor).kill().unwrap();
    commit(&cluster, "lost");
    others
        .iter()
        .for_each(|it| cluster.process(*it).kill().unwrap());

    let last_entries =
        [survivor, others[0], others[1]].map(|it| last_entry(cluster.process(it).data()));
    assert!(
        last_entries[0] < last_entries[1].min(last_entries[2]),
        "{last_entries:?}"
    );

    cluster.move_peer_address(survivor);
    assert_eq!(
        recover(&directory, &cluster.member(others[0]))
            .status
            .code(),
        Some(2),
        "another node's ID"
    );
    let output = recover(&directory, &cluster.member(survivor));
    assert!(output.status.success(), "{output:?}");
    cluster.process(survivor).restart().unwrap();
    commit(&cluster, "after");

    cluster.process(others[0]).restart().unwrap();
    let error = cluster
        .admin(&["add", &cluster.member(others[0])])
        .unwrap_err();
    assert!(
        error.to_string().contains("a cluster of its own"),
        "{error}"
    );
    for node in &others {
        cluster.join(*node);
        cluster.add(*node);
    }
    cluster.destroy(survivor);
    assert_eq!(committed(&cluster), ["before", "after"]);
}
