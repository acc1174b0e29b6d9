//! What a running cluster would lose if one of its shards were recovered from a directory.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use fencepost_client::{
    Cluster, Connection, Endpoint, IsolationLevel, RequestError, TopicPartition,
};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::{DescribeConfigsRequest, OffsetForLeaderEpochRequest, TopicName};
use serde::Serialize;

use super::client::QuorumClient;
use crate::error::Error;

/// The comparison is a snapshot, so a partition without a leader is reported rather than awaited.
const RETRY_TIMEOUT: Duration = Duration::from_secs(2);
/// Kafka's `ConfigResource.Type.TOPIC` and `ConfigSource.DYNAMIC_TOPIC_CONFIG`.
const TOPIC_RESOURCE: i8 = 2;
const TOPIC_CONFIG: i8 = 1;
/// The timestamp with which ListOffsets returns the log start offset.
const EARLIEST: i64 = -2;

/// A topic in a data directory.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct StoredTopic {
    pub name: String,
    /// As a hyphenated UUID.
    pub topic_id: String,
    pub partitions: i32,
    /// The end of each partition of which the directory has had a record.
    pub end_offsets: BTreeMap<i32, i64>,
    pub config: BTreeMap<String, String>,
    /// Each partition's leader epochs with their first offsets.
    #[serde(skip)]
    pub epochs: BTreeMap<i32, Vec<(i32, i64)>>,
    /// The shard of each partition, if the directory records a placement.
    #[serde(skip)]
    pub shards: Vec<u16>,
}

#[derive(Debug, Default, Serialize)]
pub struct Preview {
    /// The topics that every shard would delete, because the controller's directory lacks them.
    deleted_topics: Vec<String>,
    /// The deleted topics that would return, with the records of this directory only.
    returning_topics: Vec<String>,
    reverted_configs: Vec<RevertedConfig>,
    lost_offsets: Vec<LostOffsets>,
    /// The partitions that an earlier recovery lost, and that were added again on another shard than in this directory.
    moved_partitions: Vec<String>,
    /// The partitions whose leader did not respond, which may belong to any shard.
    not_compared: Vec<String>,
}

#[derive(Debug, Serialize)]
struct LostOffsets {
    partition: String,
    first: i64,
    last: i64,
    /// Whether the directory has other records at some of them, which groups would skip.
    diverges: bool,
}

/// `None` stands for the default.
#[derive(Debug, Serialize)]
struct RevertedConfig {
    topic: String,
    name: String,
    from: Option<String>,
    to: Option<String>,
}

