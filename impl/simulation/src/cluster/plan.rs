//! What a seed chooses for a cluster: its workload, settings and faults.

use std::ops::Range;
use std::time::Duration;

use fencepost_storage::{Fsync, Random};

use crate::broker::CrashKind;
use crate::swarm::{Swarm, pick};
use crate::topology::{CONTROLLER, Topology};
use crate::{plan, shrink};

/// The choices of one run.
#[derive(Clone, Debug)]
pub struct Plan {
    pub(crate) workload: plan::Plan,
    pub(crate) swarm: Swarm,
    /// A lasting condition under which a transaction must still commit.
    pub(super) degradation: Option<Degradation>,
    pub(super) topology: Topology,
    /// The shards from this one on join a running cluster, after this time.
    pub(super) late_shards: (usize, Duration),
    /// If set, node 1 serves alone for this long, then migrates its directory and the others join it.
    pub(super) migrates_after: Option<Duration>,
    /// Interrupts `cluster init`, the first start or the first election of this node after this many disk operations.
    pub(super) founding_crash: Option<(i32, CrashKind, u64)>,
    pub(crate) engine: fencepost_cluster::Config,
    /// The speed of each node's Raft timers, in percent.
    pub(crate) clock_rates: Vec<u32>,
    pub(super) faults: Vec<Fault>,
    /// Whether a second cluster of this size then undergoes an operator's procedures.
    pub(super) has_procedures: bool,
    /// Whether the clients are subject to the ACLs of the resources that have any.
    pub(super) enforces_acls: bool,
    /// Whether checkpoints are as rare as by default, so that a deleted topic's files outlast a recovery.
    pub(super) has_default_schedule: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Fault {
    /// When it starts to wait for its trigger.
    pub at: Duration,
    pub trigger: Trigger,
    pub kind: FaultKind,
    pub duration: Duration,
}

/// Selects the moment and the node. Random times would rarely hit the short windows in which replication bugs show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trigger {
    /// The leader of this shard.
    Leader(usize),
    Node(i32),
    Proposal,
    MarkerProposal,
    /// A leader proposes to create or delete a topic.
    TopicProposal,

    Commit,
    /// A node sees a higher term, so it is about to vote or to truncate its log.
    NewTerm,
    Elected,
    Deposed,
    SnapshotChunk,
    SnapshotInstalled,
    MembershipChange,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum FaultKind {
    /// At once, or during the given disk operation from now.
    Crash(CrashKind, u64),
    /// Every node loses power. A minority that includes this node stays off, so the rest must have all committed entries.
    Blackout,
    /// SIGTERM, which hands over leadership, and a restart.
    Restart,
    Pause,
    /// Drops peer messages to and from a minority that includes this node. Clients still reach it.
    Partition,
    /// Drops peer messages to this node, or from it.
    OneWay {
        inbound: bool,
    },
    /// Drops the messages on random links.
    PartialPartition,
    /// Peer messages are lost, delayed and duplicated.
    LossyNetwork,
    /// Peer messages of the kinds that this seed selects are lost and repeated.
    UnreliableKinds(u64),
    /// Each peer connection has this delay and this bandwidth.
    SlowNetwork {
        delay: Duration,
        bytes_per_second: u32,
    },
    DropConnection,
    ClockStep(i64),
    IoError(u64),
    FullDisk(u64),
    /// The next fsync does not return.
    FrozenDisk,
    /// Each fsync blocks for this long.
    SlowDisk(Duration),
    /// Changes one byte of one file while the node is stopped.
    Corruption,
    Wipe,
    /// The operator removes the node and adds it again.
    Removal,
    TransferLeadership,
    /// Every node of this node's shard loses power.
    ShardOutage,
    /// Drops the messages from other shards to this node's, those in the other direction, or both.
    ShardPartition {
        inbound: bool,
        outbound: bool,
    },
    /// Separates this node from its own shard only, so that other shards still receive from a deposed leader.
    PartitionWithinShard,
    /// Messages between shards are lost, delayed, reordered and duplicated.
    LossyShardLinks,
    /// The controller's metadata reaches this node's shard only when the fault ends.
    MetadataLag,
}

impl FaultKind {
    pub(super) const NAMES: [&str; 22] = [
        "kill",
        "power-loss",
        "blackout",
        "restart",
        "pause",
        "partition",
        "no-inbound-link",
        "no-outbound-link",
        "partial-partition",
        "lossy-network",
        "unreliable-message-kinds",
        "slow-network",
        "cut",
        "clock-step",
        "io-error",
        "full-disk",
        "frozen-disk",
        "slow-disk",
        "corruption",
        "wipe",
        "removal",
        "leadership-transfer",
    ];

