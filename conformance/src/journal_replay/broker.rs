//! One broker process whose journal entries are committed only when the caller says so.

use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::Timestamp;
use fencepost_broker::node::{
    Clock, ConnectionId, Event, Node, NodeConfig, Outgoing, Reply, Unwatched,
};
use fencepost_storage::replica::LeaderState;
use fencepost_storage::{
    Background, Entry, Group, Metadata, MetadataImage, Options, Position, Random, SimDisk, Storage,
};
use uuid::Uuid;

use super::call::Server;
use super::log::Log;

pub(super) const START: Clock = Clock {
    now: Timestamp::from_millis(1_800_000_000_000),
    elapsed: Duration::ZERO,
};

/// The broker writes markers in the order of topic names, and the model writes that of `__consumer_offsets` last.
pub(super) const DATA_TOPIC: &str = "Data";

/// The connection whose responses bypass the commit gate.
pub(super) const OBSERVER: ConnectionId = ConnectionId(0);

/// What a journal entry is, in the terms of the model's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A batch or marker of this data partition.
    Data(i32),
    /// Transactional offsets, or their marker.
    Offsets,
    Membership,
    Transaction,
    /// Topics and producer ID blocks, which the broker records at other times than the model.
    Metadata,
}

pub(super) struct Broker {
    pub node: Node,
    pub clock: Clock,
    /// The connection of the last request. Each request has its own, because the model's network is unordered.
    pub connection: ConnectionId,
    pub log: Log,
    /// The entries that the caller has yet to match with the model's records.
    pub appended: Vec<(Position, Kind)>,
    topics: BTreeMap<Uuid, String>,
    random: Random,
}

impl Broker {
    /// A single node, and the part of its storage that takes checkpoints.
    pub(super) fn start(
        disk: &SimDisk,
        options: Options,
        config: NodeConfig,
        clock: Clock,
    ) -> Result<(Self, Background), String> {
        let (storage, recovered) = Storage::open(Arc::new(disk.clone()), options).map_err(text)?;
        let (topics, seed) = (names(&recovered.metadata), config.seed);
        let ends = (storage.journal, storage.reader);
        let node = Node::open(config, clock, Box::new(Unwatched), ends, recovered).map_err(text)?;
        let log = Log::local(storage.writer, disk.clone(), node.recovered());
        Ok((
            Self::new(node, clock, log, topics, seed),
            storage.background,
        ))
    }

    /// The leader of a new term.
    pub(super) fn lead(
        state: LeaderState,
        config: NodeConfig,
        clock: Clock,
    ) -> Result<Self, String> {
        let (topics, seed) = (names(&state.recovered.metadata), config.seed);
        let ends = (state.journal, state.reader);
        let node =
            Node::open(config, clock, Box::new(Unwatched), ends, state.recovered).map_err(text)?;
        let log = Log::replicated(node.recovered());
        Ok(Self::new(node, clock, log, topics, seed))
    }

    fn new(node: Node, clock: Clock, log: Log, topics: BTreeMap<Uuid, String>, seed: u64) -> Self {
        let mut broker = Self {
            node,
            clock,
            connection: OBSERVER,
            log,
            appended: Vec::new(),
            topics,
            random: Random::new(seed),
        };
        broker.open(OBSERVER);
        // Transactions load before groups, so the first tick retries the markers for `__consumer_offsets`.
        broker.pass(Duration::from_millis(100));
        broker
    }

    /// Advances the clock, and runs the timers that are due.
    pub(super) fn pass(&mut self, time: Duration) {
        self.wake_after(time);
        self.collect(None);
    }

    /// Whether the gate still holds the response on this connection.
    pub(super) fn holds(&self, connection: ConnectionId) -> bool {
        !self.log.released.contains(&connection)
    }

    fn open(&mut self, connection: ConnectionId) {
        let host = Ipv4Addr::LOCALHOST.into();
        self.step(Event::Opened { connection, host });
    }

