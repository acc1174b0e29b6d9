//! Every release opens a stored sample of each data format without losing anything.

mod additions;
mod broker;
mod found;
mod metadata;
mod replica;
mod shards;
mod two_shards;
mod voter;
mod written;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencepost_storage::{Options, RealDisk};

/// The path of a format's sample.
fn sample(version: u32) -> PathBuf {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/data_directories");
    tests.join(format!("format-{version}"))
}

/// Only for a format that no release has written yet: `cargo test -p fencepost-broker --test data_directory -- --ignored`
#[test]
#[ignore = "rewrites the sample of the current format"]
fn write_sample() {
    let to = sample(4);
    if to.exists() {
        fs::remove_dir_all(&to).unwrap();
    }
    written::write(&to);
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let to = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), to).unwrap();
        }
    }
}

/// The data that `written.rs` writes, as clients see it.
const FORMAT_1: &str = "\
topic __consumer_offsets f893a2ee-fb32-455e-b1c1-8690ee42c90b cleanup.policy=compact
__consumer_offsets-0 0..0..0, 0 records
__consumer_offsets-1 0..39..40 aborted 1 from 36, 22 records
topic __transaction_state 71bb54d8-d101-45b9-834d-0bff90150280 cleanup.policy=compact
__transaction_state-0 0..3..3, 3 records
__transaction_state-1 0..61..61, 14 records
topic orders e099ec6c-d736-4ca5-85e7-bb0f12278575 max.message.bytes=5000 retention.ms=-1
orders-0 4..26..26 aborted 1 from 24
  4 :payment 2 None by 0/2
  5 commit by 0/3
  6 :payment 3 None by 0/3
  7 commit by 0/4
  8 :payment 4 None by 0/4
  9 commit by 0/5
  10 :payment 5 None by 0/5
  11 commit by 0/6
  12 :payment 6 None by 0/6
  13 commit by 0/7
  14 :payment 7 None by 0/7
  15 commit by 0/8
  16 :payment 8 None by 0/8
  17 commit by 0/9
  18 :payment 9 None by 0/9
  19 commit by 0/10
  20 :payment 10 None by 0/10
  21 commit by 0/11
  22 :payment 11 None by 0/11
  23 commit by 0/12
  24 :refund 0 None by 1/0
  25 abort by 1/1
orders-1 0..7..8 aborted 1000 from 5
  0 a:1 Gzip
  1 b:2 Gzip
  2 a:3 Gzip
  3 :return 0 None by 1000/0
  4 commit by 1000/1
  5 :return 1 None by 1000/1
  6 abort by 1000/2
  7 :shipment 0 None by 1001/0
topic prices 491718de-357e-4da8-8b43-5c8e74616796 cleanup.policy=compact
prices-0 0..1..1
  0 tea:4 None
prices-1 0..0..0
prices-2 0..2..2
  0 milk:1 Gzip
  1 milk:2 Gzip
transaction payments CompleteCommit 0/12 60000 ms
transaction refunds CompleteAbort 1/1 60000 ms
transaction returns CompleteAbort 1000/2 60000 ms
transaction shipping Ongoing 1001/0 60000 ms __consumer_offsets[1] orders[1]
group audit orders-0 300 by hand
group billing orders-0 111 by a transaction";

#[test]
fn format_1_opens_without_data_loss() {
    opens_whole(1, FORMAT_1);
}

#[test]
fn format_2_opens_without_data_loss() {
    opens_whole(2, &since_format_2());
}

#[test]
fn format_3_opens_without_data_loss() {
    opens_whole(3, &since_format_2());
}

#[test]
fn format_4_opens_without_data_loss() {
    opens_whole(4, &since_format_2());
}

fn since_format_2() -> String {
    // The same data, but its internal topics were created with Kafka's configs.
    let offsets = "c90b cleanup.policy=compact";
    let states = "0280 cleanup.policy=compact";
    let strict = "min.insync.replicas=1 unclean.leader.election.enable=false";
    let expected = FORMAT_1
        .replace(offsets, &format!("{offsets} compression.type=producer"))
        .replace(
            states,
            &format!("{states} compression.type=uncompressed {strict}"),
        );
    expected + metadata::EXPECTED
}

fn opens_whole(version: u32, expected: &str) {
    let dir = tempfile::tempdir().unwrap();
    copy(&sample(version), dir.path());
    // The last allocated producer ID.
    let mut producer_id = 1001;
    for start in 0..3 {
        let disk = RealDisk::new(dir.path()).unwrap();
        let mut broker = broker::open(Arc::new(disk), Options::default(), start);
        let problems = broker.node.take_problems();
        assert!(problems.is_empty(), "{problems:?}");
        let found = found::everything(&mut broker).join("\n");
        assert!(found == expected, "start {start} has found\n{found}");
        let new = found::new_producer_id(&mut broker);
        assert!(new > producer_id, "{new} after {producer_id}");
        producer_id = new;
        let marker = dir.path().join("topics/mounted");
        assert!(marker.exists(), "releases before it wrote none");
        if start == 1 {
            // From here on, the segments also hold the data that was only in the journal.
            broker.checkpoint();
        }
    }
}

fn first_line(dir: &Path) -> String {
    let format = fs::read_to_string(dir.join("format")).unwrap();
    format.lines().next().unwrap().to_owned()
}

#[test]
fn the_format_of_this_release_has_a_sample() {
    let dir = tempfile::tempdir().unwrap();
    let disk = RealDisk::new(dir.path()).unwrap();
    drop(broker::open(Arc::new(disk), Options::default(), 1));
    let newest = (1..).take_while(|it| sample(*it).exists()).last();
    assert_eq!(first_line(dir.path()), first_line(&sample(newest.unwrap())));
}
