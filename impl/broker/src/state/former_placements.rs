//! The shards of recently deleted topics.
//!
//! A partition's leader epoch is its shard's term. librdkafka ignores a recreated partition whose epoch is lower than its
//! predecessor's (librdkafka issue 4898), so the controller must not move it to a shard with a lower term.

use std::collections::VecDeque;
use std::sync::Arc;

use fencepost_cluster::ShardId;

const MAX_TOPICS: usize = 1024;

/// Newest first. It is not stored: every member of the controller remembers the deletions that it has applied since its start.
#[derive(Clone, Debug, Default)]
pub(crate) struct FormerPlacements {
    topics: VecDeque<(Arc<str>, Arc<[ShardId]>)>,
}

impl FormerPlacements {
    pub(super) fn insert(&mut self, name: &str, shards: Vec<ShardId>) {
        self.topics.push_front((name.into(), shards.into()));
        self.topics.truncate(MAX_TOPICS);
    }

    /// The shard of each partition, for every deleted topic of this name.
    pub(super) fn of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a [ShardId]> {
        let topics = self
            .topics
            .iter()
            .filter(move |(former, _)| **former == *name);
        topics.map(|(_, shards)| &shards[..])
    }
}
