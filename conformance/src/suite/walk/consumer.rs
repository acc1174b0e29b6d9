//! A consumer of both partitions, with byte limits and a fetch session (KIP-74, KIP-227). Its responses must agree with unlimited
//! fetches of single partitions, which are compared with the model.

use std::collections::BTreeMap;

use fencepost_client::{ErrorCode, IsolationLevel, read_batches};
use fencepost_storage::Random;
use kafka_protocol::messages::ApiKey;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{FetchRequest, ListOffsetsRequest};
use uuid::Uuid;

use super::client::Client;
use super::{pick, shuffled, topic_name};
use crate::suite::context::{Outcome, Stop, TestContext, is_retriable};
use crate::suite::steps::fetch::{EARLIEST, LATEST};
use crate::suite::steps::partition_log::PartitionLog;
use crate::suite::steps::{compare, group};

const UNLIMITED: i32 = 1 << 20;
/// A batch of a walk has about 70 bytes.
const LIMITS: [i32; 6] = [1, 100, 160, 400, UNLIMITED, UNLIMITED];
const SESSION_NOT_FOUND: i16 = 70;
/// The session epochs of a full fetch that opens a session, and of one that does not.
const INITIAL: i32 = 0;
const FINAL: i32 = -1;
const FIRST_SESSION_VERSION: i16 = 7;
const FIRST_TOPIC_ID_VERSION: i16 = 13;

/// What the consumer requests of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Position {
    offset: i64,
    max_bytes: i32,
}

pub(super) struct Consumer {
    version: i16,
    level: IsolationLevel,
    topic_id: Uuid,
    positions: BTreeMap<i32, Position>,
    /// The session's ID, or 0, and its next epoch.
    session: (i32, i32),
    /// The positions that the session has.
    sent: BTreeMap<i32, Position>,
    /// The high watermark that the session has last returned for each partition.
    reported: BTreeMap<i32, i64>,
}

impl Consumer {
    /// `None` if the broker has no Fetch version with isolation levels.
    pub(super) fn new(
        s: &mut TestContext,
        client: &mut Client,
        random: &mut Random,
    ) -> Result<Option<Self>, Stop> {
        use IsolationLevel::{ReadCommitted, ReadUncommitted};
        let level = pick(random, &[ReadCommitted, ReadCommitted, ReadUncommitted]);
        let Some(version) = client.version(s, ApiKey::Fetch, 4..=18) else {
            return Ok(None);
        };
        Ok(Some(Self {
            version,
            level,
            topic_id: match version {
                ..FIRST_TOPIC_ID_VERSION => Uuid::nil(),
                FIRST_TOPIC_ID_VERSION.. => group::topic_id(s)?,
            },
            positions: BTreeMap::new(),
            session: (0, FINAL),
            sent: BTreeMap::new(),
            reported: BTreeMap::new(),
        }))
    }

    /// Compares both partitions with the model, and then looks up their offsets and polls. The broker must have no internal step
    /// left.
    pub(super) fn read(
        &mut self,
        s: &mut TestContext,
        client: &mut Client,
        random: &mut Random,
    ) -> Outcome {
        let mut logs = Vec::new();
        for index in 0..2 {
            s.topics.select(index);
            logs.push(compare::read_log(s)?);
        }
        self.list_offsets(s, client, &logs, random)?;
        for _ in 0..3 {
            self.reassign(&logs, random);
            if self.version >= FIRST_SESSION_VERSION && (self.session.0 == 0 || random.chance(8)) {
                self.session.1 = pick(random, &[INITIAL, INITIAL, INITIAL, FINAL]);
            }
            self.poll(s, &logs, random)?;
        }
        Ok(())
    }

    /// Frees the broker's session.
    pub(super) fn close(mut self, s: &mut TestContext) -> Outcome {
        if self.session.0 != 0 {
            self.session.1 = FINAL;
            let request = self.request(s, &[0], UNLIMITED);
            let partition = s.topics.partition();
            s.reconnecting(|router| router.leader(&partition)?.call(self.version, &request))?;
        }
        Ok(())
    }

