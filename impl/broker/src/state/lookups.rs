//! Where a broker sends the clients of a shard from which it has no heartbeats.
//!
//! It cannot tell an outage of that shard from a cut, or know of an election there. Neither would its clients find out: Java's
//! and librdkafka connect only to the leaders that they were given, and query only brokers that they are connected to.

use std::time::Duration;

use fencepost_cluster::ShardId;
use fencepost_storage::Random;
use kafka_protocol::messages::ApiKey;

use super::topology::Topology;

/// A healthy client makes fewer lookups than this, or makes them within [`STARTUP`].
const MIN_RETRIES: u64 = 4;
const STARTUP: Duration = Duration::from_secs(2);
/// A client that waits for an unreachable host retries after 30 s. A healthy one refreshes its metadata every five minutes.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// How often a retrying client is sent to another member. It may be retrying for an unrelated reason.
const GUESS_PERCENT: u64 = 33;

/// The recent Metadata and FindCoordinator requests of one connection.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lookups {
    pub(crate) has_sought_coordinator: bool,
    count: u64,
    first: Duration,
    last: Duration,
}

impl Lookups {
    pub(super) fn track(&mut self, key: ApiKey, now: Duration) {
        if matches!(key, ApiKey::Metadata | ApiKey::FindCoordinator) {
            self.has_sought_coordinator |= key == ApiKey::FindCoordinator;
            if self.count == 0 || now > self.last + MAX_RETRY_INTERVAL {
                (self.count, self.first) = (0, now);
            }
            (self.count, self.last) = (self.count + 1, now);
        }
    }

    /// Whether the earlier responses appear not to have helped.
    pub(crate) fn is_retrying(&self) -> bool {
        self.count >= MIN_RETRIES && self.last >= self.first + STARTUP
    }

    /// The shard's leader, or else its last known one. A retrying client sometimes gets another member, which knows the leader.
    pub(crate) fn presumed_leader(&self, topology: &Topology, shard: ShardId) -> Option<i32> {
        if let Some(leader) = topology.leader_of(shard) {
            return Some(leader);
        }
        // This node is probably the isolated one. Two of them would keep sending their clients to each other.
        topology.leader?;
        let other = topology.others.get(&shard)?;
        let last = other.last_leader?;
        let unreachable = &topology.cluster.as_ref()?.brokers.unreachable;
        let members = other.members.iter().map(|member| member.node);
        let rest =
            Vec::from_iter(members.filter(|node| *node != last && unreachable.contains_key(node)));
        // A fixed rotation could fall into step with the client's own sequence of requests.
        let mut random = Random::new(self.count);
        match self.is_retrying() && !rest.is_empty() && random.chance(GUESS_PERCENT) {
            true => Some(rest[random.below(rest.len() as u64) as usize]),
            false => Some(last),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_retrying(key: ApiKey, interval_ms: u64, count: u64) -> bool {
        let mut lookups = Lookups::default();
        for number in 0..count {
            lookups.track(key, Duration::from_millis(10_000 + number * interval_ms));
        }
        lookups.is_retrying()
    }

    #[test]
    fn retries_differ_from_a_startup_and_from_periodic_refreshes() {
        assert!(is_retrying(ApiKey::Metadata, 1000, 4));
        assert!(is_retrying(ApiKey::FindCoordinator, 100, 21));
        assert!(is_retrying(ApiKey::Metadata, 36_000, 4));
        assert!(!is_retrying(ApiKey::Metadata, 36_000, 3));
        assert!(!is_retrying(ApiKey::Metadata, 10, 100));
        assert!(!is_retrying(ApiKey::Metadata, 300_000, 100));
        assert!(!is_retrying(ApiKey::Produce, 1000, 100));
    }
}
