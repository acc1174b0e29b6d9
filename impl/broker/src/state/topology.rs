//! The brokers of the cluster and its leaders, as this node reports them. Every voter is a replica of every partition of its shard.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost::types::{LeaderEpoch, Timestamp};
use fencepost_cluster::{CONTROLLER, Identity, ShardId, Sharding, Status};
use itertools::Itertools;
use kafka_protocol::messages::BrokerId;
use uuid::Uuid;

use crate::metadata_log::shard_record::ShardMember;
use crate::security::session::Endpoint;
use crate::settings::cluster::check_min_isr;
use crate::settings::describe::MIN_ISR;

/// The ID of a broker that belongs to no cluster.
const SINGLE_NODE: i32 = 1;

#[derive(Clone, Debug)]
pub(crate) struct Topology {
    /// This broker's ID.
    pub(crate) node: i32,
    /// The leader of every partition of this node's shard, including those of the coordinators.
    pub(crate) leader: Option<i32>,
    /// `None` for a single node.
    pub(crate) cluster: Option<Cluster>,
    pub(crate) sharding: Sharding,
    /// Every other shard.
    pub(crate) others: BTreeMap<ShardId, OtherShard>,
    /// How long another shard may take to respond.
    pub(crate) shard_timeout: Duration,
    /// False while this node waits for changes that its shard may have missed.
    pub(crate) is_fresh: bool,
    /// The shards without which this leader cannot complete a recovery.
    pub(crate) recovery_awaits: BTreeSet<ShardId>,
}

/// One term of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LeaderId {
    pub(crate) shard: ShardId,
    pub(crate) lineage: Uuid,
    pub(crate) term: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OtherShard {
    /// The leader whose heartbeats arrive.
    pub(crate) elected: Option<LeaderId>,
    /// Its node ID, once it has the metadata and serves clients.
    pub(crate) leader: Option<i32>,
    /// The last leader that was heard from. Clients may reach it although this node does not.
    pub(crate) last_leader: Option<i32>,
    /// The last known term, or 0.
    pub(crate) term: u64,
    pub(crate) members: Vec<ShardMember>,
    /// The shard's producer IDs below this one have no coordinator.
    pub(crate) fenced_below: i64,
    /// On the controller, whether it has recently reported that its disks are nearly full.
    pub(crate) is_full: bool,
}

/// The brokers of a shard's partitions, as responses carry them.
pub(crate) struct Leadership {
    pub(crate) leader: BrokerId,
    pub(crate) epoch: i32,
    pub(crate) replicas: Vec<BrokerId>,
    pub(crate) online: Vec<BrokerId>,
    pub(crate) offline: Vec<BrokerId>,
}

/// The voters and learners of this node's shard.
pub(crate) fn members(status: &Status) -> Vec<ShardMember> {
    let members = status.replicas.iter().map(|it| ShardMember {
        node: it.id.node,
        address: it.address.clone(),
        is_voter: it.is_voter,
    });
    members.collect()
}

#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    /// The ID given to `cluster init`.
    pub(crate) name: String,
    pub(crate) status: Status,
    /// When the status arrived. Its durations end then.
    pub(crate) status_time: Timestamp,
    /// When a status last named this node as the leader.
    pub(super) led_at: Option<Timestamp>,
    pub(crate) brokers: Brokers,
    /// The last listeners of every broker that has been live since this one started.
    pub(crate) last_seen: BTreeMap<i32, Vec<Endpoint>>,
}

/// The listeners of each broker.
#[derive(Clone, Debug, Default)]
pub(crate) struct Brokers {
    /// Includes this one.
    pub(crate) live: BTreeMap<i32, Vec<Endpoint>>,
    /// Stopped brokers that were recently the coordinator.
    pub(crate) former_leaders: BTreeMap<i32, Vec<Endpoint>>,
    /// The brokers that were live in each shard whose heartbeats have stopped. Clients may still reach them.
    pub(crate) unreachable: BTreeMap<i32, Vec<Endpoint>>,
    /// The members of this shard that have a broken link, each with the shard at its other end.
    pub(crate) cut_off: Vec<(i32, ShardId)>,
}

impl Default for Topology {
    fn default() -> Self {
        Self {
            node: SINGLE_NODE,
            leader: Some(SINGLE_NODE),
            cluster: None,
            sharding: Sharding::default(),
            others: BTreeMap::new(),
            shard_timeout: Duration::ZERO,
            is_fresh: true,
            recovery_awaits: BTreeSet::new(),
        }
    }
}

impl Topology {
    /// Whether every member that could become this shard's leader can load the additions in the transaction log.
    pub(crate) fn members_load_additions(&self) -> bool {
        let mut members = self.cluster.iter().flat_map(|it| &it.status.replicas);
        members.all(|member| member.supports_additions)
    }

