//! Passes each client request to this node's leader, to its follower or to another node, as leadership moves.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use fencepost_cluster::{self as engine, Command, Identity, ShardSender, Status, Wire};
use fencepost_storage::Random;
use fencepost_storage::replica::FollowerState;
use tracing::{info, warn};

use super::clients::{Client, Clients};
use super::forwarded::ForwardedRequests;
use super::interface::{Input, NodeTag, Output};
use super::lag::Lag;
use super::leader::{Leader, Recipient};
use super::peer::{Announcement, Announcements, Envelope, PeerMessage};
use super::routing::{Action, Situation, route};
use super::shard_directory::ShardDirectory;
use super::shard_peer::{Heartbeat, ShardPeerMessage};
use super::shard_progress::Progress;
use super::shard_routing;
use super::watchdog::Watchdog;
use crate::metadata_log::registry::Registry;
use crate::node::{Clock, ConnectionId, Event, Node, NodeConfig, Reply, StartError};
use crate::state::connections;
use crate::state::topology::{Brokers, LeaderId, Topology};

/// How long the leader may take to respond to a forwarded request.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(30);
const LEADER_CHANGED: &str = "the leader changed while a request was in progress";

/// The purpose of a pending [`Command`].
#[derive(Debug, PartialEq, Eq)]
enum Purpose {
    /// The operation with this token in the leader's node.
    Request(u64),
    ShutDown,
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
        self.clock = clock;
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
                self.step_nodes(|| Event::Opened { connection, host });
            }
            Input::Client(Event::Request {
                connection,
                request,
            }) => {
                if let Some(client) = self.clients.get(connection) {
                    client.queued.push_back((request, clock.elapsed));
                    self.dispatch(connection);
                }
            }
            Input::Client(Event::Closed { connection }) => self.forget(connection),
            Input::Client(Event::Wake) => {
                self.step_nodes(|| Event::Wake);
                // A stalled engine sends no status, on which waiting requests would time out.
                if self.watchdog.has_expired(clock.elapsed) {
                    self.dispatch_all();
                }
            }
            Input::Client(Event::Done(done)) | Input::Done(NodeTag(None), done) => {
                self.step_follower(Event::Done(done));
                self.dispatch_all();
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

    /// As [`Node::limit_fetches`].
    pub fn limit_fetches(&mut self, max_bytes: usize) {
        self.leader
            .iter_mut()
            .for_each(|it| it.limit_fetches(max_bytes));
    }

    fn other_leader(&self) -> Option<i32> {
        self.announcements.leader(&self.status)
    }

    /// Whether this node's credentials and ACLs are current. The first leader commits the initial credentials with the cluster ID.
    fn is_in_sync(&self) -> bool {
        self.status.is_in_sync && self.follower.state().controller.is_founded()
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
                    self.deliver(recipient, action);
                }
            }
            engine::Event::Applied(entries) => self.follower.follow(entries)?,
            engine::Event::FromShard(from, payload) => match ShardPeerMessage::decode(payload) {
                Ok(message) => self.receive_from_shard(from, message)?,
                Err(error) => warn!(from = from.node, %error, "ignoring a broker's message"),
            },
            engine::Event::Installed(state) => {
                self.close_where(|it| it.in_progress > 0, "the node has installed a snapshot");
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
                info!(node, term, "leading the cluster");
                self.announce();
                self.refresh();
                self.send_heartbeats();
            }
            engine::Event::Deposed => {
                self.leader = None;
                self.commands.clear();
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
            self.close_where(|it| it.forwarded.is_some(), LEADER_CHANGED);
        }
        self.close_where(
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
        self.status = status;
        self.announce();
        self.refresh();
        self.send_heartbeats();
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
                self.refresh();
            }
            PeerMessage::Leave => {
                self.announcements.remove(from);
                self.refresh();
            }
            PeerMessage::Forward(id, envelope) => {
                self.serve_forwarded((from, id), Recipient::Follower(from, id), envelope)
            }
            PeerMessage::Reply(id, reply) => self.relay(id, &reply),
        }
    }

    fn receive_from_shard(
        &mut self,
        from: ShardSender,
        message: ShardPeerMessage,
    ) -> io::Result<()> {
        match message {
            ShardPeerMessage::Heartbeat(progress, heartbeat) => {
                let registry = newest_registry(&self.leader, &self.follower);
                if let Some(input) = self.shards.fence(&from, &progress, registry) {
                    self.outputs.push(Output::Engine(input));
                } else if !self.shards.is_stale(&from, &progress) {
                    self.receive_heartbeat(from, progress, heartbeat);
                }
            }
            ShardPeerMessage::Fenced(id, reason) => {
                if self.leader.as_ref().and_then(Leader::id) == Some(id) {
                    return Err(io::Error::other(reason));
                }
            }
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
                    true => self.serve_forwarded((from.node, id), recipient, envelope),
                    false => self.deliver(recipient, connections::Action::Close),
                }
            }
            ShardPeerMessage::Reply(id, reply) => self.relay(id, &reply),
            ShardPeerMessage::Rejected(reason) => self
                .shards
                .log_rejection(self.config.topology.shard(), &reason),
        }
        Ok(())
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
        if self
            .shards
            .insert(from, (progress, heartbeat), registry, self.clock.elapsed)
        {
            self.refresh();
            // It drops this shard's packets until it has a heartbeat.
            if is_new {
                self.send_heartbeats();
            }
        }
    }

    fn send_heartbeats(&mut self) {
        let registry = newest_registry(&self.leader, &self.follower);
        let has_shards = registry.is_sharded() || !self.config.topology.is_in_controller();
        if has_shards
            && self.is_leading
            && let Some(leader) = &self.leader
        {
            let heartbeat =
                leader.heartbeat(self.follower.state(), &self.status, self.own_brokers());
            let now = self.clock.elapsed;
            let inputs = self
                .shards
                .broadcast((leader.progress(), heartbeat), registry, now);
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

    fn serve_forwarded(
        &mut self,
        (from, id): (i32, u64),
        recipient: Recipient,
        envelope: Envelope,
    ) {
        if !self.forwarded.insert((from, id)) {
            return;
        }
        match self.leader.as_mut().filter(|_| self.stop_by.is_none()) {
            Some(leader) => leader.serve_forwarded(recipient, envelope.into_request(), self.clock),
            None => self.deliver(recipient, connections::Action::Close),
        }
    }

    /// Passes the response to a forwarded request to its client.
    fn relay(&mut self, id: u64, reply: &Reply) {
        for connection in self
            .clients
            .select(|it| it.forwarded.is_some_and(|(pending, _)| pending == id))
        {
            self.deliver(Recipient::Client(connection), reply.clone().into());
        }
    }

    fn deliver(&mut self, recipient: Recipient, action: connections::Action) {
        match recipient {
            Recipient::Client(connection) => {
                self.respond(connection, action);
                self.dispatch(connection);
            }
            Recipient::Follower(to, id) => {
                self.send(to, &PeerMessage::Reply(id, Reply::from(&action)))
            }
            Recipient::OtherShard(address, id) => {
                let reply = ShardPeerMessage::Reply(id, Reply::from(&action));
                self.outputs.push(Output::Engine(reply.to(&address)));
            }
        }
    }

    fn announce(&mut self) {
        let node = self.config.topology.node;
        if self.status.has_caught_up {
            let others: Vec<_> = self
                .status
                .replicas
                .iter()
                .map(|it| it.id.node)
                .filter(|it| *it != node)
                .collect();
            let message = match self.leader.as_ref().map(|it| it.term) {
                None if self.stop_by.is_some() || self.lag.is_excessive() => PeerMessage::Leave,
                term => PeerMessage::Announce(self.config.endpoints(), term),
            };
            others.into_iter().for_each(|to| self.send(to, &message));
        }
    }

    fn send(&mut self, to: i32, message: &PeerMessage) {
        self.outputs.push(Output::Engine(engine::Input::Send {
            to,
            payload: message.encode(),
        }));
    }

    /// Brings the nodes and the connections up to date with the state of the cluster.
    fn refresh(&mut self) {
        let node = self.config.topology.node;
        let is_leading = self.leader.is_some() && self.status.leader == Some(node);
        if is_leading != std::mem::replace(&mut self.is_leading, is_leading) {
            // Never an error response: the next leader may still commit what these requests appended (Redpanda #3616).
            self.close_where(|it| it.in_progress > 0, LEADER_CHANGED);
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
        self.close_where(
            |it| it.forwarded_to.is_some_and(|id| !leads(id)),
            LEADER_CHANGED,
        );
        self.follower
            .update_topology(&self.status, self.other_leader(), &brokers, &others);
        if let Some(leader) = &mut self.leader {
            leader
                .node
                .update_topology(&self.status, Some(node), &brokers, &others);
        }
        self.dispatch_all();
    }

    fn dispatch_all(&mut self) {
        for connection in self.clients.select(|it| !it.queued.is_empty()) {
            self.dispatch(connection);
        }
    }

    /// Starts the connection's queued requests, as far as they need not wait.
    fn dispatch(&mut self, connection: ConnectionId) {
        let (now, other_leader) = (self.clock.elapsed, self.other_leader());
        let is_in_sync = self.is_in_sync();
        while let Some(client) = self.clients.get(connection)
            && let Some((request, arrived)) = client.queued.pop_front()
        {
            let has_timed_out = now >= arrived + self.timeouts.unreachable_after();
            let serving = self
                .leader
                .as_ref()
                .filter(|_| self.is_leading)
                .map_or(&self.follower, |it| &it.node);
            let elsewhere = match client.forwarded_to {
                Some(_) => Some(Action::Wait),
                None => shard_routing::decide(
                    &request.frame,
                    serving.state(),
                    client.in_progress == 0,
                    has_timed_out,
                ),
            };
            let action = elsewhere.unwrap_or_else(|| match self.is_leading {
                // During a hand-over, requests wait to be redirected.
                true if self.stop_by.is_some() => Action::Wait,
                true => Action::Serve,
                false if client.in_progress > 0 => Action::Wait,
                false => {
                    let state = self.follower.state();
                    let situation = Situation {
                        leader: other_leader,
                        has_caught_up: self.status.has_caught_up && !self.lag.is_excessive(),
                        can_authorize: is_in_sync
                            || self
                                .config
                                .authorizer
                                .allows_everything(&request.session.principal),
                        has_timed_out,
                        is_member: !self.status.replicas.is_empty()
                            && state.controller.is_founded(),
                        may_report_no_leader: !client.saw_no_leader,
                        knows_brokers: state.config.topology.knows_other_brokers(),
                    };
                    situation.decide(route(&request.frame, &state.replicas.topics))
                }
            });
            client.in_progress += usize::from(action != Action::Wait);
            client.saw_no_leader |= action == Action::ReportNoLeader;
            match (action, self.leader.as_mut().filter(|_| self.is_leading)) {
                (Action::Wait, _) => return client.queued.push_front((request, arrived)),
                (Action::Close, _) => self.close(
                    connection,
                    "this node is not in sync with a leader".to_owned(),
                ),
                (Action::Forward(to), _) => {
                    let id = self.ids.number();
                    client.forwarded = Some((id, now + FORWARD_TIMEOUT));
                    self.send(to, &PeerMessage::Forward(id, request.into()));
                }
                (Action::ForwardToShard(to), _) => {
                    let id = self.ids.number();
                    (client.forwarded, client.forwarded_to) =
                        (Some((id, now + FORWARD_TIMEOUT)), Some(to));
                    let input = self
                        .shards
                        .send(to.shard, &ShardPeerMessage::Forward(to, id, request.into()));
                    self.outputs.extend(input.map(Output::Engine));
                }
                (Action::Serve | Action::ReportNoLeader, Some(leader)) => leader.step(
                    Event::Request {
                        connection,
                        request,
                    },
                    self.clock,
                ),
                (Action::Serve | Action::ReportNoLeader, None) => {
                    self.step_follower(Event::Request {
                        connection,
                        request,
                    })
                }
            }
        }
    }

    fn step_nodes(&mut self, event: impl Fn() -> Event) {
        self.step_follower(event());
        if let Some(leader) = &mut self.leader {
            leader.step(event(), self.clock);
        }
    }

    /// A follower knows only committed state, so its responses pass no gate.
    fn step_follower(&mut self, event: Event) {
        for output in self.follower.handle(event, self.clock) {
            self.respond(output.connection, output.action);
        }
    }

    fn respond(&mut self, connection: ConnectionId, action: connections::Action) {
        let Some(client) = self.clients.get(connection) else {
            return;
        };
        client.in_progress -= 1;
        (client.forwarded, client.forwarded_to) = (None, None);
        match action {
            connections::Action::Send(frame) => {
                self.outputs.push(Output::Respond(connection, Some(frame)))
            }
            connections::Action::Nothing => self.outputs.push(Output::Respond(connection, None)),
            connections::Action::Close => {
                let reason = self.node().state().connections.close_reason(connection);
                self.close(
                    connection,
                    reason.map_or_else(
                        || "the leader did not serve a forwarded request".to_owned(),
                        ToString::to_string,
                    ),
                );
            }
        }
    }

    fn close_where(&mut self, matches: impl Fn(&Client) -> bool, reason: &str) {
        for connection in self.clients.select(matches) {
            self.close(connection, reason.to_owned());
        }
    }

    fn close(&mut self, connection: ConnectionId, reason: String) {
        self.outputs.push(Output::Close(connection, reason));
        self.forget(connection);
    }

    fn forget(&mut self, connection: ConnectionId) {
        self.clients.remove(connection);
        self.step_nodes(|| Event::Closed { connection });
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
