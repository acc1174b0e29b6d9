//! A node with storage, whose jobs and journal writes complete at once.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_broker::node::{Clock, ConnectionId, Event, Node, NodeConfig, Reply, Unwatched};
use fencepost_broker::protocol::client::{Encoder, decode};
use fencepost_storage::{Background, Options, SimDisk, Storage, Writer};
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::Request;
use uuid::Uuid;

use crate::event_queue::BEGIN;
use crate::requests::{self, first_error};

pub(super) const CLIENT_ID: &str = "component";
/// The resolution of the node's timers.
pub(super) const TICK_MS: i64 = 100;

pub(super) struct Fixture {
    pub node: Node,
    /// Changes apply at the next restart.
    pub config: NodeConfig,
    pub clock: Clock,
    pub journal_writes: usize,
    /// Whether jobs stay queued in the node.
    pub holds_jobs: bool,
    disk: SimDisk,
    writer: Writer,
    background: Background,
    responses: BTreeMap<ConnectionId, Reply>,
    connections: u64,
}

impl Fixture {
    pub(super) fn new(configure: impl FnOnce(&mut NodeConfig)) -> Self {
        let mut config = NodeConfig::new(("broker".to_owned(), 9092), TransactionVersion::V2);
        config.coordinator.transaction_log_partitions = 1;
        config.coordinator.offsets_partitions = 1;
        config.group.initial_rebalance_delay_ms = 0;
        config.group.min_session_timeout_ms = 100;
        config.consumer_groups.assignment_interval_ms = 0;
        configure(&mut config);
        Self::open(
            config,
            SimDisk::new(0),
            Clock {
                now: BEGIN,
                elapsed: Duration::ZERO,
            },
        )
    }

    fn open(mut config: NodeConfig, disk: SimDisk, clock: Clock) -> Self {
        config.seed += 1;
        let options = Options {
            journal_file_bytes: 64 << 10,
            segment_bytes: 2000,
            ..Options::default()
        };
        let (storage, recovered) =
            Storage::open(Arc::new(disk.clone()), options).expect("storage opens");
        let parts = (storage.journal, storage.reader);
        let node = Node::open(config.clone(), clock, Box::new(Unwatched), parts, recovered);
        let mut fixture = Self {
            node: node.expect("the node starts"),
            config,
            clock,
            journal_writes: 0,
            holds_jobs: false,
            disk,
            writer: storage.writer,
            background: storage.background,
            responses: BTreeMap::new(),
            connections: 0,
        };
        fixture.step(Event::Wake);
        fixture
    }

    pub(super) fn restart(&mut self) {
        self.disk.kill();
        *self = Self::open(self.config.clone(), self.disk.clone(), self.clock);
    }

    pub(super) fn checkpoint(&mut self) {
        let stored = self.background.checkpoint(self.clock.now);
        self.node.stored(stored.expect("the disk is healthy").below);
    }

    pub(super) fn step(&mut self, event: Event) {
        for it in self.node.step(event, self.clock) {
            self.responses.insert(it.connection, it.reply);
        }
        if let Some(group) = self.node.take_group() {
            self.writer.write(&[group]).expect("the disk is healthy");
            self.journal_writes += 1;
        }
        if !self.holds_jobs {
            for job in self.node.take_jobs() {
                self.step(Event::Done(job.run()));
            }
        }
    }

    pub(super) fn elapsed_ms(&self) -> i64 {
        self.clock.elapsed.as_millis() as i64
    }

    /// Advances both clocks in one step. The node takes a second or more for a pause.
    pub(super) fn skip(&mut self, millis: i64) {
        self.clock.now = self.clock.now.plus_millis(millis);
        self.clock.elapsed += Duration::from_millis(millis as u64);
        self.step(Event::Wake);
    }

    pub(super) fn run_for(&mut self, millis: i64) {
        (0..millis / TICK_MS).for_each(|_| self.skip(TICK_MS));
    }

    /// Steps the wall clock alone.
    pub(super) fn jump(&mut self, millis: i64) {
        self.clock.now = self.clock.now.plus_millis(millis);
        self.step(Event::Wake);
    }

    /// Uses a new connection, so that no request waits behind another.
    pub(super) fn send<R: Request>(&mut self, version: i16, request: &R) -> ConnectionId {
        self.connections += 1;
        let (connection, host) = (ConnectionId(self.connections), Ipv4Addr::LOCALHOST.into());
        let request = Encoder(CLIENT_ID)
            .encode(version, request)
            .expect("a valid request")
            .into();
        self.step(Event::Opened { connection, host });
        self.step(Event::Request {
            connection,
            request,
        });
        connection
    }

    /// `None` while the request is pending.
    #[track_caller]
    pub(super) fn receive<R: Request>(
        &mut self,
        version: i16,
        connection: ConnectionId,
    ) -> Option<R::Response> {
        let Reply::Frame(frame) = self.responses.remove(&connection)? else {
            panic!(
                "version {version} of API {} ends without a response",
                R::KEY
            );
        };
        Some(decode::<R>(version, frame.slice(4..)).expect("a valid response"))
    }

    #[track_caller]
    pub(super) fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        let connection = self.send(version, request);
        self.receive::<R>(version, connection)
            .expect("an immediate response")
    }

    #[track_caller]
    pub(super) fn expect<R: Request<Response: Debug>>(
        &mut self,
        version: i16,
        request: &R,
        error: Option<ResponseError>,
    ) -> R::Response {
        let response = self.call(version, request);
        assert_eq!(first_error(&response), error, "v{version} {response:?}");
        response
    }

    #[track_caller]
    pub(super) fn succeed<R: Request<Response: Debug>>(
        &mut self,
        version: i16,
        request: &R,
    ) -> R::Response {
        self.expect(version, request, None)
    }

    pub(super) fn closes_connection<R: Request>(&mut self, version: i16, request: &R) -> bool {
        let connection = self.send(version, request);
        self.responses.remove(&connection) == Some(Reply::Close)
    }

    #[track_caller]
    pub(super) fn create_topic(&mut self, topic: &str, partitions: i32) -> Uuid {
        self.succeed(7, &requests::create_topic(topic, partitions))
            .topics[0]
            .topic_id
    }
}
