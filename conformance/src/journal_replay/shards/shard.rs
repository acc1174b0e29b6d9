//! A shard of one real member, whose Raft engine is played by the caller.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::cluster::{Input, Member, Output, engine_config};
use fencepost_broker::node::{Clock, ConnectionId, Event, Node, NodeConfig};
use fencepost_cluster::{self as engine, Identity, ShardId, ShardSender, Sharding, Status};
use fencepost_storage::replica::EncodedGroup;
use fencepost_storage::{Group, Random};

use crate::journal_replay::broker::{OBSERVER, START, only_response, run_node, text};
use crate::journal_replay::call::Server;
use crate::journal_replay::replica::Replica;

/// The interval of a node's periodic tasks.
pub(super) const TICK: Duration = Duration::from_millis(100);

/// Its node ID and its peer address are its number.
pub(super) struct Shard {
    member: Member,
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
        mut config: NodeConfig,
    ) -> Result<Self, String> {
        let controllers = BTreeMap::from([(0, 0.to_string())]);
        let sharding = Sharding {
            shard: number,
            shards,
            controllers,
        };
        let identity = Identity::of_sole_voter(number.into(), number.to_string(), sharding);
        let (replica, state) = Replica::with_state().map_err(text)?;
        config.seed = config.seed * u64::from(shards) + u64::from(number);
        let mut shard = Self {
            random: Random::new(config.seed),
            member: Member::new(config, &identity, engine_config(0), state, START).map_err(text)?,
            identity,
            replica,
            term: 0,
            clock: START,
            last_connection: OBSERVER,
            round: None,
            responses: Vec::new(),
            sent: Vec::new(),
        };
        shard.open(OBSERVER)?;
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
        self.last_connection.0 += 1;
        let (connection, request) = (self.last_connection, frame.into());
        self.open(connection)?;
        self.step(Input::Client(Event::Request {
            connection,
            request,
        }))?;
        Ok(connection)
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

    fn apply(&mut self, groups: impl IntoIterator<Item = Group>) -> Result<(), String> {
        let log = groups
            .into_iter()
            .flat_map(|it| EncodedGroup::split(it, usize::MAX));
        let metadata = self.replica.apply(&Vec::from_iter(log)).map_err(text)?;
        self.notify(engine::Event::Applied(metadata))
    }

    fn lead(&mut self) -> Result<(), String> {
        self.term += 1;
        self.report_status()?;
        let state = self.replica.lead(self.term as i32).map_err(text)?;
        self.notify(engine::Event::Elected(self.term, Box::new(state)))?;
        // The model lets a new leader serve at once, as the broker does if the controller is unreachable.
        self.member.stop_holding();
        self.poll()
    }

    /// The engine's periodic report, on which a leader sends its heartbeats.
    pub(super) fn report_status(&mut self) -> Result<(), String> {
        self.notify(engine::Event::Status(Status::of_sole_voter(
            &self.identity,
            self.term,
        )))
    }

    pub(super) fn advance(&mut self, time: Duration) {
        self.clock.now = self.clock.now.plus_millis(time.as_millis() as i64);
        self.clock.elapsed += time;
    }

    pub(super) fn wake(&mut self) -> Result<(), String> {
        self.step(Input::Client(Event::Wake))
    }

    pub(super) fn notify(&mut self, event: engine::Event) -> Result<(), String> {
        self.step(Input::Engine(event))
    }

    pub(super) fn leader(&mut self) -> &mut Node {
        self.member.leader_node().expect("an election is one step")
    }

    fn open(&mut self, connection: ConnectionId) -> Result<(), String> {
        let host = Ipv4Addr::LOCALHOST.into();
        self.step(Input::Client(Event::Opened { connection, host }))
    }

    fn step(&mut self, input: Input) -> Result<(), String> {
        self.member.step(input, self.clock).map_err(text)?;
        self.poll()
    }

    fn poll(&mut self) -> Result<(), String> {
        let mut done = Vec::new();
        for output in self.member.poll() {
            match output {
                Output::Respond(connection, frame) => self
                    .responses
                    .extend(frame.map(|it| (connection, Some(it.contiguous())))),
                Output::Close(connection, _) => self.responses.push((connection, None)),
                Output::Job(tag, job) => done.push(Input::Done(tag, job.run())),
                Output::Engine(engine::Input::Propose { group, .. }) => self.round = Some(group),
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
        done.into_iter().try_for_each(|it| self.step(it))
    }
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
