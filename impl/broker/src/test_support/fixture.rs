//! A node under an exact clock, whose jobs and journal writes complete at once.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::TransactionVersion;
use fencepost_storage::{Background, Group, Options, Position, SimDisk, Storage, Writer};
use kafka_protocol::protocol::Request;

use super::client::{Client, frame};
use super::requests::BEGIN;
use crate::node::{
    self, Clock, ConnectionId, Event, FaultCommand, Node, NodeConfig, Outgoing, Reply, Unwatched,
};
use crate::protocol::client::decode;
use crate::security::session::Session;

/// The resolution of the node's timers.
pub const TICK_MS: i64 = 100;
const LENGTH_PREFIX: usize = 4;
const HEALTHY: &str = "the disk is healthy";
const START: Clock = Clock {
    now: BEGIN,
    elapsed: Duration::ZERO,
};

/// A request from a client that has authenticated as this principal.
pub fn request_as(principal: &str, frame: Bytes) -> node::Request {
    let mut session = Session::anonymous();
    Arc::make_mut(&mut session).principal = principal.to_owned();
    node::Request::new(frame, session)
}

/// Where a node's journal goes.
pub trait Store {
    fn write(&mut self, group: Group);
    fn background(&mut self) -> &mut Background;
}

impl Store for (Writer, Background) {
    fn write(&mut self, group: Group) {
        self.0.write(&[group]).expect(HEALTHY);
    }

    fn background(&mut self) -> &mut Background {
        &mut self.1
    }
}

pub struct Fixture {
    pub node: Node,
    /// A restart opens this disk with this configuration and these options.
    pub disk: SimDisk,
    pub config: NodeConfig,
    pub options: Options,
    pub clock: Clock,
    pub journal_writes: usize,
    /// Whether jobs stay queued in the node.
    pub holds_jobs: bool,
    /// Whether the journal is written only when a response waits for it, so that a restart loses whatever the node has not protected.
    pub defers_writes: bool,
    store: Option<Box<dyn Store>>,
    written: Position,
    session: Arc<Session>,
    responses: BTreeMap<ConnectionId, Outgoing>,
    connections: u64,
}

/// One partition for each coordinator, and no delays before a group's assignment.
fn config(configure: impl FnOnce(&mut NodeConfig)) -> NodeConfig {
    let mut config = NodeConfig::new(("broker".to_owned(), 9092), TransactionVersion::V2);
    config.coordinator.transaction_log_partitions = 1;
    config.coordinator.offsets_partitions = 1;
    config.group.initial_rebalance_delay_ms = 0;
    config.group.min_session_timeout_ms = 100;
    config.consumer_groups.assignment_interval_ms = 0;
    configure(&mut config);
    config
}

impl Fixture {
    /// On a simulated disk, with small files.
    pub fn new(configure: impl FnOnce(&mut NodeConfig)) -> Self {
        let options = Options {
            journal_file_bytes: 64 << 10,
            segment_bytes: 2000,
            ..Options::default()
        };
        Self::on(SimDisk::new(0), options, configure)
    }

    pub fn on(disk: SimDisk, options: Options, configure: impl FnOnce(&mut NodeConfig)) -> Self {
        Self::open(disk, options, config(configure), START).expect("the node starts")
    }

    /// Without storage, as `TestBroker` runs it.
    pub fn in_memory(configure: impl FnOnce(&mut NodeConfig)) -> Self {
        let config = config(configure);
        let node = Node::new(config.clone(), START, Box::new(Unwatched));
        Self::around(node, config, START, None)
    }

    /// Takes a node that the caller has opened.
    pub fn around(
        node: Node,
        config: NodeConfig,
        clock: Clock,
        store: Option<Box<dyn Store>>,
    ) -> Self {
        Self {
            node,
            disk: SimDisk::new(0),
            config,
            options: Options::default(),
            clock,
            journal_writes: 0,
            holds_jobs: false,
            defers_writes: false,
            store,
            written: Position::default(),
            session: Session::anonymous(),
            responses: BTreeMap::new(),
            connections: 0,
        }
    }

    fn open(
        disk: SimDisk,
        options: Options,
        mut config: NodeConfig,
        clock: Clock,
    ) -> Result<Self, Box<dyn Error>> {
        // A restarted node must not repeat its topic and member IDs.
        config.seed += 1;
        let (storage, recovered) = Storage::open_with_defaults(
            Arc::new(disk.clone()),
            options,
            config.topic_defaults.clone(),
        )?;
        let parts = (storage.journal, storage.reader);
        let node = Node::open(config.clone(), clock, Box::new(Unwatched), parts, recovered)?;
        let store = Box::new((storage.writer, storage.background));
        let mut fixture = Self {
            disk,
            options,
            ..Self::around(node, config, clock, Some(store))
        };
        fixture.step(Event::Wake);
        Ok(fixture)
    }

    /// Kills the node and starts it again.
    pub fn try_restart(&mut self) -> Result<(), Box<dyn Error>> {
        self.disk.kill();
        let restarted = Self::open(
            self.disk.clone(),
            self.options,
            self.config.clone(),
            self.clock,
        )?;
        *self = Self {
            session: self.session.clone(),
            ..restarted
        };
        Ok(())
    }

