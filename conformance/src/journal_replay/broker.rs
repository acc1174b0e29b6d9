//! One broker process whose journal writes happen only when the caller says so.

use std::collections::{BTreeSet, VecDeque};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use fencepost::types::Timestamp;
use fencepost_broker::commit::{CommitGate, Journal};
use fencepost_broker::node::{
    Clock, ConnectionId, Event, Node, NodeConfig, Outgoing, Reply, Unwatched,
};
use fencepost_broker::protocol::client::{Encoder, decode};
use fencepost_storage::replica::LeaderState;
use fencepost_storage::{Group, Options, Position, SimDisk, Storage, Writer};
use kafka_protocol::protocol::Request;

pub(super) const START: Clock = Clock {
    now: Timestamp::from_millis(1_800_000_000_000),
    elapsed: Duration::ZERO,
};

struct Proposed<const IS_REPLICATED: bool>(Option<Group>);

type Gate<const IS_REPLICATED: bool> = CommitGate<Proposed<IS_REPLICATED>, ConnectionId, ()>;

enum Log {
    Local(Gate<false>, Box<Writer>),
    /// With the committed position, and the groups committed in this term.
    Replicated(Gate<true>, Position, Vec<Group>),
}

impl<const IS_REPLICATED: bool> Journal for Proposed<IS_REPLICATED> {
    const IS_REPLICATED: bool = IS_REPLICATED;

    fn propose(&mut self, group: Group) {
        self.0 = Some(group);
    }
}

pub(super) struct Broker {
    pub node: Node,
    pub clock: Clock,
    /// The connection of the last request. Each request has its own, because the model's network is unordered.
    pub connection: ConnectionId,
    /// The connections whose response has passed the commit gate.
    pub released: BTreeSet<ConnectionId>,
    log: Log,
}

impl Broker {
    pub(super) fn start(
        disk: &SimDisk,
        options: Options,
        config: NodeConfig,
        clock: Clock,
    ) -> Result<Self, String> {
        let (storage, recovered) = Storage::open(Arc::new(disk.clone()), options).map_err(text)?;
        let ends = (storage.journal, storage.reader);
        let node = Node::open(config, clock, Box::new(Unwatched), ends, recovered).map_err(text)?;
        let gate = CommitGate::new(Proposed(None), node.recovered());
        Ok(Self::new(
            node,
            clock,
            Log::Local(gate, Box::new(storage.writer)),
        ))
    }

    /// The leader of a new term.
    pub(super) fn lead(
        state: LeaderState,
        config: NodeConfig,
        clock: Clock,
    ) -> Result<Self, String> {
        let ends = (state.journal, state.reader);
        let node =
            Node::open(config, clock, Box::new(Unwatched), ends, state.recovered).map_err(text)?;
        let committed = node.recovered();
        let gate = CommitGate::new(Proposed(None), committed);
        Ok(Self::new(
            node,
            clock,
            Log::Replicated(gate, committed, Vec::new()),
        ))
    }

    fn new(node: Node, clock: Clock, log: Log) -> Self {
        Self {
            node,
            clock,
            connection: ConnectionId(0),
            released: BTreeSet::new(),
            log,
        }
    }

    /// Returns the node's response, whether or not the gate releases it.
    pub(super) fn call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, String> {
        let frame = Encoder("").encode(version, request).map_err(text)?;
        self.connection.0 += 1;
        let (connection, host, request) =
            (self.connection, Ipv4Addr::LOCALHOST.into(), frame.into());
        self.step(Event::Opened { connection, host });
        let mut outgoing = self.step(Event::Request {
            connection,
            request,
        });
        if outgoing.is_empty() {
            // JoinGroup completes on the next tick.
            outgoing = self.pass(Duration::from_millis(200));
        }
        let [
            Outgoing {
                reply: Reply::Frame(frame),
                after,
                ..
            },
        ] = &outgoing[..]
        else {
            return Err(format!(
                "expected one response to API key {}, got {outgoing:?}",
                R::KEY
            ));
        };
        let released = match &mut self.log {
            Log::Local(gate, _) => gate.submit(connection, *after, ()),
            Log::Replicated(gate, ..) => gate.submit(connection, *after, ()),
        };
        self.released.extend(released.map(|it| it.0));
        decode::<R>(version, frame.slice(size_of::<i32>()..)).map_err(text)
    }

    pub(super) fn pass(&mut self, time: Duration) -> Vec<Outgoing> {
        self.clock.now = self.clock.now.plus_millis(time.as_millis() as i64);
        self.clock.elapsed += time;
        self.step(Event::Wake)
    }

    fn step(&mut self, event: Event) -> Vec<Outgoing> {
        let (mut events, mut outgoing) = (VecDeque::from([event]), Vec::new());
        while let Some(event) = events.pop_front() {
            outgoing.extend(self.node.step(event, self.clock));
            events.extend(
                self.node
                    .take_jobs()
                    .into_iter()
                    .map(|job| Event::Done(job.run())),
            );
        }
        outgoing
    }

    /// Commits a group and reports it to the gate. A quorum round may have none.
    pub(super) fn commit(&mut self, group: impl Into<Option<Group>>) -> Result<(), String> {
        let released = match &mut self.log {
            Log::Local(gate, writer) => {
                gate.propose(|| group.into());
                let written = writer.write(gate.journal().0.take().as_slice());
                gate.commit(written.map_err(text)?)
            }
            Log::Replicated(gate, committed, groups) => {
                gate.propose(|| group.into());
                groups.extend(gate.journal().0.take().inspect(|it| *committed = it.last()));
                gate.commit(*committed)
            }
        };
        self.released.extend(released.into_iter().map(|it| it.0));
        Ok(())
    }

    /// The groups that other replicas have not received yet.
    pub(super) fn take_committed(&mut self) -> Vec<Group> {
        match &mut self.log {
            Log::Local(..) => Vec::new(),
            Log::Replicated(_, _, groups) => std::mem::take(groups),
        }
    }
}

pub(super) fn text(error: impl ToString) -> String {
    error.to_string()
}
