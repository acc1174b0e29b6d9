//! A member's client connections. They outlive the nodes that serve them, unless a request is in progress when its node goes.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::time::Duration;

use crate::node::{ConnectionId, Event, Request};
use crate::state::lookups::ClientLookups;
use crate::state::software::Software;
use crate::state::topology::LeaderId;

#[derive(Debug, Default)]
pub(super) struct Client {
    pub(super) host: Option<IpAddr>,
    /// Requests that no node has seen, with their arrival times.
    pub(super) queued: VecDeque<(Request, Duration)>,
    /// The number of requests that a node has, and whose responses have not been sent.
    pub(super) in_progress: usize,
    /// The ID and the deadline of a request that the leader has.
    pub(super) forwarded: Option<(u64, Duration)>,
    /// That leader, if it is another shard's.
    pub(super) forwarded_to: Option<LeaderId>,
    /// The client received a response that reported no leader.
    pub(super) saw_no_leader: bool,
    pub(super) software: Software,
    lookups: ClientLookups,
}

impl Client {
    pub(super) fn enqueue(&mut self, mut request: Request, now: Duration) {
        request.lookup = self.lookups.track(&request.frame, now);
        self.software = Software::of(&request.frame).unwrap_or(self.software);
        request.lookup.software = self.software;
        self.queued.push_back((request, now));
    }
}

#[derive(Debug, Default)]
pub(super) struct Clients(BTreeMap<ConnectionId, Client>);

impl Clients {
    pub(super) fn open(&mut self, id: ConnectionId, host: IpAddr) {
        self.0.insert(
            id,
            Client {
                host: Some(host),
                ..Client::default()
            },
        );
    }

    pub(super) fn remove(&mut self, id: ConnectionId) {
        self.0.remove(&id);
    }

    pub(super) fn get(&mut self, id: ConnectionId) -> Option<&mut Client> {
        self.0.get_mut(&id)
    }

    pub(super) fn select(&self, matches: impl Fn(&Client) -> bool) -> Vec<ConnectionId> {
        self.0
            .iter()
            .filter(|(_, it)| matches(it))
            .map(|(id, _)| *id)
            .collect()
    }

    /// The events that introduce the connections to a new node.
    pub(super) fn opened(&self) -> impl Iterator<Item = Event> {
        self.0.iter().filter_map(|(id, it)| {
            Some(Event::Opened {
                connection: *id,
                host: it.host?,
            })
        })
    }
}
