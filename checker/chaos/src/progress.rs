//! How far the application has fetched and committed its input.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use fencepost_conformance::recording::{PartitionId, RecordedRequest};

use crate::cluster::Cluster;
use crate::context::Subscriptions;
use crate::error::Result;
use crate::traffic::{Body, Message};

/// An offset for each partition.
type Offsets = BTreeMap<PartitionId, i64>;

#[derive(Debug)]
pub(crate) struct Progress {
    /// The highest sum of committed offsets so far.
    pub(crate) committed: i64,
    /// The number of uncommitted records, for each group and partition that has any.
    pub(crate) lag: BTreeMap<(String, PartitionId), usize>,
    /// The offsets that each instance would fetch next.
    positions: BTreeMap<usize, Offsets>,
    /// The highest of those so far.
    reached: Offsets,
    /// The last progress, new input or end of a fault.
    pub(crate) since: Instant,
    started: Instant,
    pub(crate) first_commit: Option<Instant>,
    pub(crate) last_commit: Option<Instant>,
    /// The longest wait for a commit, or for the first input or output.
    pub(crate) longest_gap: Duration,
    /// How often the application has exited since its last progress.
    pub(crate) exits: u32,
}

impl Progress {
    pub(crate) fn new() -> Self {
        let now = Instant::now();
        Self {
            committed: 0,
            lag: BTreeMap::new(),
            positions: BTreeMap::new(),
            reached: Offsets::new(),
            since: now,
            started: now,
            first_commit: None,
            last_commit: None,
            longest_gap: Duration::ZERO,
            exits: 0,
        }
    }

    pub(crate) fn reset_timer(&mut self) {
        self.since = Instant::now();
    }

    /// Counts the time up to the application's first work as a gap.
    pub(crate) fn note_start(&mut self, first_work: Instant) {
        self.longest_gap = self.longest_gap.max(first_work - self.started);
    }

    pub(crate) fn poll(
        &mut self,
        cluster: &mut Cluster,
        subscriptions: &Subscriptions,
    ) -> Result<()> {
        let mut committed = 0_i64;
        self.lag.clear();
        for (group, topics) in subscriptions {
            for topic in topics {
                for (partition, offset, lag) in cluster.positions(group, topic)? {
                    committed = committed.saturating_add(offset);
                    self.lag
                        .extend((lag > 0).then(|| ((group.clone(), partition), lag)));
                }
            }
        }
        if committed > self.committed {
            let now = Instant::now();
            let previous = self.last_commit.replace(now).unwrap_or(self.started);
            self.longest_gap = self.longest_gap.max(now - previous);
            self.first_commit.get_or_insert(now);
            (self.committed, self.since, self.exits) = (committed, now, 0);
        }
        Ok(())
    }

    /// Follows the fetch positions in the input topics.
    pub(crate) fn observe(&mut self, message: &Message, inputs: &[String]) {
        let offsets = match &message.body {
            Body::Request(RecordedRequest::Fetch { partitions, .. }) => partitions.clone(),
            Body::Delivery(all) => all
                .iter()
                .map(|it| (it.partition.clone(), it.next_offset))
                .collect(),
            _ => return,
        };
        for (partition, offset) in offsets.into_iter().filter(|it| inputs.contains(&it.0.0)) {
            let reached = self.reached.entry(partition.clone()).or_default();
            if offset > *reached {
                (*reached, self.since, self.exits) = (offset, Instant::now(), 0);
            }
            self.positions
                .entry(message.instance)
                .or_default()
                .insert(partition, offset);
        }
    }

    /// Discards the positions of an instance that has ended.
    pub(crate) fn remove(&mut self, instance: usize) {
        self.positions.remove(&instance);
    }

    /// Whether any instance, running or not, has fetched a partition up to `end`.
    pub(crate) fn has_reached(&self, (partition, end): (&PartitionId, &i64)) -> bool {
        self.reached.get(partition) >= Some(end)
    }

    /// Whether one of these instances is now at `end`.
    pub(crate) fn is_at(
        &self,
        instances: &[usize],
        (partition, end): (&PartitionId, &i64),
    ) -> bool {
        let mut positions = instances.iter().filter_map(|it| self.positions.get(it));
        positions.any(|it| it.get(partition) >= Some(end))
    }
}
