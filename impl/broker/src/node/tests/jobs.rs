//! Reads of segments, which run on another thread while the log may change.

use fencepost::batch::{NewRecord, scan};
use fencepost::types::LeaderEpoch;
use kafka_protocol::protocol::Request;

use super::fetches::{BATCH, batch_counts};
use super::*;

/// Each topic has three records, all evicted from memory.
fn evicted(topics: &[&str]) -> Fixture {
    let mut broker = evicting(Options::default());
    for topic in topics {
        broker.create_topic(topic, 1);
        for value in ["0", "1", "2"] {
            broker.produce(topic, value);
        }
    }
    broker.checkpoint();
    broker
}

/// A change to the log during a read.
type Change = fn(&mut Fixture);

fn nothing(_: &mut Fixture) {}

fn delete_below_2(broker: &mut Fixture) {
    broker.succeed(2, &delete_records("t", 2));
    broker.checkpoint();
}

fn delete(broker: &mut Fixture) {
    broker.succeed(5, &delete_topic("t"));
    broker.checkpoint();
}

fn recreate(broker: &mut Fixture) {
    broker.succeed(5, &delete_topic("t"));
    broker.create_topic("t", 1);
    broker.produce("t", "new 0");
    broker.produce("t", "new 1");
    broker.checkpoint();
}

/// The response to a request that needs one segment read. The change happens either before or after that read.
fn race<R: Request>(
    mut broker: Fixture,
    (version, request): (i16, &R),
    change: Change,
    is_read_first: bool,
) -> R::Response {
    broker.holds_jobs = true;
    let connection = broker.send(version, request);
    assert!(broker.receive::<R>(version, connection).is_none());
    let [job] = <[_; 1]>::try_from(broker.node.take_jobs()).ok().unwrap();
    broker.holds_jobs = false;
    if !is_read_first {
        change(&mut broker);
    }
    let done = job.run();
    if is_read_first {
        change(&mut broker);
    }
    broker.step(Event::Done(done));
    broker.receive::<R>(version, connection).unwrap()
}

/// The error and the values of a fetch from offset 1.
fn race_fetch(
    broker: Fixture,
    change: Change,
    is_read_first: bool,
) -> (Option<ResponseError>, String) {
    // More than the log holds: a lagging consumer still gets the available records.
    let request = fetch("t", 0..1, 1)
        .with_min_bytes(1 << 19)
        .with_max_wait_ms(60_000);
    let response = race(broker, (12, &request), change, is_read_first);
    let records = response.responses[0].partitions[0].records.clone();
    let mut values = Vec::new();
    for batch in scan(records.unwrap_or_default()).batches {
        let records = batch.records().unwrap();
        values.extend(records.map(|record| record.unwrap().value.unwrap().to_vec()));
    }
    (
        first_error(&response),
        String::from_utf8(values.join(&b',')).unwrap(),
    )
}

#[test]
fn fetch_never_returns_records_deleted_during_the_read() {
    let cases: [(Change, _, _); 4] = [
        (nothing, None, "1,2"),
        (delete_below_2, Some(OffsetOutOfRange), ""),
        (delete, Some(UnknownTopicOrPartition), ""),
        // The offset was meant for the old log, but is also valid in the new one.
        (recreate, None, "new 1"),
    ];
    for ((change, error, values), is_read_first) in itertools::iproduct!(cases, [true, false]) {
        let fetched = race_fetch(evicted(&["t"]), change, is_read_first);
        assert_eq!(fetched, (error, values.to_owned()));
    }
}

#[test]
fn a_lagging_consumers_next_batch_is_read_ahead() {
    for (offset, max_bytes, planned) in [(0, BATCH, 1), (2, BATCH, 0), (0, BATCH - 1, 0)] {
        let mut broker = evicted(&["t"]);
        broker.holds_jobs = true;
        broker.send(
            12,
            &fetch("t", 0..1, offset).with_max_bytes(max_bytes as i32),
        );
        let [job] = <[_; 1]>::try_from(broker.node.take_jobs()).ok().unwrap();
        assert_eq!(job.run_and_plan().1.len(), planned, "from {offset}");
    }
}

#[test]
fn fetch_returns_one_batch_when_response_memory_is_exhausted() {
    let mut broker = evicted(&["t"]);
    broker.node.limit_fetches(0);
    assert_eq!(race_fetch(broker, nothing, true), (None, "1".to_owned()));
}

#[test]
fn list_offsets_sees_deletions_during_the_read() {
    let cases: [(Change, _, _); 4] = [
        (nothing, None, 0),
        (delete_below_2, None, 2),
        (delete, Some(UnknownTopicOrPartition), -1),
        (recreate, Some(UnknownTopicOrPartition), -1),
    ];
    let request = list_offsets("t", 0);
    for ((change, error, offset), is_read_first) in itertools::iproduct!(cases, [true, false]) {
        let response = race(evicted(&["t"]), (7, &request), change, is_read_first);
        assert_eq!(first_error(&response), error);
        assert_eq!(response.topics[0].partitions[0].offset, offset);
    }
}

