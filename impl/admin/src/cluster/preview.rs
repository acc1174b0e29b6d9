//! What a running cluster would lose if one of its shards were recovered from a directory.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use fencepost_wire::{Cluster, Endpoint, IsolationLevel, RequestError, TopicPartition};
use serde::Serialize;

use super::client::QuorumClient;
use crate::error::Error;

/// The comparison is a snapshot, so a partition without a leader is reported rather than awaited.
const RETRY_TIMEOUT: Duration = Duration::from_secs(2);

/// A topic in a data directory.
#[derive(Debug, Serialize)]
pub struct StoredTopic {
    pub name: String,
    /// As a hyphenated UUID.
    pub topic_id: String,
    pub partitions: i32,
    /// The end of each partition of which the directory has had a record.
    pub end_offsets: BTreeMap<i32, i64>,
}

#[derive(Debug, Default, Serialize)]
pub struct Preview {
    /// The topics that every shard would delete, because the controller's directory lacks them.
    deleted_topics: Vec<String>,
    /// The deleted topics that would return, with the records of this directory only.
    returning_topics: Vec<String>,
    lost_offsets: Vec<LostOffsets>,
    /// The partitions whose leader did not respond, which may belong to any shard.
    not_compared: Vec<String>,
}

#[derive(Debug, Serialize)]
struct LostOffsets {
    partition: String,
    first: i64,
    last: i64,
}

/// Compares the topics of a directory of `shard` with the cluster's.
pub fn preview(
    endpoints: Vec<Endpoint>,
    shard: u16,
    stored: &[StoredTopic],
) -> Result<Preview, Error> {
    let members = QuorumClient::new(endpoints.clone()).describe(shard)?;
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
        RequestError::check("ListOffsets", error.0).map(|()| end)
    });
    for (at, end) in ends {
        let partition = format!("{}-{}", at.topic, at.partition);
        let first = in_both(&at.topic).and_then(|topic| topic.end_offsets.get(&at.partition));
        let first = first.copied().unwrap_or(0);
        // A partition that had no leader at first may have turned out to be another shard's.
        let is_own = cluster.leader(&at).is_ok_and(|leader| members.has(leader));
        match end {
            Ok(end) if is_own && end > first => preview.lost_offsets.push(LostOffsets {
                partition,
                first,
                last: end - 1,
            }),
            Ok(_) => {}
            Err(_) => preview.not_compared.push(partition),
        }
    }
    Ok(preview)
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
        for LostOffsets {
            partition,
            first,
            last,
        } in &self.lost_offsets
        {
            lines.push(format!("lose offsets {first} to {last} of {partition}"));
        }
        match lines.is_empty() {
            true => writeln!(
                out,
                "No topic or offset of the running cluster was found to be missing from it."
            )?,
            false => writeln!(out, "In the running cluster, a recovery from it would:")?,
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
