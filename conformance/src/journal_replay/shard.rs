//! A shard of real members, whose Raft engine is played by the caller.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::cluster::{Input, Member, Output, engine_config};
use fencepost_broker::node::{Clock, ConnectionId, Event, Node, NodeConfig, Unchecked};
use fencepost_cluster::{self as engine, Identity, ShardId, ShardSender, Sharding, Status};
use fencepost_storage::replica::EncodedGroup;
use fencepost_storage::{Group, Random};

use super::broker::{OBSERVER, START, only_response, run_node, text};
use super::call::Server;
use super::replica::Replica;
use super::settings::LogLayout;

/// The interval of a node's periodic tasks.
pub(super) const TICK: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Members {
    One,
    /// A leader and a follower, which share the committed log.
    Two,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Leader,
    Follower,
}

/// The node ID and the peer address of its leader are its number, whichever member leads.
pub(super) struct Shard {
    member: Member,
    follower: Option<Member>,
    config: NodeConfig,
    identity: Identity,
    replica: Replica,
    pub term: u64,
    /// It stands still unless the caller advances it, so no timer fires by itself.
    pub clock: Clock,
    random: Random,
    last_connection: ConnectionId,
    /// The quorum round in flight, which may have no entries.
    round: Option<Option<Group>>,
    /// What clients have received: a response, or `None` if the connection was closed.
    pub responses: Vec<(ConnectionId, Option<Bytes>)>,
    /// What has left for other shards, with the receiver's number.
    pub sent: Vec<(usize, Bytes)>,
}

impl Shard {
    /// Starts as the leader of term 1.
    pub(super) fn new(
        number: ShardId,
        shards: ShardId,
        members: Members,
        mut config: NodeConfig,
        layout: LogLayout,
    ) -> Result<Self, String> {
        let controllers = BTreeMap::from([(0, 0.to_string())]);
        let sharding = Sharding {
            shard: number,
            shards,
            controllers,
        };
        let identity = Identity::of_sole_voter(number.into(), number.to_string(), sharding);
        let replica = Replica::new(layout).map_err(text)?;
        config.seed = config.seed * u64::from(shards) + u64::from(number);
        let start = || start_member(&config, &identity, &replica, START);
        let mut shard = Self {
            random: Random::new(config.seed),
            member: start()?,
            follower: (members == Members::Two).then(start).transpose()?,
            config,
            identity,
            replica,
            term: 0,
            clock: START,
            last_connection: OBSERVER,
            round: None,
            responses: Vec::new(),
            sent: Vec::new(),
        };
        shard.lead()?;
        Ok(shard)
    }

    pub(super) fn sender(&self) -> ShardSender {
        ShardSender {
            shard: self.identity.sharding.shard,
            lineage: self.identity.id.directory,
            node: self.identity.id.node,
            address: self.identity.address.clone(),
        }
    }

    /// Sends a request on a new connection, because the model's network is unordered.
    pub(super) fn send(&mut self, frame: Bytes) -> Result<ConnectionId, String> {
        let connection = self.open(Role::Leader)?;
        self.send_on(Role::Leader, connection, frame)?;
        Ok(connection)
    }

    pub(super) fn open(&mut self, role: Role) -> Result<ConnectionId, String> {
        self.last_connection.0 += 1;
        let (connection, host) = (self.last_connection, Ipv4Addr::LOCALHOST.into());
        self.step(role, Input::Client(Event::Opened { connection, host }))?;
        Ok(connection)
    }

    pub(super) fn send_on(
        &mut self,
        role: Role,
        connection: ConnectionId,
        frame: Bytes,
    ) -> Result<(), String> {
        // The server validates a batch before the node sees it. The node does so itself if the topic has changed in between.
        let request = match Unchecked::read(frame.clone()) {
            Ok(unchecked) if self.random.chance(75) => {
                let checks = self.member(role)?.node().checks();
                checks.check(unchecked, self.clock.now)
            }
            Ok(_) | Err(_) => frame.into(),
        };
        let event = Event::Request {
            connection,
            request,
        };
        self.step(role, Input::Client(event))
    }

    pub(super) fn close(&mut self, role: Role, connection: ConnectionId) -> Result<(), String> {
        self.step(role, Input::Client(Event::Closed { connection }))
    }

    /// Completes quorum rounds until the leader needs no more.
    pub(super) fn commit(&mut self) -> Result<(), String> {
        while let Some(round) = self.round.take() {
            self.apply(round)?;
            self.notify(engine::Event::Committed)?;
        }
        Ok(())
    }

    /// Starts the next term, with all uncommitted entries or none. The old leader learns of no further commit.
    pub(super) fn elect(&mut self, is_up_to_date: bool) -> Result<(), String> {
        let uncommitted = [self.round.take().flatten(), self.leader().take_group()];
        self.notify(engine::Event::Deposed)?;
        if is_up_to_date {
            self.apply(uncommitted.into_iter().flatten())?;
        }
        self.lead()
    }

    /// The follower leads the next term, and the leader follows it. Everything must be committed.
    pub(super) fn fail_over(&mut self) -> Result<(), String> {
        self.notify(engine::Event::Deposed)?;
        let follower = self.follower.as_mut().ok_or("the shard has no follower")?;
        std::mem::swap(&mut self.member, follower);
        self.lead()
    }

