//! Which nodes form which shard.

use std::ops::RangeInclusive;

/// The shard that owns the metadata, and the only one of a cluster without shards.
pub(crate) const CONTROLLER: usize = 0;

/// Node IDs run from 1, shard by shard.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Topology {
    pub shards: usize,
    /// The number of nodes in each shard.
    pub replicas: i32,
}

impl Topology {
    pub(crate) const SINGLE: Self = Self {
        shards: 1,
        replicas: 1,
    };

    pub(crate) fn is_sharded(self) -> bool {
        self.shards > 1
    }

    pub(crate) fn size(self) -> i32 {
        self.shards as i32 * self.replicas
    }

    pub(crate) fn nodes(self) -> RangeInclusive<i32> {
        1..=self.size()
    }

    pub(crate) fn members(self, shard: usize) -> RangeInclusive<i32> {
        let before = shard as i32 * self.replicas;
        before + 1..=before + self.replicas
    }

    /// The member with this index, which wraps around.
    pub(crate) fn member(self, shard: usize, index: i32) -> i32 {
        self.members(shard).start() + index % self.replicas
    }

    pub(crate) fn shard_of(self, node: i32) -> usize {
        ((node - 1) / self.replicas) as usize
    }
}
