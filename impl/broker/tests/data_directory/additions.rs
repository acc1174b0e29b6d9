//! An open transaction whose last partitions are logged as additions, as since format 4.

use std::path::PathBuf;
use std::sync::Arc;

use fencepost_broker::test_support::Client;
use fencepost_broker::test_support::requests::*;
use fencepost_storage::{Options, RealDisk, SimDisk};

use super::{broker, copy, sample, written};

/// Enough for a large record.
const AT_ONCE: i32 = 250;
const PARTITIONS: i32 = AT_ONCE + 3;

fn path() -> PathBuf {
    sample(4).with_file_name("format-4-additions")
}

#[test]
#[ignore = "rewrites the sample"]
fn write_sample() {
    let disk = SimDisk::new(1);
    let small = Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    };
    let mut broker = broker::open(Arc::new(disk.clone()), small, 1);
    broker.create_topic("wide", PARTITIONS);
    let producer = broker.succeed(4, &init_producer("large")).producer_id;
    let mut first = add_partition("large", producer, "wide", 0);
    first.v3_and_below_topics[0].partitions = (0..AT_ONCE).collect();
    broker.succeed(3, &first);
    for partition in AT_ONCE..PARTITIONS {
        broker.succeed(3, &add_partition("large", producer, "wide", partition));
    }
    written::save(&disk, &path());
}

#[test]
fn the_transaction_keeps_every_partition() {
    let dir = tempfile::tempdir().unwrap();
    copy(&path(), dir.path());
    let disk = RealDisk::new(dir.path()).unwrap();
    let mut broker = broker::open(Arc::new(disk), Options::default(), 1);
    let described = broker.succeed(0, &describe_transaction("large"));
    let partitions = &described.transaction_states[0].topics[0].partitions;
    assert_eq!(*partitions, Vec::from_iter(0..PARTITIONS));
}