    /// A new process replaces the leader, and leads the next term. Everything must be committed.
    pub(super) fn restart(&mut self) -> Result<(), String> {
        self.replica.checkpoint().map_err(text)?;
        self.config.seed = self.random.number();
        self.member = start_member(&self.config, &self.identity, &self.replica, self.clock)?;
        self.lead()
    }

    fn apply(&mut self, groups: impl IntoIterator<Item = Group>) -> Result<(), String> {
        let log = groups
            .into_iter()
            .flat_map(|it| EncodedGroup::split(it, usize::MAX));
        let metadata = self.replica.apply(&Vec::from_iter(log)).map_err(text)?;
        if self.follower.is_some() {
            let applied = engine::Event::Applied(metadata.clone());
            self.step(Role::Follower, Input::Engine(applied))?;
        }
        self.notify(engine::Event::Applied(metadata))
    }

    fn lead(&mut self) -> Result<(), String> {
        self.term += 1;
        self.report_status()?;
        let state = self.replica.lead(self.term as i32).map_err(text)?;
        self.notify(engine::Event::Elected(self.term, Box::new(state)))?;
        self.stop_holding()
    }

    /// The models let a new leader serve at once, as the broker does if the controller is unreachable.
    pub(super) fn stop_holding(&mut self) -> Result<(), String> {
        self.member.stop_holding();
        self.poll(Role::Leader)
    }

    /// The engine's periodic report, on which a leader sends its heartbeats.
    pub(super) fn report_status(&mut self) -> Result<(), String> {
        if self.follower.is_some() {
            // The members have one node ID, so the follower's status must not name that ID as the leader.
            let mut status = self.status();
            status.leader = None;
            self.step(Role::Follower, Input::Engine(engine::Event::Status(status)))?;
        }
        self.notify(engine::Event::Status(self.status()))
    }

    /// What the engine of a healthy leader reports.
    pub(super) fn status(&self) -> Status {
        Status::of_sole_voter(&self.identity, self.term)
    }

    pub(super) fn advance(&mut self, time: Duration) {
        self.clock.now = self.clock.now.plus_millis(time.as_millis() as i64);
        self.clock.elapsed += time;
    }

    pub(super) fn wake(&mut self) -> Result<(), String> {
        self.step(Role::Leader, Input::Client(Event::Wake))
    }

    pub(super) fn notify(&mut self, event: engine::Event) -> Result<(), String> {
        self.step(Role::Leader, Input::Engine(event))
    }

    pub(super) fn leader(&mut self) -> &mut Node {
        self.member.leader_node().expect("an election is one step")
    }

    fn member(&mut self, role: Role) -> Result<&mut Member, String> {
        match role {
            Role::Leader => Ok(&mut self.member),
            Role::Follower => Ok(self.follower.as_mut().ok_or("the shard has no follower")?),
        }
    }

    fn step(&mut self, role: Role, input: Input) -> Result<(), String> {
        let clock = self.clock;
        self.member(role)?.step(input, clock).map_err(text)?;
        self.poll(role)
    }

    fn poll(&mut self, role: Role) -> Result<(), String> {
        let mut done = Vec::new();
        for output in self.member(role)?.poll() {
            match output {
                Output::Respond(connection, frame) => self
                    .responses
                    .extend(frame.map(|it| (connection, Some(it.contiguous())))),
                Output::Close(connection, _) => self.responses.push((connection, None)),
                Output::Job(tag, job) => done.push(Input::Done(tag, job.run())),
                Output::Engine(engine::Input::Propose { group, .. }) => self.round = Some(group),
                // The other shards would take the follower's probes for the leader's.
                Output::Engine(engine::Input::SendToShard { .. }) if role == Role::Follower => {}
                Output::Engine(engine::Input::SendToShard {
                    address, payload, ..
                }) => {
                    self.sent.push((address.parse().map_err(text)?, payload));
                }
                Output::Engine(other) => {
                    return Err(format!("a sole voter has no use for {other:?}"));
                }
            }
        }
        done.into_iter().try_for_each(|it| self.step(role, it))
    }
}

fn start_member(
    config: &NodeConfig,
    identity: &Identity,
    replica: &Replica,
    clock: Clock,
) -> Result<Member, String> {
    let state = replica.follower_state().map_err(text)?;
    Member::new(config.clone(), identity, engine_config(0), state, clock).map_err(text)
}

impl Server for Shard {
    fn random(&mut self) -> &mut Random {
        &mut self.random
    }

    /// It commits and takes time, so it is only for the requests before the model's first step.
    fn respond(&mut self, frame: Bytes) -> Result<Bytes, String> {
        self.send(frame)?;
        // JoinGroup completes on the next tick.
        self.advance(TICK);
        self.wake()?;
        self.commit()?;
        let response = self.responses.pop().and_then(|it| it.1);
        Ok(response.ok_or("the broker does not respond")?)
    }

    fn respond_ungated(&mut self, frame: Bytes) -> Result<Bytes, String> {
        let (event, clock) = (
            Event::Request {
                connection: OBSERVER,
                request: frame.into(),
            },
            self.clock,
        );
        Ok(only_response(&run_node(self.leader(), event, clock))?.0)
    }
}
