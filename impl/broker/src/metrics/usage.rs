//! Metrics of topics, consumer groups and the disk. Only the largest values are exported, which bounds the number of series.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fencepost::group::{GroupCoordinator, Offsets};
use fencepost::types::{Offset, TopicName};
use fencepost_storage::{PartitionId, Reader};
use itertools::Itertools;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use uuid::Uuid;

use super::labels::{GroupTopic, Topic};
use crate::state::State;

/// Per metric.
const MAX_SERIES: usize = 200;

/// What the node's thread contributes. Offsets are shared structurally, so that another thread can visit them.
#[derive(Debug)]
pub(crate) struct Usage {
    /// The ID of each topic, and the high watermarks of its partitions. A follower has no high watermarks.
    topics: BTreeMap<TopicName, (Uuid, Vec<Offset>)>,
    is_leader: bool,
    /// The topics with a partition on another shard, whose high watermark this node does not know.
    spread: BTreeSet<TopicName>,
    offsets: Vec<Offsets>,
    reader: Option<Reader>,
}

impl Usage {
    pub(super) fn of(state: &State) -> Self {
        let (topics, groups) = (&state.replicas.topics, &state.replicas.groups);
        let user_topics = topics
            .iter()
            .filter(|(name, _)| topics.user_topic(name).is_some());
        Self {
            topics: user_topics
                .map(|(name, it)| {
                    (
                        TopicName::new(name),
                        (
                            it.id,
                            it.partitions.iter().map(|it| it.high_watermark()).collect(),
                        ),
                    )
                })
                .collect(),
            is_leader: topics.is_leader,
            spread: topics
                .iter()
                .filter(|(_, it)| {
                    topics
                        .shards_of(it)
                        .iter()
                        .any(|shard| *shard != topics.shard)
                })
                .map(|(name, _)| TopicName::new(name))
                .collect(),
            offsets: groups
                .iter()
                .map(GroupCoordinator::offsets)
                .cloned()
                .collect(),
            reader: state.store.reader().cloned(),
        }
    }

    fn segment_bytes(&self, topic: Uuid, partitions: usize) -> i64 {
        let bytes = |reader: &Reader, partition| reader.stored(PartitionId { topic, partition }).0;
        let sizes = self.reader.iter().cartesian_product((0..).take(partitions));
        sizes
            .map(|(reader, partition)| bytes(reader, partition))
            .sum::<u64>()
            .cast_signed()
    }

    /// For the topics whose lag is unknown here.
    fn committed_offsets(&self) -> BTreeMap<GroupTopic, i64> {
        let mut sums = BTreeMap::new();
        for (key, committed) in self.offsets.iter().flat_map(Offsets::iter) {
            if self.spread.contains(&key.partition.topic) {
                let sum: &mut i64 = sums
                    .entry(GroupTopic(key.group.clone(), key.partition.topic.clone()))
                    .or_default();
                *sum = sum.saturating_add(committed.value.offset.get().max(0));
            }
        }
        sums
    }

    fn lags(&self) -> BTreeMap<GroupTopic, i64> {
        let mut lags = BTreeMap::new();
        for (key, committed) in self.offsets.iter().flat_map(Offsets::iter) {
            let ends = self
                .topics
                .get(&key.partition.topic)
                .filter(|_| !self.spread.contains(&key.partition.topic))
                .map_or(&[][..], |it| &it.1);
            if let Some(end) = usize::try_from(key.partition.partition)
                .ok()
                .and_then(|it| ends.get(it))
            {
                let lag = lags
                    .entry(GroupTopic(key.group.clone(), key.partition.topic.clone()))
                    .or_default();
                *lag += (end.get() - committed.value.offset.get().max(0)).max(0);
            }
        }
        lags
    }
}

#[derive(Debug, Default)]
pub(super) struct UsageMetrics {
    size: Family<Topic, Gauge>,
    end_offsets: Family<Topic, Gauge>,
    lag: Family<GroupTopic, Gauge>,
    committed: Family<GroupTopic, Gauge>,
    disk_total: Gauge,
    disk_available: Gauge,
}

impl UsageMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let this = Self::default();
        registry.register(
            "fencepost_topic_size_bytes",
            "Size of the segments of each of the 200 largest topics (kafka.log:type=Log,name=Size)",
            this.size.clone(),
        );
        registry.register(
            "fencepost_topic_end_offsets",
            "On the leader: the sum of the high watermarks of those topics; its rate is their records per second",
            this.end_offsets.clone(),
        );
        registry.register(
            "fencepost_consumer_group_lag",
            "On the leader: offsets between a group's commits and a topic's high watermarks, for the 200 largest such lags",
            this.lag.clone(),
        );
        registry.register(
            "fencepost_consumer_group_committed_offsets",
            "In place of the lag, for a topic with partitions on other shards: the sum of a group's committed offsets, for the 200 largest sums",
            this.committed.clone(),
        );
        registry.register(
            "fencepost_disk_total_bytes",
            "Size of the data directory's file system, or 0 in memory",
            this.disk_total.clone(),
        );
        registry.register(
            "fencepost_disk_available_bytes",
            "Free space of that file system, or 0 in memory",
            this.disk_available.clone(),
        );
        this
    }

    pub(super) fn update(&self, usage: &Usage) {
        self.size.clear();
        self.end_offsets.clear();
        self.lag.clear();
        let topics = usage.topics.iter().map(|(name, (id, ends))| {
            (
                Reverse((
                    usage.segment_bytes(*id, ends.len()),
                    ends.iter().map(|it| it.get()).sum::<i64>(),
                )),
                name,
            )
        });
        for (Reverse((bytes, end_offsets)), name) in topics.k_smallest(MAX_SERIES) {
            let label = Topic(name.clone());
            self.size.get_or_create(&label).set(bytes);
            if usage.is_leader {
                self.end_offsets.get_or_create(&label).set(end_offsets);
            }
        }
        for (label, lag) in usage
            .lags()
            .into_iter()
            .k_largest_by_key(MAX_SERIES, |it| it.1)
        {
            self.lag.get_or_create(&label).set(lag);
        }
        self.committed.clear();
        for (label, sum) in usage
            .committed_offsets()
            .into_iter()
            .k_largest_by_key(MAX_SERIES, |it| it.1)
        {
            self.committed.get_or_create(&label).set(sum);
        }
        let [total, available] = usage
            .reader
            .as_ref()
            .and_then(Reader::volume)
            .unwrap_or_default();
        self.disk_total.set(total.cast_signed());
        self.disk_available.set(available.cast_signed());
    }
}