    /// Sometimes adds a partition, seeks, changes a limit or removes a partition.
    fn reassign(&mut self, logs: &[PartitionLog], random: &mut Random) {
        for (index, log) in (0..).zip(logs) {
            // Just outside the log, a fetch fails.
            let offset =
                (log.start - 1).max(0) + random.below((log.end - log.start + 3) as u64) as i64;
            let max_bytes = pick(random, &LIMITS);
            let is_kept = self.positions.contains_key(&index) && random.chance(70);
            if !is_kept {
                self.positions.insert(index, Position { offset, max_bytes });
            }
        }
        if random.chance(20) {
            self.positions.remove(&pick(random, &[0, 1]));
        }
    }

    const fn is_incremental(&self) -> bool {
        self.session.1 > INITIAL
    }

    /// Lists the partitions in this order, but in a session only those that have changed.
    fn request(&self, s: &TestContext, order: &[i32], max_bytes: i32) -> FetchRequest {
        let partitions = order.iter().filter_map(|index| {
            let position = self.positions.get(index)?;
            let partition = FetchPartition::default()
                .with_partition(*index)
                .with_fetch_offset(position.offset)
                .with_partition_max_bytes(position.max_bytes);
            (!self.is_incremental() || self.sent.get(index) != Some(position)).then_some(partition)
        });
        let removed = self.sent.keys().copied();
        let removed =
            removed.filter(|it| self.is_incremental() && !self.positions.contains_key(it));
        let name = self.topic_id.is_nil().then(|| topic_name(s));
        let topic = FetchTopic::default()
            .with_topic(name.clone().unwrap_or_default())
            .with_topic_id(self.topic_id)
            .with_partitions(partitions.collect());
        let forgotten = ForgottenTopic::default()
            .with_topic(name.unwrap_or_default())
            .with_topic_id(self.topic_id)
            .with_partitions(removed.collect());
        FetchRequest::default()
            .with_max_bytes(max_bytes)
            .with_isolation_level(self.level.code())
            .with_session_id(self.session.0)
            .with_session_epoch(self.session.1)
            .with_topics(Vec::from_iter(
                (!topic.partitions.is_empty()).then_some(topic),
            ))
            .with_forgotten_topics_data(Vec::from_iter(
                (!forgotten.partitions.is_empty()).then_some(forgotten),
            ))
    }

    fn poll(&mut self, s: &mut TestContext, logs: &[PartitionLog], random: &mut Random) -> Outcome {
        let (order, max_bytes) = (shuffled(random, vec![0, 1]), pick(random, &LIMITS));
        let request = self.request(s, &order, max_bytes);
        let partition = s.topics.partition();
        let mut attempts = 0;
        let response = s.reconnecting(|router| {
            attempts += 1;
            router.leader(&partition)?.call(self.version, &request)
        })?;
        let partitions =
            Vec::from_iter(response.responses.into_iter().flat_map(|it| it.partitions));
        // A broker may evict a session at any time. After a lost response, the session's epoch is unknown.
        let is_evicted =
            self.is_incremental() && (response.error_code == SESSION_NOT_FOUND || attempts > 1);
        if is_evicted
            || partitions
                .iter()
                .any(|it| is_retriable(ErrorCode(it.error_code)))
        {
            self.session = (0, FINAL);
            return Ok(());
        }
        let text = format!(
            "Fetch v{} {:?} session epoch {}, at most {max_bytes} bytes of {:?}",
            self.version, self.level, self.session.1, self.positions
        );
        let verdict = match response.error_code {
            0 => self.check(logs, &partitions, max_bytes),
            code => Err(ErrorCode(code).to_string()),
        };
        let expected = "the partitions' records, within the limits";
        let rule = "KIP-74, KIP-98, KIP-227";
        s.expect(
            &text,
            verdict.as_ref().err().map_or(expected, |it| it),
            &[expected],
            rule,
        )?;
        self.session = match response.session_id {
            0 => (0, FINAL),
            id => (id, self.session.1.max(INITIAL) + 1),
        };
        self.sent = self.positions.clone();
        for data in partitions {
            self.reported
                .insert(data.partition_index, data.high_watermark);
            let batches = read_batches(&data.records.unwrap_or_default())?;
            if let Some(last) = batches.last()
                && let Some(position) = self.positions.get_mut(&data.partition_index)
            {
                position.offset = last.last_offset + 1;
            }
        }
        Ok(())
    }