    pub(crate) fn member(identity: &Identity, shard_timeout: Duration) -> Self {
        let cluster = Cluster {
            name: identity.cluster.clone(),
            status: Status::default(),
            status_time: Timestamp::from_millis(0),
            led_at: None,
            brokers: Brokers::default(),
            last_seen: BTreeMap::new(),
        };
        Self {
            node: identity.id.node,
            leader: None,
            cluster: Some(cluster),
            sharding: identity.sharding.clone(),
            shard_timeout,
            ..Self::default()
        }
    }

    pub(crate) fn update(
        &mut self,
        status: &Status,
        leader: Option<i32>,
        brokers: &Brokers,
        now: Timestamp,
    ) {
        self.leader = leader;
        if let Some(cluster) = &mut self.cluster {
            if [&cluster.status, status]
                .iter()
                .any(|status| status.leader == Some(self.node))
            {
                cluster.led_at = Some(now);
            }
            if cluster.status != *status {
                (cluster.status, cluster.status_time) = (status.clone(), now);
            }
            if cluster.brokers.live != brokers.live {
                cluster.last_seen.extend(brokers.live.clone());
            }
            cluster.brokers.clone_from(brokers);
        }
    }

    /// Whether this node has just stopped leading. A client that lists groups or transactions asks every broker, and may have asked
    /// the successor before its election, so an empty list from this one would hide them all.
    pub(crate) fn is_handing_over(&self, now: Timestamp) -> bool {
        let grace = self.shard_timeout.as_millis() as i64 / 2;
        let led_at = self.cluster.as_ref().and_then(|cluster| cluster.led_at);
        self.leader != Some(self.node)
            && led_at.is_some_and(|at| (at..at.plus_millis(grace)).contains(&now))
    }

    /// The leader's ID as a response carries it.
    pub(crate) fn leader_id(&self) -> BrokerId {
        BrokerId(self.leader.unwrap_or(-1))
    }

    /// The leader comes first, so tools see it as the preferred replica.
    pub(crate) fn replicas(&self) -> Vec<BrokerId> {
        let voters = self
            .cluster
            .iter()
            .flat_map(|it| &it.status.replicas)
            .filter(|it| it.is_voter);
        self.leader
            .into_iter()
            .chain(voters.map(|it| it.id.node))
            .unique()
            .map(BrokerId)
            .collect()
    }

    pub(crate) fn shard(&self) -> ShardId {
        self.sharding.shard
    }

    /// Whether this node's shard owns the metadata.
    pub(crate) fn is_in_controller(&self) -> bool {
        self.shard() == CONTROLLER
    }

    pub(crate) fn lineage(&self) -> Option<Uuid> {
        self.cluster.as_ref()?.status.lineage
    }

    /// All shards, in order.
    pub(crate) fn shards(&self) -> impl Iterator<Item = ShardId> {
        self.others.keys().copied().merge([self.shard()])
    }

    pub(crate) fn leader_of(&self, shard: ShardId) -> Option<i32> {
        match shard == self.shard() {
            true => self.leader,
            false => self.others.get(&shard)?.leader,
        }
    }

    /// Whether a shard is known to reject writes for lack of space.
    pub(crate) fn is_full(&self, shard: ShardId) -> bool {
        match self.others.get(&shard) {
            Some(other) => other.is_full,
            None => self
                .cluster
                .as_ref()
                .is_some_and(|cluster| cluster.status.spare_bytes == Some(0)),
        }
    }

    /// The leader of another shard, if it serves requests.
    pub(crate) fn serving(&self, shard: ShardId) -> Option<LeaderId> {
        let other = self.others.get(&shard)?;
        other.leader.and(other.elected)
    }

    /// Admin clients send even reads to this broker, so a shard that cannot reach the controller names its own leader.
    pub(crate) fn controller_id(&self) -> BrokerId {
        self.leader_of(CONTROLLER)
            .map_or(self.leader_id(), BrokerId)
    }

    /// As [`Self::replicas`], for any shard.
    pub(crate) fn replicas_of(&self, shard: ShardId) -> Vec<BrokerId> {
        if shard == self.shard() {
            return self.replicas();
        }
        let members = self
            .others
            .get(&shard)
            .into_iter()
            .flat_map(|it| &it.members);
        let voters = members.filter(|it| it.is_voter).map(|it| it.node);
        self.leader_of(shard)
            .into_iter()
            .chain(voters)
            .unique()
            .map(BrokerId)
            .collect()
    }

    pub(crate) fn leadership(&self, shard: ShardId, own_epoch: LeaderEpoch) -> Leadership {
        let replicas = self.replicas_of(shard);
        let (online, offline) = replicas.iter().partition(|it| self.is_online(**it));
        Leadership {
            leader: BrokerId(self.leader_of(shard).unwrap_or(-1)),
            epoch: self.epoch_of(shard, own_epoch),
            replicas,
            online,
            offline,
        }
    }

