//! Replication metrics. A single node reports itself as the leader, with no followers.

use std::sync::atomic::AtomicU64;

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::state::rejections::Rejection;
use crate::state::topology::Topology;

type ById<M> = Family<[(&'static str, i32); 1], M>;

#[derive(Debug, Default)]
pub(super) struct QuorumMetrics {
    shard: Gauge,
    shard_leaders: ById<Gauge>,
    shard_requests: Gauge,
    broken_links: Family<[(&'static str, i32); 2], Gauge>,
    recovery_awaits: ById<Gauge>,
    leader: Gauge,
    term: Gauge,
    committed: Gauge,
    lag: ById<Gauge>,
    in_sync: ById<Gauge>,
    snapshot_bytes: ById<Gauge>,
    rejections: Family<[(&'static str, &'static str); 1], Gauge>,
    silence: ById<Gauge<f64, AtomicU64>>,
}

impl QuorumMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let this = Self::default();
        registry.register(
            "fencepost_cluster_leader",
            "Node ID of the leader, or -1 if none is reachable",
            this.leader.clone(),
        );
        registry.register(
            "fencepost_cluster_term",
            "Raft term; it rises with each election",
            this.term.clone(),
        );
        registry.register(
            "fencepost_cluster_committed_entries",
            "Raft entries that this node knows to be committed",
            this.committed.clone(),
        );
        registry.register(
            "fencepost_cluster_replica_lag_entries",
            "On the leader: committed entries that each node lacks",
            this.lag.clone(),
        );
        registry.register(
            "fencepost_cluster_replica_silence_seconds",
            "On the leader: time since each node's last response",
            this.silence.clone(),
        );
        registry.register(
            "fencepost_cluster_replica_in_sync",
            "On the leader: 1 for each node that runs and is less than 30 s behind, otherwise 0",
            this.in_sync.clone(),
        );
        registry.register(
            "fencepost_cluster_shard",
            "This node's shard",
            this.shard.clone(),
        );
        registry.register(
            "fencepost_cluster_shard_leader",
            "Node ID of each shard's leader, or -1 if this node reaches none",
            this.shard_leaders.clone(),
        );
        registry.register(
            "fencepost_cluster_shard_requests",
            "Markers and verifications that await a response from another shard",
            this.shard_requests.clone(),
        );
        registry.register(
            "fencepost_cluster_broken_link",
            "1 for each node of this shard that cannot exchange messages with a shard that has a leader",
            this.broken_links.clone(),
        );
        registry.register(
            "fencepost_cluster_recovery_awaits",
            "1 for each shard without which this leader cannot complete a recovery",
            this.recovery_awaits.clone(),
        );
        registry.register(
            "fencepost_cluster_replica_snapshot_remaining_bytes",
            "On the leader: what each node still lacks of a snapshot",
            this.snapshot_bytes.clone(),
        );
        registry.register(
            "fencepost_writes_rejected",
            "On the leader: 1 for each reason for which it rejects valid writes now",
            this.rejections.clone(),
        );
        this
    }

    pub(super) fn update(
        &self,
        topology: &Topology,
        shard_requests: usize,
        rejections: &[Rejection],
    ) {
        for reason in Rejection::ALL {
            self.rejections
                .get_or_create(&[("reason", reason.label())])
                .set(rejections.contains(&reason).into());
        }
        self.shard.set(topology.shard().into());
        self.shard_requests.set(shard_requests as i64);
        for shard in topology.shards() {
            let leader = topology.leader_of(shard).unwrap_or(-1);
            self.shard_leaders
                .get_or_create(&[("shard", shard.into())])
                .set(leader.into());
            self.recovery_awaits
                .get_or_create(&[("shard", shard.into())])
                .set(topology.recovery_awaits.contains(&shard).into());
        }
        self.broken_links.clear();
        for (node, shard) in topology.broken_links() {
            self.broken_links
                .get_or_create(&[("node", node), ("shard", shard.into())])
                .set(1);
        }
        self.leader.set(topology.leader_id().0.into());
        let Some(status) = topology.cluster.as_ref().map(|it| &it.status) else {
            return;
        };
        self.term.set(status.term.cast_signed());
        self.committed.set(status.committed.cast_signed());
        self.lag.clear();
        self.snapshot_bytes.clear();
        self.silence.clear();
        self.in_sync.clear();
        for replica in status
            .replicas
            .iter()
            .filter(|_| topology.leader == Some(topology.node))
        {
            let label = [("node", replica.id.node)];
            let remaining = replica
                .transfer
                .as_ref()
                .map_or(0, |transfer| transfer.remaining_bytes);
            self.snapshot_bytes
                .get_or_create(&label)
                .set(remaining.cast_signed());
            self.in_sync
                .get_or_create(&label)
                .set(topology.is_online(replica.id.node.into()).into());
            self.lag.get_or_create(&label).set(
                status
                    .committed
                    .saturating_sub(replica.replicated.unwrap_or(0))
                    .cast_signed(),
            );
            self.silence.get_or_create(&label).set(
                replica
                    .silent_for
                    .map_or(f64::INFINITY, |it| it.as_secs_f64()),
            );
        }
    }
}
