//! The memory that a broker needs to start follows its state, and not the length of its logs.

use std::fs;

use fencepost_broker::test_support::requests;
use fencepost_tests::serve::restartable;

use crate::txn::fixture::Fixture;

/// Each partition's whole history is in one segment, as in the directories of earlier releases.
const SETTINGS: [&str; 6] = [
    "fsync=never",
    "log.cleaner.enable=false",
    "offsets.topic.num.partitions=2",
    "offsets.topic.segment.bytes=104857600",
    "transaction.state.log.num.partitions=2",
    "transaction.state.log.segment.bytes=104857600",
];

/// `write` updates the state of one name. Long names make a long log from few requests.
fn check(write: impl Fn(Fixture, &str)) {
    let mut broker = restartable(&SETTINGS.map(|setting| ["--set", setting]).concat());
    let cluster = Fixture(broker.address());
    cluster.topic("t", 1);
    let peaks_kib = [300, 2700].map(|writes| {
        for number in 0..writes {
            write(cluster, &format!("{}{}", number % 20, "x".repeat(30_000)));
        }
        broker.stop().unwrap();
        broker.restart().unwrap();
        let status = fs::read_to_string(format!("/proc/{}/status", broker.process_id())).unwrap();
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "VmHWM:");
        words.nth(1).unwrap().parse::<u64>().unwrap()
    });
    println!("{peaks_kib:?} KiB");
    assert!(2 * peaks_kib[1] < 3 * peaks_kib[0], "{peaks_kib:?} KiB");
}

#[test]
fn ten_times_the_transaction_log_needs_little_more_memory() {
    check(|cluster, id| drop(cluster.send(4, &requests::init_producer(id))));
}

#[test]
fn ten_times_the_offsets_log_needs_little_more_memory() {
    check(|cluster, group| drop(cluster.send(8, &requests::commit_offset(group, "t", 0))));
}
