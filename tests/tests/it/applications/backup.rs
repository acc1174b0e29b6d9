//! Java's exactly-once copier runs on two shards while they are backed up.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use fencepost_conformance::suite::wire::{Endpoint, IsolationLevel, TopicPartition};
use fencepost_tests::cluster::Cluster;
use fencepost_tests::cpu;
use fencepost_tests::setup::{install, java, skip};
use tempfile::TempDir;

use super::process::Process;
use super::topic::{PARTITIONS, Topic};
use crate::backup::{back_up, committed, group_offset, start_restored};
use crate::cluster::support::SLOW_ELECTIONS;
use crate::txn::fixture::{Fixture, eventually};

fn partitions(topic: &str) -> impl Iterator<Item = TopicPartition> {
    (0..PARTITIONS as i32).map(move |index| TopicPartition::new(topic, index))
}

fn restores_exactly_once(version: &str) {
    if let Err(missing) = install("copier-java") {
        return skip("a backup of a running copier", &missing.0);
    }
    let _cores = cpu::reserve(1);
    let mut cluster = Cluster::new(
        2,
        &[
            version,
            SLOW_ELECTIONS,
            "group.initial.rebalance.delay.ms=0",
        ],
    );
    cluster.found_shards(&[&[1], &[2]]);
    let original = Fixture(cluster.addresses(1).client);
    let [input, output] =
        ["input", "output"].map(|name| Topic::create(Endpoint::from(original.0), name));
    let (directory, mut command) = (TempDir::new().unwrap(), java("copier-java", "Copier"));
    command.env("KAFKA_BOOTSTRAP_SERVERS", cluster.bootstrap());
    let mut copier = Process::start(command, directory.path(), "copier");
    let is_done = AtomicBool::new(false);
    let backups = thread::scope(|scope| {
        scope.spawn(|| {
            for round in (0..20_000).take_while(|_| !is_done.load(Ordering::Relaxed)) {
                input.produce(&Vec::from_iter(
                    (0..PARTITIONS).map(|index| format!("{round}-{index}")),
                ));
                thread::sleep(Duration::from_millis(5));
            }
        });
        eventually(|| {
            (output
                .end_offsets(IsolationLevel::ReadCommitted)
                .iter()
                .sum::<i64>()
                > 100)
                .then_some(())
        });
        let backups = ["a", "b", "c"].map(|name| {
            let acknowledged: i64 = partitions("input")
                .map(|at| group_offset(original, "copier", &at, false).max(0))
                .sum();
            let backup = directory.path().join(name);
            back_up(original.0, &backup);
            (backup, acknowledged as usize)
        });
        is_done.store(true, Ordering::Relaxed);
        backups
    });
    assert_eq!(copier.exit_status(), None);
    let log = std::fs::read_to_string(directory.path().join("copier.err")).unwrap();
    assert!(!log.contains("Exception"), "{log}");

    // The original keeps running, as in a drill.
    for (backup, acknowledged) in backups {
        let brokers = start_restored(&backup, &[]);
        let restored = Fixture(brokers[0].address());
        let consumed = partitions("input").flat_map(|at| {
            let offset = group_offset(restored, "copier", &at, true).max(0) as usize;
            committed(restored, &at)[..offset].to_vec()
        });
        let mut copied =
            Vec::from_iter(partitions("output").flat_map(|at| committed(restored, &at)));
        copied.sort();
        assert_eq!(copied, Vec::from_iter(BTreeSet::from_iter(consumed)));
        assert!(copied.len() >= acknowledged.max(1));
    }
    cluster.admin(&["status", "--wait", "60s"]).unwrap();
}

#[test]
fn offsets_agree_with_the_output_under_tv1() {
    restores_exactly_once("transaction.version=1");
}

#[test]
fn offsets_agree_with_the_output_under_tv2() {
    restores_exactly_once("transaction.version=2");
}
