//! A log changes while another thread reads it.

use bytes::Bytes;
use fencepost::batch::{NewRecord, scan};
use fencepost::error_code::ErrorCode;
use fencepost::types::{LeaderEpoch, Offset, TopicPartition};
use fencepost_storage::{Background, Disk, Options, SimDisk, Writer};
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    CreateTopicsRequest, FetchRequest, ListOffsetsRequest, ProduceRequest, TopicName,
};
use kafka_protocol::protocol::{Request as ApiRequest, StrBytes};

use super::support::{CLOCK, NOW, batch, frame, open, open_with, response, step};
use crate::node::{Event, Node, Request, Unchecked};
use crate::state::jobs::{Job, JobDone};

fn topic() -> TopicName {
    TopicName(StrBytes::from_static_str("t"))
}

/// A change to the log during a read.
type Meanwhile = fn(&mut Behind);

/// A node with its disk. Topic `t` has three records, all evicted from memory.
struct Behind {
    node: Node,
    writer: Writer,
    background: Background,
}

impl Behind {
    fn new() -> Self {
        Self::on(&SimDisk::new(1))
    }

    fn on(disk: &SimDisk) -> Self {
        let (mut node, writer, background) = open(disk);
        node.create("t");
        for value in ["0", "1", "2"] {
            node.produce("t", value);
        }
        let mut it = Self {
            node,
            writer,
            background,
        };
        it.store();
        it
    }

    /// Moves everything into segments, and removes deleted data.
    fn store(&mut self) {
        self.writer
            .write(&[self.node.take_group().unwrap()])
            .unwrap();
        let stored = self.background.checkpoint(NOW).unwrap();
        self.node.stored(stored.below);
    }

    /// The response to a request that needs a segment read. The change happens either before or after that read.
    fn response_to<R: ApiRequest>(
        mut self,
        (version, request): (i16, &R),
        meanwhile: Meanwhile,
        is_read_before: bool,
    ) -> R::Response {
        let at_once = step(&mut self.node, frame(version, request));
        assert_eq!(at_once, [], "the node has not read anything");
        let mut outgoing = Vec::new();
        let mut jobs = self.node.take_jobs();
        assert_eq!(jobs.len(), 1);
        if !is_read_before {
            meanwhile(&mut self);
        }
        let done: Vec<JobDone> = jobs.drain(..).map(Job::run).collect();
        if is_read_before {
            meanwhile(&mut self);
        }
        for done in done {
            outgoing.extend(self.node.step(Event::Done(done), CLOCK));
        }
        // A stale result may require another read.
        for job in self.node.take_jobs() {
            outgoing.extend(self.node.step(Event::Done(job.run()), CLOCK));
        }
        response::<R>(version, outgoing)
    }
}

fn nothing(_: &mut Behind) {}

fn deleted_below_2(it: &mut Behind) {
    let at = TopicPartition::new("t", 0);
    it.node
        .topic_admin()
        .delete_records(&at, Some(Offset::new(2)))
        .unwrap();
    it.store();
}

fn deleted(it: &mut Behind) {
    it.node.delete("t");
    it.store();
}

fn another_of_its_name(it: &mut Behind) {
    it.node.delete("t");
    it.node.create("t");
    it.node.produce("t", "new 0");
    it.node.produce("t", "new 1");
    it.store();
}

/// The error, and the values of the records.
fn fetched(meanwhile: Meanwhile, is_read_before: bool) -> (i16, Vec<String>) {
    fetched_from(Behind::new(), meanwhile, is_read_before)
}

fn fetched_from(broker: Behind, meanwhile: Meanwhile, is_read_before: bool) -> (i16, Vec<String>) {
    let partition = FetchPartition::default()
        .with_fetch_offset(1)
        .with_partition_max_bytes(1 << 20);
    let requested = FetchTopic::default()
        .with_topic(topic())
        .with_partitions(vec![partition]);
    // More than the log holds: a lagging consumer still gets the available records.
    let request = FetchRequest::default()
        .with_max_wait_ms(60_000)
        .with_min_bytes(1 << 19)
        .with_max_bytes(1 << 20)
        .with_topics(vec![requested]);
    let response = broker.response_to((12, &request), meanwhile, is_read_before);
    let data = &response.responses[0].partitions[0];
    let batches = scan(data.records.clone().unwrap_or_default()).batches;
    let values = batches.iter().flat_map(|batch| {
        let records = batch.records().unwrap();
        let value = |it: Result<fencepost::batch::Record<'_>, _>| {
            let value = it.unwrap().value.unwrap_or_default();
            String::from_utf8_lossy(value).into_owned()
        };
        records.map(value).collect::<Vec<_>>()
    });
    (data.error_code, values.collect())
}

