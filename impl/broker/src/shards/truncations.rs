//! Reports to every shard with group coordinators where this shard's logs ended after each recovery.
//!
//! The affected partitions accept no records until all those shards have confirmed a new truncation. Any of them may later be
//! recovered from a backup that predates it, so truncations are kept for ever, and reported in every term to every lineage.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost::partition::Partition;
use fencepost::types::{Offset, TopicPartition};
use fencepost_cluster::{CONTROLLER, Loss, ShardId};
use uuid::Uuid;

use super::offset_limits;
use crate::metadata_log::shard_record::Truncation;
use crate::state::State;
use crate::state::recovery::epoch_of_term;
use crate::state::router::Router;
use crate::state::shard_message::{ShardMessage, Truncations};
use crate::state::topics::{OFFSETS_TOPIC, Topics};
use crate::state::topology::LeaderId;

#[derive(Debug, Default)]
pub(super) struct Reporter {
    /// The number of losses that the requests and confirmations cover.
    losses: usize,
    /// Whether this shard's journal has the truncations of those losses.
    is_recorded: bool,
    /// The token and the deadline of the last request to each shard. The stream drops any earlier one that it overtakes, so none
    /// can replace a later report.
    requests: BTreeMap<ShardId, (u64, Duration)>,
    /// The lineage of each shard that has confirmed the report.
    confirmed: BTreeMap<ShardId, Uuid>,
}

impl Reporter {
    /// Sends the reports that are due, and returns the shards that it waits for.
    pub(super) fn report(&mut self, router: &mut Router<'_>) -> BTreeSet<ShardId> {
        let state = &*router.state;
        let (own, losses) = (
            state.config.topology.shard(),
            state.replicas.topics.losses.len(),
        );
        if !exist(state) {
            return BTreeSet::new();
        }
        if state.awaits_metadata() || state.awaits_registration() {
            return [CONTROLLER].into();
        }
        // A later term reports the loss, with the leader epoch that the new records will have.
        if state.replicas.topics.required_term().is_some() {
            return [own].into();
        }
        if losses != self.losses {
            *self = Self {
                losses,
                ..Self::default()
            };
        }
        if !self.is_recorded {
            let truncations = own_truncations(state);
            self.is_recorded = offset_limits::adopt(router, own, truncations);
            if !self.is_recorded {
                return [own].into();
            }
        }
        let state = &mut *router.state;
        let awaited = self.unconfirmed(state);
        for shard in &awaited {
            self.request(state, *shard);
        }
        if awaited.is_empty() {
            for entry in state.replicas.topics.losses.clear() {
                state.store.record(entry);
            }
            self.losses = 0;
        }
        awaited
    }

    pub(super) fn unconfirmed(&self, state: &State) -> BTreeSet<ShardId> {
        let (topics, topology) = (&state.replicas.topics, &state.config.topology);
        let coordinators = topics
            .topic(OFFSETS_TOPIC)
            .map(|topic| topics.shards_of(topic));
        let is_awaited = |shard: &ShardId| {
            let confirmed = self.confirmed.get(shard);
            match topology.others.get(shard).and_then(|other| other.elected) {
                Some(leader) => confirmed != Some(&leader.lineage),
                // Without a new loss, a shard needs the report only if it returns.
                None => *shard != topology.shard() && confirmed.is_none() && self.losses > 0,
            }
        };
        coordinators
            .into_iter()
            .flatten()
            .filter(is_awaited)
            .collect()
    }

    fn request(&mut self, state: &mut State, shard: ShardId) {
        let (now, topology) = (state.timers.clock().elapsed, &state.config.topology);
        let is_due = self
            .requests
            .get(&shard)
            .is_none_or(|(_, deadline)| *deadline <= now);
        if is_due && let Some(leader) = topology.serving(shard) {
            let token = state.pending.token();
            self.requests
                .insert(shard, (token, now + topology.shard_timeout));
            let report = ShardMessage::Truncations(token, own_truncations(state));
            state.outbox.send(leader, report);
        }
    }