#[test]
fn one_job_reads_the_partitions_that_fit_in_the_response() {
    let topics = ["t", "u", "v"];
    let mut broker = evicted(&topics);
    broker.holds_jobs = true;
    for (partition_limit, response_limit, batches, jobs) in [
        (3 * BATCH, 9 * BATCH, [3, 3, 3], 1),
        (2 * BATCH, 9 * BATCH, [2, 2, 2], 1),
        (3 * BATCH, 7 * BATCH, [3, 3, 1], 2),
        (9 * BATCH, 9 * BATCH, [3, 3, 3], 3),
        (3 * BATCH, 3 * BATCH, [3, 0, 0], 1),
        // A batch may exceed its limit, so a job that read on could hold any amount of memory.
        (1, 9 * BATCH, [1, 0, 0], 3),
    ] {
        let mut request = FetchRequest::default().with_max_bytes(response_limit as i32);
        for mut topic in topics
            .into_iter()
            .flat_map(|topic| fetch(topic, 0..1, 0).topics)
        {
            topic.partitions[0].partition_max_bytes = partition_limit as i32;
            request.topics.push(topic);
        }
        let connection = broker.send(12, &request);
        let run: usize = (0..10).map(|_| broker.run_jobs()).sum();
        let response = broker.receive::<FetchRequest>(12, connection).unwrap();
        assert_eq!((batch_counts(&response), run), (batches.into(), jobs));
    }
}

#[test]
fn a_corrupt_batch_returns_corrupt_message_is_reported_once_and_hides_no_other() {
    let read = |broker: &mut Fixture, offset, error| {
        batch_counts(&broker.expect(12, &fetch("t", 0..1, offset), error))[0]
    };
    let broker = &mut evicted(&["t"]);
    assert_eq!(read(broker, 0, None), 3);
    let (path, _) = broker.segments().remove(0);
    broker.disk.corrupt(&path, BATCH as u64 + 62);
    broker.node.take_problems();

    assert_eq!(read(broker, 0, None), 1);
    assert_eq!(broker.node.take_problems(), [""; 0]);
    assert_eq!(read(broker, 1, Some(CorruptMessage)), 0);
    let [problem] = <[_; 1]>::try_from(broker.node.take_problems()).unwrap();
    let start = format!("t-0: {path} is corrupt at byte {BATCH}: checksum");
    assert!(problem.starts_with(&start), "{problem}");
    assert!(problem.contains("from offset 1 to 1 cannot be read"));
    assert!(problem.contains("resume at offset 2"));
    assert_eq!(read(broker, 1, Some(CorruptMessage)), 0);
    assert_eq!(read(broker, 2, None), 1);
    assert_eq!(broker.node.take_problems(), [""; 0]);

    // Once the corrupt records are deleted, they are no longer reported.
    delete_below_2(broker);
    broker.restart();
    assert_eq!(read(broker, 1, Some(OffsetOutOfRange)), 0);
    assert_eq!(read(broker, 2, None), 1);
    assert_eq!(broker.node.take_problems(), [""; 0]);
}

/// The deleted record has the largest timestamp, and the restart begins another leader epoch.
#[test]
fn list_offsets_skips_the_deleted_start_of_a_batch_and_returns_its_leader_epoch() {
    const EARLIEST: i64 = -2;
    const MAX_TIMESTAMP: i64 = -3;
    for (timestamp, offset) in [(EARLIEST, 1), (MAX_TIMESTAMP, 2)] {
        let mut broker = evicting(Options::default());
        broker.create_topic("t", 1);
        let records = [9, 3, 5].map(|time| NewRecord::new(BEGIN.plus_millis(time), None, None));
        let mut batch = new_batch(0, records.into());
        batch.leader_epoch = Some(LeaderEpoch::new(0));
        broker.plant("t", &batch);
        broker.restart();
        broker.succeed(2, &delete_records("t", 1));
        let response = race(broker, (7, &list_offsets("t", timestamp)), nothing, true);
        let found = &response.topics[0].partitions[0];
        assert_eq!((found.offset, found.leader_epoch), (offset, 0));
    }
}

#[test]
fn list_offsets_finds_a_timestamp_without_scanning_the_log() {
    let write = |broker: &mut Fixture, times: &[i64]| {
        let value = || Some(vec![0; 500].into());
        let records = times
            .iter()
            .map(|time| NewRecord::new(BEGIN.plus_millis(*time), None, value()));
        let batch = new_batch(0, records.collect()).write().unwrap();
        broker.succeed(9, &produce("t", 0, &batch));
    };
    let broker = &mut evicting(Options::default());
    broker.create_topic("t", 1);
    (0..100).for_each(|batch| write(broker, &[batch * 100, batch * 100 + 50]));
    broker.checkpoint();
    broker.restart();
    // It stays in memory, and has the next leader epoch.
    write(broker, &[20_000]);
    broker.disk.corrupt(&broker.segments()[0].0, 100);
    let at = |millis| BEGIN.as_millis() + millis;
    for (timestamp, expected) in [
        (at(9_001), (at(9_050), 181, 0)),
        (-3, (at(20_000), 200, 1)),
        (at(9_951), (at(20_000), 200, 1)),
        (at(20_001), (-1, -1, -1)),
    ] {
        let found = &broker.succeed(7, &list_offsets("t", timestamp)).topics[0].partitions[0];
        assert_eq!(
            (found.timestamp, found.offset, found.leader_epoch),
            expected
        );
    }
}