    fn exchange(
        &mut self,
        connection: ConnectionId,
        frame: Bytes,
    ) -> Result<(Bytes, Position), String> {
        let request = frame.into();
        let mut outgoing = self.step(Event::Request {
            connection,
            request,
        });
        if outgoing.is_empty() {
            // JoinGroup completes on the next tick.
            outgoing = self.wake_after(Duration::from_millis(200));
        }
        only_response(&outgoing)
    }

    fn advance(&mut self, time: Duration) {
        self.clock.now = self.clock.now.plus_millis(time.as_millis() as i64);
        self.clock.elapsed += time;
    }

    fn wake_after(&mut self, time: Duration) -> Vec<Outgoing> {
        self.advance(time);
        self.step(Event::Wake)
    }

    fn step(&mut self, event: Event) -> Vec<Outgoing> {
        run_node(&mut self.node, event, self.clock)
    }

    /// Passes the node's new entries and a response to the log.
    fn collect(&mut self, response: Option<(ConnectionId, Position)>) {
        let entries = Vec::from_iter(self.node.take_group().into_iter().flat_map(Group::split));
        for group in &entries {
            let kind = self.classify(&group.entries()[0]);
            self.appended.push((group.last(), kind));
        }
        self.log.push(entries, response);
    }

    fn classify(&mut self, entry: &Entry) -> Kind {
        match entry {
            Entry::Metadata(Metadata::TopicCreated { id, name, .. }) => {
                self.topics.insert(*id, name.clone());
                Kind::Metadata
            }
            Entry::Metadata(_) => Kind::Metadata,
            Entry::Batch { at, batch } => match self.topics.get(&at.topic).map(String::as_str) {
                Some(DATA_TOPIC) => Kind::Data(at.partition),
                Some("__transaction_state") => Kind::Transaction,
                Some("__consumer_offsets") if batch.producer().is_some() => Kind::Offsets,
                Some("__consumer_offsets") => Kind::Membership,
                Some(_) | None => Kind::Metadata,
            },
        }
    }
}

impl Server for Broker {
    fn random(&mut self) -> &mut Random {
        &mut self.random
    }

    /// Returns the node's response, whether or not the gate releases it.
    fn respond(&mut self, frame: Bytes) -> Result<Bytes, String> {
        self.advance(Duration::from_millis(2));
        self.connection.0 += 1;
        self.open(self.connection);
        let (response, after) = self.exchange(self.connection, frame)?;
        self.collect(Some((self.connection, after)));
        Ok(response)
    }

    fn respond_ungated(&mut self, frame: Bytes) -> Result<Bytes, String> {
        Ok(self.exchange(OBSERVER, frame)?.0)
    }
}

/// Handles an event, and the jobs that it starts.
pub(super) fn run_node(node: &mut Node, event: Event, clock: Clock) -> Vec<Outgoing> {
    let (mut events, mut outgoing) = (VecDeque::from([event]), Vec::new());
    while let Some(event) = events.pop_front() {
        outgoing.extend(node.step(event, clock));
        let jobs = node.take_jobs().into_iter();
        events.extend(jobs.map(|job| Event::Done(job.run())));
    }
    outgoing
}

/// The frame, and the position that it depends on.
pub(super) fn only_response(outgoing: &[Outgoing]) -> Result<(Bytes, Position), String> {
    match outgoing {
        [
            Outgoing {
                reply: Reply::Frame(frame),
                after,
                ..
            },
        ] => Ok((frame.clone(), *after)),
        _ => Err(format!("expected one response, got {outgoing:?}")),
    }
}

fn names(metadata: &MetadataImage) -> BTreeMap<Uuid, String> {
    let topics = metadata.topics.iter();
    topics.map(|(id, it)| (*id, it.name.clone())).collect()
}

pub(super) fn text(error: impl ToString) -> String {
    error.to_string()
}
