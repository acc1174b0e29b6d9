//! Writes to a topic and inspects its log. Each call connects anew, because the broker keeps being killed.

use std::time::{Duration, Instant, UNIX_EPOCH};

use fencepost::batch::{Header, NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};
use fencepost_admin::audit::read_live;
use fencepost_conformance::suite::wire::{
    Connection, Endpoint, ErrorCode, IsolationLevel, Router, TopicPartition, TopicSpec,
};

pub(crate) const PARTITIONS: usize = 3;

pub(crate) struct Topic {
    pub broker: Endpoint,
    pub name: &'static str,
}

impl Topic {
    pub(crate) fn create(broker: Endpoint, name: &'static str) -> Self {
        let topic = Self { broker, name };
        let mut router = topic.router();
        let connection = router.any().expect("the broker is running");
        let mut brokers: Vec<_> = connection
            .brokers()
            .expect("Metadata")
            .iter()
            .map(|it| it.id)
            .collect();
        brokers.sort_unstable();
        // Evenly spaced IDs put the partitions on different shards, if there are any.
        let replicas = (0..PARTITIONS).map(|it| brokers[it * brokers.len() / PARTITIONS]);
        let spec = TopicSpec {
            replicas: replicas.collect(),
            ..TopicSpec::one_partition(name)
        };
        assert_eq!(
            connection.create_topic(&spec).expect("CreateTopics"),
            ErrorCode::NONE
        );
        topic
    }

    /// Spreads the lines over all partitions.
    pub(crate) fn produce(&self, lines: &[String]) {
        let now = UNIX_EPOCH.elapsed().expect("a clock after 1970");
        let now = Timestamp::from_millis(now.as_millis() as i64);
        let record = |line: &String| NewRecord::new(now, None, Some(line.clone().into()));
        let mut router = self.router();
        for (index, partition) in self.partitions().iter().enumerate() {
            let share = lines.iter().skip(index).step_by(PARTITIONS);
            let batch = NewBatch {
                base_offset: Offset::ZERO,
                leader_epoch: None,
                producer: None,
                is_transactional: false,
                is_control: false,
                records: share.map(record).collect(),
            };
            let bytes = batch.write().expect("a valid batch").bytes().clone();
            let response = leader(&mut router, partition).produce_bytes(11, None, partition, bytes);
            assert_eq!(response.expect("Produce").error, ErrorCode::NONE);
        }
    }

    /// The high watermark or the last stable offset of each partition.
    pub(crate) fn end_offsets(&self, isolation: IsolationLevel) -> [i64; PARTITIONS] {
        let mut router = self.router();
        self.partitions().map(|partition| {
            let response = leader(&mut router, &partition).latest_offset(&partition, isolation);
            let (error, offset) = response.expect("ListOffsets");
            assert_eq!(error, ErrorCode::NONE);
            offset
        })
    }

    pub(crate) fn has_open_transaction(&self) -> bool {
        let written = self.end_offsets(IsolationLevel::ReadUncommitted);
        let stable = self.end_offsets(IsolationLevel::ReadCommitted);
        stable
            .iter()
            .zip(&written)
            .any(|(stable, written)| stable < written)
    }

    /// The headers of the non-empty data batches below `ends`, aborted ones included.
    pub(crate) fn batches_below(&self, ends: [i64; PARTITIONS]) -> Vec<Header> {
        let mut router = self.router();
        let mut headers = Vec::new();
        for (partition, end) in self.partitions().iter().zip(ends) {
            let read = read_live(leader(&mut router, partition), partition, None, |batch| {
                let header = *batch.header();
                if !header.is_control && header.record_count > 0 && header.base_offset.get() < end {
                    headers.push(header);
                }
                Ok(())
            });
            read.expect("the log is readable");
        }
        headers
    }

    /// The number of records in [`Self::batches_below`].
    pub(crate) fn records_below(&self, ends: [i64; PARTITIONS]) -> usize {
        let batches = self.batches_below(ends);
        batches.iter().map(|it| it.record_count as usize).sum()
    }

    fn partitions(&self) -> [TopicPartition; PARTITIONS] {
        std::array::from_fn(|index| TopicPartition::new(self.name, index as i32))
    }

    fn router(&self) -> Router {
        let timeout = Duration::from_secs(60);
        Router::new(self.broker.clone(), timeout, Instant::now() + timeout)
    }
}

fn leader<'a>(router: &'a mut Router, partition: &TopicPartition) -> &'a mut Connection {
    router.leader(partition).expect("the leader is running")
}