/// Compares the topics of a directory of `shard` with the cluster's.
pub fn preview(
    endpoints: Vec<Endpoint>,
    shard: u16,
    stored: &[StoredTopic],
) -> Result<Preview, Error> {
    let mut quorums = QuorumClient::new(endpoints.clone());
    let members = quorums.describe(shard)?;
    let members =
        members.ok_or_else(|| Error::Rejected(format!("the cluster has no shard {shard}")))?;
    let mut cluster = Cluster::connect(endpoints, RETRY_TIMEOUT)?;
    let live = cluster.on_any(|connection| Ok(connection.topic_ids()?))?;
    let live = BTreeMap::from_iter(live.into_iter().map(|(id, name)| (name, id.to_string())));
    let by_name = BTreeMap::from_iter(stored.iter().map(|topic| (&topic.name, topic)));
    let in_both = |name: &String| {
        by_name
            .get(name)
            .filter(|topic| live.get(name) == Some(&topic.topic_id))
    };

    let mut preview = Preview::default();
    if shard == 0 {
        let only_in_one = |name: &&String| in_both(name).is_none();
        preview.deleted_topics = live.keys().filter(only_in_one).cloned().collect();
        preview.returning_topics = by_name
            .keys()
            .copied()
            .filter(only_in_one)
            .cloned()
            .collect();
        let kept = Vec::from_iter(live.keys().filter_map(in_both).copied());
        preview.reverted_configs = cluster.on_any(|broker| reverted_configs(broker, &kept))?;
    }
    let may_be_own = |at: &&TopicPartition| {
        cluster
            .leader(at)
            .ok()
            .is_none_or(|leader| members.has(leader))
    };
    let partitions = cluster.partitions().filter(may_be_own).cloned().collect();
    let ends = cluster.on_each_leader(partitions, |leader, at| {
        let (error, end) = leader.latest_offset(at, IsolationLevel::ReadUncommitted)?;
        RequestError::check("ListOffsets", error.0)?;
        let topic = in_both(&at.topic);
        let stored_end = topic.and_then(|topic| topic.end_offsets.get(&at.partition));
        let stored_end = stored_end.copied().unwrap_or(0);
        let epochs = topic.and_then(|topic| topic.epochs.get(&at.partition));
        let mut first = common_end(leader, at, epochs.map_or(&[], Vec::as_slice), stored_end)?;
        if first < stored_end.min(end) {
            first = first_aborted(leader, at, first)?;
        }
        Ok((end > first).then(|| LostOffsets {
            partition: format!("{}-{}", at.topic, at.partition),
            first,
            last: end - 1,
            diverges: first < stored_end,
        }))
    });
    for (at, lost) in ends {
        // A partition that had no leader at first may have turned out to be another shard's.
        let is_own = cluster.leader(&at).is_ok_and(|leader| members.has(leader));
        match lost {
            Ok(lost) => preview.lost_offsets.extend(lost.filter(|_| is_own)),
            Err(_) => preview
                .not_compared
                .push(format!("{}-{}", at.topic, at.partition)),
        }
    }
    let mut shards = BTreeMap::from([(shard, Some(members))]);
    for topic in live.keys().filter_map(in_both) {
        for index in 0..topic.partitions {
            let Ok(leader) = cluster.leader(&TopicPartition::new(&topic.name, index)) else {
                continue;
            };
            // A partition without a placement is on the controller.
            let placed = topic.shards.get(index as usize).copied().unwrap_or(0);
            let members = shards
                .entry(placed)
                .or_insert_with(|| quorums.describe(placed).ok().flatten());
            let name = format!("{}-{index}", topic.name);
            match members {
                Some(members) if members.has(leader) => {}
                Some(members) if members.leader.is_some() => preview.moved_partitions.push(name),
                _ if preview.not_compared.contains(&name) => {}
                _ => preview.not_compared.push(name),
            }
        }
    }
    Ok(preview)
}

/// The offset up to which the leader's log equals the stored one: the end of the last epoch that both have (KIP-101, KIP-279).
fn common_end(
    leader: &mut Connection,
    at: &TopicPartition,
    epochs: &[(i32, i64)],
    mut end: i64,
) -> Result<i64, RequestError> {
    let (error, log_start) = leader.offset_of_time(at, EARLIEST)?;
    RequestError::check("ListOffsets", error.0)?;
    for &(epoch, start) in epochs.iter().rev() {
        // A response does not tell whether the leader has had this epoch, but if so, the one before it ends here.
        let is_shared = epoch == 0 || epoch_end(leader, at, epoch - 1)? == start.max(log_start);
        match epoch_end(leader, at, epoch)? {
            shared_end @ 0.. if is_shared => return Ok(end.min(shared_end)),
            _ => end = start,
        }
    }
    Ok(end)
}

/// The start of the transactions that the leader has aborted since the logs diverged at `offset`. The directory may commit them.
fn first_aborted(
    leader: &mut Connection,
    at: &TopicPartition,
    offset: i64,
) -> Result<i64, RequestError> {
    let (response, _) = leader.fetch_up_to(at, offset, IsolationLevel::ReadCommitted, 1)?;
    if response.error.0 != ResponseError::OffsetOutOfRange.code() {
        RequestError::check("Fetch", response.error.0)?;
    }
    let aborted = response.aborted.into_iter().flatten();
    Ok(aborted.map(|(_, first)| first).fold(offset, i64::min))
}