    /// The last known leader epoch of a shard's partitions, or -1.
    pub(crate) fn epoch_of(&self, shard: ShardId, own_epoch: LeaderEpoch) -> i32 {
        let term = self
            .others
            .get(&shard)
            .and_then(|it| i32::try_from(it.term).ok());
        match shard == self.shard() {
            true => own_epoch.get(),
            false => term.unwrap_or(0) - 1,
        }
    }

    /// The shard of which a node is a voter or a learner.
    pub(crate) fn shard_of_node(&self, node: i32) -> Option<ShardId> {
        let mut own = self.cluster.iter().flat_map(|it| &it.status.replicas);
        if node == self.node || own.any(|it| it.id.node == node) {
            return Some(self.shard());
        }
        let has_node = |shard: &OtherShard| shard.members.iter().any(|it| it.node == node);
        self.others
            .iter()
            .find_map(|(id, it)| has_node(it).then_some(*id))
    }

    /// The number of voters in the smallest shard.
    fn min_voters(&self) -> usize {
        let counts = self.shards().map(|it| self.replicas_of(it).len());
        counts.filter(|it| *it > 0).min().unwrap_or(0)
    }

    pub(crate) fn check_min_isr(&self, required: usize) -> Result<(), String> {
        check_min_isr(MIN_ISR, required, self.min_voters()).map_err(|reason| {
            match self.others.is_empty() {
                true => reason,
                false => format!("{reason} of the smallest shard"),
            }
        })
    }

    pub(crate) fn replication_factor(&self) -> i16 {
        i16::try_from(self.min_voters()).unwrap_or(i16::MAX)
    }

    pub(crate) fn is_online(&self, broker: BrokerId) -> bool {
        self.cluster
            .as_ref()
            .is_none_or(|it| it.brokers.live.contains_key(&broker.0))
    }

    /// Whether clients should be sent to this node, and whether another voter may be stopped as far as this one is concerned.
    pub(crate) fn readiness(&self) -> Result<(), &'static str> {
        match &self.cluster {
            Some(_) if !self.is_in_controller() && self.others.is_empty() => {
                Err("the controller has not registered this shard")
            }
            Some(_) if self.leader.is_none() => Err("no leader is reachable"),
            Some(it) if !it.status.is_in_sync => Err("this node has not caught up with the leader"),
            Some(_) if !self.is_fresh => {
                Err("this node waits for changes that its shard has missed")
            }
            Some(_) | None => Ok(()),
        }
    }

    /// What impairs this node without making it unready: a supervisor must not stop it for another shard's outage.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let unavailable = self
            .others
            .iter()
            .filter(|(_, other)| other.leader.is_none());
        let unavailable = unavailable.map(|(shard, other)| match other.elected {
            None => format!("no heartbeats arrive from shard {shard}"),
            Some(_) => format!("shard {shard} waits until its metadata is confirmed, or receives no heartbeats from this shard"),
        });
        let awaited = self.recovery_awaits.iter();
        let awaited = awaited.map(|shard| format!("a recovery waits for shard {shard}"));
        let broken = (self.broken_links())
            .map(|(node, shard)| format!("node {node} has a broken link to shard {shard}"));
        unavailable.chain(broken).chain(awaited).collect()
    }

    /// Each running member of this shard with each shard that it misses. A shard without a known leader may be down instead.
    pub(crate) fn broken_links(&self) -> impl Iterator<Item = (i32, ShardId)> {
        let reported = (self.cluster.iter()).flat_map(|cluster| &cluster.brokers.cut_off);
        reported.copied().filter(|(node, shard)| {
            self.is_online(BrokerId(*node)) && self.leader_of(*shard).is_some()
        })
    }

    pub(crate) fn knows_other_brokers(&self) -> bool {
        self.cluster
            .as_ref()
            .is_some_and(|it| it.brokers.live.len() > 1)
    }

    /// A function from a replica assignment to its shard. Any distinct voters of one shard will do, since all store the partition.
    pub(crate) fn assigned_shard(&self) -> impl Fn(&[BrokerId]) -> Option<ShardId> + use<> {
        let voters = |shard| {
            self.replicas_of(shard)
                .into_iter()
                .map(move |it| (it, shard))
        };
        let shards: BTreeMap<_, _> = self.shards().flat_map(voters).collect();
        move |brokers| {
            let shard = brokers
                .iter()
                .map(|it| shards.get(it))
                .all_equal_value()
                .ok()??;
            brokers.iter().all_unique().then_some(*shard)
        }
    }

    /// Completes "must be assigned to".
    pub(crate) fn assignable(&self) -> String {
        let of_shard = |shard| match &self.replicas_of(shard)[..] {
            [] => None,
            [only] => Some(format!("broker {} only", only.0)),
            all => Some(format!(
                "distinct brokers among {}",
                all.iter().map(|it| it.0).sorted().join(", ")
            )),
        };
        self.shards().filter_map(of_shard).join(", or ")
    }
}
