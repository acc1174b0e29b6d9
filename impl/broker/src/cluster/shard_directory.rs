//! What a member knows about the other shards: their registrations, and the last heartbeat of each leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_cluster::{CONTROLLER, Input, ShardId, ShardSender, Sharding};

use super::peer::FORMER_LEADER_RETENTION;
use super::shard_peer::{Heartbeat, ShardPeerMessage};
use super::shard_progress::Progress;
use crate::metadata_log::registry::Registry;
use crate::state::topology::{Brokers, LeaderId, OtherShard};

/// About 5 s, with the default election timeout.
const HEARTBEATS_UNTIL_WARNING: u64 = 30;

#[derive(Debug)]
struct Received {
    from: ShardSender,
    progress: Progress,
    heartbeat: Heartbeat,
    expires: Duration,
}

#[derive(Debug)]
pub(super) struct ShardDirectory {
    own: Sharding,
    /// A shard has no leader after this time without a heartbeat.
    timeout: Duration,
    last: BTreeMap<ShardId, Received>,
    heartbeats_sent: u64,
    /// The last reason for which each shard was rejected.
    rejections: BTreeMap<ShardId, String>,
}

impl ShardDirectory {
    pub(super) fn new(own: Sharding, timeout: Duration) -> Self {
        Self {
            own,
            timeout,
            last: BTreeMap::new(),
            heartbeats_sent: 0,
            rejections: BTreeMap::new(),
        }
    }

    /// Whether a later heartbeat has overtaken this one.
    pub(super) fn is_stale(&self, from: &ShardSender, progress: &Progress) -> bool {
        self.of(from)
            .is_some_and(|it| !progress.is_after(&it.progress))
    }

    /// The engine's input that stops the sender of a heartbeat, if it would acknowledge writes on an outdated directory.
    pub(super) fn fence(
        &self,
        from: &ShardSender,
        progress: &Progress,
        registry: &Registry,
    ) -> Option<Input> {
        let reason = match (registry.lineages(from.shard), self.of(from)) {
            ([former @ .., _], _) if former.contains(&from.lineage) => {
                "its shard was replaced by `fencepost cluster recover`. Stop all the old members, and delete their directories"
            }
            (_, Some(known)) if progress.contradicts(&known.progress) => {
                "it is older than what its shard has committed. To restore a backup, run `fencepost cluster recover` on it"
            }
            _ => return None,
        };
        let leader = LeaderId {
            shard: from.shard,
            lineage: from.lineage,
            term: progress.term,
        };
        Some(ShardPeerMessage::Fenced(leader, reason.to_owned()).to(&from.address))
    }

    /// Notes a heartbeat if its shard is registered. Returns whether anything has changed but its age.
    pub(super) fn insert(
        &mut self,
        from: ShardSender,
        (progress, heartbeat): (Progress, Heartbeat),
        registry: &Registry,
        now: Duration,
    ) -> bool {
        let is_same = self.of(&from).is_some_and(|it| {
            now < it.expires && it.progress.term == progress.term && it.heartbeat == heartbeat
        });
        let received = Received {
            from,
            progress,
            heartbeat,
            expires: now + self.timeout,
        };
        if !received.is_registered(registry) {
            return false;
        }
        self.last.insert(received.from.shard, received);
        !is_same
    }

    /// Whether the sender belongs to a shard whose heartbeats are accepted.
    pub(super) fn knows(&self, from: &ShardSender) -> bool {
        self.of(from).is_some()
    }

    fn of(&self, from: &ShardSender) -> Option<&Received> {
        self.last
            .get(&from.shard)
            .filter(|it| it.from.lineage == from.lineage)
    }

    /// The engine's input that sends a message to the last known leader of a shard.
    pub(super) fn send(&self, shard: ShardId, message: &ShardPeerMessage) -> Option<Input> {
        self.last.get(&shard).map(|it| message.to(&it.from.address))
    }

