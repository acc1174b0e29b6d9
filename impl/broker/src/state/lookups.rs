//! Where a broker sends the clients of a shard from which it has no heartbeats.
//!
//! It cannot tell an outage of that shard from a cut, or know of an election there. Neither would its clients find out: Java's
//! and librdkafka connect only to the leaders that they were given, and query only brokers that they are connected to.

use std::ops::Range;
use std::time::Duration;

use bytes::Buf;
use fencepost_cluster::ShardId;
use kafka_protocol::messages::ApiKey;

use super::software::Software;
use super::topology::Topology;

/// librdkafka repeats FindCoordinator whenever the coordinator changes, so it settles only if it gets the same response twice.
const MIN_TURN: Duration = Duration::from_secs(2);
/// A client that starts makes a few lookups, although none has failed.
const RETRIES_PER_TURN: usize = 4;
/// A lookup after such a pause may follow a timeout: 10 s ± 20% for a connection, or up to a minute for a request. A healthy client
/// refreshes its metadata only every five minutes.
const TIMEOUTS: Range<Duration> = Duration::from_secs(8)..Duration::from_secs(120);
/// The first version of ApiVersions that names the client's software (KIP-511).
const SOFTWARE_NAME_VERSION: i16 = 3;

/// The recent lookups of one connection.
#[derive(Debug, Default)]
pub(crate) struct ClientLookups {
    leaders: Lookups,
    /// `None` unless the client has named its software. kafkajs does not, and it needs no turns, because it queries random
    /// brokers. It also looks its coordinator up before every request, and fails the transaction if that is a follower.
    coordinators: Option<Lookups>,
}

impl ClientLookups {
    /// Notes a request. One that is not a tracked lookup counts as a first attempt.
    pub(crate) fn track(&mut self, mut frame: &[u8], now: Duration) -> Lookup {
        let key = frame.try_get_i16().map(ApiKey::try_from);
        let lookups = match (key, frame.try_get_i16()) {
            (Ok(Ok(ApiKey::Metadata)), _) => Some(&mut self.leaders),
            (Ok(Ok(ApiKey::FindCoordinator)), _) => self.coordinators.as_mut(),
            (Ok(Ok(ApiKey::ApiVersions)), Ok(SOFTWARE_NAME_VERSION..)) => {
                self.coordinators.get_or_insert_default();
                None
            }
            _ => None,
        };
        lookups.map_or_else(Lookup::default, |lookups| {
            lookups.track(now);
            Lookup {
                turn: lookups.turn,
                is_repeated: lookups.turn > 0 || lookups.retries > 0,
                ..Lookup::default()
            }
        })
    }
}

/// The recent Metadata requests of one connection, or its FindCoordinator requests. Each *turn* of them names the same member.
#[derive(Debug, Default)]
struct Lookups {
    last: Option<Duration>,
    turn: u32,
    turn_began: Duration,
    /// In this turn.
    retries: usize,
}

impl Lookups {
    fn track(&mut self, now: Duration) {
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
}

/// A request's position among its client's recent lookups.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lookup {
    turn: u32,
    pub(crate) is_repeated: bool,
    /// Known only on the node that the client is connected to.
    pub(crate) software: Software,
}

impl Lookup {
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
        Some(candidates[self.turn as usize % candidates.len()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turn(interval_ms: u64, count: u64) -> u32 {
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
