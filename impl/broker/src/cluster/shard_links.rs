//! A member's side of the protocol between shards: heartbeats, admission, and the search for a leader with better links.

use std::collections::BTreeSet;
use std::time::Duration;

use fencepost_cluster::{CONTROLLER, Config, Input, Lane, ShardId, ShardSender, Sharding};

use super::interface::Output;
use super::leader::{Leader, Recipient};
use super::membership::Membership;
use super::nodes::Nodes;
use super::peer::{Envelope, PeerMessage};
use super::shard_admission::Admission;
use super::shard_directory::ShardDirectory;
use super::shard_freshness::Freshness;
use super::shard_peer::{Heartbeat, ShardPeerMessage};
use super::shard_pings::Pings;
use super::shard_progress::Progress;
use super::shard_silences::Silences;
use crate::node::{Clock, Reply};
use crate::state::topology::{LeaderId, Topology};

/// This member's own shard, borrowed for one step.
pub(super) struct Local<'a> {
    pub(super) nodes: &'a mut Nodes,
    pub(super) membership: &'a Membership,
    pub(super) clock: Clock,
    pub(super) outputs: &'a mut Vec<Output>,
}

impl Local<'_> {
    fn respond(&mut self, to: &ShardSender, response: &ShardPeerMessage) {
        self.outputs.push(Output::Engine(response.to(&to.address)));
    }
}

/// What a message from another shard means for this member's clients.
pub(super) enum Effect {
    /// This member's leader was fenced, and is gone.
    Fenced,
    /// A shard's leader, members or state have changed.
    ShardChanged { is_new: bool },
    /// A forwarded request, with its sender's node ID and request ID.
    Serve((i32, u64), Recipient, Envelope),
    /// A forwarded request that must not be served.
    Reject(Recipient),
    /// The response to the request that this member has forwarded under this ID.
    Relay(u64, Reply),
}

#[derive(Debug)]
pub(super) struct ShardLinks {
    shard: ShardId,
    timeout: Duration,
    pub(super) directory: ShardDirectory,
    pub(super) freshness: Freshness,
    pub(super) pings: Pings,
    pub(super) silences: Silences,
    /// The shards that this member last reached as the leader.
    reachable: BTreeSet<ShardId>,
    /// When a leader that misses a shard next asks its followers.
    next_link_check: Duration,
}

impl ShardLinks {
    pub(super) fn new(sharding: &Sharding, timeouts: &Config) -> Self {
        Self {
            shard: sharding.shard,
            timeout: timeouts.unreachable_after(),
            directory: ShardDirectory::new(sharding.clone(), timeouts.unreachable_after()),
            freshness: Freshness::new(timeouts),
            pings: Pings::new(timeouts.unreachable_after()),
            silences: Silences::new(timeouts.unreachable_after()),
            reachable: BTreeSet::new(),
            next_link_check: Duration::ZERO,
        }
    }

    pub(super) fn is_controller(&self) -> bool {
        self.shard == CONTROLLER
    }

    /// Whether this node has the changes that its shard has missed, or has given up on them.
    pub(super) fn is_fresh(&self, nodes: &Nodes, now: Duration) -> bool {
        match nodes.leader {
            Some(_) => !self.freshness.is_holding(),
            None => self.is_controller() || self.freshness.has_caught_up(now),
        }
    }

    /// Begins the term of the leader that `nodes` has just opened.
    pub(super) fn elected(&mut self, nodes: &mut Nodes, now: Duration) {
        let noted = nodes.leader.iter().flat_map(Leader::noted_progress);
        self.directory.recall(noted.collect());
        // A fail-over of the controller must not depend on other shards, and only a start can be from a backup.
        let is_fail_over = self.is_controller() && self.freshness.has_followed();
        if nodes.has_joined() && !is_fail_over {
            self.freshness.hold(now);
        }
        if nodes.has_joined() && !self.directory.owns_address() {
            nodes.leader.iter_mut().for_each(Leader::withhold_progress);
        }
        self.next_link_check = now + self.timeout;
    }

    /// Distrusts the metadata after an interruption.
    pub(super) fn resume(&mut self, nodes: &mut Nodes, now: Duration) {
        self.freshness.resume(nodes.has_joined(), now);
        nodes.leader.iter_mut().for_each(Leader::distrust_update);
    }

