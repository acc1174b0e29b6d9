//! Messages between the members of different shards, which the replication engine carries.

use fencepost_cluster::{Input, Lane, ShardSender, Wire, wire};
use uuid::Uuid;

use super::peer::Envelope;
use super::shard_progress::Progress;
use crate::metadata_log::shard_record::ShardMember;
use crate::node::{Reply, Request};
use crate::security::session::Endpoint;
use crate::shards::registration::Candidate;
use crate::state::shard_message::ShardMessage;
use crate::state::topology::LeaderId;

#[derive(Debug)]
pub(super) enum ShardPeerMessage {
    /// From a leader to all members of the other shards.
    Heartbeat(Progress, Heartbeat),
    /// From a leader to another leader.
    Stream(Packet),
    /// A client's request for the leader of this term, which authorizes it.
    Forward(LeaderId, u64, Envelope),
    Reply(u64, Reply),
    /// Why the receiver's shard is not admitted, or not yet.
    Rejected(String),
    /// Why this leader must stop.
    Fenced(LeaderId, String),
    /// In place of a heartbeat, from a leader that has not received a message at its peer address yet.
    Probe,
    /// Whether the sender leads.
    ProbeResponse(bool),
    /// From the controller to a shard whose heartbeats do not arrive, and which therefore gets no metadata.
    Unheard,
    /// Follows each heartbeat to the controller while the sender's shard rejects writes for lack of space.
    Full,
}

/// The state of the sender's shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Heartbeat {
    /// The controller's first lineage, once the shard has metadata.
    pub(super) origin: Option<Uuid>,
    /// Whether clients, markers and verifications may be sent to it, because its copy of the metadata is recent enough.
    pub(super) is_serving: bool,
    /// Whether it began this term with the marker of `cluster recover`.
    pub(super) is_recovered: bool,
    /// Its producer IDs below this one have no coordinator.
    pub(super) fenced_below: i64,
    pub(super) members: Vec<ShardMember>,
    /// The listeners of its running brokers, and of its stopped leaders.
    pub(super) live: Vec<(i32, Vec<Endpoint>)>,
    pub(super) former_leaders: Vec<(i32, Vec<Endpoint>)>,
}

impl Heartbeat {
    pub(super) fn candidate(&self, from: &ShardSender) -> Candidate<'_> {
        Candidate {
            shard: from.shard,
            lineage: from.lineage,
            origin: self.origin,
            replaces_lost_shard: self.is_recovered,
            members: &self.members,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Packet {
    /// The sender's term.
    pub(super) term: u64,
    pub(super) sequence: u64,
    pub(super) to: LeaderId,
    pub(super) messages: Vec<ShardMessage>,
}

impl Packet {
    pub(super) fn lane(&self) -> Lane {
        self.messages.first().map_or(Lane::Shard, lane_of)
    }
}

/// Metadata and truncations can be large, so they have their own connection and their own order.
pub(super) fn lane_of(message: &ShardMessage) -> Lane {
    match message {
        ShardMessage::UpdateMetadata(_) | ShardMessage::Truncations(..) => Lane::ShardBulk,
        _ => Lane::Shard,
    }
}

wire!(struct LeaderId { shard, lineage, term });
wire!(struct Heartbeat { origin, is_serving, is_recovered, fenced_below, members, live, former_leaders });
wire!(struct Packet { term, sequence, to, messages });
wire!(enum ShardPeerMessage {
    0 => Heartbeat(progress, heartbeat),
    1 => Stream(packet),
    2 => Forward(to, id, envelope),
    3 => Reply(id, reply),
    4 => Rejected(reason),
    5 => Fenced(leader, reason),
    6 => Probe,
    7 => ProbeResponse(is_leader),
    8 => Unheard,
    9 => Full,
});

impl ShardPeerMessage {
    /// An empty request for a term without a leader. Every release rejects it with a reply, whereas a new kind of message would make
    /// the links look broken during a rolling upgrade.
    pub(super) fn ping(leader: LeaderId) -> Self {
        let request = Request::from(bytes::Bytes::new());
        Self::Forward(LeaderId { term: 0, ..leader }, 0, request.into())
    }

    /// The engine's input that sends this message to a peer address.
    pub(super) fn to(&self, address: &str) -> Input {
        let lane = match self {
            Self::Heartbeat(..)
            | Self::Rejected(_)
            | Self::Fenced(..)
            | Self::Probe
            | Self::ProbeResponse(_)
            | Self::Unheard
            | Self::Full => Lane::Shard,
            Self::Stream(packet) => packet.lane(),
            Self::Forward(..) | Self::Reply(..) => Lane::ShardBulk,
        };
        Input::SendToShard {
            address: address.to_owned(),
            lane,
            payload: self.encode(),
        }
    }
}
