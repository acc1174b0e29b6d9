//! A member's event loop. It opens and drops this node's leader as leadership moves, and passes every other input to the part that
//! it concerns.

use std::collections::BTreeSet;
use std::time::Duration;

use fencepost_cluster::{self as engine, Identity, ShardId, ShardSender, Status, Wire};
use fencepost_storage::Random;
use fencepost_storage::replica::{FollowerState, LeaderState};
use tracing::{info, warn};

use super::clients::Clients;
use super::commands::Commands;
use super::dispatcher::{Dispatcher, Role};
use super::forwarded::ForwardedRequests;
use super::interface::{Input, NodeTag, Output};
use super::leader::{Leader, Recipient};
use super::membership::Membership;
use super::nodes::Nodes;
use super::peer::PeerMessage;
use super::shard_links::{Effect, Local, ShardLinks};
use super::shard_peer::ShardPeerMessage;
use crate::maintenance::DeletionLease;
use crate::node::{Clock, Event, Node, NodeConfig, StartError};
use crate::security::credentials::ScramMechanism;
use crate::state::connections;
use crate::state::topology::{LeaderId, Topology};

const LEADS_AGAIN: &str = "the node leads again, so an older connection may hold a late request";
const LEADER_CHANGED: &str = "the leader changed while a request was in progress";

