//! Follows the replication engine and the other brokers, and opens and drops this node's leader as leadership moves.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_cluster::{
    self as engine, CONTROLLER, Command, Identity, Lane, ShardId, ShardSender, Status, Wire,
};
use fencepost_storage::Random;
use fencepost_storage::replica::FollowerState;
use tracing::{info, warn};

use super::clients::Clients;
use super::dispatcher::{Dispatcher, Role};
use super::forwarded::ForwardedRequests;
use super::interface::{Input, NodeTag, Output};
use super::lag::Lag;
use super::leader::{Leader, Recipient};
use super::peer::{Announcement, Announcements, PeerMessage};
use super::shard_directory::{Admission, ShardDirectory};
use super::shard_freshness::Freshness;
use super::shard_peer::{Heartbeat, ShardPeerMessage};
use super::shard_progress::Progress;
use super::watchdog::Watchdog;
use crate::metadata_log::registry::Registry;
use crate::node::{Clock, Event, Node, NodeConfig, StartError};
use crate::security::credentials::ScramMechanism;
use crate::state::connections;
use crate::state::topology::{Brokers, LeaderId, Topology};

const LEADER_CHANGED: &str = "the leader changed while a request was in progress";

/// The purpose of a pending [`Command`].
#[derive(Debug, PartialEq, Eq)]
enum Purpose {
    /// The operation with this token in the leader's node.
    Request(u64),
    ShutDown,
    /// A hand-over to a follower that reaches more shards.
    Reconnect,
}

/// One broker of a cluster.
#[derive(Debug)]
pub struct Member {
    config: NodeConfig,
    timeouts: engine::Config,
    clock: Clock,
    ids: Random,
    status: Status,
    watchdog: Watchdog,
    lag: Lag,
    announcements: Announcements,
    shards: ShardDirectory,
    freshness: Freshness,
    /// When a leader that misses a shard next asks its followers.
    next_link_check: Duration,
    follower: Node,
    /// It is kept while the quorum is unreachable, because the term may continue.
    leader: Option<Leader>,
    /// Whether requests go to `leader`.
    is_leading: bool,
    clients: Clients,
    forwarded: ForwardedRequests,
    commands: BTreeMap<u64, Purpose>,
    stop_by: Option<Duration>,
    outputs: Vec<Output>,
}

impl Member {
    /// Starts as a follower. `config.seed` must differ between starts.
    pub fn new(
        mut config: NodeConfig,
        identity: &Identity,
        timeouts: engine::Config,
        state: FollowerState,
        clock: Clock,
    ) -> Result<Self, StartError> {
        config.topology = Topology::member(identity, timeouts.unreachable_after());
        config.credentials.set_may_be_stale(true);
        Ok(Self {
            follower: Node::follower(config.clone(), clock, state)?,
            ids: Random::new(config.seed),
            config,
            timeouts,
            clock,
            status: Status::default(),
            watchdog: Watchdog::new(&timeouts, clock.elapsed),
            lag: Lag::default(),
            announcements: Announcements::default(),
            shards: ShardDirectory::new(identity.sharding.clone(), timeouts.unreachable_after()),
            freshness: Freshness::new(&timeouts),
            next_link_check: Duration::ZERO,
            leader: None,
            is_leading: false,
            clients: Clients::default(),
            forwarded: ForwardedRequests::default(),
            commands: BTreeMap::new(),
            stop_by: None,
            outputs: Vec::new(),
        })
    }