    pub(super) fn receive(
        &mut self,
        from: ShardSender,
        message: ShardPeerMessage,
        local: &mut Local,
    ) -> Option<Effect> {
        let now = local.clock.elapsed;
        if !matches!(message, ShardPeerMessage::Probe) && self.directory.confirm_address() {
            local
                .nodes
                .leader
                .iter_mut()
                .for_each(Leader::report_progress);
            self.send_heartbeats(local);
        }
        match message {
            ShardPeerMessage::Probe => {
                let is_leading = local.nodes.is_leading();
                local.respond(&from, &ShardPeerMessage::ProbeResponse(is_leading));
                // The sender has just started, and drops this shard's packets until it has a heartbeat.
                self.send_heartbeats(local);
            }
            ShardPeerMessage::ProbeResponse(is_leading) => {
                // Only a leader can confirm metadata, so a follower is not worth waiting for.
                if is_leading {
                    self.contact(from.shard, now);
                }
            }
            ShardPeerMessage::Unheard if self.directory.knows(&from) => {
                self.directory.note_unheard(from.shard, now);
                if from.shard == CONTROLLER {
                    self.freshness.doubt(now);
                }
            }
            ShardPeerMessage::Full if self.directory.knows(&from) => {
                self.directory.note_full(from.shard, now)
            }
            ShardPeerMessage::Unheard | ShardPeerMessage::Full => {}
            ShardPeerMessage::Heartbeat(progress, heartbeat) => {
                let registry = local.nodes.registry();
                match (self.directory).admit(&from, (&progress, &heartbeat), registry, now) {
                    Admission::Admit => return self.admit(from, progress, heartbeat, local),
                    Admission::Ignore => {}
                    Admission::Reject(reason) => {
                        self.deny(
                            &from,
                            &ShardPeerMessage::Rejected(reason.to_owned()),
                            local,
                            now,
                        );
                    }
                    Admission::Fence(reason) => {
                        let leader = LeaderId {
                            shard: from.shard,
                            lineage: from.lineage,
                            term: progress.term,
                        };
                        self.deny(
                            &from,
                            &ShardPeerMessage::Fenced(leader, reason.to_owned()),
                            local,
                            now,
                        );
                    }
                }
            }
            ShardPeerMessage::Fenced(id, reason) => {
                // A delayed message may concern an earlier term or lineage.
                local
                    .nodes
                    .leader
                    .take_if(|leader| leader.id() == Some(id))?;
                local.outputs.push(Output::Engine(Input::Fence(reason)));
                return Some(Effect::Fenced);
            }
            // A metadata update that has queued during an interruption may be stale already.
            ShardPeerMessage::Stream(packet)
                if packet.lane() == Lane::ShardBulk && self.freshness.is_draining(now) => {}
            ShardPeerMessage::Stream(packet) => {
                if let Some(leader) = &mut local.nodes.leader
                    && self.directory.knows(&from)
                {
                    leader.receive(&from, packet, local.clock);
                }
            }
            ShardPeerMessage::Forward(to, id, envelope) => {
                let registry = local.nodes.serving().state().metadata.registry();
                let is_current = registry.lineages(from.shard).last() == Some(&from.lineage);
                // A restart clears the record of served requests, so a late copy could delete a topic again.
                let is_for_this_term = local.nodes.term() == Some(to.term);
                let recipient = Recipient::OtherShard(from.address, id);
                return Some(match is_for_this_term && is_current {
                    true => Effect::Serve((from.node, id), recipient, envelope),
                    false => Effect::Reject(recipient),
                });
            }
            ShardPeerMessage::Reply(id, reply) => {
                self.pings.note_reply(from.shard, now);
                return Some(Effect::Relay(id, reply));
            }
            ShardPeerMessage::Rejected(reason) => {
                self.contact(from.shard, now);
                self.directory.log_rejection(self.shard, &reason);
            }
        }
        None
    }

    /// Metadata passes only between the controller and another shard, so other links say nothing about its freshness.
    fn contact(&mut self, shard: ShardId, now: Duration) {
        if shard == CONTROLLER || self.is_controller() {
            self.freshness.contact(now);
        }
    }

    fn deny(
        &mut self,
        from: &ShardSender,
        response: &ShardPeerMessage,
        local: &mut Local,
        now: Duration,
    ) {
        // A recovered shard is worth waiting for, but a copy must not pass for a controller that is cut off.
        if self.freshness.is_holding() {
            self.contact(from.shard, now);
        }
        local.respond(from, response);
    }

    fn admit(
        &mut self,
        from: ShardSender,
        progress: Progress,
        heartbeat: Heartbeat,
        local: &mut Local,
    ) -> Option<Effect> {
        let now = local.clock.elapsed;
        if let Some(leader) = &mut local.nodes.leader
            && let Err(reason) = leader.node.register_shard(heartbeat.candidate(&from))
        {
            self.directory.log_rejection(from.shard, &reason);
            local.respond(&from, &ShardPeerMessage::Rejected(reason));
            return None;
        }
        let is_new = !self.directory.knows(&from);
        let registry = local.nodes.registry();
        let has_changed =
            (self.directory).insert(from.clone(), (progress, heartbeat), registry, now);
        // The directory drops the heartbeat of a shard that is not registered yet.
        if self.directory.knows(&from) {
            self.contact(from.shard, now);
            if let Some(leader) = &mut local.nodes.leader
                && (from.shard == CONTROLLER || self.is_controller())
            {
                leader.note_progress(&from, progress);
            }
        }
        has_changed.then_some(Effect::ShardChanged { is_new })
    }

