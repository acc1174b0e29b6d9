//! The brokers of the cluster and its leader, as this node reports them. Every voter is a replica of every partition.

use std::collections::BTreeMap;

use fencepost::types::Timestamp;
use fencepost_cluster::{Identity, Status};
use itertools::Itertools;
use kafka_protocol::messages::BrokerId;

use crate::security::session::Endpoint;

/// The ID of a broker that belongs to no cluster.
const SINGLE_NODE: i32 = 1;

#[derive(Clone, Debug)]
pub(crate) struct Topology {
    /// This broker's ID.
    pub(crate) node: i32,
    /// The leader of every partition, the coordinator of every group and transaction, and the controller.
    pub(crate) leader: Option<i32>,
    /// `None` for a single node.
    pub(crate) cluster: Option<Cluster>,
}

#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    /// The ID given to `cluster init`.
    pub(crate) name: String,
    pub(crate) status: Status,
    /// When the status arrived. Its durations end then.
    pub(crate) status_time: Timestamp,
    pub(crate) brokers: Brokers,
}

/// The listeners of each broker.
#[derive(Clone, Debug, Default)]
pub(crate) struct Brokers {
    /// Includes this one.
    pub(crate) live: BTreeMap<i32, Vec<Endpoint>>,
    /// Stopped brokers that were recently the coordinator.
    pub(crate) former_leaders: BTreeMap<i32, Vec<Endpoint>>,
}

impl Default for Topology {
    fn default() -> Self {
        Self {
            node: SINGLE_NODE,
            leader: Some(SINGLE_NODE),
            cluster: None,
        }
    }
}

impl Topology {
    pub(crate) fn member(identity: &Identity) -> Self {
        let cluster = Cluster {
            name: identity.cluster.clone(),
            status: Status::default(),
            status_time: Timestamp::from_millis(0),
            brokers: Brokers::default(),
        };
        Self {
            node: identity.id.node,
            leader: None,
            cluster: Some(cluster),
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
            if cluster.status != *status {
                (cluster.status, cluster.status_time) = (status.clone(), now);
            }
            cluster.brokers.clone_from(brokers);
        }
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

    pub(crate) fn replication_factor(&self) -> i16 {
        i16::try_from(self.replicas().len()).unwrap_or(i16::MAX)
    }

    pub(crate) fn is_online(&self, broker: BrokerId) -> bool {
        self.cluster
            .as_ref()
            .is_none_or(|it| it.brokers.live.contains_key(&broker.0))
    }

    /// Whether clients should be sent to this node, and whether another voter may be stopped as far as this one is concerned.
    pub(crate) fn readiness(&self) -> Result<(), &'static str> {
        match &self.cluster {
            Some(_) if self.leader.is_none() => Err("no leader is reachable"),
            Some(it) if !it.status.is_in_sync => Err("this node has not caught up with the leader"),
            Some(_) | None => Ok(()),
        }
    }

    pub(crate) fn knows_other_brokers(&self) -> bool {
        self.cluster
            .as_ref()
            .is_some_and(|it| it.brokers.live.len() > 1)
    }

    /// A test for replica assignments. Any distinct voters will do, since all voters store the partition.
    pub(crate) fn assignment_test(&self) -> impl Fn(&[BrokerId]) -> bool + use<> {
        let replicas = self.replicas();
        move |brokers| {
            !brokers.is_empty()
                && brokers.iter().all(|it| replicas.contains(it))
                && brokers.iter().all_unique()
        }
    }

    /// Completes "must be assigned to".
    pub(crate) fn assignable(&self) -> String {
        match &self.replicas()[..] {
            [only] => format!("broker {} only", only.0),
            all => format!(
                "distinct brokers among {}",
                all.iter().map(|it| it.0).sorted().join(", ")
            ),
        }
    }
}