    pub(super) const SHARD_NAMES: [&str; 5] = [
        "shard-outage",
        "shard-partition",
        "partition-within-shard",
        "lossy-shard-links",
        "metadata-lag",
    ];

    /// Whether it takes away a replica, which a shard of one node cannot survive.
    pub(super) fn loses_node(self) -> bool {
        matches!(self, Self::Corruption | Self::Wipe | Self::Removal)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Crash(CrashKind::Killed, _) => "kill",
            Self::Crash(CrashKind::PowerLoss, _) => "power-loss",
            Self::Blackout => "blackout",
            Self::Restart => "restart",
            Self::Pause => "pause",
            Self::Partition => "partition",
            Self::OneWay { inbound: true } => "no-inbound-link",
            Self::OneWay { inbound: false } => "no-outbound-link",
            Self::PartialPartition => "partial-partition",
            Self::LossyNetwork => "lossy-network",
            Self::UnreliableKinds(_) => "unreliable-message-kinds",
            Self::SlowNetwork { .. } => "slow-network",
            Self::DropConnection => "cut",
            Self::ClockStep(_) => "clock-step",
            Self::IoError(_) => "io-error",
            Self::FullDisk(_) => "full-disk",
            Self::FrozenDisk => "frozen-disk",
            Self::SlowDisk(_) => "slow-disk",
            Self::Corruption => "corruption",
            Self::Wipe => "wipe",
            Self::Removal => "removal",
            Self::TransferLeadership => "leadership-transfer",
            Self::ShardOutage => "shard-outage",
            Self::ShardPartition { .. } => "shard-partition",
            Self::PartitionWithinShard => "partition-within-shard",
            Self::LossyShardLinks => "lossy-shard-links",
            Self::MetadataLag => "metadata-lag",
        }
    }
}

/// A fault that lasts until a transaction has committed in spite of it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Degradation {
    pub name: &'static str,
    pub kind: FaultKind,
}

pub(super) const DEGRADATIONS: [Degradation; 5] = [
    Degradation {
        name: "progress with 300 ms round trips",
        kind: FaultKind::SlowNetwork {
            delay: Duration::from_millis(150),
            bytes_per_second: 100_000_000,
        },
    },
    Degradation {
        name: "progress with 1 MB/s links",
        kind: FaultKind::SlowNetwork {
            delay: Duration::from_millis(1),
            bytes_per_second: 1_000_000,
        },
    },
    Degradation {
        name: "progress with the leader's disk full",
        kind: FaultKind::FullDisk(20_000),
    },
    Degradation {
        name: "progress with the leader's disk frozen",
        kind: FaultKind::FrozenDisk,
    },
    Degradation {
        name: "progress with the leader's disk slow",
        kind: FaultKind::SlowDisk(Duration::from_millis(200)),
    },
];

impl Plan {
    /// The plan of a seed.
    ///
    /// # Panics
    /// With fewer than three nodes, because the faults assume that one may be lost.
    #[must_use]
    pub fn new(seed: u64, nodes: u8) -> Self {
        let mut plan = Self::basic(seed, nodes);
        plan.swarm = Swarm::new(&mut plan.workload);
        if !plan.swarm.is_enabled {
            return plan;
        }
        let random = &mut plan.workload.random(7);
        if plan.swarm.expiry.is_some() {
            plan.faults
                .retain(|it| !matches!(it.kind, FaultKind::ClockStep(_)));
        }
        if plan.swarm.sizes.is_some() {
            plan.engine.message_bytes = pick(random, &[500, 2000, 16 << 10, 1 << 20]);
        }
        if random.chance(40) {
            let slow = FaultKind::SlowDisk(Duration::from_millis(pick(random, &[50, 400])));
            let kind = pick(random, &[FaultKind::FrozenDisk, slow]);
            plan.faults.push(Fault {
                kind,
                ..fault(random, plan.workload.time, nodes)
            });
        }
        let own = &mut plan.workload.random(13);
        plan.faults.extend(own.chance(30).then(|| Fault {
            at: Duration::ZERO,
            trigger: Trigger::Node(1),
            kind: FaultKind::UnreliableKinds(own.number()),
            duration: plan.workload.time,
        }));
        plan.degradation = random.chance(60).then(|| pick(random, &DEGRADATIONS));
        if plan.degradation.is_some() {
            // Progress is promised for the default timeout, on correct clocks.
            plan.engine.election_timeout = fencepost_cluster::Config::ELECTION_TIMEOUT;
            plan.clock_rates.fill(100);
        }
        plan
    }