    pub(super) fn send_heartbeats(&mut self, local: &mut Local) {
        let now = local.clock.elapsed;
        let registry = local.nodes.registry();
        let has_shards = registry.is_sharded() || !self.is_controller();
        // The controller responds to a heartbeat with an update, which a draining leader would drop.
        if has_shards
            && local.nodes.is_leading()
            && !self.freshness.is_draining(now)
            && let Some(leader) = &local.nodes.leader
        {
            let heartbeat = leader.heartbeat(
                local.nodes.follower.state(),
                local.membership.status(),
                local.membership.brokers(now),
                self.freshness.is_holding(),
            );
            let is_current = self.freshness.is_current(now);
            let heartbeat = (leader.progress(), heartbeat);
            let inputs = (self.directory).broadcast(heartbeat, is_current, registry, now);
            local.outputs.extend(inputs.into_iter().map(Output::Engine));
            if local.membership.status().spare_bytes == Some(0) {
                local.outputs.extend(
                    self.directory
                        .send(CONTROLLER, &ShardPeerMessage::Full)
                        .map(Output::Engine),
                );
            }
        }
    }

    /// Whether another shard may be without this shard's heartbeats, and guess its leader.
    pub(super) fn may_be_cut_off(&self, topology: &Topology, now: Duration) -> bool {
        self.directory.unreached(now).next().is_some()
            || topology
                .others
                .values()
                .any(|other| other.elected.is_none())
    }

    /// Tests this member's links to the other shards, and reports the broken ones.
    pub(super) fn report_silences(&mut self, local: &mut Local) {
        let now = local.clock.elapsed;
        let others = &local.nodes.follower.state().config.topology.others;
        let mut missed = Vec::new();
        for (shard, other) in others {
            if let Some(leader) = other.elected
                && self.pings.take_due(leader, now)
            {
                let ping = self.directory.send(*shard, &ShardPeerMessage::ping(leader));
                local.outputs.extend(ping.map(Output::Engine));
            }
            if (other.elected).is_none_or(|leader| self.pings.have_failed(leader, now)) {
                missed.push(*shard);
            }
        }
        if let Some(shards) = self.silences.update(missed.into_iter(), now) {
            (local.membership).broadcast(&PeerMessage::Misses(shards), local.outputs);
        }
    }

    /// A leader that misses a shard asks its followers whether the fault is in its own links.
    pub(super) fn check_links(&mut self, local: &mut Local) {
        let now = local.clock.elapsed;
        if !local.nodes.is_leading() {
            return;
        }
        let reachable = self.directory.reachable(now);
        // The links of a cut fail at slightly different times. A follower that has not noticed yet would take over, and the other
        // side could not learn of that election.
        if reachable != self.reachable {
            self.next_link_check = self.next_link_check.max(now + self.timeout / 2);
            self.reachable = reachable;
        }
        let others = &local.nodes.serving().state().config.topology.others;
        if self.reachable.len() < others.len() && now >= self.next_link_check {
            self.next_link_check = now + self.timeout;
            let message = PeerMessage::Reaches(Vec::from_iter(self.reachable.clone()));
            local.membership.broadcast(&message, local.outputs);
        }
    }

    /// A follower's response to that question, if it reaches more than its leader.
    pub(super) fn offer_links(
        &self,
        leaders: &BTreeSet<ShardId>,
        now: Duration,
    ) -> Option<PeerMessage> {
        // The first heartbeats of a new leader do not reach all members at the same moment.
        let mut own = self.directory.heard(self.timeout, now);
        own.retain(|shard| self.pings.is_steady(*shard, now));
        exceeds(&own, leaders).then(|| PeerMessage::Reaches(own.into_iter().collect()))
    }

    /// Whether a follower that reaches these shards should lead instead.
    pub(super) fn is_outreached(&self, followers: &BTreeSet<ShardId>, now: Duration) -> bool {
        exceeds(followers, &self.directory.reachable(now))
    }
}

/// Leadership moves only to a member that reaches strictly more shards, so it cannot move back and forth.
fn exceeds(more: &BTreeSet<ShardId>, fewer: &BTreeSet<ShardId>) -> bool {
    more != fewer && more.is_superset(fewer)
}
