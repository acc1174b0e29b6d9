//! Where a broker sends the clients of a shard from which it has no heartbeats.
//!
//! It cannot tell an outage of that shard from a cut, or know of an election there. Neither would its clients find out: Java's
//! and librdkafka connect only to the leaders that they were given, and query only brokers that they are connected to.

use std::time::Duration;

use fencepost_cluster::ShardId;

use super::topology::Topology;

/// A client that starts makes several lookups, although none has failed.
const STARTUP: Duration = Duration::from_secs(2);
/// A client waits for a paused broker for up to a minute. A healthy one refreshes its metadata every five minutes.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(120);

/// The recent Metadata requests of one connection, or its FindCoordinator requests.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lookups {
    /// The times of the first and the last.
    span: Option<(Duration, Duration)>,
    retries: usize,
}

impl Lookups {
    pub(super) fn track(&mut self, now: Duration) {
        match &mut self.span {
            Some((first, last)) if now <= *last + MAX_RETRY_INTERVAL => {
                self.retries += usize::from(now >= *first + STARTUP);
                *last = now;
            }
            Some(_) | None => (self.span, self.retries) = (Some((now, now)), 0),
        }
    }

    /// Whether an earlier response appears not to have helped.
    pub(crate) fn is_retrying(&self) -> bool {
        self.retries > 0
    }

    /// The shard's leader, or else its last known one. Retries get each member in turn, because any of them knows the leader.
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
        let rest = members.filter(|node| *node != last && unreachable.contains_key(node));
        let candidates = Vec::from_iter([last].into_iter().chain(rest));
        Some(candidates[self.retries % candidates.len()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn retries(interval_ms: u64, count: u64) -> usize {
        let mut lookups = Lookups::default();
        for number in 0..count {
            lookups.track(Duration::from_millis(10_000 + number * interval_ms));
        }
        lookups.retries
    }

    #[test]
    fn retries_differ_from_a_startup_and_from_periodic_refreshes() {
        assert_eq!(retries(1000, 4), 2);
        assert_eq!(retries(61_000, 4), 3);
        assert_eq!(retries(10, 100), 0);
        assert_eq!(retries(300_000, 100), 0);
    }
}
