//! A consumer that seeks, changes its assignment, and varies its limits and its use of fetch sessions (KIP-227).

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost::batch::scan;
use fencepost::types::LeaderEpoch;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::{FetchRequest, FetchResponse, TopicName};
use uuid::Uuid;

use super::caller::{Attempts, Caller, TOPICS, topic_name, worst};
use crate::client::Target;
use crate::reference::Topic;

const SESSION_VERSION: i16 = 7;
const TOPIC_ID_VERSION: i16 = 13;
const LONGEST_TRANSFER: Duration = Duration::from_millis(800);

/// A topic by its name or by its ID, and a partition.
type Key = (TopicName, Uuid, i32);

/// Reads with one version and one isolation level.
struct Consumer {
    version: i16,
    isolation_level: i8,
    uses_sessions: bool,
    assignment: Vec<(Key, FetchPartition)>,
    /// The session's ID and next epoch, and what the broker has in it.
    session: Option<(i32, i32, BTreeMap<Key, FetchPartition>)>,
}

impl Consumer {
    fn new(caller: &Caller) -> Self {
        let version = caller.version::<FetchRequest>(..);
        Self {
            version,
            isolation_level: caller.pick(&[0, 1, 1]),
            uses_sessions: version >= SESSION_VERSION && caller.chance(75),
            assignment: Vec::new(),
            session: None,
        }
    }

    fn seek(&mut self, caller: &Caller, (name, index): (&str, i32), offset: i64, max_bytes: i32) {
        let key = match self.version >= TOPIC_ID_VERSION {
            true => (TopicName::default(), caller.topic_id(name), index),
            false => (topic_name(name), Uuid::nil(), index),
        };
        let wanted = FetchPartition::default()
            .with_partition(index)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(max_bytes);
        self.assignment.retain(|it| it.0 != key);
        self.assignment.push((key, wanted));
    }

    fn request(&self) -> FetchRequest {
        let (id, epoch, known) = match &self.session {
            Some((id, epoch, known)) => (*id, *epoch, known),
            None => (0, if self.uses_sessions { 0 } else { -1 }, &BTreeMap::new()),
        };
        let changed = self
            .assignment
            .iter()
            .filter(|(key, wanted)| known.get(key) != Some(wanted));
        let runs = changed.chunk_by(|(key, _)| (key.0.clone(), key.1));
        let topics = runs.into_iter().map(|((name, id), run)| {
            FetchTopic::default()
                .with_topic(name)
                .with_topic_id(id)
                .with_partitions(run.map(|it| it.1.clone()).collect())
        });
        let forgotten = known
            .keys()
            .filter(|key| self.assignment.iter().all(|it| it.0 != **key));
        let forgotten = forgotten.map(|(name, id, index)| {
            ForgottenTopic::default()
                .with_topic(name.clone())
                .with_topic_id(*id)
                .with_partitions(vec![*index])
        });
        FetchRequest::default()
            .with_isolation_level(self.isolation_level)
            .with_session_id(id)
            .with_session_epoch(epoch)
            .with_topics(topics.collect())
            .with_forgotten_topics_data(forgotten.collect())
    }

    /// Advances past the fetched batches, and drops the partitions that fail. Returns whether there were any batches, or `None`
    /// if the request must be repeated.
    async fn fetch(&mut self, caller: &mut Caller, request: &FetchRequest) -> Option<bool> {
        let session = self.session.take();
        let response: FetchResponse = caller
            .once(self.version, request)
            .await
            .filter(|it| it.error_code == 0)?;
        let codes = response
            .responses
            .iter()
            .flat_map(|it| &it.partitions)
            .map(|it| it.error_code);
        if caller.must_retry(worst(codes)).await {
            return None;
        }
        if response.session_id != 0 {
            let epoch = session.map_or(1, |it| it.1 + 1);
            self.session = Some((
                response.session_id,
                epoch,
                self.assignment.iter().cloned().collect(),
            ));
        }
        let mut has_batches = false;
        for topic in response.responses {
            for data in topic.partitions {
                let key = (topic.topic.clone(), topic.topic_id, data.partition_index);
                let index = self.assignment.iter().position(|it| it.0 == key)?;
                let wanted = &mut self.assignment[index].1;
                let is_fenced = [
                    ResponseError::FencedLeaderEpoch,
                    ResponseError::UnknownLeaderEpoch,
                ]
                .iter()
                .any(|it| it.code() == data.error_code);
                if let Some(last) = scan(data.records.unwrap_or_default()).batches.last() {
                    has_batches = true;
                    wanted.fetch_offset = last.next_offset().get();
                    if self.version >= 12 {
                        wanted.last_fetched_epoch =
                            LeaderEpoch::to_wire(last.header().leader_epoch);
                    }
                } else if is_fenced {
                    wanted.current_leader_epoch = -1;
                } else if data.error_code != 0 || data.diverging_epoch.epoch >= 0 {
                    self.assignment.remove(index);
                }
            }
        }
        Some(has_batches)
    }
}

