//! The ordered, lossy streams between this leader and the leaders of the other shards.

use std::collections::BTreeMap;

use fencepost_cluster::Lane;
use uuid::Uuid;

use super::shard_peer::{Packet, lane_of};
use crate::state::shard_message::ShardMessage;
use crate::state::topology::LeaderId;

#[derive(Debug, Default)]
pub(super) struct Streams {
    unsent: BTreeMap<(LeaderId, Lane), Vec<ShardMessage>>,
    last_sent: u64,
    /// The sender's term and the sequence number of the last packet from each lineage.
    last_received: BTreeMap<(Uuid, Lane), (u64, u64)>,
}

impl Streams {
    /// Queues a message that has passed the commit gate, or need not.
    pub(super) fn push(&mut self, to: LeaderId, message: ShardMessage) {
        self.unsent
            .entry((to, lane_of(&message)))
            .or_default()
            .push(message);
    }

    pub(super) fn take_packets(&mut self, term: u64) -> Vec<Packet> {
        let packets = std::mem::take(&mut self.unsent)
            .into_iter()
            .map(|((to, _), messages)| {
                self.last_sent += 1;
                Packet {
                    term,
                    sequence: self.last_sent,
                    to,
                    messages,
                }
            });
        packets.collect()
    }

    /// Whether the leader `own` handles a packet from a shard with this lineage.
    pub(super) fn accept(&mut self, own: LeaderId, lineage: Uuid, packet: &Packet) -> bool {
        // Tokens restart in every term, and so does the record of what has been received (mutant H06).
        if packet.to != own {
            return false;
        }
        // Under TV1, a late or repeated marker would end the producer's next transaction (mutant H05).
        let last = self
            .last_received
            .entry((lineage, packet.lane()))
            .or_default();
        let is_newer = (packet.term, packet.sequence) > *last;
        if is_newer {
            *last = (packet.term, packet.sequence);
        }
        is_newer
    }
}
