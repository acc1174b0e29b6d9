//! A node over a data directory, without sockets or threads, with a fixed clock.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_broker::node::{Clock, ConnectionId, Event, Node, NodeConfig, Reply, Unwatched};
use fencepost_storage::replica::is_replica;
use fencepost_storage::{Background, Disk, Options, Position, Storage, Writer};

use super::client::Client;
use super::voter::SoleVoter;

/// 2026-01-01, when the sample was written. Nothing in it has expired or timed out.
pub(crate) const NOW: Timestamp = Timestamp::from_millis(1_767_225_600_000);

const CLOCK: Clock = Clock {
    now: NOW,
    elapsed: Duration::ZERO,
};
const CLIENT: ConnectionId = ConnectionId(1);

/// Where the node's writes go.
enum Backend {
    Single(Box<(Writer, Background)>),
    Replica(Box<SoleVoter>),
}

pub(crate) struct Broker {
    pub node: Node,
    backend: Backend,
    written: Position,
}

impl Broker {
    /// Recovers from the disk. `seed` determines the generated IDs.
    pub(crate) fn open(disk: Arc<dyn Disk>, options: Options, seed: u64) -> Self {
        let (backend, ends, recovered) = if is_replica(disk.as_ref()).unwrap() {
            let (voter, state) = SoleVoter::elect(disk, options).unwrap();
            (
                Backend::Replica(Box::new(voter)),
                (state.journal, state.reader),
                state.recovered,
            )
        } else {
            let (storage, recovered) = Storage::open(disk, options).unwrap();
            (
                Backend::Single(Box::new((storage.writer, storage.background))),
                (storage.journal, storage.reader),
                recovered,
            )
        };
        let node = Node::open(config(seed), CLOCK, Box::new(Unwatched), ends, recovered).unwrap();
        let mut broker = Self {
            node,
            backend,
            written: Position::default(),
        };
        let host = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let connection = CLIENT;
        broker.node.step(Event::Opened { connection, host }, CLOCK);
        broker.write();
        broker
    }

    fn write(&mut self) {
        if let Some(group) = self.node.take_group() {
            self.written = group.last();
            match &mut self.backend {
                Backend::Single(it) => _ = it.0.write(&[group]).unwrap(),
                Backend::Replica(voter) => voter.commit(group).unwrap(),
            }
        }
    }

    fn background(&mut self) -> &mut Background {
        match &mut self.backend {
            Backend::Single(it) => &mut it.1,
            Backend::Replica(voter) => voter.store.background(),
        }
    }

    /// Moves everything into segments.
    pub(crate) fn store(&mut self) {
        self.write();
        let stored = self.background().checkpoint(NOW).unwrap();
        self.node.stored(stored.below);
    }

    /// Compacts the logs that are due.
    pub(crate) fn compact(&mut self) {
        self.background().compact(NOW).unwrap();
    }
}

impl Client for Broker {
    /// The journal is written only if the response depends on it.
    fn exchange(&mut self, frame: Bytes) -> Option<Bytes> {
        let event = Event::Request {
            connection: CLIENT,
            request: frame.into(),
        };
        let mut outgoing = self.node.step(event, CLOCK);
        // Runs the node's background jobs inline.
        while outgoing.is_empty() {
            let jobs = self.node.take_jobs();
            jobs.first()?;
            for job in jobs {
                outgoing.extend(self.node.step(Event::Done(job.run()), CLOCK));
            }
        }
        let response = outgoing.pop()?;
        if response.after > self.written {
            self.write();
        }
        match response.reply {
            Reply::Frame(frame) => Some(frame),
            Reply::Nothing | Reply::Close => None,
        }
    }
}

pub(crate) fn config(seed: u64) -> NodeConfig {
    let mut config = NodeConfig::new(("localhost".into(), 9092), TransactionVersion::V2);
    config.seed = seed;
    // DescribeConfigs reports a group config only if the broker has a default for it.
    config.described = vec![("group.consumer.session.timeout.ms".into(), "45000".into())];
    config.enable_authorizer("User:ANONYMOUS");
    config.coordinator.transaction_log_partitions = 2;
    config.coordinator.offsets_partitions = 2;
    // With a fixed clock, a delay would never end.
    config.group.initial_rebalance_delay_ms = 0;
    config
}