    /// Describes the first thing that is wrong with a response.
    fn check(
        &self,
        logs: &[PartitionLog],
        partitions: &[PartitionData],
        max_bytes: i32,
    ) -> Result<(), String> {
        let (mut listed, mut bytes, mut count, mut oversized) = (0, 0, 0, 0);
        let mut has_unread = false;
        for (index, position) in &self.positions {
            let log = &logs[*index as usize];
            let readable = log.readable(position.offset, self.level).len();
            let (size, batches) = match partitions.iter().find(|it| it.partition_index == *index) {
                Some(data) => {
                    listed += 1;
                    let size = data.records.as_ref().map_or(0, |it| it.len() as i32);
                    let batches = log.check_fetch(self.version, self.level, position.offset, data);
                    (
                        size,
                        batches.map_err(|why| format!("partition {index} has {why}"))?,
                    )
                }
                None if self.is_incremental()
                    && log.contains(position.offset)
                    && self.reported.get(index) == Some(&log.end) =>
                {
                    (0, 0)
                }
                None => return Err(format!("partition {index} is missing")),
            };
            if size > position.max_bytes && batches != 1 {
                return Err(format!("partition {index} has {size} bytes"));
            }
            if readable > 0 && batches == 0 && max_bytes.min(position.max_bytes) == UNLIMITED {
                return Err(format!("partition {index} has no batch"));
            }
            has_unread |= readable > 0;
            oversized += usize::from(size > position.max_bytes);
            (bytes, count) = (bytes + size, count + batches);
        }
        // Only the first batch may exceed a limit, and it must if the consumer would otherwise be stuck.
        if listed != partitions.len() {
            Err("a partition that is repeated or not requested".to_owned())
        } else if bytes > max_bytes && count != 1 || oversized > 1 || has_unread && count == 0 {
            Err(format!("{count} batches in {bytes} bytes"))
        } else {
            Ok(())
        }
    }

    /// One ListOffsets for the start or the end of each partition.
    fn list_offsets(
        &self,
        s: &mut TestContext,
        client: &mut Client,
        logs: &[PartitionLog],
        random: &mut Random,
    ) -> Outcome {
        let order = shuffled(random, vec![0, 1]).into_iter();
        let parts = Vec::from_iter(order.map(|it| (it, pick(random, &[LATEST, LATEST, EARLIEST]))));
        let first_version = 1 + i16::from(self.level.code());
        let Some(version) = client.version(s, ApiKey::ListOffsets, first_version..=10) else {
            return Ok(());
        };
        let partitions = parts.iter().map(|(index, timestamp)| {
            ListOffsetsPartition::default()
                .with_partition_index(*index)
                .with_timestamp(*timestamp)
        });
        let topic = ListOffsetsTopic::default()
            .with_name(topic_name(s))
            .with_partitions(partitions.collect());
        let request = ListOffsetsRequest::default()
            .with_replica_id((-1).into())
            .with_isolation_level(self.level.code())
            .with_timeout_ms(if version >= 10 { 10_000 } else { 0 })
            .with_topics(vec![topic]);
        let partition = s.topics.partition();
        let response =
            s.reconnecting(|router| router.leader(&partition)?.call(version, &request))?;
        let topics = response.topics.into_iter();
        let results = topics.flat_map(|it| it.partitions);
        let results =
            Vec::from_iter(results.map(|it| (it.partition_index, it.error_code, it.offset)));
        if results.iter().any(|it| is_retriable(ErrorCode(it.1))) {
            return Ok(());
        }
        let expected = parts.iter().map(|(index, timestamp)| {
            let log = &logs[*index as usize];
            let offset = if *timestamp == LATEST {
                log.end_for(self.level)
            } else {
                log.start
            };
            (*index, 0, offset)
        });
        let [results, expected] = [results, expected.collect()].map(|mut results| {
            results.sort_unstable();
            let text = |it: &(i32, i16, i64)| format!("{}: {} {}", it.0, ErrorCode(it.1), it.2);
            Vec::from_iter(results.iter().map(text)).join(", ")
        });
        let request = format!("ListOffsets v{version} {:?} of {parts:?}", self.level);
        s.expect(&request, &results, &[&expected], "KIP-79, KIP-98")
    }
}
