//! The shards of a test cluster.

use serde_json::Value;

use super::{Attempt, Cluster, eventually};

impl Cluster {
    /// Founds a cluster with these nodes in each shard, and waits until all have caught up.
    pub fn found_shards(&mut self, shards: &[&[i32]]) {
        self.found_with(shards[0], &["--shards", &shards.len().to_string()]);
        for (shard, nodes) in shards.iter().enumerate().skip(1) {
            self.found_shard(shard, nodes);
        }
        self.await_replicas();
    }

    /// Starts these nodes as the founders of a shard other than 0.
    pub fn found_shard(&mut self, shard: usize, nodes: &[i32]) {
        self.shards.extend(nodes.iter().map(|it| (*it, shard)));
        self.found(nodes);
    }

    /// The shard's nodes that have a data directory.
    #[must_use]
    pub fn nodes_of(&self, shard: usize) -> Vec<i32> {
        let launched = self.processes.keys().copied();
        launched.filter(|it| self.shard_of(*it) == shard).collect()
    }

    /// Waits until every shard has a leader, and returns that of this one.
    #[must_use]
    pub fn leader_of(&self, shard: usize) -> i32 {
        eventually(|| {
            Ok(self.shard_status(shard)?["leader"]
                .as_i64()
                .ok_or("no leader")? as i32)
        })
    }

    /// The number of shards, including those that have not registered.
    #[must_use]
    pub fn shard_count(&self) -> usize {
        self.shards.values().max().map_or(1, |last| last + 1)
    }

    pub(super) fn shard_status(&self, shard: usize) -> Attempt<Value> {
        let status = self.admin(&["status"])?;
        // FENCEPOST may name a release that reports no shards.
        let found = if shard == 0 {
            Some(&status)
        } else {
            status["shards"].get(shard)
        };
        Ok(found
            .ok_or(format!("shard {shard} is not registered"))?
            .clone())
    }

    fn shard_of(&self, node: i32) -> usize {
        self.shards.get(&node).copied().unwrap_or(0)
    }

    /// What `cluster init` needs to know about the node's shard.
    pub(super) fn shard_arguments(&self, node: i32) -> Vec<String> {
        match self.shard_of(node) {
            0 => Vec::new(),
            shard => vec![
                format!("--shard={shard}"),
                format!("--controllers={}", self.members(&self.nodes_of(0))),
            ],
        }
    }
}
