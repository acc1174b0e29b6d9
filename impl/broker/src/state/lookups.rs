//! Where a broker sends the clients of a shard from which it has no heartbeats.
//!
//! It cannot tell an outage of that shard from a cut, or know of an election there. Neither would its clients find out: Java's
//! and librdkafka connect only to the leaders that they were given, and query only brokers that they are connected to.

use std::ops::Range;
use std::time::Duration;

use fencepost_cluster::ShardId;

use super::topology::Topology;

/// librdkafka repeats FindCoordinator whenever the coordinator changes, so it settles only if it gets the same response twice.
const MIN_TURN: Duration = Duration::from_secs(2);
/// A client that starts makes a few lookups, although none has failed.
const RETRIES_PER_TURN: usize = 4;
/// A lookup after such a pause may follow a timeout: 10 s ± 20% for a connection, or up to a minute for a request. A healthy client
/// refreshes its metadata only every five minutes.
const TIMEOUTS: Range<Duration> = Duration::from_secs(8)..Duration::from_secs(120);

/// The recent Metadata requests of one connection, or its FindCoordinator requests. Each *turn* of them names the same member.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lookups {
    last: Option<Duration>,
    turn: usize,
    turn_began: Duration,
    /// In this turn.
    retries: usize,
}

impl Lookups {
    pub(super) fn track(&mut self, now: Duration) {
        let pause = self.last.replace(now).map(|last| now.saturating_sub(last));
        self.retries += 1;
        let is_exhausted = self.retries >= RETRIES_PER_TURN && now >= self.turn_began + MIN_TURN;
        self.turn = match pause.filter(|pause| *pause < TIMEOUTS.end) {
            None => 0,
            Some(pause) if is_exhausted || TIMEOUTS.contains(&pause) => self.turn + 1,
            Some(_) => return,
        };
        (self.turn_began, self.retries) = (now, 0);
    }

    /// Whether the client has made another lookup recently.
    pub(crate) fn is_repeated(&self) -> bool {
        self.turn > 0 || self.retries > 0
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
        Some(candidates[self.turn % candidates.len()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turn(interval_ms: u64, count: u64) -> usize {
        let mut lookups = Lookups::default();
        for number in 0..count {
            lookups.track(Duration::from_millis(10_000 + number * interval_ms));
        }
        lookups.turn
    }

    #[test]
    fn a_turn_ends_after_a_timeout_or_after_several_retries_and_seconds() {
        assert_eq!(turn(1000, 9), 2);
        assert_eq!(turn(61_000, 4), 3);
        assert_eq!(turn(1, 5000), 2);
    }

    #[test]
    fn a_startup_and_periodic_refreshes_end_no_turn() {
        assert_eq!(turn(10, 100), 0);
        assert_eq!(turn(3000, 4), 0);
        assert_eq!(turn(300_000, 100), 0);
    }
}
