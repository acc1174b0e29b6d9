//! The version of the peer protocol that is used towards each member, so that a cluster can be upgraded one node at a time.
//!
//! Every member reads version 0. A member that receives an older version than its newest offers that newest one, and the other
//! side then sends the highest that both have. No release opens the data directory of a newer one, so a member's version only rises.
//!
//! | version | addition |
//! |---|---|
//! | 1 | each message ends with the sender's [`Health`](crate::message::Health), and bytes after that are ignored |
//! | 2 | messages between shards; the member can apply the metadata records of shards |
//! | 3 | `Health` has the spare bytes; a snapshot begins with a manifest |
//! | 4 | the member can load the additions in the transaction log |

use std::collections::BTreeMap;
use std::time::Duration;

use crate::identity::ReplicaId;

pub(crate) const NEWEST: u8 = 4;
pub(crate) const ADDITIONS: u8 = 4;
pub(crate) const DISKS: u8 = 3;
pub(crate) const SHARDS: u8 = 2;
/// A release without negotiation logs each offer as an unknown message, so offers become rare.
const OFFER_INTERVALS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(3600)];

#[derive(Default)]
pub(crate) struct Versions(BTreeMap<ReplicaId, Negotiation>);

#[derive(Default)]
struct Negotiation {
    version: u8,
    next_offer: Duration,
    offer_interval: Duration,
}

impl Versions {
    pub(crate) fn towards(&self, peer: ReplicaId) -> u8 {
        self.0.get(&peer).map_or(0, |it| it.version)
    }

    /// Notes a version that the peer has sent or offered. Returns whether to make an offer in return.
    pub(crate) fn learn(&mut self, peer: ReplicaId, version: u8, now: Duration) -> bool {
        let known = self.0.entry(peer).or_default();
        known.version = known.version.max(version.min(NEWEST));
        let offers = known.version < NEWEST && now >= known.next_offer;
        if offers {
            known.offer_interval =
                (known.offer_interval * 8).clamp(OFFER_INTERVALS[0], OFFER_INTERVALS[1]);
            known.next_offer = now + known.offer_interval;
        }
        offers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: ReplicaId = ReplicaId {
        node: 1,
        directory: uuid::Uuid::nil(),
    };

    #[test]
    fn an_old_member_gets_version_0_and_few_offers() {
        let mut versions = Versions::default();
        let offers = (0..3600).filter(|it| versions.learn(PEER, 0, Duration::from_secs(*it)));
        assert_eq!(offers.collect::<Vec<_>>(), [0, 1, 9, 73, 585]);
        assert_eq!(versions.towards(PEER), 0);
    }

    #[test]
    fn a_newer_member_gets_our_newest_version_despite_a_delayed_old_message() {
        let mut versions = Versions::default();
        for version in [NEWEST + 1, 0] {
            assert!(!versions.learn(PEER, version, Duration::ZERO));
            assert_eq!(versions.towards(PEER), NEWEST);
        }
    }
}
