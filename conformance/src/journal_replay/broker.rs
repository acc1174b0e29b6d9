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
use fencepost_storage::{Group, Options, SimDisk, Storage, Writer};
use kafka_protocol::protocol::Request;

pub(super) const START: Clock = Clock {
    now: Timestamp::from_millis(1_800_000_000_000),
    elapsed: Duration::ZERO,
};

struct Proposed(Option<Group>);

impl Journal for Proposed {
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
    writer: Writer,
    gate: CommitGate<Proposed, ConnectionId, ()>,
}

impl Broker {
    pub fn start(
        disk: &SimDisk,
        options: Options,
        config: NodeConfig,
        clock: Clock,
    ) -> Result<Self, String> {
        let (storage, recovered) = Storage::open(Arc::new(disk.clone()), options).map_err(text)?;
        let ends = (storage.journal, storage.reader);
        let node = Node::open(config, clock, Box::new(Unwatched), ends, recovered).map_err(text)?;
        Ok(Self {
            gate: CommitGate::new(Proposed(None), node.recovered()),
            node,
            clock,
            connection: ConnectionId(0),
            released: BTreeSet::new(),
            writer: storage.writer,
        })
    }

    /// Returns the node's response, whether or not the gate releases it.
    pub fn call<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response, String> {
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
        self.released
            .extend(self.gate.submit(connection, *after, ()).map(|it| it.0));
        decode::<R>(version, frame.slice(size_of::<i32>()..)).map_err(text)
    }

    pub fn pass(&mut self, time: Duration) -> Vec<Outgoing> {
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

    /// Writes a group and reports it to the gate.
    pub fn commit(&mut self, group: Group) -> Result<(), String> {
        self.gate.propose(|| Some(group));
        let written = self
            .writer
            .write(self.gate.journal().0.take().as_slice())
            .map_err(text)?;
        self.released
            .extend(self.gate.commit(written).into_iter().map(|it| it.0));
        Ok(())
    }
}

pub(super) fn text(error: impl ToString) -> String {
    error.to_string()
}
