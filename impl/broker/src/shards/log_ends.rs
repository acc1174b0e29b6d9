//! Lowers the committed offsets on every shard after this shard has lost records, so that no group skips new ones.
//!
//! The affected partitions accept no records until each shard with group coordinators has confirmed their ends. Those ends
//! therefore stay valid for any number of retries and elections, and need not be stored.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost::group::{CommittedOffset, Event, GroupCoordinator, Status};
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::types::{Offset, TopicPartition};
use fencepost_cluster::{CONTROLLER, ShardId};
use fencepost_storage::PartitionId;
use tracing::warn;

use crate::state::queue::Work;
use crate::state::router::Router;
use crate::state::shard_message::{LogEnds, ShardMessage};
use crate::state::topics::{OFFSETS_TOPIC, Topics};

#[derive(Debug, Default)]
pub(super) struct Reporter {
    /// The number of losses that the requests and confirmations cover.
    losses: usize,
    /// The token and the deadline of the last request to each shard. The stream drops any earlier one that it overtakes, so none
    /// can lower an offset after the partitions have accepted records again.
    requests: BTreeMap<ShardId, (u64, Duration)>,
    confirmed: BTreeSet<ShardId>,
}

impl Reporter {
    /// Returns the shards that it waits for.
    pub(super) fn tick(&mut self, router: &mut Router<'_>) -> BTreeSet<ShardId> {
        let topics = &router.state.replicas.topics;
        let losses = topics.losses.len();
        if losses != self.losses {
            *self = Self {
                losses,
                ..Self::default()
            };
        }
        if losses == 0 {
            return BTreeSet::new();
        }
        if router.state.awaits_metadata() || router.state.awaits_registration() {
            return [CONTROLLER].into();
        }
        let coordinators = topics
            .topic(OFFSETS_TOPIC)
            .map(|topic| topics.shards_of(topic));
        let mut awaited = BTreeSet::from_iter(coordinators.into_iter().flatten());
        for shard in &awaited - &self.confirmed {
            self.report(router, shard);
        }
        awaited.retain(|shard| !self.confirmed.contains(shard));
        if awaited.is_empty() {
            for entry in router.state.replicas.topics.losses.clear() {
                router.state.store.record(entry);
            }
            *self = Self::default();
        }
        awaited
    }

    fn report(&mut self, router: &mut Router<'_>, shard: ShardId) {
        let state = &mut *router.state;
        let topology = &state.config.topology;
        if shard == topology.shard() {
            let ends = log_ends(&state.replicas.topics);
            if lower_offsets(router, shard, ends) {
                self.confirmed.insert(shard);
            }
            return;
        }
        let now = state.timers.clock().elapsed;
        let is_due = self
            .requests
            .get(&shard)
            .is_none_or(|(_, deadline)| *deadline <= now);
        if is_due && let Some(leader) = topology.serving(shard) {
            let token = state.pending.token();
            self.requests
                .insert(shard, (token, now + topology.shard_timeout));
            let ends = log_ends(&state.replicas.topics);
            state
                .outbox
                .send(leader, ShardMessage::LogEnds(token, ends));
        }
    }

    pub(super) fn responded(&mut self, topics: &Topics, shard: ShardId, token: u64) {
        let is_last = self
            .requests
            .get(&shard)
            .is_some_and(|(last, _)| *last == token);
        if is_last && self.losses == topics.losses.len() {
            self.confirmed.insert(shard);
        }
    }
}

fn log_ends(topics: &Topics) -> LogEnds {
    let affected = topics
        .iter()
        .filter(|(_, topic)| topics.losses.affects(topic.id));
    let ends = affected.flat_map(|(name, topic)| {
        (0..topic.partition_count()).filter_map(move |partition| {
            let replica = topics.get(&TopicPartition::new(name, partition))?;
            let (topic, end) = (topic.id, replica.log().end_offset().get());
            (end > 0).then_some((PartitionId { topic, partition }, end))
        })
    });
    LogEnds {
        topics: topics.losses.topics(),
        ends: ends.collect(),
    }
}

/// Lowers this shard's committed offsets for the partitions of `owner`. Returns whether none is too high any more, pending ones
/// included: those are lowered by a later attempt if their transaction commits.
pub(super) fn lower_offsets(router: &mut Router<'_>, owner: ShardId, report: LogEnds) -> bool {
    let affected = report.topics.map(BTreeSet::from_iter);
    let ends = BTreeMap::from_iter(report.ends);
    let exceeded_end = |topics: &Topics, key: &OffsetCommitKey, offset: &CommittedOffset| {
        let at = topics.partition_id(&key.partition)?;
        let is_affected = topics.user_topic(key.partition.topic.as_str()).is_some()
            && topics.placements.shard(at.topic, at.partition) == owner
            && affected.as_ref().is_none_or(|ids| ids.contains(&at.topic))
            // An offset of a deleted topic of that name is never served.
            && offset.value.topic_id.is_none_or(|id| id == at.topic.into_bytes());
        let end = Offset::from_wire(ends.get(&at).copied().unwrap_or(0))?;
        (is_affected && offset.value.offset > end).then_some(end)
    };
    let state = &mut *router.state;
    let topics = &state.replicas.topics;
    for (partition, coordinator) in (0..).zip(state.replicas.groups.iter()) {
        let mut limits = Vec::new();
        for (key, offset) in coordinator.offsets().iter() {
            if let Some(end) = exceeded_end(topics, key, offset) {
                let (from, to) = (offset.value.offset.get(), end.get());
                warn!(group = ?key.group.as_str(), partition = %key.partition, from, to, "lowering a committed offset, because a recovery has lost its records");
                limits.push((key.clone(), end));
            }
        }
        state
            .queue
            .push(Work::Group(partition, Event::LowerOffsets(limits)));
    }
    router.run();
    let replicas = &router.state.replicas;
    let is_within_ends = |coordinator: &GroupCoordinator| {
        let offsets = coordinator.offsets();
        let pending = offsets.staged().map(|(_, key, offset)| (key, offset));
        let mut all = offsets.iter().chain(pending);
        !matches!(coordinator.status(), Status::Loading(_))
            && all.all(|(key, offset)| exceeded_end(&replicas.topics, key, offset).is_none())
    };
    replicas.groups.iter().all(is_within_ends)
}