#[test]
fn fetch_never_returns_records_deleted_during_the_read() {
    let out_of_range = ErrorCode::OffsetOutOfRange.code();
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    for is_read_before in [true, false] {
        let fetch_result = |meanwhile| fetched(meanwhile, is_read_before);
        assert_eq!(fetch_result(nothing), (0, vec!["1".into(), "2".into()]));
        assert_eq!(fetch_result(deleted_below_2), (out_of_range, vec![]));
        assert_eq!(fetch_result(deleted), (unknown, vec![]));
        // The offset was meant for the old log, but is also valid in the new one.
        assert_eq!(fetch_result(another_of_its_name), (0, vec!["new 1".into()]));
    }
}

/// The number of batches for each topic, and the number of jobs that read them.
fn fetch_all(node: &mut Node, topics: &[&'static str], limits: [usize; 2]) -> (Vec<usize>, usize) {
    let [partition_limit, limit] = limits.map(|it| it as i32);
    let topics = topics.iter().map(|name| {
        let partition = FetchPartition::default().with_partition_max_bytes(partition_limit);
        FetchTopic::default()
            .with_topic(TopicName(StrBytes::from_static_str(name)))
            .with_partitions(vec![partition])
    });
    let request = FetchRequest::default()
        .with_max_bytes(limit)
        .with_topics(topics.collect());
    let (mut outgoing, mut jobs) = (step(node, frame(12, &request)), 0);
    while let Some(job) = node.take_jobs().pop() {
        outgoing.extend(node.step(Event::Done(job.run()), CLOCK));
        jobs += 1;
    }
    let topics = response::<FetchRequest>(12, outgoing).responses;
    let records = topics.iter().map(|it| it.partitions[0].records.clone());
    let counts = records.map(|it| scan(it.unwrap_or_default()).batches.len());
    (counts.collect(), jobs)
}

#[test]
fn one_job_reads_the_partitions_that_fit_in_the_response() {
    /// A batch of one record with a one-byte value.
    const BATCH: usize = 69;
    let (mut broker, topics) = (Behind::new(), ["t", "u", "v"]);
    for topic in &topics[1..] {
        broker.node.create(topic);
        for value in ["0", "1", "2"] {
            broker.node.produce(topic, value);
        }
    }
    broker.store();
    for (limits, batches, jobs) in [
        ([3 * BATCH, 9 * BATCH], [3, 3, 3], 1),
        ([2 * BATCH, 9 * BATCH], [2, 2, 2], 1),
        ([3 * BATCH, 7 * BATCH], [3, 3, 1], 2),
        ([9 * BATCH, 9 * BATCH], [3, 3, 3], 3),
        ([3 * BATCH, 3 * BATCH], [3, 0, 0], 1),
        // A batch may exceed its limit, so a job that read on could hold any amount of memory.
        ([1, 9 * BATCH], [1, 0, 0], 3),
    ] {
        let fetched = fetch_all(&mut broker.node, &topics, limits);
        assert_eq!(fetched, (batches.to_vec(), jobs), "{limits:?}");
    }
}

/// The error of a fetch from this offset, and the number of batches returned.
fn fetch_from(broker: &mut Behind, offset: i64) -> (i16, usize) {
    let partition = FetchPartition::default()
        .with_fetch_offset(offset)
        .with_partition_max_bytes(1 << 20);
    let requested = FetchTopic::default()
        .with_topic(topic())
        .with_partitions(vec![partition]);
    let request = FetchRequest::default()
        .with_max_bytes(1 << 20)
        .with_topics(vec![requested]);
    let mut outgoing = step(&mut broker.node, frame(12, &request));
    for job in broker.node.take_jobs() {
        outgoing.extend(broker.node.step(Event::Done(job.run()), CLOCK));
    }
    let reply = response::<FetchRequest>(12, outgoing);
    let data = &reply.responses[0].partitions[0];
    let batches = scan(data.records.clone().unwrap_or_default()).batches;
    (data.error_code, batches.len())
}

/// The second of three batches is corrupt.
#[test]
fn a_corrupt_batch_returns_corrupt_message_is_reported_once_and_hides_no_other() {
    let disk = SimDisk::new(1);
    let mut broker = Behind::on(&disk);
    assert_eq!(fetch_from(&mut broker, 0), (0, 3));
    let is_log = |(path, _): &(String, u64)| path.ends_with(".log");
    let (path, length) = disk.files().into_iter().find(is_log).unwrap();
    let byte = length / 3;
    disk.corrupt(&path, byte + 62);
    broker.node.take_problems();

    assert_eq!(fetch_from(&mut broker, 0), (0, 1));
    assert_eq!(broker.node.take_problems(), [""; 0]);
    let corrupt = ErrorCode::CorruptMessage.code();
    assert_eq!(fetch_from(&mut broker, 1), (corrupt, 0));
    let problems = broker.node.take_problems();
    assert_eq!(problems.len(), 1, "{problems:?}");
    let says = format!("t-0: {path} is corrupt at byte {byte}: checksum");
    assert!(problems[0].starts_with(&says), "{problems:?}");
    assert!(problems[0].contains("from offset 1 to 1 cannot be read"));
    assert!(problems[0].contains("resume at offset 2"));
    assert_eq!(fetch_from(&mut broker, 1), (corrupt, 0));
    assert_eq!(fetch_from(&mut broker, 2), (0, 1));
    assert_eq!(broker.node.take_problems(), [""; 0]);

    // Once the corrupt records are deleted, they are no longer reported.
    deleted_below_2(&mut broker);
    drop(broker);
    let (node, writer, background) = open(&disk);
    let mut broker = Behind {
        node,
        writer,
        background,
    };
    let out_of_range = ErrorCode::OffsetOutOfRange.code();
    assert_eq!(fetch_from(&mut broker, 1), (out_of_range, 0));
    assert_eq!(fetch_from(&mut broker, 2), (0, 1));
    assert_eq!(broker.node.take_problems(), [""; 0]);
}

#[test]
fn fetch_returns_one_batch_when_response_memory_is_exhausted() {
    for is_read_before in [true, false] {
        let mut broker = Behind::new();
        broker.node.limit_fetches(0);
        let fetch_result = fetched_from(broker, nothing, is_read_before);
        assert_eq!(fetch_result, (0, vec!["1".into()]));
    }
}

#[test]
fn list_offsets_sees_deletions_during_the_read() {
    let requested = ListOffsetsPartition::default().with_timestamp(0);
    let requested = ListOffsetsTopic::default()
        .with_name(topic())
        .with_partitions(vec![requested]);
    let request = ListOffsetsRequest::default().with_topics(vec![requested]);
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    let cases: [(Meanwhile, (i16, i64)); 4] = [
        (nothing, (0, 0)),
        (deleted_below_2, (0, 2)),
        (deleted, (unknown, -1)),
        (another_of_its_name, (unknown, -1)),
    ];
    for (meanwhile, expected) in cases {
        for is_read_before in [true, false] {
            let response = Behind::new().response_to((7, &request), meanwhile, is_read_before);
            let line = &response.topics[0].partitions[0];
            assert_eq!((line.error_code, line.offset), expected);
        }
    }
}

/// The offset and leader epoch for a timestamp, after a restart and the deletion of the first of three records in one batch.
fn listed_after_a_restart(timestamp: i64) -> (i64, i32) {
    let (disk, at) = (SimDisk::new(1), TopicPartition::new("t", 0));
    let (mut node, mut writer, _) = open(&disk);
    node.create("t");
    let mut three = batch("");
    three.leader_epoch = Some(LeaderEpoch::new(0));
    three.records = [9, 3, 5]
        .map(|it| NewRecord::new(NOW.plus_millis(it), None, None))
        .into();
    node.plant(&at, &three);
    writer.write(&[node.take_group().unwrap()]).unwrap();
    disk.kill();
    let (mut node, writer, background) = open(&disk);
    node.topic_admin()
        .delete_records(&at, Some(Offset::new(1)))
        .unwrap();
    let requested = ListOffsetsPartition::default().with_timestamp(timestamp);
    let requested = ListOffsetsTopic::default()
        .with_name(topic())
        .with_partitions(vec![requested]);
    let request = ListOffsetsRequest::default().with_topics(vec![requested]);
    let broker = Behind {
        node,
        writer,
        background,
    };
    let response = broker.response_to((7, &request), nothing, true);
    let found = &response.topics[0].partitions[0];
    (found.offset, found.leader_epoch)
}

#[test]
fn the_earliest_offset_has_the_leader_epoch_of_its_record() {
    assert_eq!(listed_after_a_restart(-2), (1, 0));
}

#[test]
fn the_maximum_timestamp_is_found_although_a_deleted_record_has_a_larger_one() {
    assert_eq!(listed_after_a_restart(-3), (2, 0));
}

fn produce(value: &'static str) -> Bytes {
    let records = batch(value).write().unwrap().bytes().clone();
    let data = PartitionProduceData::default().with_records(Some(records));
    let data = TopicProduceData::default()
        .with_name(topic())
        .with_partition_data(vec![data]);
    let request = ProduceRequest::default()
        .with_acks(-1)
        .with_topic_data(vec![data]);
    frame(9, &request)
}

/// A client may pipeline Produce behind CreateTopics, so validation can run before the topic exists.
#[test]
fn records_are_revalidated_if_the_topic_is_created_after_validation() {
    let (mut node, _writer, _background) = open(&SimDisk::new(1));
    let unchecked = Unchecked::read(produce("1")).unwrap();
    let checked = node.checks().check(unchecked, NOW);
    let requested = CreatableTopic::default()
        .with_name(topic())
        .with_num_partitions(1)
        .with_replication_factor(1);
    let create = CreateTopicsRequest::default().with_topics(vec![requested]);
    let created = step(&mut node, frame(5, &create));
    let created = response::<CreateTopicsRequest>(5, created);
    assert_eq!(created.topics[0].error_code, 0);
    assert_eq!(written(&mut node, checked), (0, 0));
}

/// The error code and base offset of a Produce response.
fn written(node: &mut Node, request: Request) -> (i16, i64) {
    let mut outgoing = step(node, request);
    let jobs = node.take_jobs();
    assert!(jobs.iter().all(|it| !it.takes_disk()));
    let done = jobs.into_iter().map(Job::run);
    outgoing.extend(done.flat_map(|done| node.step(Event::Done(done), CLOCK)));
    let written = response::<ProduceRequest>(9, outgoing);
    let line = &written.responses[0].partition_responses[0];
    (line.error_code, line.base_offset)
}

fn write(node: &mut Node, value: &'static str) -> i16 {
    let unchecked = Unchecked::read(produce(value)).unwrap();
    let checked = node.checks().check(unchecked, NOW);
    written(node, checked).0
}

const KAFKA_STORAGE_ERROR: i16 = 56;

#[test]
fn produce_to_an_unwritable_log_returns_kafka_storage_error() {
    let disk = SimDisk::new(1);
    let mut broker = Behind::on(&disk);
    let mut files = disk.files().into_iter().map(|(path, _)| path);
    let log = files.rfind(|path| path.ends_with(".log")).unwrap();
    disk.remove(&log).unwrap();
    assert_eq!(write(&mut broker.node, "3"), 0);
    broker.store();
    let problems = broker.node.take_problems();
    assert_eq!(problems.len(), 1, "{problems:?}");
    assert!(problems[0].contains(" cannot be written: "), "{problems:?}");
    assert_eq!(write(&mut broker.node, "4"), KAFKA_STORAGE_ERROR);
}

#[test]
fn produce_is_rejected_while_segment_writes_lag() {
    let options = Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    };
    let (mut node, mut writer, mut background) = open_with(&SimDisk::new(1), options);
    node.create("t");
    let value = "v".repeat(1000).leak();
    let mut taken = 0;
    while taken < 100 && write(&mut node, value) == 0 {
        writer.write(&[node.take_group().unwrap()]).unwrap();
        taken += 1;
    }
    // Four journal files.
    assert!((50..70).contains(&taken), "{taken}");
    assert_eq!(write(&mut node, "1"), KAFKA_STORAGE_ERROR);
    let [says] = &node.take_problems()[..] else {
        panic!("reported once");
    };
    assert!(says.ends_with("Produce is rejected until they catch up"));
    let stored = background.checkpoint(NOW).unwrap();
    node.stored(stored.below);
    assert_eq!(
        node.take_problems(),
        ["segment writes have caught up: Produce is accepted"]
    );
    assert_eq!(write(&mut node, "1"), 0);
}

#[test]
fn produce_is_rejected_when_the_journal_rolls_on_a_nearly_full_disk() {
    let options = Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    };
    let disk = SimDisk::new(1);
    disk.set_capacity(100_000);
    let (mut node, mut writer, _background) = open_with(&disk, options);
    node.create("t");
    let value = "v".repeat(1000).leak();
    let mut taken = 0;
    while taken < 100 && write(&mut node, value) == 0 {
        writer.write(&[node.take_group().unwrap()]).unwrap();
        taken += 1;
    }
    assert!(taken < 50, "{taken}");
    assert_eq!(
        node.take_problems(),
        ["the disk is nearly full: Produce is rejected until space is freed"]
    );
}
