//! A member's place in a cluster of several Raft groups.

use std::collections::BTreeMap;

/// The number of a Raft group.
pub type ShardId = u16;

/// The shard that owns the metadata, and the only one of a cluster without shards.
pub const CONTROLLER: ShardId = 0;
/// The most shards in a cluster.
pub const MAX_SHARDS: ShardId = 64;
/// Each shard issues producer IDs from its own range of this many bits.
const PRODUCER_ID_BITS: u32 = 44;

/// The shard settings of `cluster init`. The default is a cluster without shards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sharding {
    /// This member's shard.
    pub shard: ShardId,
    /// On the controller, the number of shards over which a new cluster spreads its coordinators.
    pub shards: ShardId,
    /// On other shards, the peer addresses at which to look for the controller.
    pub controllers: BTreeMap<i32, String>,
}

impl Default for Sharding {
    fn default() -> Self {
        Self {
            shard: CONTROLLER,
            shards: 1,
            controllers: BTreeMap::new(),
        }
    }
}

impl Sharding {
    pub(crate) fn check(&self, voters: &BTreeMap<i32, String>) -> Result<(), String> {
        if self.shard >= MAX_SHARDS || !(1..=MAX_SHARDS).contains(&self.shards) {
            return Err(format!(
                "a cluster has 1 to {MAX_SHARDS} shards, numbered from 0"
            ));
        }
        if self.shard == CONTROLLER {
            return Ok(());
        }
        if self.controllers.is_empty() {
            return Err(format!(
                "shard {} needs --controllers, the peer addresses of shard 0",
                self.shard
            ));
        }
        match voters.keys().find(|it| self.controllers.contains_key(it)) {
            Some(node) => Err(format!(
                "node {node} is in shard 0 too; node IDs must be unique in the cluster"
            )),
            None => Ok(()),
        }
    }
}

/// The start of a shard's range of producer IDs.
pub fn first_producer_id(shard: ShardId) -> i64 {
    i64::from(shard) << PRODUCER_ID_BITS
}

/// The shard that issued a producer ID, which for a transactional producer is its coordinator's.
pub fn shard_of_producer(id: i64) -> ShardId {
    let range = ShardId::try_from(id >> PRODUCER_ID_BITS).ok();
    range.filter(|it| *it < MAX_SHARDS).unwrap_or(CONTROLLER)
}

/// The next producer ID of a shard that is recovered at this Unix time, above any that its lost members may have issued. The
/// controller's lie beyond all ranges.
pub(crate) fn producer_id_after_recovery(shard: ShardId, seconds: u64) -> i64 {
    match shard {
        CONTROLLER => seconds.cast_signed() << 20,
        _ => first_producer_id(shard) + (seconds.cast_signed() << 11),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn producer_ids_identify_their_shard_also_after_a_recovery() {
        for shard in 0..MAX_SHARDS {
            assert_eq!(shard_of_producer(first_producer_id(shard)), shard);
            // The years 2020 and 2220.
            for seconds in [1_600_000_000, 7_900_000_000] {
                assert_eq!(
                    shard_of_producer(producer_id_after_recovery(shard, seconds)),
                    shard
                );
            }
        }
    }
}
