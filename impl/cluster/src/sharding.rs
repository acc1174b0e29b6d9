//! A member's place in a cluster of several Raft groups.

use std::collections::BTreeMap;
use std::ops::Range;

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

/// The Unix times that a right clock can show, from 2023 to 2191.
const PLAUSIBLE_SECONDS: Range<u64> = 1_700_000_000..7_000_000_000;
const DAY: i64 = 86_400;

/// The next producer ID of a shard that is recovered at this Unix time, above any that its lost members may have issued. Each
/// second has its own IDs, and the controller's lie beyond all ranges. `stored` is the next ID in the recovered directory.
pub fn producer_id_after_recovery(shard: ShardId, stored: i64, seconds: u64) -> i64 {
    let by_clock = first_id_of_second(shard, seconds);
    if is_clock_usable(shard, stored, seconds) {
        return by_clock;
    }
    // The lost members continued from `stored`. The gap grows with the clock, so that recoveries of one backup still differ.
    let gap = DAY + seconds.cast_signed() % (365 * DAY);
    stored.max(by_clock) + gap * ids_per_second(shard)
}

/// False if the clock is wrong now, or was ahead at an earlier recovery of this directory.
pub fn is_clock_usable(shard: ShardId, stored: i64, seconds: u64) -> bool {
    PLAUSIBLE_SECONDS.contains(&seconds) && stored < first_id_of_second(shard, seconds)
}

fn first_id_of_second(shard: ShardId, seconds: u64) -> i64 {
    let seconds = seconds.clamp(PLAUSIBLE_SECONDS.start, PLAUSIBLE_SECONDS.end);
    first_producer_id(shard) + seconds.cast_signed() * ids_per_second(shard)
}

fn ids_per_second(shard: ShardId) -> i64 {
    match shard {
        CONTROLLER => 1 << 20,
        _ => 1 << 11,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recoveries_behind_an_earlier_clock_reuse_no_producer_id() {
        const NOW: u64 = 1_800_000_000;
        const ISSUED_PER_MINUTE: i64 = 100_000;
        for (first, later) in [
            (NOW + 7200, NOW),
            (NOW, NOW - 7200),
            (2 * NOW, NOW),
            (NOW, 0),
        ] {
            for shard in [0, 1, MAX_SHARDS - 1] {
                let backup = producer_id_after_recovery(shard, 0, first) + 1000;
                let mut issued_below = backup + 1000 * ISSUED_PER_MINUTE;
                for minute in 0..3 {
                    let next = producer_id_after_recovery(shard, backup, later + 60 * minute);
                    assert!(next >= issued_below, "shard {shard} at {first} and {later}");
                    assert_eq!(shard_of_producer(next), shard);
                    issued_below = next + ISSUED_PER_MINUTE;
                }
            }
        }
    }

    #[test]
    fn producer_ids_identify_their_shard_also_after_a_recovery() {
        for shard in 0..MAX_SHARDS {
            assert_eq!(shard_of_producer(first_producer_id(shard)), shard);
            // The years 1970, 2020 and 2220.
            for seconds in [1 << 24, 1_600_000_000, 7_900_000_000] {
                assert_eq!(
                    shard_of_producer(producer_id_after_recovery(shard, 0, seconds)),
                    shard
                );
            }
        }
    }
}
