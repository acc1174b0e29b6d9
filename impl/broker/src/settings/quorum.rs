//! Kafka's description of a KRaft quorum. Ignoring it would start each node as an unrelated broker.

use std::collections::BTreeMap;

use fencepost_cluster::Identity;

const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";
/// Kafka takes the ID from `kafka-storage.sh format`, so a `server.properties` has none.
const DEFAULT_CLUSTER_ID: &str = "fencepost";

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct QuorumSettings {
    voters: Vec<String>,
    bootstrap_servers: usize,
    node_id: Option<String>,
    /// `CLUSTER_ID`, as Kafka's container images take it.
    pub(super) cluster_id: Option<String>,
}

/// The arguments of `fencepost cluster init` that the settings stand for.
#[derive(Debug, PartialEq)]
pub(crate) struct Founder {
    pub(crate) cluster: String,
    pub(crate) node: i32,
    pub(crate) voters: BTreeMap<i32, String>,
}

impl QuorumSettings {
    /// Notes a setting if it describes the quorum. Values are checked only if there are several nodes.
    pub(super) fn note(&mut self, key: &str, value: &str) {
        let entries = || value.split(',').map(str::trim).filter(|it| !it.is_empty());
        match key {
            VOTERS => self.voters = entries().map(str::to_owned).collect(),
            BOOTSTRAP_SERVERS => self.bootstrap_servers = entries().count(),
            "node.id" => self.node_id = Some(value.to_owned()),
            "broker.id" => _ = self.node_id.get_or_insert_with(|| value.to_owned()),
            _ => {}
        }
    }

    /// The setting that lists several nodes, if there is one.
    pub(crate) fn lists_several_nodes(&self) -> Option<&'static str> {
        [
            (VOTERS, self.voters.len()),
            (BOOTSTRAP_SERVERS, self.bootstrap_servers),
        ]
        .into_iter()
        .find_map(|(key, nodes)| (nodes > 1).then_some(key))
    }

    /// Whether the only voter is another node: a controller, which other brokers may share.
    pub(crate) fn has_separate_controller(&self) -> bool {
        match (&self.voters[..], &self.node_id) {
            ([voter], Some(node)) => voter.split_once('@').is_some_and(|it| it.0 != node),
            _ => false,
        }
    }

    pub(crate) fn founder(&self) -> Result<Founder, String> {
        if self.voters.len() < 2 {
            return Err(format!(
                "{BOOTSTRAP_SERVERS} lists several nodes, but not their IDs. Set {VOTERS}=ID@HOST:PORT,... on every node, or run \
                 `fencepost cluster init`"
            ));
        }
        let voters = fencepost_cluster::parse_members(&self.voters.join(","))
            .map_err(|why| format!("{VOTERS}: {why}"))?;
        let node = self.node_id.as_ref().and_then(|it| it.parse().ok());
        let node = node.ok_or_else(|| {
            format!("{VOTERS} lists several nodes, so node.id must be the ID of one")
        })?;
        if !voters.contains_key(&node) {
            return Err(format!(
                "node {node} is not in {VOTERS}. There are no separate controllers: list the brokers themselves as voters. To add \
                 this node to a running cluster, run `fencepost cluster init --join`"
            ));
        }
        Ok(Founder {
            cluster: self
                .cluster_id
                .as_deref()
                .unwrap_or(DEFAULT_CLUSTER_ID)
                .to_owned(),
            node,
            voters,
        })
    }

    /// Whether the settings list this member at this address.
    pub(crate) fn lists(&self, node: i32, address: &str) -> bool {
        self.founder()
            .is_ok_and(|it| it.voters.get(&node).is_some_and(|it| it == address))
    }

    /// Describes the settings that disagree with a member's directory. They are read only when it is empty.
    pub(crate) fn conflicts(&self, identity: &Identity) -> Vec<String> {
        let Identity {
            cluster,
            address,
            founders,
            ..
        } = identity;
        let node = identity.id.node;
        let mut conflicts = Vec::new();
        if let Some(other) = self.cluster_id.as_ref().filter(|it| *it != cluster) {
            conflicts.push(format!(
                "CLUSTER_ID is {other:?}, but the data directory belongs to cluster {cluster:?}"
            ));
        }
        let voters = self.founder().map(|it| it.voters).unwrap_or_default();
        match voters.get(&node) {
            Some(listed) if listed != address => conflicts.push(format!(
                "{VOTERS} lists this node at {listed}, but its peer address is {address}. To move it, set cluster.listen={listed} and \
                 run `fencepost cluster add {node}@{listed}`"
            )),
            Some(_) if !founders.is_empty() && voters != *founders => conflicts.push(format!(
                "{VOTERS} has changed since the data directory was initialised, which has no effect. If the cluster has never \
                 formed, delete the directory. Otherwise `fencepost cluster add` and `remove` change the voters"
            )),
            Some(_) | None => {}
        }
        conflicts
    }

    /// Whether a setting that a single node ignores takes effect.
    pub(super) fn uses(&self, key: &str) -> bool {
        key == VOTERS && self.voters.len() > 1
    }
}