    /// The plan of a seed, with only the clients of [`crate::Plan`].
    ///
    /// # Panics
    /// As [`Self::new`].
    #[doc(hidden)]
    #[must_use]
    pub fn basic(seed: u64, nodes: u8) -> Self {
        assert!(nodes >= 3, "a simulated cluster has at least three nodes");
        let mut workload = plan::Plan::new(seed);
        let random = &mut workload.random(4);
        workload.fsync = Fsync::Group;
        workload.faults.clear();
        workload.time += Duration::from_secs(3);
        for producer in &mut workload.producers {
            producer.transactions = producer
                .transactions
                .iter()
                .cycle()
                .take(30)
                .cloned()
                .collect();
        }
        let mut engine = fencepost_broker::cluster::engine_config(seed);
        engine.election_timeout = Duration::from_millis(240);
        engine.retention_bytes = pick(random, &[0, 0, 64 << 10, 1 << 30]);
        engine.message_bytes = pick(random, &[2000, 16 << 10, 1 << 20]);
        engine.cache_bytes = pick(random, &[0, 8 << 10, 1 << 20]);
        let skew = pick(random, &[0, 0, 40]);
        let faults = (0..2 + random.below(12)).map(|_| fault(random, workload.time, nodes));
        Self {
            faults: faults.collect(),
            migrates_after: random
                .chance(15)
                .then(|| Duration::from_millis(random.below(1500))),
            founding_crash: random
                .chance(40)
                .then(|| (1, crash_kind(random), 1 + random.below(150))),
            clock_rates: (0..nodes)
                .map(|_| (100 - skew + random.below(2 * skew + 1)) as u32)
                .collect(),
            topology: Topology {
                shards: 1,
                replicas: nodes.into(),
            },
            late_shards: (1, Duration::ZERO),
            swarm: Swarm::default(),
            degradation: None,
            has_procedures: false,
            enforces_acls: false,
            has_default_schedule: false,
            engine,
            workload,
        }
    }

    /// Whether a shard begins as a single broker.
    pub(super) fn migrates(&self, shard: usize) -> bool {
        shard == CONTROLLER && self.migrates_after.is_some()
    }

    pub(super) fn parts(&self) -> usize {
        self.faults.len() + self.swarm.clients.len() + shrink::parts(&self.workload)
    }

    pub(super) fn without(&self, parts: Range<usize>) -> Self {
        let (mut plan, faults) = (self.clone(), self.faults.len());
        plan.faults
            .drain(parts.start.min(faults)..parts.end.min(faults));
        let after =
            |count: usize| parts.start.saturating_sub(count)..parts.end.saturating_sub(count);
        plan.swarm = self.swarm.without(after(faults));
        plan.workload = shrink::without(&self.workload, after(faults + self.swarm.clients.len()));
        plan
    }
}

fn crash_kind(random: &mut Random) -> CrashKind {
    pick(
        random,
        &[
            CrashKind::Killed,
            CrashKind::PowerLoss,
            CrashKind::PowerLoss,
        ],
    )
}

pub(super) fn fault(random: &mut Random, time: Duration, nodes: u8) -> Fault {
    use {FaultKind::*, Trigger::*};
    let trigger = match random.below(100) {
        0..35 => pick(random, &[Leader(CONTROLLER), Proposal, Commit]),
        35..60 => Node(1 + random.below(nodes.into()) as i32),
        _ => pick(
            random,
            &[
                NewTerm,
                Elected,
                Deposed,
                SnapshotChunk,
                SnapshotInstalled,
                MembershipChange,
            ],
        ),
    };
    let most = pick(random, &[1, 4, 30, 150]);
    let operations = random.below(most);
    let kind = match random.below(100) {
        0..25 => Crash(crash_kind(random), operations),
        25..33 => Blackout,
        33..37 => Restart,
        37..44 => Pause,
        44..56 => Partition,
        56..63 => OneWay {
            inbound: random.chance(50),
        },
        63..68 => PartialPartition,
        68..72 => LossyNetwork,
        72..75 => SlowNetwork {
            delay: Duration::from_millis(pick(random, &[0, 30, 70, 200])),
            bytes_per_second: pick(random, &[5_000, 50_000, 1_000_000]),
        },
        75..77 => DropConnection,
        77..79 => ClockStep(random.below(2_400_000) as i64 - 1_200_000),
        79..83 => IoError(1 + operations),
        83..86 => FullDisk(random.below(40_000)),
        86..89 => Corruption,
        89..94 => Wipe,
        94..97 => Removal,
        _ => TransferLeadership,
    };
    let longest = pick(random, &[20, 1000, 3000, 3000]);
    Fault {
        at: Duration::from_micros(random.below(time.as_micros() as u64)),
        trigger,
        kind,
        duration: Duration::from_millis(1 + random.below(longest)),
    }
}