    /// Handles one input. After an error this replica's data is unusable, and the node must stop.
    pub fn step(&mut self, input: Input, clock: Clock) -> Result<(), StartError> {
        let gap = clock.elapsed.saturating_sub(self.clock.elapsed);
        self.clock = clock;
        // The process was paused or busy for so long that the controller may have stopped waiting for it.
        if self.freshness.is_lapse(gap) && !self.config.topology.is_in_controller() {
            self.resume();
            self.refresh();
        }
        if self.watchdog.has_expired(clock.elapsed) && self.status.leader.is_some() {
            warn!(
                "replication is stalled, probably by the disk; this node serves no clients until it resumes"
            );
            let mut status = self.status.clone();
            (status.leader, status.is_in_sync) = (None, false);
            self.update_status(status);
        }
        match input {
            Input::Client(Event::Opened { connection, host }) => {
                self.clients.open(connection, host);
                self.dispatcher()
                    .step_nodes(|| Event::Opened { connection, host });
            }
            Input::Client(Event::Request {
                connection,
                request,
            }) => {
                if let Some(client) = self.clients.get(connection) {
                    client.queued.push_back((request, clock.elapsed));
                    self.dispatcher().dispatch(connection);
                }
            }
            Input::Client(Event::Closed { connection }) => self.dispatcher().forget(connection),
            Input::Client(Event::Wake) => {
                self.dispatcher().step_nodes(|| Event::Wake);
                // A stalled engine sends no status, on which waiting requests would time out.
                if self.watchdog.has_expired(clock.elapsed) {
                    self.dispatcher().dispatch_all();
                }
            }
            Input::Client(Event::Done(done)) | Input::Done(NodeTag(None), done) => {
                self.dispatcher().step_follower(Event::Done(done));
                self.dispatcher().dispatch_all();
            }
            Input::Done(NodeTag(Some(term)), done) => {
                if let Some(leader) = self.leader.as_mut().filter(|it| it.term == term) {
                    leader.step(Event::Done(done), clock);
                }
            }
            Input::Engine(event) => self.handle(event)?,
            Input::Maintained(report) => match &mut self.leader {
                Some(leader) => leader.node.maintained(report),
                // Retention is the leader's decision. A follower only reports file problems.
                None => self.follower.stored(BTreeMap::new()),
            },
            Input::ShutDown => {
                let handover = if self.is_leading {
                    self.timeouts.unreachable_after()
                } else {
                    Duration::ZERO
                };
                self.stop_by.get_or_insert(clock.elapsed + handover);
                self.announce();
            }
        }
        if self.leader.as_mut().is_some_and(Leader::take_confirmation) {
            self.stop_holding();
        }
        // Copied metadata may name a new shard, which the next response must not omit.
        let state = self.node().state();
        if state.metadata.registry().shards().len() > state.config.topology.others.len() + 1 {
            self.refresh();
        }
        Ok(())
    }

    /// Starts the next quorum round and returns all outputs. Call it after each batch of steps.
    pub fn poll(&mut self) -> Vec<Output> {
        let mut problems = self.follower.take_problems();
        self.outputs.extend(
            self.follower
                .take_jobs()
                .into_iter()
                .map(|job| Output::Job(NodeTag(None), job)),
        );
        if let Some(leader) = &mut self.leader {
            let tag = NodeTag(Some(leader.term));
            problems.extend(leader.node.take_problems());
            self.outputs.extend(
                leader
                    .node
                    .take_jobs()
                    .into_iter()
                    .map(|job| Output::Job(tag, job)),
            );
            for packet in leader.take_packets() {
                let input = self
                    .shards
                    .send(packet.to.shard, &ShardPeerMessage::Stream(packet));
                self.outputs.extend(input.map(Output::Engine));
            }
            self.outputs.extend(leader.propose().map(Output::Engine));
            let hands_over = self.stop_by.is_some()
                && leader.is_idle()
                && !self.commands.values().any(|it| *it == Purpose::ShutDown);
            let requested = leader
                .node
                .take_commands()
                .into_iter()
                .map(|(token, command)| (Purpose::Request(token), command));
            for (purpose, command) in requested
                .chain(hands_over.then_some((Purpose::ShutDown, Command::TransferLeadership(None))))
            {
                let id = self.ids.number();
                self.commands.insert(id, purpose);
                self.outputs
                    .push(Output::Engine(engine::Input::Command(id, command)));
            }
        }
        problems.iter().for_each(|problem| warn!("{problem}"));
        std::mem::take(&mut self.outputs)
    }

