//! A `read_committed` consumer of every partition.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Instant;

use fencepost_client::{ErrorCode, IsolationLevel, WireError};
use kafka_protocol::messages::FetchRequest;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::fetch_response::PartitionData;

use super::batches;
use super::client::{BACKOFF, Client};
use super::history::{Fact, PARTITIONS, Subject, sentinel};
use crate::suite::context::{Outcome, Stop, first_error};
use crate::suite::steps::observe::delivered;

const MAX_WAIT_MS: i32 = 200;
/// Limits per partition. The small one holds a few batches.
const SMALL_BYTES: i32 = 1024;
const LARGE_BYTES: i32 = 1 << 20;
/// A consumer that has had this many empty responses after its deadline is blocked.
const IDLE_FETCHES: u32 = 5;

/// A fetch session (KIP-227).
#[derive(Default)]
struct Session {
    id: i32,
    epoch: i32,
    /// The offset and byte limit that the broker remembers for each partition.
    partitions: BTreeMap<usize, (i64, i32)>,
}

impl Session {
    /// A Fetch that names only what has changed since the previous one.
    fn request(
        &mut self,
        client: &Client<'_>,
        wanted: BTreeMap<usize, (i64, i32)>,
    ) -> FetchRequest {
        let mut request = FetchRequest::default().with_max_wait_ms(MAX_WAIT_MS);
        request.min_bytes = 1;
        request.max_bytes = 8 * LARGE_BYTES;
        request.session_id = self.id;
        request.session_epoch = self.epoch;
        request.isolation_level = IsolationLevel::ReadCommitted.code();
        let old = std::mem::replace(&mut self.partitions, wanted);
        let changed = (0..PARTITIONS).filter(|index| old.get(index) != self.partitions.get(index));
        for (name, partitions) in client.run.by_topic(&Vec::from_iter(changed)) {
            let id = client.topic_id(&name);
            let mut topic = FetchTopic::default().with_topic(name.clone());
            let mut forgotten = ForgottenTopic::default().with_topic(name);
            topic.topic_id = id;
            forgotten.topic_id = id;
            for (index, number) in partitions {
                let Some(&limits) = self.partitions.get(&index) else {
                    forgotten.partitions.push(number);
                    continue;
                };
                let mut partition = FetchPartition::default().with_partition(number);
                (partition.fetch_offset, partition.partition_max_bytes) = limits;
                topic.partitions.push(partition);
            }
            if !topic.partitions.is_empty() {
                request.topics.push(topic);
            }
            if !forgotten.partitions.is_empty() {
                request.forgotten_topics_data.push(forgotten);
            }
        }
        request
    }
}

#[derive(Clone, Copy, Default)]
struct Position {
    offset: i64,
    /// The last stable offset and high watermark of the latest response.
    bounds: (i64, i64),
    /// The value of the sentinel that it has yet to receive.
    awaited: Option<u64>,
}

#[derive(Default)]
pub(super) struct Consumer {
    uses_sessions: bool,
    /// It receives a few batches at a time, and often resumes in the middle of one, as after a restart.
    has_small_fetches: bool,
    prefers_topic_ids: bool,
    positions: [Position; PARTITIONS],
    /// By the first partition of their leader.
    sessions: BTreeMap<usize, Session>,
}

impl Consumer {
    /// One of the four combinations of sessions and small fetches.
    pub(super) fn new(variant: usize) -> Self {
        Self {
            uses_sessions: variant.is_multiple_of(2),
            has_small_fetches: matches!(variant, 1 | 2),
            prefers_topic_ids: variant >= 2,
            ..Self::default()
        }
    }

    /// Reads up to the sentinels of this phase. `deadline` is set once they are written, or to `None` if they never will be.
    pub(super) fn consume(
        mut self,
        mut client: Client<'_>,
        phase: usize,
        deadline: &OnceLock<Option<Instant>>,
    ) -> Outcome {
        for (partition, position) in self.positions.iter_mut().enumerate() {
            position.awaited = Some(sentinel(phase, partition));
        }
        let mut is_idle = false;
        let mut idle_fetches = 0;
        while let Some(partition) = self
            .positions
            .iter()
            .position(|position| position.awaited.is_some())
        {
            let subject = Subject::Records(partition);
            // Only a Fetch that begins after the deadline counts, however long this thread was suspended.
            let overdue = match deadline.get() {
                Some(Some(deadline)) => Instant::now().checked_duration_since(*deadline),
                Some(None) => break,
                None => None,
            };
            if idle_fetches == IDLE_FETCHES {
                let Position { offset, bounds, .. } = self.positions[partition];
                let (stable, end) = bounds;
                let text = format!(
                    "Fetch {subject} from {offset} -> last stable offset {stable}, high watermark {end}"
                );
                client.record(subject, Fact::Blocked, text.clone());
                return Err(Stop::Wrong(text));
            }
            if overdue > Some(client.run.hang_limit) {
                return Err(Stop::Unclear(format!("Fetch never finishes {subject}")));
            }
            let before = self.positions.map(|position| position.offset);
            client.retry("Fetch", |client| self.poll(client, is_idle))?;
            is_idle = before == self.positions.map(|position| position.offset);
            if is_idle {
                idle_fetches += u32::from(overdue.is_some());
                std::thread::sleep(BACKOFF);
            } else {
                idle_fetches = 0;
            }
        }
        Ok(())
    }