    #[track_caller]
    pub fn restart(&mut self) {
        self.try_restart().expect("the node starts");
    }

    /// Sends all later requests as this principal.
    pub fn login(&mut self, principal: &str) -> &mut Self {
        Arc::make_mut(&mut self.session).principal = principal.to_owned();
        self
    }

    pub fn background(&mut self) -> &mut Background {
        let store = self.store.as_mut().expect("the node has storage");
        store.background()
    }

    /// Writes what the node has appended to its journal.
    pub fn write(&mut self) {
        if let Some(store) = &mut self.store
            && let Some(group) = self.node.take_group()
        {
            self.written = group.last();
            store.write(group);
            self.journal_writes += 1;
        }
    }

    /// Moves everything into segments.
    pub fn checkpoint(&mut self) {
        self.write();
        let now = self.clock.now;
        let stored = self.background().checkpoint(now).expect(HEALTHY);
        self.node.stored(stored.below);
    }

    pub fn step(&mut self, event: Event) {
        let outgoing = self.node.step(event, self.clock);
        self.complete(outgoing);
    }

    pub fn operate(&mut self, command: FaultCommand) {
        let outgoing = self.node.operate(command, self.clock);
        self.complete(outgoing);
    }

    fn complete(&mut self, outgoing: Vec<Outgoing>) {
        if !self.defers_writes
            || outgoing
                .iter()
                .any(|response| response.after > self.written)
        {
            self.write();
        }
        for response in outgoing {
            self.responses.insert(response.connection, response);
        }
        if !self.holds_jobs {
            self.run_jobs();
        }
    }

    /// Runs the jobs that are queued now, and returns their number.
    pub fn run_jobs(&mut self) -> usize {
        let jobs = self.node.take_jobs();
        let count = jobs.len();
        for job in jobs {
            self.step(Event::Done(job.run()));
        }
        count
    }

    pub fn elapsed_ms(&self) -> i64 {
        self.clock.elapsed.as_millis() as i64
    }

    /// Advances both clocks in one step. The node takes a second or more for a pause.
    pub fn skip(&mut self, millis: i64) {
        self.clock.elapsed += Duration::from_millis(millis as u64);
        self.jump(millis);
    }

    pub fn run_for(&mut self, millis: i64) {
        (0..millis / TICK_MS).for_each(|_| self.skip(TICK_MS));
    }

    /// Steps the wall clock alone.
    pub fn jump(&mut self, millis: i64) {
        self.clock.now = self.clock.now.plus_millis(millis);
        self.step(Event::Wake);
    }

    pub fn connect(&mut self) -> ConnectionId {
        self.connections += 1;
        let connection = ConnectionId(self.connections);
        let host = Ipv4Addr::LOCALHOST.into();
        self.step(Event::Opened { connection, host });
        connection
    }

    /// Takes a response, and leaves its connection open.
    pub fn take_reply(&mut self, connection: ConnectionId) -> Option<Reply> {
        Some(self.responses.remove(&connection)?.reply)
    }

    /// Uses a new connection, so that no request waits behind another.
    pub fn submit(&mut self, request: node::Request) -> ConnectionId {
        let connection = self.connect();
        self.step(Event::Request {
            connection,
            request,
        });
        connection
    }

    pub fn send_frame(&mut self, frame: Bytes) -> ConnectionId {
        self.submit(node::Request::new(frame, self.session.clone()))
    }

    pub fn send<R: Request>(&mut self, version: i16, request: &R) -> ConnectionId {
        self.send_frame(frame(version, request))
    }

    /// `None` while the request is pending.
    #[track_caller]
    pub fn receive<R: Request>(
        &mut self,
        version: i16,
        connection: ConnectionId,
    ) -> Option<R::Response> {
        let Reply::Frame(frame) = self.responses.remove(&connection)?.reply else {
            panic!(
                "version {version} of API {} ends without a response",
                R::KEY
            );
        };
        Some(decode::<R>(version, frame.slice(LENGTH_PREFIX..)).expect("a valid response"))
    }

    /// Returns the connection's response, if it has one.
    pub fn close(&mut self, connection: ConnectionId) -> Option<Outgoing> {
        self.step(Event::Closed { connection });
        self.responses.remove(&connection)
    }

    /// Sends a request, and abandons it if it gets no response at once.
    pub fn serve(&mut self, frame: Bytes) -> Option<Reply> {
        let connection = self.send_frame(frame);
        self.close(connection).map(|response| response.reply)
    }

    pub fn closes_connection<R: Request>(&mut self, version: i16, request: &R) -> bool {
        self.serve(frame(version, request)) == Some(Reply::Close)
    }
}

impl Client for Fixture {
    fn exchange(&mut self, frame: Bytes) -> Option<Bytes> {
        match self.serve(frame)? {
            Reply::Frame(frame) => Some(frame.slice(LENGTH_PREFIX..)),
            Reply::Nothing | Reply::Close => None,
        }
    }
}