    /// The monotonic time by which the member needs [`Event::Wake`].
    pub fn wakes(&self) -> Duration {
        let leader = self.leader.as_ref().map(|it| it.node.wakes());
        let watchdog = self.status.leader.map(|_| self.watchdog.wakes());
        leader
            .into_iter()
            .chain(watchdog)
            .fold(self.follower.wakes(), Duration::min)
    }

    /// Whether a shutdown is complete: another node leads, none is left, or the hand-over has failed.
    pub fn has_stopped(&self) -> bool {
        let is_last =
            self.announcements.is_empty() && self.leader.as_ref().is_none_or(Leader::is_idle);
        self.stop_by.is_some_and(|deadline| {
            self.clock.elapsed >= deadline || self.other_leader().is_some() || is_last
        })
    }

    /// The node that serves clients now.
    pub fn node(&self) -> &Node {
        self.leader
            .as_ref()
            .filter(|_| self.is_leading)
            .map_or(&self.follower, |it| &it.node)
    }

    /// The leader's node, with which a test can bypass the commit gate.
    pub fn leader_node(&mut self) -> Option<&mut Node> {
        self.leader.as_mut().map(|it| &mut it.node)
    }

    /// Lets a new leader serve clients. A test can call it in place of the timeout for the controller's metadata.
    pub fn stop_holding(&mut self) {
        if self.freshness.is_holding() || !self.freshness.is_current(self.clock.elapsed) {
            self.freshness.release();
            self.announce();
            self.refresh();
            self.send_heartbeats();
        }
    }

    /// Whether a connection would find SCRAM-SHA-256 credentials for a user now, or `None` if it would have to wait.
    pub fn has_credentials(&self, user: &str) -> Option<bool> {
        let store = &self.config.credentials;
        (!store.may_be_stale()).then(|| store.get(user, ScramMechanism::Sha256).is_some())
    }

    /// As [`Node::limit_fetches`].
    pub fn limit_fetches(&mut self, max_bytes: usize) {
        self.leader
            .iter_mut()
            .for_each(|it| it.limit_fetches(max_bytes));
    }

    fn other_leader(&self) -> Option<i32> {
        self.announcements.leader(&self.status)
    }

    /// Whether this node has a leader's state, in a cluster with shards that it has exchanged metadata with.
    fn has_joined(&self) -> bool {
        let leader = self.leader.as_ref();
        leader.is_some_and(|leader| leader.node.state().metadata.registry().origin().is_some())
    }

    /// Whether this node's credentials and ACLs are current. The first leader commits the initial credentials with the cluster ID.
    fn is_in_sync(&self) -> bool {
        self.status.is_in_sync && self.follower.state().controller.is_founded() && self.is_fresh()
    }

    /// Whether this node has the changes that its shard has missed, or has given up on them.
    fn is_fresh(&self) -> bool {
        match self.leader {
            Some(_) => !self.freshness.is_holding(),
            None => {
                self.config.topology.is_in_controller()
                    || self.freshness.has_caught_up(self.clock.elapsed)
            }
        }
    }