pub(super) async fn run(mut caller: Caller) {
    let mut consumer = Consumer::new(&caller);
    while caller.rest(70).await {
        if caller.chance(6) {
            consumer = Consumer::new(&caller);
        }
        if !consumer.assignment.is_empty() && caller.chance(8) {
            consumer
                .assignment
                .remove(caller.context.below(consumer.assignment.len() as u64) as usize);
        }
        if consumer.assignment.is_empty() || caller.chance(25) {
            if caller.is_sharded() {
                // The new partitions may have another leader.
                consumer = Consumer::new(&caller);
            }
            for (name, indexes) in caller.route_partitions(caller.partitions(4)).await {
                for index in indexes {
                    let max_bytes = caller.pick(&[0, 1, 200, 1000, 5000, 1 << 20, 1 << 20]);
                    consumer.seek(
                        &caller,
                        (name, index),
                        caller.offset_in(name, index),
                        max_bytes,
                    );
                    if let Some((_, wanted)) = consumer
                        .assignment
                        .last_mut()
                        .filter(|_| consumer.version >= 9)
                    {
                        wanted.current_leader_epoch = caller.leader_epoch();
                    }
                }
            }
        }
        let request = consumer
            .request()
            .with_max_wait_ms(caller.pick(&[0, 0, 50, 50, 300, 1000]))
            .with_min_bytes(caller.pick(&[0, 1, 1, 1, 1, 2000]))
            .with_max_bytes(caller.pick(&[1, 300, 2000, 50 << 20, 50 << 20]));
        consumer.fetch(&mut caller, &request).await;
    }
}

/// Reads every scratch partition from its start until a fetch returns nothing. After corruption, it reads the other topics too.
pub(super) async fn read_everything(caller: &mut Caller) {
    for shard in 0..caller.context.topology().shards {
        read_shard(caller, shard).await;
    }
}

async fn read_shard(caller: &mut Caller, shard: usize) {
    let mut target = Target::Any;
    let mut consumer = Consumer::new(caller);
    let context = caller.context.clone();
    let is_corrupt = context
        .shared
        .borrow()
        .monitor
        .controller()
        .conditions
        .is_corrupt;
    let is_read =
        |it: &&Topic| TOPICS.contains(&it.name.as_str()) || is_corrupt && !it.is_internal();
    for topic in context.shared.borrow().monitor.shards[shard]
        .reference
        .live()
        .filter(is_read)
    {
        for (index, log) in (0..).zip(&topic.logs) {
            if caller.is_sharded() && log.batches.is_empty() {
                continue;
            }
            target = Target::Partition(topic.name.clone(), index);
            consumer.seek(
                caller,
                (&topic.name, index),
                log.bounds.latest().start,
                1 << 20,
            );
        }
    }
    caller.route(target).await;
    // A response that took longer than the request timeout to arrive would be requested for ever.
    let time_per_byte = context.shared.borrow().swarm.link.1;
    let max_bytes = LONGEST_TRANSFER
        .as_nanos()
        .checked_div(time_per_byte.as_nanos())
        .map_or(50 << 20, |it| it as i32);
    let mut attempts = Attempts::default();
    while attempts.another(caller) {
        let request = consumer.request().with_max_bytes(max_bytes);
        if consumer.fetch(caller, &request).await == Some(false) {
            return;
        }
    }
}