/// -1 for an epoch after the leader's.
fn epoch_end(
    leader: &mut Connection,
    at: &TopicPartition,
    epoch: i32,
) -> Result<i64, RequestError> {
    let partition = OffsetForLeaderPartition::default()
        .with_partition(at.partition)
        .with_leader_epoch(epoch);
    let topic = OffsetForLeaderTopic::default()
        .with_topic(TopicName(at.topic.clone().into()))
        .with_partitions(vec![partition]);
    let request = OffsetForLeaderEpochRequest::default()
        .with_replica_id((-1).into())
        .with_topics(vec![topic]);
    let topics = leader.call(4, &request)?.topics;
    let found = topics.into_iter().flat_map(|topic| topic.partitions).next();
    let found = found.unwrap_or_default();
    RequestError::check("OffsetForLeaderEpoch", found.error_code)?;
    Ok(found.end_offset)
}

fn reverted_configs(
    broker: &mut Connection,
    stored: &[&StoredTopic],
) -> Result<Vec<RevertedConfig>, RequestError> {
    // DescribeConfigs may respond with another spelling than the stored one.
    let normalized = |value: Option<&String>| value.map(|it| it.replace(' ', "").to_lowercase());
    let mut reverted = Vec::new();
    for topic in stored {
        let resource = DescribeConfigsResource::default()
            .with_resource_type(TOPIC_RESOURCE)
            .with_resource_name(topic.name.clone().into())
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
        for result in broker.call(4, &request)?.results {
            RequestError::check("DescribeConfigs", result.error_code)?;
            for config in result.configs {
                let from = config
                    .value
                    .filter(|_| config.config_source == TOPIC_CONFIG);
                let from = from.map(|value| value.to_string());
                let to = topic.config.get(config.name.as_str());
                if normalized(from.as_ref()) != normalized(to) {
                    reverted.push(RevertedConfig {
                        topic: topic.name.clone(),
                        name: config.name.to_string(),
                        from,
                        to: to.cloned(),
                    });
                }
            }
        }
    }
    Ok(reverted)
}

impl Preview {
    /// Whether every partition that may be the shard's was compared.
    pub fn is_conclusive(&self) -> bool {
        self.not_compared.is_empty()
    }
}

impl fmt::Display for Preview {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = Vec::new();
        for topic in &self.deleted_topics {
            lines.push(format!("delete the topic {topic} on every shard"));
        }
        for topic in &self.returning_topics {
            lines.push(format!("bring back the deleted topic {topic}"));
        }
        for config in &self.reverted_configs {
            let [from, to] =
                [&config.from, &config.to].map(|value| value.as_deref().unwrap_or("the default"));
            let (name, topic) = (&config.name, &config.topic);
            lines.push(format!("change {name} of {topic} from {from} to {to}"));
        }
        for lost in &self.lost_offsets {
            let (first, last, partition) = (lost.first, lost.last, &lost.partition);
            lines.push(match lost.diverges {
                false => format!("lose offsets {first} to {last} of {partition}"),
                true => format!(
                    "lose offsets {first} to {last} of {partition}, and put other records there"
                ),
            });
        }
        if !self.lost_offsets.is_empty() {
            lines.push(
                "abort the transactions whose markers are lost, including their earlier records"
                    .to_owned(),
            );
        }
        for partition in &self.moved_partitions {
            lines.push(format!("move {partition} back to its former shard and lose its present records, if shard 0 is recovered"));
        }
        if !lines.is_empty() {
            writeln!(out, "In the running cluster, a recovery from it would:")?;
        } else if self.is_conclusive() {
            writeln!(
                out,
                "A recovery from it would lose no topic, topic config or record."
            )?;
        }
        for line in lines {
            writeln!(out, "  {}", line.escape_debug())?;
        }
        match self.not_compared.len() {
            0 => Ok(()),
            count => writeln!(
                out,
                "Inconclusive for {count} partitions whose leader did not respond; --json lists them."
            ),
        }
    }
}
