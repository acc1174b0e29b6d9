//! Tests whether this member's requests reach the other shards' leaders. Their heartbeats test only the opposite direction.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_cluster::ShardId;

use crate::state::topology::LeaderId;

#[derive(Debug)]
pub(super) struct Pings {
    timeout: Duration,
    links: BTreeMap<ShardId, Link>,
}

#[derive(Debug, Default)]
struct Link {
    next_ping: Duration,
    /// The leader whose reply is awaited, and the time of the first ping to it.
    awaited: Option<(LeaderId, Duration)>,
    /// Since when every reply has been prompt.
    prompt_since: Option<Duration>,
}

impl Pings {
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            links: BTreeMap::new(),
        }
    }

    /// Whether to ping a leader now, which remains so until it replies.
    pub(super) fn take_due(&mut self, leader: LeaderId, now: Duration) -> bool {
        let link = self.links.entry(leader.shard).or_default();
        if now < link.next_ping {
            return false;
        }
        match link.awaited {
            Some((pinged, since)) if pinged == leader => {
                link.prompt_since
                    .take_if(|_| now >= since + self.timeout / 4);
            }
            Some(_) | None => link.awaited = Some((leader, now)),
        }
        true
    }

    /// A shard has replied to a ping or to a forwarded request.
    pub(super) fn note_reply(&mut self, shard: ShardId, now: Duration) {
        let link = self.links.entry(shard).or_default();
        link.next_ping = now + self.timeout / 2;
        link.awaited = None;
        link.prompt_since.get_or_insert(now);
    }

    /// Whether a leader has replied to no ping for a whole timeout.
    pub(super) fn have_failed(&self, leader: LeaderId, now: Duration) -> bool {
        let awaited = self.links.get(&leader.shard).and_then(|link| link.awaited);
        awaited.is_some_and(|(pinged, since)| pinged == leader && now >= since + self.timeout)
    }

    /// Whether a link has worked for so long that the other members have had time to reconnect, if theirs has healed with it.
    pub(super) fn is_steady(&self, shard: ShardId, now: Duration) -> bool {
        let since = self.links.get(&shard).and_then(|link| link.prompt_since);
        since.is_some_and(|since| now >= since + 2 * self.timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(4);

    fn leader(term: u64) -> LeaderId {
        LeaderId {
            shard: 1,
            lineage: uuid::Uuid::nil(),
            term,
        }
    }

    #[test]
    fn each_leader_gets_a_whole_timeout_to_reply() {
        let mut pings = Pings::new(TIMEOUT);
        for (leader, start) in [(leader(1), 10), (leader(2), 20)] {
            for second in start..start + 6 {
                let now = Duration::from_secs(second);
                assert_eq!(pings.have_failed(leader, now), second >= start + 4);
                assert!(pings.take_due(leader, now));
            }
        }
    }

    #[test]
    fn a_link_is_steady_after_two_timeouts_without_a_late_reply() {
        let mut pings = Pings::new(TIMEOUT);
        let steady = (0..25).filter(|second| {
            let now = Duration::from_secs(*second);
            if pings.take_due(leader(1), now) && !(12..14).contains(second) {
                pings.note_reply(1, now);
            }
            pings.is_steady(1, now)
        });
        assert_eq!(Vec::from_iter(steady), [8, 9, 10, 11, 12, 22, 23, 24]);
    }
}
