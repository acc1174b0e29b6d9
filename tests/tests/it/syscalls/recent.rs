//! Consumers of records that the broker has just written to segments, and sends without reading them.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;

use fencepost::batch::scan;
use fencepost_broker::test_support::requests;
use fencepost_conformance::suite::wire::TopicPartition;
use fencepost_storage::{Disk, RealDisk};
use fencepost_tests::serve::{Serve, restartable};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{FetchRequest, FetchResponse};

use crate::txn::fixture::{Fixture, eventually};

const VALUE_BYTES: usize = 500_000;
/// Far more than the sockets' buffers hold.
const RECORDS: usize = 80;

/// A broker whose partition `t-0` is in a segment, and no longer in memory.
struct Recent {
    broker: Serve,
    client: Fixture,
    segment: PathBuf,
}

impl Recent {
    fn start(broker: Serve, write_first: impl FnOnce(Fixture)) -> Self {
        let client = Fixture(broker.address());
        client.topic("t", 1);
        client.topic("filler", 2);
        write_first(client);
        for number in 0..RECORDS {
            client.send(9, &requests::produce_value("t", 0, &value(number)));
        }
        let mut recent = Self {
            broker,
            client,
            segment: PathBuf::new(),
        };
        // Enough for a checkpoint, and to take the place of `t` in memory.
        for _ in 0..4 * RECORDS {
            client.send(9, &requests::produce_value("filler", 1, &value(0)));
        }
        recent.segment = eventually(|| recent.find_segment());
        recent
    }

    fn find_segment(&self) -> Option<PathBuf> {
        let partitions = fs::read_dir(self.broker.data().join("topics")).unwrap();
        let firsts = partitions.map(|it| it.unwrap().path());
        firsts
            .filter(|it| it.to_string_lossy().ends_with("-0"))
            .map(|it| it.join(format!("{:020}.log", 0)))
            .find(|it| fs::metadata(it).is_ok_and(|it| it.len() > (RECORDS * VALUE_BYTES) as u64))
    }

    fn accessed(&self) -> (i64, i64) {
        let metadata = fs::metadata(&self.segment).unwrap();
        (metadata.atime(), metadata.atime_nsec())
    }

    /// Only an ordinary read changes the segment's access time.
    fn source_since(&self, accessed: (i64, i64)) -> Source {
        if self.accessed() == accessed {
            return Source::Recent;
        }
        Source::Other
    }

    /// Begins a response with all records, lets `interfere` act while the client is not reading, and then reads it.
    fn fetch_slowly(&self, interfere: impl FnOnce(&File)) -> Option<FetchResponse> {
        // Version 11 has no tagged fields, so the records end the response.
        let mut connection = self.client.connect();
        connection.put(11, &fetch(0, i32::MAX)).unwrap();
        std::thread::sleep(std::time::Duration::from_millis(500));
        interfere(&File::options().write(true).open(&self.segment).unwrap());
        connection.take::<FetchRequest>(11).ok()
    }
}

fn value(number: usize) -> String {
    format!("{number:9} ").repeat(VALUE_BYTES / 10)
}

fn fetch(offset: usize, max_bytes: i32) -> FetchRequest {
    let mut request = requests::fetch("t", 0..1, offset as i64).with_max_bytes(max_bytes);
    request.topics[0].partitions[0].partition_max_bytes = max_bytes;
    request
}

/// The values of a response, all of whose bytes must be valid batches.
fn values(response: &FetchResponse) -> Vec<String> {
    let partition = &response.responses[0].partitions[0];
    let bytes = partition.records.clone().unwrap_or_default();
    let found = scan(bytes.clone());
    assert_eq!((partition.error_code, found.valid_bytes), (0, bytes.len()));
    let records = found.batches.iter().flat_map(|it| it.records().unwrap());
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    records.map(|it| text(it.unwrap().value.unwrap())).collect()
}

/// The number of records in a response, which must be those that were written, beginning with record `first`.
fn count_from(first: usize, response: &FetchResponse) -> usize {
    let received = values(response);
    let count = received.len();
    assert!(received.into_iter().eq((first..first + count).map(value)));
    count
}

/// Whether a broker treated a test's batches as recent.
#[derive(PartialEq)]
enum Source {
    Recent,
    /// It read them, or returned only some of them.
    Other,
}

/// Runs `test` on new brokers until it meets recent batches. On a busy machine, their checkpoint may be unfinished, they may be
/// older than 30 seconds, or their write may have made the kernel load the file system's metadata.
fn until_recent(test: impl Fn(Serve) -> Source) {
    for _ in 0..5 {
        let broker = restartable(&["--set", "fsync=never"]);
        if RealDisk::read_only(broker.data()).watch("format").is_none() {
            let line = "SKIPPED: recent batches need TMPDIR on ext4 or XFS, without noatime";
            writeln!(io::stderr(), "{line}").unwrap();
            return;
        }
        if test(broker) == Source::Recent {
            return;
        }
    }
    panic!("no broker sent the batches as recent ones");
}

#[test]
fn recent_records_and_their_aborted_transactions_arrive_without_an_ordinary_read() {
    until_recent(|broker| {
        let mut producers = Vec::new();
        let recent = Recent::start(broker, |client| {
            let at = TopicPartition::new("t", 0);
            // The records of b come first, although a has the lower producer ID and the earlier marker.
            client.init("a");
            producers.extend(["b", "a"].map(|id| client.begin(id, &at).id));
            // Each new producer aborts the open transaction.
            client.init("a");
            client.init("b");
            assert_eq!(client.markers(&at), [false, false]);
        });
        let accessed = recent.accessed();
        for version in [4, 11, 12] {
            for (first, count) in [(0, 1), (3, 2), (0, RECORDS)] {
                let request = fetch(4 + first, (count * (VALUE_BYTES + 1_000)) as i32);
                if count_from(first, &recent.client.send(version, &request)) != count {
                    return Source::Other;
                }
            }
        }
        // The first limit takes only the small batches, which the broker copies.
        for max_bytes in [10_000, 1 << 20] {
            let request = fetch(0, max_bytes).with_isolation_level(1);
            let response = recent.client.send(12, &request);
            let aborted = &response.responses[0].partitions[0].aborted_transactions;
            let aborted = aborted.iter().flatten().map(|it| it.producer_id.0);
            assert_eq!(Vec::from_iter(aborted), producers, "in order of appearance");
        }
        recent.source_since(accessed)
    });
}

#[test]
fn a_response_is_completed_after_a_harmless_change_to_its_file() {
    until_recent(|broker| {
        let recent = Recent::start(broker, |_| {});
        let accessed = recent.accessed();
        // The first byte of offset 0 is zero already.
        let response = recent.fetch_slowly(|file| file.write_all_at(&[0], 0).unwrap());
        if count_from(0, &response.unwrap()) != RECORDS {
            return Source::Other;
        }
        recent.source_since(accessed)
    });
}

#[test]
fn a_batch_that_is_corrupted_during_a_response_is_not_served() {
    until_recent(|broker| {
        let recent = Recent::start(broker, |_| {});
        let response = recent.fetch_slowly(|file| {
            let end = file.metadata().unwrap().len();
            file.write_all_at(b"x", end - 100).unwrap();
        });
        // A response that is complete all the same has copies from before the corruption, or ends before the last batch.
        if let Some(response) = response {
            count_from(0, &response);
            return Source::Other;
        }
        let again = recent.client.send(11, &fetch(RECORDS - 1, i32::MAX));
        let error = again.responses[0].partitions[0].error_code;
        assert_eq!(error, ResponseError::CorruptMessage.code());
        Source::Recent
    });
}
