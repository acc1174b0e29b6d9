//! What a member knows about the other shards: their registrations, and the last heartbeat of each leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_cluster::{CONTROLLER, Input, ShardId, ShardSender, Sharding, term_after_recovery};
use uuid::Uuid;

use super::shard_admission::{self, Admission, Lineage, Order};
use super::shard_peer::{Heartbeat, ShardPeerMessage};
use super::shard_progress::Progress;
use super::shard_succession::Candidates;
use crate::metadata_log::registry::Registry;
use crate::state::topology::{Brokers, LeaderId, OtherShard};

/// About 5 s, with the default election timeout.
const HEARTBEATS_UNTIL_WARNING: u64 = 30;

type Noted = BTreeMap<ShardId, (Uuid, Progress)>;

#[derive(Debug)]
struct Received {
    from: ShardSender,
    progress: Progress,
    heartbeat: Heartbeat,
    /// Since when heartbeats have arrived without a timeout.
    since: Duration,
    expires: Duration,
}

#[derive(Debug)]
pub(super) struct ShardDirectory {
    own: Sharding,
    /// A shard has no leader after this time without a heartbeat.
    timeout: Duration,
    last: BTreeMap<ShardId, Received>,
    /// Each shard's lineage and progress in the journal at the last election.
    noted: Noted,
    candidates: Candidates,
    /// Whether another shard has sent this process anything but a probe. A copy of a member that listens elsewhere than its peer
    /// address never receives that. Its heartbeats would pass for the original's, and the responses would stop the original.
    owns_address: bool,
    heartbeats_sent: u64,
    /// When each shard last reported that it receives no heartbeats from this one.
    unheard: BTreeMap<ShardId, Duration>,
    /// Until when each shard counts as full.
    full: BTreeMap<ShardId, Duration>,
    /// The last reason for which each shard was rejected.
    rejections: BTreeMap<ShardId, String>,
}

impl ShardDirectory {
    pub(super) fn new(own: Sharding, timeout: Duration) -> Self {
        Self {
            own,
            timeout,
            last: BTreeMap::new(),
            noted: Noted::new(),
            candidates: Candidates::default(),
            owns_address: false,
            heartbeats_sent: 0,
            unheard: BTreeMap::new(),
            full: BTreeMap::new(),
            rejections: BTreeMap::new(),
        }
    }

    /// Notes that a message has reached this process. Returns whether it may send heartbeats only now.
    pub(super) fn confirm_address(&mut self) -> bool {
        !std::mem::replace(&mut self.owns_address, true)
    }

    pub(super) fn owns_address(&self) -> bool {
        self.owns_address
    }

    /// Adopts what this shard has noted, and forgets each leader that was admitted without it.
    pub(super) fn recall(&mut self, noted: Noted) {
        self.last
            .retain(|_, last| !contradicts_note(&noted, &last.from, &last.progress));
        self.noted = noted;
    }

    /// Classifies a heartbeat for [`shard_admission::decide`].
    pub(super) fn admit(
        &mut self,
        from: &ShardSender,
        (progress, heartbeat): (&Progress, &Heartbeat),
        registry: &Registry,
        now: Duration,
    ) -> Admission {
        let known = self.of(from).map(|received| received.progress);
        let order = match known {
            _ if contradicts_note(&self.noted, from, progress) => Order::Contradictory,
            Some(known) if progress.contradicts(&known) => Order::Contradictory,
            Some(known) if !progress.is_after(&known) => Order::Overtaken,
            Some(_) | None => Order::Newest,
        };
        // Registration rejects every other unknown lineage, with a more useful reason.
        let may_succeed = match heartbeat.origin {
            Some(origin) => Some(origin) == registry.origin(),
            None => heartbeat.is_recovered,
        };
        let lineage = match registry.lineages(from.shard) {
            [former @ .., _] if former.contains(&from.lineage) => Lineage::Replaced,
            [.., current] if *current != from.lineage && known.is_none() && may_succeed => {
                self.observe_successor(from, progress, heartbeat, now)
            }
            _ => Lineage::Ordinary,
        };
        shard_admission::decide(lineage, order)
    }

