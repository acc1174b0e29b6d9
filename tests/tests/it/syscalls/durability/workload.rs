//! A client whose write requests each carry a unique tag that the broker must store verbatim.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use fencepost_conformance::suite::wire::{
    Batch, Connection, ErrorCode, GroupMember, InitProducerId, Producer, TopicPartition, TopicSpec,
    TransactionResult, read_batches,
};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{FetchRequest, TopicName};

const TIMEOUT: Duration = Duration::from_secs(300);
const PREFIX: &str = "tag-";
const DIGITS: usize = 6;

fn next_tag() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("{PREFIX}{:0DIGITS$}", NEXT.fetch_add(1, Ordering::Relaxed))
}

/// The tags in a buffer, in order.
pub(super) fn tags(text: &str) -> impl Iterator<Item = &str> {
    let starts = text.match_indices(PREFIX);
    starts.filter_map(|(start, _)| text.get(start..start + PREFIX.len() + DIGITS))
}

pub(super) struct Client(Connection);

impl Client {
    pub(super) fn connect(address: SocketAddr) -> Self {
        Self(Connection::open(address, TIMEOUT).expect("the broker listens"))
    }

    /// Creates a topic and returns its first partition. Its name recurs in other requests, so a second topic carries the tag.
    pub(super) fn create_topic(
        &mut self,
        partitions: usize,
        configs: &[(&str, &str)],
    ) -> TopicPartition {
        for name in ["orders", &next_tag()] {
            let mut topic = TopicSpec::one_partition(name);
            topic.replicas = vec![1; partitions];
            topic.configs.extend(
                configs
                    .iter()
                    .map(|&(key, value)| (key.into(), value.into())),
            );
            assert_eq!(
                self.0.create_topic(&topic).expect("a response"),
                ErrorCode::NONE
            );
        }
        TopicPartition::new("orders", 0)
    }

    /// Commits one record under a new transactional ID.
    pub(super) fn transact(&mut self, partition: &TopicPartition) {
        let id = next_tag();
        let init = self.0.init_producer_id(5, InitProducerId::plain(&id));
        let producer = init.expect("a response").producer;
        let batch = Batch::transactional(producer, 0, &next_tag());
        let produced = self.0.produce(12, Some(&id), partition, &batch);
        assert_eq!(produced.expect("a response").error, ErrorCode::NONE);
        let ended = self.0.end_txn(5, &id, producer, TransactionResult::Commit);
        assert_eq!(ended.expect("a response").error, ErrorCode::NONE);
    }

    /// Commits an offset for a new group.
    pub(super) fn commit_offset(&mut self, partition: &TopicPartition) {
        let committed = self
            .0
            .offset_commit(&next_tag(), &GroupMember::unknown(), partition, 1);
        assert_eq!(committed.expect("a response"), ErrorCode::NONE);
    }

    /// Produces up to `count` records, one at a time. Returns how many were acknowledged.
    pub(super) fn produce_until_failure(
        &mut self,
        partition: &TopicPartition,
        count: usize,
    ) -> usize {
        (0..count)
            .take_while(|_| self.produce(partition, 0))
            .count()
    }

    /// Produces one record, always with the same key. Returns whether it was acknowledged.
    pub(super) fn produce(&mut self, partition: &TopicPartition, padding: usize) -> bool {
        let mut batch =
            Batch::transactional(Producer::NONE, -1, &(next_tag() + &" ".repeat(padding)));
        batch.transactional = false;
        batch.records[0].0 = Some("key".into());
        let produced = self.0.produce(12, None, partition, &batch);
        produced.is_ok_and(|it| it.error == ErrorCode::NONE)
    }

    /// Waits until compaction has removed every record below `offset`.
    pub(super) fn await_compaction(&mut self, partition: &TopicPartition, offset: i64) {
        let started = Instant::now();
        while read_batches(&self.fetch(partition, 0).into())
            .expect("valid batches")
            .first()
            .is_none_or(|it| it.base_offset < offset)
        {
            assert!(started.elapsed() < TIMEOUT, "the log was not compacted");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Long-polls the end of the log until it has read `count` records.
    pub(super) fn consume(&mut self, partition: &TopicPartition, count: usize) {
        let (started, mut offset, mut read) = (Instant::now(), 0, 0);
        while read < count {
            assert!(
                started.elapsed() < TIMEOUT,
                "read {read} of {count} records"
            );
            let records = self.fetch(partition, offset);
            read += tags(&String::from_utf8_lossy(&records)).count();
            let batches = read_batches(&records.into()).expect("valid batches");
            offset = batches.last().map_or(offset, |it| it.last_offset + 1);
        }
    }

    /// The number of valid batches in one Fetch from the start of the log.
    pub(super) fn count_batches(&mut self, partition: &TopicPartition) -> Result<usize, String> {
        let records = self.try_fetch(partition, 0)?;
        let batches = read_batches(&records.into()).map_err(|error| error.to_string())?;
        Ok(batches.len())
    }

    fn fetch(&mut self, partition: &TopicPartition, offset: i64) -> Vec<u8> {
        self.try_fetch(partition, offset).expect("a response")
    }

    fn try_fetch(&mut self, partition: &TopicPartition, offset: i64) -> Result<Vec<u8>, String> {
        let from = FetchPartition::default()
            .with_fetch_offset(offset)
            .with_partition_max_bytes(1 << 20);
        let topic = FetchTopic::default()
            .with_topic(TopicName(partition.topic.clone().into()))
            .with_partitions(vec![from]);
        let request = FetchRequest::default()
            .with_min_bytes(1)
            .with_max_wait_ms(1000)
            .with_topics(vec![topic]);
        let response = self.0.call(12, &request);
        let response = response.map_err(|error| format!("Fetch failed: {error}"))?;
        let records = response.responses[0].partitions[0].records.clone();
        Ok(records.unwrap_or_default().into())
    }
}