    fn handle(&mut self, event: engine::Event) -> Result<(), StartError> {
        let (node, clock) = (self.config.topology.node, self.clock);
        match event {
            engine::Event::Committed => {
                for (recipient, action) in self
                    .leader
                    .as_mut()
                    .map(Leader::committed)
                    .unwrap_or_default()
                {
                    self.dispatcher().deliver(recipient, action);
                }
            }
            engine::Event::Applied(entries) => self.follower.follow(entries)?,
            engine::Event::FromShard(from, payload) => match ShardPeerMessage::decode(payload) {
                Ok(message) => self.receive_from_shard(from, message),
                Err(error) => warn!(from = from.node, %error, "ignoring a broker's message"),
            },
            engine::Event::Installed(state) => {
                self.dispatcher()
                    .close_where(|it| it.in_progress > 0, "the node has installed a snapshot");
                self.follower = Node::follower(self.config.clone(), clock, *state)?;
                self.refresh();
            }
            engine::Event::Elected(term, state) => {
                let leader =
                    self.leader
                        .insert(Leader::open(self.config.clone(), term, *state, clock)?);
                self.clients
                    .opened()
                    .for_each(|event| leader.step(event, clock));
                leader.node.inherit(&self.follower);
                self.shards.recall_controller(leader.noted_controller());
                // A fail-over of the controller must not depend on other shards, and only a start can be from a backup.
                let is_fail_over =
                    self.config.topology.is_in_controller() && self.freshness.has_followed();
                if self.has_joined() && !is_fail_over {
                    self.freshness.hold(clock.elapsed);
                }
                self.next_link_check = clock.elapsed + self.timeouts.unreachable_after();
                info!(node, term, "leading the cluster");
                self.announce();
                self.refresh();
                self.send_heartbeats();
            }
            engine::Event::Deposed => {
                self.leader = None;
                self.commands.clear();
                self.freshness.release();
                self.follower.publish_metadata();
                self.refresh();
            }
            engine::Event::Status(status) => {
                self.watchdog.reported();
                self.update_status(status);
            }
            engine::Event::Received(from, payload) => match PeerMessage::decode(payload) {
                Ok(message) => self.receive(from, message),
                Err(error) => warn!(from, %error, "ignoring a broker's message"),
            },
            engine::Event::Completed(id, result) => {
                match (self.commands.get(&id), &mut self.leader) {
                    (Some(&Purpose::Request(token)), Some(leader)) => {
                        self.commands.remove(&id);
                        let outgoing = leader.node.complete_command(token, result);
                        leader.hold(outgoing, clock);
                    }
                    // The next check retries a failure.
                    (Some(Purpose::Reconnect), _) => drop(self.commands.remove(&id)),
                    (Some(Purpose::ShutDown), _) if result.is_err() => {
                        self.stop_by = Some(clock.elapsed)
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn update_status(&mut self, status: Status) {
        let (node, clock) = (self.config.topology.node, self.clock);
        if (status.term, status.leader) != (self.status.term, self.status.leader) {
            match status.leader {
                Some(leader) => info!(node, term = status.term, leader, "leader elected"),
                None if self.status.leader.is_some() => {
                    info!(node, term = status.term, "no leader is reachable")
                }
                None => {}
            }
            self.dispatcher()
                .close_where(|it| it.forwarded.is_some(), LEADER_CHANGED);
        }
        self.dispatcher().close_where(
            |it| {
                it.forwarded
                    .is_some_and(|(_, deadline)| deadline <= clock.elapsed)
            },
            "the leader did not respond",
        );
        if self.lag.update(&status, &self.timeouts, clock.elapsed) && self.lag.is_excessive() {
            warn!(
                node,
                "this node is 30 s behind the leader, and leaves the ISR until it has caught up"
            );
        }
        // The controller sends nothing to a leader without a quorum, although its term may continue.
        let resumes = status.leader == Some(node) && self.status.leader != Some(node);
        if resumes && !self.config.topology.is_in_controller() {
            self.resume();
        }
        self.status = status;
        self.update_freshness();
        self.announce();
        self.refresh();
        self.send_heartbeats();
        self.check_links();
    }

    fn update_freshness(&mut self) {
        let (is_in_sync, now) = (self.status.is_in_sync, self.clock.elapsed);
        self.freshness
            .update(is_in_sync, self.other_leader().is_some(), now);
    }

    /// Distrusts the metadata after an interruption.
    fn resume(&mut self) {
        self.freshness.resume(self.has_joined(), self.clock.elapsed);
        self.leader.iter_mut().for_each(Leader::distrust_update);
    }

    /// A leader that misses a shard asks its followers whether the fault is in its own links.
    fn check_links(&mut self) {
        let now = self.clock.elapsed;
        if self.is_leading && now >= self.next_link_check {
            self.next_link_check = now + self.timeouts.unreachable_after();
            let reachable = self.shards.reachable(Duration::ZERO, now);
            if reachable.len() < self.node().state().config.topology.others.len() {
                self.broadcast(&PeerMessage::Reaches(reachable.into_iter().collect()));
            }
        }
    }

    /// Leadership moves only to a member that reaches strictly more shards, so it cannot move back and forth.
    fn compare_links(&mut self, from: i32, theirs: BTreeSet<ShardId>) {
        let now = self.clock.elapsed;
        let exceeds = |more: &BTreeSet<_>, fewer| more != fewer && more.is_superset(fewer);
        if self.other_leader() == Some(from) {
            // The first heartbeats of a new leader do not reach all members at the same moment.
            let own = self
                .shards
                .reachable(self.timeouts.unreachable_after(), now);
            if exceeds(&own, &theirs) {
                self.send(from, &PeerMessage::Reaches(own.into_iter().collect()));
            }
        } else if self.is_leading
            && self.commands.is_empty()
            && self
                .status
                .replicas
                .iter()
                .any(|replica| replica.id.node == from && replica.is_voter)
            && exceeds(&theirs, &self.shards.reachable(Duration::ZERO, now))
        {
            warn!(
                node = self.config.topology.node,
                "node {from} reaches a shard that this leader does not, so it is asked to lead"
            );
            let id = self.ids.number();
            self.commands.insert(id, Purpose::Reconnect);
            let transfer = engine::Input::Command(id, Command::TransferLeadership(Some(from)));
            self.outputs.push(Output::Engine(transfer));
        }
    }

    fn receive(&mut self, from: i32, message: PeerMessage) {
        match message {
            PeerMessage::Announce(endpoints, leads_in) => {
                let expires = self.clock.elapsed + self.timeouts.unreachable_after();
                self.announcements.insert(
                    from,
                    Announcement {
                        endpoints,
                        leads_in,
                        expires,
                    },
                );
                // A leader that begins to hold its clients withdraws its previous announcement.
                self.update_freshness();
                self.refresh();
            }
            PeerMessage::Leave => {
                self.announcements.remove(from);
                self.refresh();
            }
            PeerMessage::Forward(id, envelope) => self.dispatcher().serve_forwarded(
                (from, id),
                Recipient::Follower(from, id),
                envelope,
            ),
            PeerMessage::Reply(id, reply) => self.dispatcher().relay(id, &reply),
            PeerMessage::Reaches(shards) => self.compare_links(from, shards.into_iter().collect()),
        }
    }

    fn receive_from_shard(&mut self, from: ShardSender, message: ShardPeerMessage) {
        let now = self.clock.elapsed;
        if !matches!(message, ShardPeerMessage::Probe) && self.shards.confirm_address() {
            self.send_heartbeats();
        }
        match message {
            ShardPeerMessage::Probe => {
                let response = ShardPeerMessage::ProbeResponse(self.is_leading);
                self.outputs
                    .push(Output::Engine(response.to(&from.address)));
                // The sender has just started, and drops this shard's packets until it has a heartbeat.
                self.send_heartbeats();
            }
            ShardPeerMessage::ProbeResponse(true) => self.contact(from.shard),
            ShardPeerMessage::ProbeResponse(false) => {}
            ShardPeerMessage::Unheard => {
                if self.shards.knows(&from) {
                    self.freshness.doubt(now);
                }
            }
            ShardPeerMessage::Heartbeat(progress, heartbeat) => {
                let registry = newest_registry(&self.leader, &self.follower);
                match self
                    .shards
                    .admit(&from, (&progress, &heartbeat), registry, now)
                {
                    Admission::Admit => self.receive_heartbeat(from, progress, heartbeat),
                    Admission::Ignore => {}
                    Admission::Respond(response) => {
                        // A recovered shard is worth waiting for, but a copy must not pass for a controller that is cut off.
                        if self.freshness.is_holding() {
                            self.contact(from.shard);
                        }
                        self.outputs
                            .push(Output::Engine(response.to(&from.address)))
                    }
                }
            }
            ShardPeerMessage::Fenced(id, reason) => {
                if self
                    .leader
                    .take_if(|leader| leader.id() == Some(id))
                    .is_some()
                {
                    self.outputs
                        .push(Output::Engine(engine::Input::Fence(reason)));
                    self.refresh();
                }
            }
            ShardPeerMessage::Stream(packet)
                if packet.lane() == Lane::ShardBulk && self.freshness.is_draining(now) => {}
            ShardPeerMessage::Stream(packet) => {
                if let Some(leader) = self.leader.as_mut().filter(|_| self.shards.knows(&from)) {
                    leader.receive(&from, packet, self.clock);
                }
            }
            ShardPeerMessage::Forward(to, id, envelope) => {
                let lineages = self.node().state().metadata.registry().lineages(from.shard);
                let recipient = Recipient::OtherShard(from.address, id);
                // A restart clears the record of served requests, so a late copy could delete a topic again.
                let is_for_this_term = self.leader.as_ref().is_some_and(|it| it.term == to.term);
                match is_for_this_term && lineages.last() == Some(&from.lineage) {
                    true => self
                        .dispatcher()
                        .serve_forwarded((from.node, id), recipient, envelope),
                    false => self
                        .dispatcher()
                        .deliver(recipient, connections::Action::Close),
                }
            }
            ShardPeerMessage::Reply(id, reply) => self.dispatcher().relay(id, &reply),
            ShardPeerMessage::Rejected(reason) => {
                self.contact(from.shard);
                self.shards
                    .log_rejection(self.config.topology.shard(), &reason)
            }
        }
    }

    fn contact(&mut self, shard: ShardId) {
        if shard == CONTROLLER || self.config.topology.is_in_controller() {
            self.freshness.contact(self.clock.elapsed);
        }
    }

    fn receive_heartbeat(&mut self, from: ShardSender, progress: Progress, heartbeat: Heartbeat) {
        if let Some(leader) = &mut self.leader
            && let Err(reason) = leader.node.register_shard(heartbeat.candidate(&from))
        {
            self.shards.log_rejection(from.shard, &reason);
            return self.outputs.push(Output::Engine(
                ShardPeerMessage::Rejected(reason).to(&from.address),
            ));
        }
        let registry = newest_registry(&self.leader, &self.follower);
        let is_new = !self.shards.knows(&from);
        let has_changed = self.shards.insert(
            from.clone(),
            (progress, heartbeat),
            registry,
            self.clock.elapsed,
        );
        if self.shards.knows(&from) {
            self.contact(from.shard);
            if let Some(leader) = self.leader.as_mut().filter(|_| from.shard == CONTROLLER) {
                leader.note_controller(from.lineage, progress);
            }
        }
        if has_changed {
            self.refresh();
            // It drops this shard's packets until it has a heartbeat.
            if is_new {
                self.send_heartbeats();
            }
            // A new leader holds its clients' requests until the controller publishes.
            if let Some(leader) = &mut self.leader
                && self.config.topology.is_in_controller()
            {
                leader.step(Event::Wake, self.clock);
            }
        }
    }

    fn send_heartbeats(&mut self) {
        let registry = newest_registry(&self.leader, &self.follower);
        let has_shards = registry.is_sharded() || !self.config.topology.is_in_controller();
        if has_shards
            && self.is_leading
            && !self.freshness.is_draining(self.clock.elapsed)
            && let Some(leader) = &self.leader
        {
            let (committed, is_holding) = (self.follower.state(), self.freshness.is_holding());
            let heartbeat =
                leader.heartbeat(committed, &self.status, self.own_brokers(), is_holding);
            let now = self.clock.elapsed;
            let is_current = self.freshness.is_current(now);
            let inputs =
                self.shards
                    .broadcast((leader.progress(), heartbeat), is_current, registry, now);
            self.outputs.extend(inputs.into_iter().map(Output::Engine));
        }
    }

    fn own_brokers(&self) -> Brokers {
        let mut brokers = self.announcements.brokers(&self.status, self.clock.elapsed);
        brokers
            .live
            .insert(self.config.topology.node, self.config.endpoints());
        brokers
    }

    fn announce(&mut self) {
        if self.status.has_caught_up {
            let message = match self.leader.as_ref().map(|it| it.term) {
                None if self.stop_by.is_some() || self.lag.is_excessive() => PeerMessage::Leave,
                term => PeerMessage::Announce(
                    self.config.endpoints(),
                    term.filter(|_| !self.freshness.is_holding()),
                ),
            };
            self.broadcast(&message);
        }
    }

    fn broadcast(&mut self, message: &PeerMessage) {
        let members = self.status.replicas.iter().map(|replica| replica.id.node);
        let others = Vec::from_iter(members.filter(|node| *node != self.config.topology.node));
        others.into_iter().for_each(|to| self.send(to, message));
    }

    fn send(&mut self, to: i32, message: &PeerMessage) {
        self.outputs.push(Output::Engine(message.to(to)));
    }

    /// Brings the nodes and the connections up to date with the state of the cluster.
    fn refresh(&mut self) {
        let node = self.config.topology.node;
        let is_leading = self.leader.is_some() && self.status.leader == Some(node);
        if is_leading != std::mem::replace(&mut self.is_leading, is_leading) {
            // Never an error response: the next leader may still commit what these requests appended (Redpanda #3616).
            self.dispatcher()
                .close_where(|it| it.in_progress > 0, LEADER_CHANGED);
        }
        self.config.credentials.set_may_be_stale(!self.is_in_sync());
        let mut brokers = self.own_brokers();
        let registry = newest_registry(&self.leader, &self.follower);
        let others = self
            .shards
            .describe(registry, &mut brokers, self.clock.elapsed);
        let leads = |id: LeaderId| {
            others
                .get(&id.shard)
                .is_some_and(|it| it.elected == Some(id))
        };
        self.dispatcher().close_where(
            |it| it.forwarded_to.is_some_and(|id| !leads(id)),
            LEADER_CHANGED,
        );
        let is_fresh = self.is_fresh();
        self.follower.update_topology(
            &self.status,
            self.other_leader(),
            &brokers,
            &others,
            is_fresh,
        );
        if let Some(leader) = &mut self.leader {
            leader
                .node
                .update_topology(&self.status, Some(node), &brokers, &others, is_fresh);
        }
        self.dispatcher().dispatch_all();
    }

    fn dispatcher(&mut self) -> Dispatcher<'_> {
        let role = Role {
            is_leading: self.is_leading,
            is_holding: self.freshness.is_holding(),
            is_stopping: self.stop_by.is_some(),
            is_member: !self.status.replicas.is_empty(),
            has_caught_up: self.status.has_caught_up && !self.lag.is_excessive(),
            is_in_sync: self.is_in_sync(),
            other_leader: self.other_leader(),
            max_wait: self.timeouts.unreachable_after(),
        };
        Dispatcher {
            role,
            clock: self.clock,
            clients: &mut self.clients,
            forwarded: &mut self.forwarded,
            follower: &mut self.follower,
            leader: &mut self.leader,
            shards: &self.shards,
            ids: &mut self.ids,
            outputs: &mut self.outputs,
        }
    }
}

/// The leader's registry may be ahead of the committed one.
fn newest_registry<'a>(leader: &'a Option<Leader>, follower: &'a Node) -> &'a Registry {
    leader
        .as_ref()
        .map_or(follower, |it| &it.node)
        .state()
        .metadata
        .registry()
}