    pub(super) fn responded(&mut self, from: LeaderId, token: u64) {
        if self
            .requests
            .get(&from.shard)
            .is_some_and(|(last, _)| *last == token)
        {
            self.requests.remove(&from.shard);
            self.confirmed.insert(from.shard, from.lineage);
        }
    }
}

/// Whether this shard has ever lost records.
pub(super) fn exist(state: &State) -> bool {
    let own = state.config.topology.shard();
    !state.replicas.topics.losses.is_empty() || state.metadata.registry().has_truncations(own)
}

/// Whether a topic has a loss whose truncation is not in the journal yet.
pub(super) fn is_unrecorded(state: &State, topic: Uuid) -> bool {
    let (topics, own) = (&state.replicas.topics, state.config.topology.shard());
    let recorded = state.metadata.registry().truncations(own, topic);
    let mut losses = topics.losses.of(topic);
    losses.any(|(id, _)| recorded.iter().all(|known| known.id != *id))
        && (topics.name(topic)).is_some_and(|name| topics.user_topic(name).is_some())
}

/// Those in the journal, and one for each loss that is not there yet.
fn own_truncations(state: &State) -> Truncations {
    let (topics, own) = (&state.replicas.topics, state.config.topology.shard());
    // Even a topic without a partition on this shard counts, because the recovery may have lost the partition itself.
    let user_topics = topics
        .iter()
        .filter(|(name, _)| topics.user_topic(name).is_some());
    let truncated = user_topics.filter_map(|(name, topic)| {
        let mut truncations = state
            .metadata
            .registry()
            .truncations(own, topic.id)
            .to_vec();
        for (&id, loss) in topics.losses.of(topic.id) {
            if truncations.iter().all(|known| known.id != id) {
                let ends = (0..topic.partition_count()).map(|partition| {
                    let at = TopicPartition::new(name, partition);
                    let end = end_after(topics, &at, loss);
                    let replica = state.replicas.get(&at);
                    let stable = replica.map_or(end, |replica| stable_end(replica, end));
                    (end.get(), stable.get())
                });
                let (ends, stable_ends) = ends.unzip();
                let [last_kept_epoch, epoch] = match loss {
                    // The founding entry has term 0, which has no epoch. Only a lost member can have led in the recovery's own term.
                    Loss::Recovery(Some(terms)) => {
                        [terms.last_kept.max(1), terms.recovery + 1].map(epoch_of_term)
                    }
                    Loss::Recovery(None) | Loss::Topics(..) => [topics.leader_epoch; 2],
                };
                truncations.push(Truncation {
                    id,
                    ends,
                    stable_ends,
                    epoch: epoch.get(),
                    last_kept_epoch: last_kept_epoch.get(),
                });
            }
        }
        (!truncations.is_empty()).then_some((topic.id, truncations))
    });
    truncated.collect()
}

/// The log end offset just after a loss. Abort markers may have followed, at offsets where another backup has records.
fn end_after(topics: &Topics, at: &TopicPartition, loss: &Loss) -> Offset {
    let end = match loss {
        Loss::Recovery(Some(terms)) => {
            topics.next_epoch_start(at, topics.epoch_in(at, epoch_of_term(terms.recovery)))
        }
        Loss::Recovery(None) => topics.epoch_start(at),
        Loss::Topics(..) => None,
    };
    end.unwrap_or(Offset::ZERO)
}

/// The recovery may have aborted some of the transactions that were open at `end` already.
fn stable_end(partition: &Partition, end: Offset) -> Offset {
    let aborted = partition.aborted().collect(end, end).into_iter();
    let open = partition.producers().ongoing().map(|(first, _)| first);
    aborted
        .map(|aborted| aborted.first_offset)
        .chain(open)
        .fold(end, Offset::min)
}
