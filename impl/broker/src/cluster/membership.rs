//! A member's view of its own Raft group: who leads, which brokers are live, and whether it keeps up itself.

use std::time::Duration;

use fencepost_cluster::{Config, Status};
use tracing::{info, warn};

use super::interface::Output;
use super::lag::Lag;
use super::peer::{Announcement, Announcements, PeerMessage};
use super::watchdog::Watchdog;
use crate::security::session::Endpoint;
use crate::state::topology::Brokers;

#[derive(Debug)]
pub(super) struct Membership {
    node: i32,
    endpoints: Vec<Endpoint>,
    timeouts: Config,
    status: Status,
    watchdog: Watchdog,
    lag: Lag,
    announcements: Announcements,
    /// When this node last had a leader that serves.
    had_leader_at: Option<Duration>,
}

impl Membership {
    pub(super) fn new(
        node: i32,
        endpoints: Vec<Endpoint>,
        timeouts: Config,
        now: Duration,
    ) -> Self {
        Self {
            node,
            endpoints,
            timeouts,
            status: Status::default(),
            watchdog: Watchdog::new(&timeouts, now),
            lag: Lag::default(),
            announcements: Announcements::default(),
            had_leader_at: None,
        }
    }

    pub(super) fn status(&self) -> &Status {
        &self.status
    }

    /// Whether the engine reports this node as the leader.
    pub(super) fn is_elected(&self) -> bool {
        self.status.leader == Some(self.node)
    }

    /// The leader, if it is another node and ready for requests.
    pub(super) fn other_leader(&self) -> Option<i32> {
        self.announcements.leader(&self.status)
    }

    fn has_leader(&self) -> bool {
        self.is_elected() || self.other_leader().is_some()
    }

    /// Whether this node has lost its leader for longer than an election takes, so that clients should not wait for it.
    pub(super) fn is_isolated(&self, now: Duration) -> bool {
        let timeout = self.timeouts.unreachable_after();
        !self.has_leader() && self.had_leader_at.is_some_and(|at| now >= at + timeout)
    }

    pub(super) fn is_voter(&self, node: i32) -> bool {
        let mut replicas = self.status.replicas.iter();
        replicas.any(|replica| replica.id.node == node && replica.is_voter)
    }

    /// Whether no other member is known to serve clients.
    pub(super) fn is_alone(&self) -> bool {
        self.announcements.is_empty()
    }

    /// Whether this node's metadata is recent enough for clients.
    pub(super) fn has_caught_up(&self) -> bool {
        self.status.has_caught_up && !self.lag.is_excessive()
    }

    /// This shard's brokers, for Metadata responses and heartbeats.
    pub(super) fn brokers(&self, now: Duration) -> Brokers {
        let mut brokers = self.announcements.brokers(&self.status, now);
        brokers.live.insert(self.node, self.endpoints.clone());
        brokers
    }

    /// The engine has sent a status.
    pub(super) fn reported(&mut self) {
        self.watchdog.reported();
    }

    pub(super) fn is_stalled(&mut self, now: Duration) -> bool {
        self.watchdog.has_expired(now)
    }

    /// A stalled engine cannot report that it has lost its leader. Returns the status that says so in its place.
    pub(super) fn stalled_status(&mut self, now: Duration) -> Option<Status> {
        if !self.is_stalled(now) || self.status.leader.is_none() {
            return None;
        }
        warn!(
            "replication is stalled, probably by the disk; this node serves no clients until it resumes"
        );
        let mut status = self.status.clone();
        status.leader = None;
        status.is_in_sync = false;
        Some(status)
    }

    /// Without a leader, a stall changes nothing and needs no timer.
    pub(super) fn wakes(&self) -> Option<Duration> {
        self.status.leader.map(|_| self.watchdog.wakes())
    }

    /// Adopts a status. Returns whether the leader or its term has changed.
    pub(super) fn update(&mut self, status: Status, now: Duration) -> bool {
        let node = self.node;
        let has_changed = (status.term, status.leader) != (self.status.term, self.status.leader);
        match status.leader {
            Some(leader) if has_changed => {
                info!(node, term = status.term, leader, "leader elected")
            }
            None if self.status.leader.is_some() => {
                info!(node, term = status.term, "no leader is reachable")
            }
            Some(_) | None => {}
        }
        if self.lag.update(&status, &self.timeouts, now) && self.lag.is_excessive() {
            warn!(
                node,
                "this node is 30 s behind the leader, and leaves the ISR until it has caught up"
            );
        }
        self.status = status;
        if self.has_leader() {
            self.had_leader_at = Some(now);
        }
        has_changed
    }

    pub(super) fn announced(
        &mut self,
        from: i32,
        endpoints: Vec<Endpoint>,
        leads_in: Option<u64>,
        now: Duration,
    ) {
        let announcement = Announcement {
            endpoints,
            leads_in,
            expires: now + self.timeouts.unreachable_after(),
        };
        self.announcements.insert(from, announcement);
    }

    pub(super) fn left(&mut self, from: i32) {
        self.announcements.remove(from);
    }

    /// Tells the other members whether to list this broker, and whether to send it their clients. `term` is that of its open leader.
    pub(super) fn announce(
        &self,
        term: Option<u64>,
        is_holding: bool,
        is_stopping: bool,
        outputs: &mut Vec<Output>,
    ) {
        // Clients must not learn of a broker that cannot serve metadata yet.
        if !self.status.has_caught_up {
            return;
        }
        let message = match term {
            // A stopping leader stays listed until it has handed over.
            None if is_stopping || self.lag.is_excessive() => PeerMessage::Leave,
            term => {
                // A leader without a quorum keeps its term, and the followers on its side would keep sending it their clients.
                let leads_in = term.filter(|_| !is_holding && self.is_elected());
                PeerMessage::Announce(self.endpoints.clone(), leads_in)
            }
        };
        self.broadcast(&message, outputs);
    }

    pub(super) fn broadcast(&self, message: &PeerMessage, outputs: &mut Vec<Output>) {
        let members = self.status.replicas.iter().map(|replica| replica.id.node);
        let others = members.filter(|node| *node != self.node);
        outputs.extend(others.map(|to| Output::Engine(message.to(to))));
    }
}
