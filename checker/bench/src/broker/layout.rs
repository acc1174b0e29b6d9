//! The shape of a cluster, and the `cluster init` arguments that give it that shape.

use std::io;

use fencepost_harness::free_address;
use serde::Serialize;

/// Nodes are numbered shard by shard. Kafka gets as many brokers, and the same replication factor.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Layout {
    pub shards: usize,
    /// Nodes per shard.
    pub replicas: usize,
}

impl Layout {
    pub(super) const SINGLE_NODE: Self = Self {
        shards: 1,
        replicas: 1,
    };

    pub(super) fn nodes(self) -> usize {
        self.shards * self.replicas
    }

    /// The name of a measurement on this layout.
    pub(super) fn label(self, name: &str) -> String {
        format!("shards_{}x{}_{name}", self.shards, self.replicas)
    }

    /// The arguments of each node, separated by spaces. One shard needs no flag that an older baseline would reject.
    pub(super) fn init_arguments(self) -> io::Result<Vec<String>> {
        let peers = (1..=self.nodes()).map(|id| Ok(format!("{id}@{}", free_address()?)));
        let peers = peers.collect::<io::Result<Vec<_>>>()?;
        let voters = Vec::from_iter(peers.chunks(self.replicas).map(|it| it.join(",")));
        let arguments = |node| {
            let shard: usize = node / self.replicas;
            let sharding = match (shard, self.shards) {
                (_, 1) => String::new(),
                (0, shards) => format!("--shards {shards}"),
                _ => format!("--shard {shard} --controllers {}", voters[0]),
            };
            format!(
                "--node-id {} --voters {} {sharding}",
                node + 1,
                voters[shard]
            )
        };
        Ok((0..self.nodes()).map(arguments).collect())
    }
}
