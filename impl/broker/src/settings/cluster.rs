//! The settings of a cluster member.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_cluster::Config;

/// Kafka's settings for the number of copies of a write.
const MIN_ISR: [&str; 3] = [
    "min.insync.replicas",
    "share.coordinator.state.topic.min.isr",
    "transaction.state.log.min.isr",
];
const NODE_ID: [&str; 2] = ["broker.id", "node.id"];
/// Every voter holds every partition, so these have no effect.
const REPLICATION_FACTOR: [&str; 4] = [
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "share.coordinator.state.topic.replication.factor",
    "transaction.state.log.replication.factor",
];

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClusterSettings {
    /// Whether Kafka's replication settings are accepted.
    pub(crate) is_member: bool,
    pub(crate) election_timeout_ms: u64,
    pub(crate) retention_bytes: u64,
    /// Where to bind the peer listener, if not at the peer address.
    pub(crate) listen: String,
    /// Where to look for the controller, if not at the addresses from `cluster init`.
    pub(crate) controllers: String,
    pub(super) closed_shards: String,
    /// The values of those replication settings, which are checked against the data directory.
    expected: BTreeMap<&'static str, usize>,
}

impl Default for ClusterSettings {
    fn default() -> Self {
        Self {
            is_member: false,
            election_timeout_ms: Config::ELECTION_TIMEOUT.as_millis() as u64,
            retention_bytes: Config::RETENTION_BYTES,
            listen: String::new(),
            controllers: String::new(),
            closed_shards: String::new(),
            expected: BTreeMap::new(),
        }
    }
}

impl ClusterSettings {
    /// Whether the broker must not start as a single node, as it otherwise would on a member's replaced disk.
    pub(crate) fn needs_member(&self) -> bool {
        self.is_member || !self.listen.is_empty()
    }

    /// Takes one of Kafka's replication settings. Returns whether it is one.
    pub(super) fn expect(&mut self, key: &str, value: &str) -> bool {
        let name = MIN_ISR
            .iter()
            .chain(&NODE_ID)
            .chain(&REPLICATION_FACTOR)
            .find(|it| self.is_member && **it == key);
        name.zip(value.parse().ok())
            .map(|(name, value)| self.expected.insert(name, value))
            .is_some()
    }

    /// `voters` is 0 on a node that has not joined yet.
    pub(crate) fn check(&self, node: i32, voters: usize) -> Result<(), String> {
        let errors = self.expected.iter().filter_map(|(name, value)| {
            if NODE_ID.contains(name) && i32::try_from(*value) != Ok(node) {
                Some(format!(
                    "{name} is {value}, but the data directory belongs to node {node}"
                ))
            } else if MIN_ISR.contains(name) && voters > 0 {
                check_min_isr(name, *value, voters).err()
            } else {
                None
            }
        });
        match errors.collect::<Vec<_>>().join("\n") {
            errors if errors.is_empty() => Ok(()),
            errors => Err(errors),
        }
    }

    /// The most copies of a write that any setting requires.
    pub(crate) fn min_insync_replicas(&self) -> usize {
        let required = MIN_ISR.iter().filter_map(|name| self.expected.get(name));
        required.copied().max().unwrap_or(1)
    }

    pub(crate) fn apply(&self, engine: &mut Config) {
        engine.election_timeout = Duration::from_millis(self.election_timeout_ms);
        engine.retention_bytes = self.retention_bytes;
    }

    /// The constants of a single node that DescribeConfigs reports differently in a cluster.
    pub(crate) fn described(
        node: i32,
        voters: usize,
    ) -> impl Iterator<Item = (&'static str, String)> {
        let values = [
            (&NODE_ID[..], node.to_string()),
            (&REPLICATION_FACTOR[..], voters.to_string()),
            (&MIN_ISR[1..], (voters / 2 + 1).to_string()),
        ];
        values
            .into_iter()
            .flat_map(|(names, value)| names.iter().map(move |name| (*name, value.clone())))
    }
}

/// Raft commits on a majority, so it cannot promise more copies.
pub(crate) fn check_min_isr(name: &str, required: usize, voters: usize) -> Result<(), String> {
    let majority = voters / 2 + 1;
    if required > majority {
        return Err(format!(
            "{name} cannot be {required}: a write is acknowledged by {majority} of the {voters} voters"
        ));
    }
    Ok(())
}
