//! Messages between brokers, which the replication engine carries, and the addresses learnt from them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::{Input, ShardId, Status, Wire, wire};

use crate::node::{Reply, Request};
use crate::security::session::{Endpoint, Session};
use crate::state::topology::Brokers;

#[derive(Debug)]
pub(super) enum PeerMessage {
    /// The sender serves clients on these listeners, and as leader in this term once it has loaded its state.
    Announce(Vec<Endpoint>, Option<u64>),
    /// A client's request for the leader, which authorizes it (as in KIP-590).
    Forward(u64, Envelope),
    Reply(u64, Reply),
    /// The sender shuts down, or lags too far behind.
    Leave,
    /// The other shards that the sender reaches: from a leader that misses one, and in response from a follower that reaches more.
    Reaches(Vec<ShardId>),
    /// The other shards from which the sender has had no heartbeats or no replies for a while.
    Misses(Vec<ShardId>),
}

#[derive(Debug)]
pub(super) struct Envelope {
    principal: String,
    address: Option<String>,
    listener: Option<Endpoint>,
    frame: Bytes,
}

wire!(struct Endpoint { name, host, port });
wire!(struct Envelope { principal, address, listener, frame });
wire!(enum Reply {
    0 => Frame(frame),
    1 => Nothing,
    2 => Close,
});
wire!(enum PeerMessage {
    0 => Announce(endpoints, term),
    1 => Forward(id, envelope),
    2 => Reply(id, reply),
    3 => Leave,
    4 => Reaches(shards),
    5 => Misses(shards),
});

impl PeerMessage {
    /// The engine's input that sends this message to a member.
    pub(super) fn to(&self, node: i32) -> Input {
        Input::Send {
            to: node,
            payload: self.encode(),
        }
    }
}

impl From<Request> for Envelope {
    fn from(Request { frame, session, .. }: Request) -> Self {
        Self {
            principal: session.principal.clone(),
            address: session.address.map(|it| it.to_string()),
            listener: session.listener.clone(),
            frame,
        }
    }
}

impl Envelope {
    pub(super) fn into_request(self) -> Request {
        let session = Session {
            principal: self.principal,
            awaits_sasl: false,
            address: self.address.and_then(|it| it.parse().ok()),
            listener: self.listener,
            can_send_files: false,
        };
        Request::new(self.frame, Arc::new(session))
    }
}

#[derive(Clone, Debug)]
pub(super) struct Announcement {
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) leads_in: Option<u64>,
    pub(super) expires: Duration,
}

/// How long a stopped leader stays in the Metadata of producers and consumers. librdkafka blocks for good if its cached group
/// coordinator leaves Metadata before it has looked up the new one (librdkafka issue 5511).
const FORMER_LEADER_RETENTION: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct Announcements {
    /// The last announcement of each other member that has not left.
    last: BTreeMap<i32, Announcement>,
    /// The last announcement that each made as a leader.
    as_leader: BTreeMap<i32, Announcement>,
}

impl Announcements {
    pub(super) fn insert(&mut self, node: i32, announcement: Announcement) {
        if announcement.leads_in.is_some() {
            self.as_leader.insert(node, announcement.clone());
        }
        self.last.insert(node, announcement);
    }

    pub(super) fn remove(&mut self, node: i32) {
        self.last.remove(&node);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.last.is_empty()
    }

    /// The leader, if it is another node and ready for requests.
    pub(super) fn leader(&self, status: &Status) -> Option<i32> {
        status.leader.filter(|node| {
            self.last
                .get(node)
                .is_some_and(|it| it.leads_in == Some(status.term))
        })
    }

    /// The brokers to list in Metadata. Without a leader this node may be the isolated one, so it lists all that it knows.
    pub(super) fn brokers(&self, status: &Status, now: Duration) -> Brokers {
        // A leader without a quorum stops serving, but the followers on its side still regard it as elected.
        let is_leaderless = status
            .leader
            .is_none_or(|node| self.last.contains_key(&node) && self.leader(status).is_none());
        let listed = status.replicas.iter().filter_map(|replica| {
            let (
                node,
                Announcement {
                    endpoints, expires, ..
                },
            ) = self.last.get_key_value(&replica.id.node)?;
            (now < *expires || is_leaderless || status.leader == Some(*node))
                .then(|| (*node, endpoints.clone()))
        });
        let live: BTreeMap<_, _> = listed.collect();
        let former_leaders = self
            .as_leader
            .iter()
            .filter(|(node, it)| {
                !live.contains_key(node) && now < it.expires + FORMER_LEADER_RETENTION
            })
            .map(|(node, it)| (*node, it.endpoints.clone()))
            .collect();
        Brokers {
            live,
            former_leaders,
            ..Brokers::default()
        }
    }
}