    fn observe_successor(
        &mut self,
        from: &ShardSender,
        progress: &Progress,
        heartbeat: &Heartbeat,
        now: Duration,
    ) -> Lineage {
        let predecessor = self.last.get(&from.shard);
        let noted = self.noted.get(&from.shard).map(|(_, noted)| noted.term);
        // A controller that was recovered from a backup has forgotten the lineages since, but each recovery raises the term.
        let newest = noted.max(predecessor.map(|received| received.progress.term));
        // After a wrong clock, a fenced recovery could not be repeated with a higher term, so it is admitted.
        let repeated = term_after_recovery(progress.term, progress.elected_at.max(0) as u64 / 1000);
        let are_terms_comparable = !heartbeat.is_recovered || Some(repeated) > newest;
        if are_terms_comparable && Some(progress.term) < newest {
            return Lineage::Forgotten;
        }
        let heard = predecessor.map(|received| received.expires - self.timeout);
        Lineage::Successor(
            self.candidates
                .observe(from.lineage, heard, self.timeout, now),
        )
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
        let unexpired = self.of(&from).filter(|known| now < known.expires);
        let received = Received {
            since: unexpired.map_or(now, |known| known.since),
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

    pub(super) fn note_full(&mut self, shard: ShardId, now: Duration) {
        self.full.insert(shard, now + self.timeout);
    }

    pub(super) fn note_unheard(&mut self, by: ShardId, now: Duration) {
        self.unheard.insert(by, now);
    }

    /// The shards that this shard's leader does not reach. The reports end with the first heartbeat of a new leader.
    pub(super) fn unreached(&self, now: Duration) -> impl Iterator<Item = ShardId> {
        let recent = self
            .unheard
            .iter()
            .filter(move |(_, at)| now < **at + self.timeout / 2);
        recent.map(|(shard, _)| *shard)
    }

    /// The shards whose heartbeats have been arriving for at least `duration`.
    pub(super) fn heard(&self, duration: Duration, now: Duration) -> BTreeSet<ShardId> {
        let lasts =
            |received: &Received| (received.since + duration..received.expires).contains(&now);
        let heard = self.last.iter().filter(|(_, received)| lasts(received));
        heard.map(|(shard, _)| *shard).collect()
    }

    /// The shards with which this member, as the leader, exchanges heartbeats in both directions.
    pub(super) fn reachable(&self, now: Duration) -> BTreeSet<ShardId> {
        &self.heard(Duration::ZERO, now) - &self.unreached(now).collect()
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

    /// The engine's inputs that send a heartbeat to every known member of the other shards. Those to the controller report that
    /// this shard serves only if it `is_current`, so that it is not advertised for a topic that it lacks.
    pub(super) fn broadcast(
        &mut self,
        (mut progress, heartbeat): (Progress, Heartbeat),
        is_current: bool,
        registry: &Registry,
        now: Duration,
    ) -> Vec<Input> {
        let registered = registry
            .shards()
            .iter()
            .map(|(shard, it)| (*shard, &it.members));
        let reported = self
            .last
            .iter()
            .map(|(shard, it)| (*shard, &it.heartbeat.members));
        let mut addresses = BTreeMap::new();
        for (shard, members) in registered.chain(reported) {
            if shard != self.own.shard {
                addresses.extend(members.iter().map(|member| (&member.address, shard)));
            }
        }
        if self.own.shard != CONTROLLER
            && self
                .last
                .get(&CONTROLLER)
                .is_none_or(|it| it.expires <= now)
        {
            let controllers = self.own.controllers.values();
            addresses.extend(controllers.map(|address| (address, CONTROLLER)));
            if self.heartbeats_sent == HEARTBEATS_UNTIL_WARNING && self.rejections.is_empty() {
                tracing::warn!(
                    addresses = ?addresses.keys(),
                    "no leader of shard 0 responds; check --controllers, the cluster ID and the logs of shard 0"
                );
            }
        }
        self.heartbeats_sent += 1;
        progress.number = self.heartbeats_sent;
        // A new shard has no original, and a controller of the previous release responds to no probe.
        let probes = !self.owns_address && heartbeat.origin.is_some();
        let message = |is_serving| match probes {
            true => ShardPeerMessage::Probe,
            false => ShardPeerMessage::Heartbeat(
                progress,
                Heartbeat {
                    is_serving,
                    ..heartbeat.clone()
                },
            ),
        };
        let to_controller = message(heartbeat.is_serving && is_current);
        let to_others = message(heartbeat.is_serving);
        let send = |(address, shard): (&String, ShardId)| match shard {
            CONTROLLER => to_controller.to(address),
            _ => to_others.to(address),
        };
        let has_expired = |shard: &ShardId| self.last.get(shard).is_none_or(|it| it.expires <= now);
        let unheard = addresses
            .iter()
            .filter(|(_, shard)| !probes && has_expired(shard));
        let unheard =
            Vec::from_iter(unheard.map(|(address, _)| ShardPeerMessage::Unheard.to(address)));
        addresses.into_iter().map(send).chain(unheard).collect()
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
            Some(received) => (
                *id,
                received.describe(brokers, self.full.get(id) > Some(&now), now),
            ),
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

    /// Logs why a shard is not admitted, unless that was the last reason too.
    pub(super) fn log_rejection(&mut self, shard: ShardId, reason: &str) {
        if self.rejections.insert(shard, reason.to_owned()).as_deref() != Some(reason) {
            tracing::warn!(shard, reason, "a shard is not admitted");
        }
    }
}

fn contradicts_note(noted: &Noted, from: &ShardSender, progress: &Progress) -> bool {
    noted
        .get(&from.shard)
        .is_some_and(|(lineage, noted)| *lineage == from.lineage && progress.contradicts(noted))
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

    fn describe(&self, brokers: &mut Brokers, is_full: bool, now: Duration) -> OtherShard {
        let Self {
            from,
            heartbeat,
            expires,
            progress,
            ..
        } = self;
        let is_serving = now < *expires && heartbeat.is_serving;
        // The brokers of a shard that only waits for an update stay listed, so that clients can reach them without the controller.
        let has_joined = heartbeat.is_serving || heartbeat.origin.is_some();
        if has_joined && now < *expires {
            brokers.live.extend(heartbeat.live.clone());
            brokers
                .former_leaders
                .extend(heartbeat.former_leaders.clone());
        } else if has_joined {
            brokers.unreachable.extend(heartbeat.live.clone());
        }
        OtherShard {
            elected: (now < *expires).then_some(LeaderId {
                shard: from.shard,
                lineage: from.lineage,
                term: progress.term,
            }),
            leader: is_serving.then_some(from.node),
            last_leader: has_joined.then_some(from.node),
            term: progress.term,
            members: heartbeat.members.clone(),
            fenced_below: heartbeat.fenced_below,
            is_full,
        }
    }
}