/// One broker of a cluster.
#[derive(Debug)]
pub struct Member {
    config: NodeConfig,
    /// How long a request or a shutdown waits for a leader.
    max_wait: Duration,
    clock: Clock,
    /// The IDs of commands and forwarded requests. They are random, so that a response from before a restart matches none.
    ids: Random,
    nodes: Nodes,
    membership: Membership,
    shards: ShardLinks,
    commands: Commands,
    clients: Clients,
    /// Whether this node has led, or could have before its restart. Otherwise no client was ever directed to it.
    may_have_led: bool,
    forwarded: ForwardedRequests,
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
        let node = config.topology.node;
        let follower = Node::follower(config.clone(), clock, state)?;
        Ok(Self {
            may_have_led: follower.state().controller.is_founded(),
            nodes: Nodes::new(follower),
            membership: Membership::new(node, config.endpoints(), timeouts, clock.elapsed),
            shards: ShardLinks::new(&identity.sharding, &timeouts),
            ids: Random::new(config.seed),
            config,
            max_wait: timeouts.unreachable_after(),
            clock,
            commands: Commands::default(),
            clients: Clients::default(),
            forwarded: ForwardedRequests::default(),
            outputs: Vec::new(),
        })
    }

    /// Handles one input. After an error this replica's data is unusable, and the node must stop.
    pub fn step(&mut self, input: Input, clock: Clock) -> Result<(), StartError> {
        self.advance(clock);
        match input {
            Input::Client(event) => self.handle_client(event),
            Input::Done(NodeTag(None), done) => self.handle_client(Event::Done(done)),
            Input::Done(NodeTag(Some(term)), done) => {
                if let Some(leader) = &mut self.nodes.leader
                    && leader.term == term
                {
                    leader.step(Event::Done(done), clock);
                }
            }
            Input::Engine(event) => self.handle_engine(event)?,
            Input::Maintained(report) => self.nodes.maintained(report),
            Input::ShutDown => {
                let hand_over = match self.nodes.is_leading() {
                    true => self.max_wait,
                    false => Duration::ZERO,
                };
                self.commands.shut_down(clock.elapsed + hand_over);
                self.announce();
            }
        }
        if (self.nodes.leader.as_mut()).is_some_and(Leader::take_confirmation) {
            self.stop_holding();
        }
        // The next response must not omit that shard.
        if self.nodes.has_undescribed_shard() {
            self.refresh();
        }
        Ok(())
    }

    /// Starts the next quorum round and returns all outputs. Call it after each batch of steps.
    pub fn poll(&mut self) -> Vec<Output> {
        self.nodes.poll(&mut self.outputs);
        if let Some(leader) = &mut self.nodes.leader {
            for packet in leader.take_packets() {
                let shard = packet.to.shard;
                let input = (self.shards.directory).send(shard, &ShardPeerMessage::Stream(packet));
                self.outputs.extend(input.map(Output::Engine));
            }
            self.outputs
                .extend(leader.propose(self.clock.elapsed).map(Output::Engine));
            self.commands.poll(leader, &mut self.ids, &mut self.outputs);
        }
        std::mem::take(&mut self.outputs)
    }

    /// The monotonic time by which the member needs [`Event::Wake`].
    pub fn wakes(&self) -> Duration {
        let watchdog = self.membership.wakes().unwrap_or(Duration::MAX);
        watchdog.min(self.nodes.wakes())
    }

    /// Whether a shutdown is complete: another node leads, none is left, or the hand-over has failed.
    pub fn has_stopped(&self) -> bool {
        let is_idle = self.nodes.leader.as_ref().is_none_or(Leader::is_idle);
        self.commands.stop_by().is_some_and(|deadline| {
            self.clock.elapsed >= deadline
                || self.membership.other_leader().is_some()
                || (self.membership.is_alone() && is_idle)
        })
    }

    /// For the maintenance scheduler. The controller needs none, because it owns the configs.
    pub fn deletion_lease(&self) -> Option<DeletionLease> {
        (!self.shards.is_controller()).then(|| self.shards.freshness.lease.clone())
    }

    /// The node that serves clients now.
    pub fn node(&self) -> &Node {
        self.nodes.serving()
    }

    /// The leader's node, with which a test can bypass the commit gate.
    pub fn leader_node(&mut self) -> Option<&mut Node> {
        self.nodes.leader.as_mut().map(|leader| &mut leader.node)
    }

    /// Lets a new leader serve clients. A test can call it in place of the timeout for the controller's metadata.
    pub fn stop_holding(&mut self) {
        let freshness = &mut self.shards.freshness;
        if freshness.is_holding() || !freshness.is_current(self.clock.elapsed) {
            freshness.release();
            self.publish();
        }
    }

    /// Whether a connection would find SCRAM-SHA-256 credentials for a user now, or `None` if it would have to wait.
    pub fn has_credentials(&self, user: &str) -> Option<bool> {
        let store = &self.config.credentials;
        (!store.may_be_stale()).then(|| store.get(user, ScramMechanism::Sha256).is_some())
    }

    /// As [`Node::limit_fetches`].
    pub fn limit_fetches(&mut self, max_bytes: usize) {
        if let Some(leader) = &mut self.nodes.leader {
            leader.limit_fetches(max_bytes);
        }
    }

    /// Handles what the passing of time alone implies, before the input can be served from stale state.
    fn advance(&mut self, clock: Clock) {
        let gap = clock.elapsed.saturating_sub(self.clock.elapsed);
        self.clock = clock;
        // The process was paused or busy for so long that the controller may have stopped waiting for it.
        if self.shards.freshness.is_lapse(gap) && !self.shards.is_controller() {
            self.shards.resume(&mut self.nodes, clock.elapsed);
            self.refresh();
        }
        if let Some(status) = self.membership.stalled_status(clock.elapsed) {
            self.update_status(status);
        }
    }

    fn handle_client(&mut self, event: Event) {
        let now = self.clock.elapsed;
        match event {
            Event::Opened { connection, host } => {
                self.clients.open(connection, host);
                self.dispatcher()
                    .step_nodes(|| Event::Opened { connection, host });
            }
            Event::Request {
                connection,
                request,
            } => {
                if let Some(client) = self.clients.get(connection) {
                    client.enqueue(request, now);
                    self.dispatcher().dispatch(connection);
                }
            }
            Event::Closed { connection } => self.dispatcher().forget(connection),
            Event::Wake => {
                self.dispatcher().step_nodes(|| Event::Wake);
                // A stalled engine sends no status, on which waiting requests would time out.
                if self.membership.is_stalled(now) {
                    self.dispatcher().dispatch_all();
                }
            }
            Event::Done(done) => {
                self.dispatcher().step_follower(Event::Done(done));
                self.dispatcher().dispatch_all();
            }
        }
    }

    fn handle_engine(&mut self, event: engine::Event) -> Result<(), StartError> {
        let clock = self.clock;
        match event {
            engine::Event::Committed => {
                let released = self.nodes.leader.as_mut().map(Leader::committed);
                for (recipient, action) in released.unwrap_or_default() {
                    self.dispatcher().deliver(recipient, action);
                }
            }
            engine::Event::Applied(entries) => self.nodes.follower.follow(entries)?,
            engine::Event::Installed(state) => {
                // The new follower knows nothing of the requests that the old one has.
                let reason = "the node has installed a snapshot";
                self.dispatcher()
                    .close_where(|client| client.in_progress > 0, reason);
                self.nodes.follower = Node::follower(self.config.clone(), clock, *state)?;
                self.refresh();
            }
            engine::Event::Elected(term, state) => self.open_leader(term, *state)?,
            engine::Event::Deposed => {
                // The responses at its gate are dropped with it, because their records may never commit.
                self.nodes.leader = None;
                self.commands.clear();
                self.shards.freshness.release();
                self.nodes.follower.publish_metadata();
                self.refresh();
            }
            engine::Event::Status(status) => {
                self.membership.reported();
                if let Some(leader) = &mut self.nodes.leader {
                    leader.node.set_spare_bytes(status.spare_bytes);
                }
                self.update_status(status);
            }
            engine::Event::Received(from, payload) => match PeerMessage::decode(payload) {
                Ok(message) => self.receive(from, message),
                Err(error) => warn!(from, %error, "ignoring a broker's message"),
            },
            engine::Event::FromShard(from, payload) => match ShardPeerMessage::decode(payload) {
                Ok(message) => self.receive_from_shard(from, message),
                Err(error) => warn!(from = from.node, %error, "ignoring a broker's message"),
            },
            engine::Event::Completed(id, result) => {
                if let Some(token) = self.commands.complete(id, result.is_err(), clock.elapsed)
                    && let Some(leader) = &mut self.nodes.leader
                {
                    let outgoing = leader.node.complete_command(token, result);
                    leader.hold(outgoing, clock);
                }
            }
        }
        Ok(())
    }

    fn open_leader(&mut self, term: u64, state: LeaderState) -> Result<(), StartError> {
        let mut leader = Leader::open(self.config.clone(), term, state, self.clock)?;
        // After its first step, the leader would take the inherited deletions for new ones.
        leader.node.inherit(&self.nodes.follower);
        leader
            .node
            .set_spare_bytes(self.membership.status().spare_bytes);
        for event in self.clients.opened() {
            leader.step(event, self.clock);
        }
        // A connection may still deliver a request whose retry another leader has served (mutants N07 and N08). It stays open,
        // because aiokafka dies if it is disconnected during the FindCoordinator that awaits this election.
        let retires = self.may_have_led && self.config.connection_fence;
        if retires {
            leader.node.retire_connections();
        }
        self.may_have_led = true;
        self.nodes.leader = Some(leader);
        if retires {
            // KafkaJS would fail the commit that finds its connection retired (N12).
            self.dispatcher()
                .close_where(|client| !client.software.retries_end_txn(), LEADS_AGAIN);
        }
        self.shards.elected(&mut self.nodes, self.clock.elapsed);
        info!(
            node = self.config.topology.node,
            term, "leading the cluster"
        );
        self.publish();
        Ok(())
    }

    /// The engine reports its status once per heartbeat interval, so this is also the member's periodic work.
    fn update_status(&mut self, status: Status) {
        let now = self.clock.elapsed;
        let was_elected = self.membership.is_elected();
        if self.membership.update(status, now) {
            self.dispatcher()
                .close_where(|client| client.forwarded.is_some(), LEADER_CHANGED);
        }
        self.dispatcher().close_where(
            |client| {
                client
                    .forwarded
                    .is_some_and(|(_, deadline)| deadline <= now)
            },
            "the leader did not respond",
        );
        // The controller sends nothing to a leader without a quorum, although its term may continue.
        if self.membership.is_elected() && !was_elected && !self.shards.is_controller() {
            self.shards.resume(&mut self.nodes, now);
        }
        self.update_freshness();
        // The controller's rejections of a recovered shard are contact too, but bring no configs.
        let is_in_sync = self.is_in_sync() && !self.nodes.follower.state().awaits_registration();
        self.shards.freshness.renew_lease(is_in_sync, now);
        self.publish();
        self.with_shards(ShardLinks::check_links);
        self.with_shards(ShardLinks::report_silences);
    }

    fn update_freshness(&mut self) {
        self.shards.freshness.update(
            self.membership.status().is_in_sync,
            self.membership.other_leader().is_some(),
            self.clock.elapsed,
        );
    }

    fn receive(&mut self, from: i32, message: PeerMessage) {
        match message {
            PeerMessage::Announce(endpoints, leads_in) => {
                let now = self.clock.elapsed;
                self.membership.announced(from, endpoints, leads_in, now);
                // A leader that begins to hold its clients withdraws its previous announcement.
                self.update_freshness();
                self.refresh();
            }
            PeerMessage::Leave => {
                self.membership.left(from);
                self.refresh();
            }
            PeerMessage::Forward(id, envelope) => {
                let recipient = Recipient::Follower(from, id);
                self.dispatcher()
                    .serve_forwarded((from, id), recipient, envelope);
            }
            PeerMessage::Reply(id, reply) => self.dispatcher().relay(id, &reply),
            PeerMessage::Reaches(shards) => self.compare_links(from, &shards.into_iter().collect()),
            PeerMessage::Misses(shards) => {
                (self.shards.silences).reported(from, shards, self.clock.elapsed)
            }
        }
    }

    /// The message is a question if it comes from the leader, and otherwise a follower's offer to lead.
    fn compare_links(&mut self, from: i32, theirs: &BTreeSet<ShardId>) {
        let now = self.clock.elapsed;
        if self.membership.other_leader() == Some(from) {
            let offer = self.shards.offer_links(theirs, now);
            self.outputs
                .extend(offer.map(|offer| Output::Engine(offer.to(from))));
        } else if self.nodes.is_leading()
            && self.commands.is_idle()
            && self.membership.is_voter(from)
            && self.shards.is_outreached(theirs, now)
        {
            warn!(
                node = self.config.topology.node,
                "node {from} reaches a shard that this leader does not, so it is asked to lead"
            );
            let transfer = self.commands.transfer(from, &mut self.ids);
            self.outputs.push(transfer);
        }
    }

    fn receive_from_shard(&mut self, from: ShardSender, message: ShardPeerMessage) {
        match self.with_shards(|shards, local| shards.receive(from, message, local)) {
            None => {}
            Some(Effect::Fenced) => self.refresh(),
            Some(Effect::ShardChanged { is_new }) => {
                self.refresh();
                // It drops this shard's packets until it has a heartbeat.
                if is_new {
                    self.with_shards(ShardLinks::send_heartbeats);
                }
                // A new leader holds its clients' requests until the controller publishes.
                if let Some(leader) = &mut self.nodes.leader
                    && self.shards.is_controller()
                {
                    leader.step(Event::Wake, self.clock);
                }
            }
            Some(Effect::Serve(id, recipient, envelope)) => {
                self.dispatcher().serve_forwarded(id, recipient, envelope)
            }
            Some(Effect::Reject(recipient)) => self
                .dispatcher()
                .deliver(recipient, connections::Action::Close),
            Some(Effect::Relay(id, reply)) => self.dispatcher().relay(id, &reply),
        }
    }

    /// Makes this member's role known to its peers, its own nodes and the other shards.
    fn publish(&mut self) {
        self.announce();
        self.refresh();
        self.with_shards(ShardLinks::send_heartbeats);
    }

    fn announce(&mut self) {
        self.membership.announce(
            self.nodes.term(),
            self.shards.freshness.is_holding(),
            self.commands.is_stopping(),
            &mut self.outputs,
        );
    }

    /// Brings the nodes and the connections up to date with the state of the cluster.
    fn refresh(&mut self) {
        let now = self.clock.elapsed;
        if self.nodes.select(self.membership.is_elected()) {
            // Never an error response: the next leader may still commit what these requests appended (Redpanda #3616).
            self.dispatcher()
                .close_where(|client| client.in_progress > 0, LEADER_CHANGED);
        }
        self.config.credentials.set_may_be_stale(!self.is_in_sync());
        (self.config.credentials).set_isolated(self.membership.is_isolated(now));
        let mut brokers = self.membership.brokers(now);
        brokers.cut_off = Vec::from_iter(self.shards.silences.all(self.config.topology.node));
        let others = (self.shards.directory).describe(self.nodes.registry(), &mut brokers, now);
        let leads =
            |id: LeaderId| (others.get(&id.shard)).is_some_and(|shard| shard.elected == Some(id));
        self.dispatcher().close_where(
            |client| client.forwarded_to.is_some_and(|id| !leads(id)),
            LEADER_CHANGED,
        );
        let leaders = others.values().filter_map(|shard| shard.elected);
        let unreached =
            Vec::from_iter(leaders.filter(|id| self.shards.pings.have_failed(*id, now)));
        self.dispatcher().close_where(
            |client| {
                client
                    .forwarded_to
                    .is_some_and(|id| unreached.contains(&id))
            },
            "the link to the shard that handles the request is broken",
        );
        let is_fresh = self.shards.is_fresh(&self.nodes, now);
        let status = self.membership.status();
        let update = |node: &mut Node, leader| {
            node.update_topology(status, leader, &brokers, &others, is_fresh);
        };
        update(&mut self.nodes.follower, self.membership.other_leader());
        if let Some(leader) = &mut self.nodes.leader {
            update(&mut leader.node, Some(self.config.topology.node));
        }
        self.dispatcher().dispatch_all();
    }

    /// Whether this node's credentials and ACLs are current. The first leader commits the initial credentials with the cluster ID.
    fn is_in_sync(&self) -> bool {
        self.membership.status().is_in_sync
            && self.nodes.follower.state().controller.is_founded()
            && self.shards.is_fresh(&self.nodes, self.clock.elapsed)
    }

    fn with_shards<T>(&mut self, step: impl FnOnce(&mut ShardLinks, &mut Local) -> T) -> T {
        let mut local = Local {
            nodes: &mut self.nodes,
            membership: &self.membership,
            clock: self.clock,
            outputs: &mut self.outputs,
        };
        step(&mut self.shards, &mut local)
    }

    fn dispatcher(&mut self) -> Dispatcher<'_> {
        let waits_since = self.nodes.leader.as_ref().and_then(Leader::waits_since);
        let role = Role {
            is_out_of_space: self.membership.status().spare_bytes == Some(0)
                && waits_since.is_some_and(|it| it + self.max_wait <= self.clock.elapsed),
            is_leading: self.nodes.is_leading(),
            is_holding: self.shards.freshness.is_holding(),
            is_stopping: self.commands.is_stopping(),
            is_member: !self.membership.status().replicas.is_empty(),
            has_caught_up: self.membership.has_caught_up(),
            is_in_sync: self.is_in_sync(),
            is_isolated: self.membership.is_isolated(self.clock.elapsed),
            other_leader: self.membership.other_leader(),
            max_wait: self.max_wait,
        };
        Dispatcher {
            role,
            clock: self.clock,
            clients: &mut self.clients,
            forwarded: &mut self.forwarded,
            follower: &mut self.nodes.follower,
            leader: &mut self.nodes.leader,
            shards: &self.shards,
            ids: &mut self.ids,
            outputs: &mut self.outputs,
        }
    }
}