    /// Sends a Fetch to each leader. An idle consumer sets no small limit: a broker that filters out aborted records may have
    /// nothing to return within it.
    fn poll(&mut self, client: &mut Client<'_>, is_idle: bool) -> Result<ErrorCode, WireError> {
        let is_small = self.has_small_fetches && !is_idle;
        let max_bytes = if is_small { SMALL_BYTES } else { LARGE_BYTES };
        for mut partitions in client.by_leader(0..PARTITIONS)? {
            // Applications pause partitions, which removes them from the session.
            if !is_idle && client.random.chance(20) {
                partitions.truncate(1 + client.random.below(partitions.len() as u64) as usize);
            }
            let wanted = |index: &usize| (*index, (self.positions[*index].offset, max_bytes));
            let wanted = BTreeMap::from_iter(partitions.iter().map(wanted));
            // After any failure, the session is gone and the next Fetch is a full one.
            let mut session = self.sessions.remove(&partitions[0]).unwrap_or_default();
            let mut request = session.request(client, wanted);
            if !self.uses_sessions {
                request.session_epoch = -1;
            }
            let has_ids = client.has_topic_ids();
            let leader = client
                .router
                .leader(&client.run.partitions[partitions[0]])?;
            let newest = if self.prefers_topic_ids && has_ids {
                18
            } else {
                12
            };
            let version = leader.version::<FetchRequest>(4..=newest)?;
            let response = leader.call(version, &request)?;
            let api = match (session.id, response.error_code) {
                (0, _) => "Fetch",
                (_, 0) => "Incremental Fetch",
                // A broker may evict a session at any time.
                (_, _) => return Ok(ErrorCode::NETWORK_EXCEPTION),
            };
            let mut errors = vec![response.error_code];
            let count: usize = response
                .responses
                .iter()
                .map(|topic| topic.partitions.len())
                .sum();
            for topic in response.responses {
                let name = client.topic_name(topic.topic, topic.topic_id);
                for data in topic.partitions {
                    let nth = errors.len();
                    errors.push(data.error_code);
                    let index = client.run.index(&name, data.partition_index);
                    if let (Some(index), 0) = (index, data.error_code) {
                        let part = format!("{api} {} ({nth} of {count})", Subject::Records(index));
                        self.receive(client, &part, index, data, is_small)?;
                    }
                }
            }
            if errors.iter().any(|code| *code != 0) {
                return Ok(first_error(errors));
            }
            if self.uses_sessions && response.session_id != 0 {
                session.id = response.session_id;
                session.epoch += 1;
                self.sessions.insert(partitions[0], session);
            }
        }
        Ok(ErrorCode::NONE)
    }

    /// Records what the application receives from one partition of a response, and advances the position.
    fn receive(
        &mut self,
        client: &mut Client<'_>,
        part: &str,
        partition: usize,
        data: PartitionData,
        is_small: bool,
    ) -> Result<(), WireError> {
        let position = &mut self.positions[partition];
        let from = position.offset;
        position.bounds = (data.last_stable_offset, data.high_watermark);
        let mut batches = batches::decode(data.records.unwrap_or_default())?;
        batches.retain(|batch| batch.last_offset >= from);
        for record in batches.iter_mut().flat_map(|batch| &mut batch.records) {
            let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
            // A record whose key does not match its value was altered or misplaced, and counts as one that no producer wrote.
            if record.key != batches::key(partition, value.parse().unwrap_or(0)) {
                record.value = None;
            }
        }
        let aborted = data.aborted_transactions.iter().flatten();
        let aborted = Vec::from_iter(aborted.map(|txn| (txn.producer_id.0, txn.first_offset)));
        let mut records = delivered(&batches, &aborted);
        records.retain(|(offset, _)| *offset >= from);
        if let Some(last) = batches.last() {
            position.offset = last.last_offset.saturating_add(1);
        }
        // The next Fetch may then start in the middle of a batch.
        if is_small && records.len() > 1 {
            records.truncate(1 + client.random.below(records.len() as u64) as usize);
            position.offset = records[records.len() - 1].0.saturating_add(1);
        }
        let subject = Subject::Records(partition);
        let first_offsets = Vec::from_iter(aborted.iter().map(|(_, first)| first));
        let isolation = format!("LSO {}, aborted {first_offsets:?}", data.last_stable_offset);
        for (offset, value) in records {
            let offset = offset.min(i64::MAX - 1);
            let Ok(value) = u64::try_from(value) else {
                let text = format!("{part} from {from} -> an unknown record at {offset}");
                client.record(subject, Fact::Unwritten, text);
                continue;
            };
            position.awaited.take_if(|sentinel| *sentinel == value);
            let text = format!("{part} from {from} -> record {value} at {offset}; {isolation}");
            client.record(subject, Fact::Delivered { offset, value }, text);
        }
        Ok(())
    }
}
