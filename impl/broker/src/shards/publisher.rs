//! The controller sends its metadata to the leader of every other shard: all of it at first, and then what changes.
//!
//! An update passes the commit gate and names its receiver's term. So it is committed, and at least as new as anything that an
//! earlier leader of that shard has copied, which is why no shard needs to store a version.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::ShardId;
use fencepost_storage::{Entry, Metadata};
use tracing::warn;
use uuid::Uuid;

use crate::metadata_log::record::Record;
use crate::state::State;
use crate::state::pending::Origin;
use crate::state::shard_message::{MetadataUpdate, ShardMessage, TopicImage};
use crate::state::topology::LeaderId;

#[derive(Debug, Default)]
struct Subscriber {
    acknowledged: Option<u64>,
    /// The version of the last update.
    sent: u64,
    /// When to repeat the update in flight.
    resend_at: Option<Duration>,
    /// Each unacknowledged update doubles the timeout, because a large one may still be in transit.
    attempts: u32,
}

impl Subscriber {
    /// Whether to send an update now. Stops waiting for one whose response would not matter.
    fn is_due(&mut self, version: u64, is_serving: bool, now: Duration) -> bool {
        let is_current = is_serving && self.acknowledged == Some(version);
        // The response to a repeated version is ignored, so a change must not wait for it.
        let is_superseded = self.acknowledged == Some(self.sent) && self.sent < version;
        if is_current || is_superseded {
            self.resend_at = None;
            self.attempts = 0;
        }
        !is_current && self.resend_at.is_none_or(|due| due <= now)
    }
}

#[derive(Debug)]
struct HeldResponse {
    version: u64,
    deadline: Duration,
    origin: Origin,
    body: Bytes,
}

#[derive(Debug, Default)]
pub(super) struct Publisher {
    /// The number of changes in this term.
    version: u64,
    /// The last of them.
    changes: VecDeque<Entry>,
    subscribers: BTreeMap<LeaderId, Subscriber>,
    held: VecDeque<HeldResponse>,
}