    /// The engine's inputs that send a heartbeat to every known member of the other shards.
    pub(super) fn broadcast(
        &mut self,
        (mut progress, heartbeat): (Progress, Heartbeat),
        registry: &Registry,
        now: Duration,
    ) -> Vec<Input> {
        let registered = registry
            .shards()
            .iter()
            .filter(|(id, _)| **id != self.own.shard);
        let registered = registered.flat_map(|(_, it)| &it.members);
        let reported = self.last.values().flat_map(|it| &it.heartbeat.members);
        let mut addresses: BTreeSet<_> = registered.chain(reported).map(|it| &it.address).collect();
        if self.own.shard != CONTROLLER
            && self
                .last
                .get(&CONTROLLER)
                .is_none_or(|it| it.expires <= now)
        {
            addresses.extend(self.own.controllers.values());
            if self.heartbeats_sent == HEARTBEATS_UNTIL_WARNING && self.rejections.is_empty() {
                tracing::warn!(
                    ?addresses,
                    "no leader of shard 0 responds; check --controllers, the cluster ID and the logs of shard 0"
                );
            }
        }
        self.heartbeats_sent += 1;
        progress.number = self.heartbeats_sent;
        let message = ShardPeerMessage::Heartbeat(progress, heartbeat);
        addresses.into_iter().map(|it| message.to(it)).collect()
    }

    /// Describes the other shards, and adds their brokers to `brokers`.
    pub(super) fn describe(
        &mut self,
        registry: &Registry,
        brokers: &mut Brokers,
        now: Duration,
    ) -> BTreeMap<ShardId, OtherShard> {
        self.last.retain(|_, it| it.is_registered(registry));
        let others = registry
            .shards()
            .iter()
            .filter(|(id, _)| **id != self.own.shard);
        let others = others.map(|(id, registration)| match self.last.get(id) {
            Some(received) => (*id, received.describe(brokers, now)),
            None => (
                *id,
                OtherShard {
                    members: registration.members.clone(),
                    ..OtherShard::default()
                },
            ),
        });
        others.collect()
    }

    /// Logs why the controller rejects a shard, unless that was the last reason too.
    pub(super) fn log_rejection(&mut self, shard: ShardId, reason: &str) {
        if self.rejections.insert(shard, reason.to_owned()).as_deref() != Some(reason) {
            tracing::warn!(shard, reason, "the controller rejects a shard");
        }
    }
}

impl Received {
    /// A recovered controller must be accepted before it can publish its new lineage.
    fn is_registered(&self, registry: &Registry) -> bool {
        let lineage = self.from.lineage;
        match (self.from.shard, registry.lineages(self.from.shard)) {
            (_, [.., current]) if *current == lineage => true,
            (CONTROLLER, []) => true,
            (CONTROLLER, former) => {
                self.heartbeat.origin == registry.origin() && !former.contains(&lineage)
            }
            _ => false,
        }
    }

    fn describe(&self, brokers: &mut Brokers, now: Duration) -> OtherShard {
        let Self {
            from,
            heartbeat,
            expires,
            progress,
        } = self;
        let is_serving = now < *expires && heartbeat.is_serving;
        if is_serving {
            brokers.live.extend(heartbeat.live.clone());
            brokers
                .former_leaders
                .extend(heartbeat.former_leaders.clone());
        } else if heartbeat.is_serving && now < *expires + FORMER_LEADER_RETENTION {
            let leader = heartbeat.live.iter().find(|(node, _)| *node == from.node);
            brokers.former_leaders.extend(leader.cloned());
        }
        OtherShard {
            elected: (now < *expires).then_some(LeaderId {
                shard: from.shard,
                lineage: from.lineage,
                term: progress.term,
            }),
            leader: is_serving.then_some(from.node),
            term: progress.term,
            members: heartbeat.members.clone(),
            fenced_below: heartbeat.fenced_below,
        }
    }
}