impl Publisher {
    /// Takes the changes from the journal, and returns whether there were any.
    pub(super) fn collect(&mut self, state: &mut State) -> bool {
        let changes = state.store.take_metadata_changes();
        let count = changes.len();
        self.version += count as u64;
        self.changes.extend(changes);
        count > 0
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn hold(&mut self, state: &State, origin: Origin, body: Bytes) {
        let deadline = state.timers.clock().elapsed + state.config.topology.shard_timeout;
        self.held.push_back(HeldResponse {
            version: self.version,
            deadline,
            origin,
            body,
        });
    }

    pub(super) fn acknowledged(&mut self, by: LeaderId, version: u64) {
        if let Some(subscriber) = self.subscribers.get_mut(&by)
            && subscriber.acknowledged < Some(version)
        {
            *subscriber = Subscriber {
                acknowledged: Some(version),
                ..Subscriber::default()
            };
        }
    }

    /// Sends the updates that are due. Returns the responses whose change every reachable shard has.
    pub(super) fn poll(&mut self, state: &mut State) -> Vec<(Origin, Bytes)> {
        self.collect(state);
        let (now, topology) = (state.timers.clock().elapsed, &state.config.topology);
        self.subscribers.retain(|id, _| {
            topology
                .others
                .get(&id.shard)
                .is_some_and(|it| it.elected == Some(*id))
        });
        for id in topology.others.values().filter_map(|it| it.elected) {
            let subscriber = self.subscribers.entry(id).or_default();
            // A leader that has lost touch with the controller asks for a complete update by not serving.
            let is_serving = topology.serving(id.shard).is_some();
            let acknowledged = subscriber.acknowledged.filter(|_| is_serving);
            if subscriber.is_due(self.version, is_serving, now) {
                subscriber.sent = self.version;
                subscriber.resend_at =
                    Some(now + topology.shard_timeout * (1 << subscriber.attempts.min(2)));
                subscriber.attempts += 1;
                let update = self.update(state, acknowledged);
                state.outbox.send(id, ShardMessage::UpdateMetadata(update));
            }
        }
        let copied = self
            .subscribers
            .values()
            .map(|it| it.acknowledged.unwrap_or(0))
            .min()
            .unwrap_or(self.version);
        let retained = state.config.bounds.metadata_changes;
        let needed = retained.min(self.version.saturating_sub(copied) as usize);
        self.changes
            .drain(..self.changes.len().saturating_sub(needed));
        let due = self
            .held
            .iter()
            .take_while(|it| it.version <= copied || it.deadline <= now)
            .count();
        self.held
            .drain(..due)
            .map(|it| (it.origin, it.body))
            .collect()
    }

    fn update(&self, state: &State, since: Option<u64>) -> MetadataUpdate {
        let topics = &state.replicas.topics;
        let first =
            since.and_then(|it| self.changes.len().checked_sub((self.version - it) as usize));
        let (ids, records) = match first {
            Some(first) => changed(self.changes.range(first..)),
            None => (
                topics.iter().map(|(_, it)| it.id).collect(),
                state
                    .metadata
                    .records()
                    .iter()
                    .map(Record::encode)
                    .collect(),
            ),
        };
        let image = |id| {
            let name = topics.name(id)?;
            let topic = topics.topic(name)?;
            Some(TopicImage {
                name: name.to_owned(),
                partitions: topic.partition_count(),
                config: topic.config.clone().into_iter().collect(),
            })
        };
        MetadataUpdate {
            version: self.version,
            is_complete: first.is_none(),
            cluster: state.controller.cluster(),
            transaction_version: state.config.transaction_version.level(),
            features_epoch: state.controller.features_epoch(topics.leader_epoch),
            topics: ids.into_iter().map(|id| (id, image(id))).collect(),
            records: records.into_iter().collect(),
        }
    }
}

/// The topics that these entries change, and the last record of each key.
fn changed<'a>(
    entries: impl Iterator<Item = &'a Entry>,
) -> (Vec<Uuid>, BTreeMap<Bytes, Option<Bytes>>) {
    let (mut topics, mut records) = (Vec::new(), BTreeMap::new());
    for entry in entries {
        match entry {
            Entry::Batch { batch, .. } => {
                for record in batch.records().into_iter().flatten().flatten() {
                    let [key, value] =
                        [record.key, record.value].map(|it| it.map(Bytes::copy_from_slice));
                    records.insert(key.unwrap_or_default(), value);
                }
            }
            Entry::Metadata(
                Metadata::TopicCreated { id, .. }
                | Metadata::PartitionsAdded { id, .. }
                | Metadata::TopicConfigured { id, .. }
                | Metadata::TopicDeleted { id },
            ) => topics.push(*id),
            Entry::Metadata(_) => {}
        }
    }
    (topics, records)
}

/// A recovered controller may have lost partitions that were added to a topic. No topic can shrink, so it adds them again.
pub(super) fn restore_partitions(state: &mut State, topics: Vec<(Uuid, Vec<ShardId>)>) {
    let mut admin = state.topic_admin();
    for (id, shards) in topics {
        let Some(name) = admin.topics.name(id).map(str::to_owned) else {
            continue;
        };
        let current = admin
            .topics
            .topic(&name)
            .map_or(0, |it| it.partitions.len());
        if current < shards.len()
            && let Err(error) = admin.grow(
                &name,
                shards.len() as i32,
                Some(shards[current..].to_vec()),
                false,
            )
        {
            warn!(
                topic = name,
                reason = error.message,
                "cannot restore lost partitions"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_waits_only_for_an_update_with_an_unacknowledged_version() {
        for is_serving in [false, true] {
            let is_due = |sent, version| {
                let mut subscriber = Subscriber {
                    acknowledged: Some(1),
                    sent,
                    resend_at: Some(Duration::MAX),
                    attempts: 1,
                };
                subscriber.is_due(version, is_serving, Duration::ZERO)
            };
            assert!(!is_due(1, 1));
            assert!(is_due(1, 2));
            assert!(!is_due(2, 3));
        }
    }
}
