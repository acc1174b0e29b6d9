//! Simulated clients. Each is a future that waits for responses and timers, and is polled from the event queue.

mod connection;
mod consumer;
mod group;
mod membership;
mod processor;
mod producer;
mod reader;
pub(crate) mod records;
mod routing;
pub(crate) mod scratch;
mod session;
mod setup;
pub(crate) mod survey;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_broker::node::{self, Clock, ConnectionId, Node, Reply};
use fencepost_storage::Random;

use crate::event_queue::{BEGIN, EventQueue, ScheduledEvent, TaskId};
use crate::history::{Event, Kind, Value, What};
use crate::leaders::Leaders;
use crate::monitor::Monitor;
use crate::network::Network;
use crate::swarm::Swarm;
use crate::topology::Topology;
pub(crate) use connection::Connection;
pub(crate) use membership::Membership;
pub(crate) use processor::process;
pub(crate) use producer::produce;
pub(crate) use reader::{beginning, follow, watch};
pub(crate) use session::TRANSACTION_TIMEOUT;
pub(crate) use setup::{create_topics, look_back};

/// State shared by the clients and the broker.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) queue: EventQueue,
    pub(crate) network: Network,
    pub(crate) history: Vec<Event>,
    /// `None` for a single broker.
    pub(crate) leaders: Option<Leaders>,
    pub(crate) topology: Topology,
    pub(crate) monitor: Monitor,
    pub(crate) swarm: Swarm,
    /// What the broker advertises, by API key.
    api_versions: BTreeMap<i16, RangeInclusive<i16>>,
    /// How many requests had neither a response nor a disconnect within the full request timeout.
    pub(crate) abandoned_requests: u64,
    processes: u32,
    values: Value,
    /// The number of clients still running.
    pub(crate) busy: usize,
    /// The time after which clients start no new work.
    pub(crate) until: Duration,
}

impl Shared {
    pub(crate) fn new(network: Network, swarm: &Swarm) -> Self {
        Self {
            queue: EventQueue::default(),
            network,
            history: Vec::new(),
            leaders: None,
            topology: Topology::SINGLE,
            monitor: Monitor::new(swarm),
            swarm: swarm.clone(),
            api_versions: BTreeMap::new(),
            abandoned_requests: 0,
            processes: 0,
            values: 0,
            busy: 0,
            until: Duration::MAX,
        }
    }

    pub(crate) fn form_cluster(&mut self, topology: Topology) {
        self.leaders = Some(Leaders::new(topology));
        self.monitor
            .assume(|it| (it.is_cluster, it.has_stale_nodes, it.is_fast) = (true, true, false));
        self.monitor
            .assume(|it| it.is_sharded = topology.is_sharded());
    }

    /// Returns what a connection's event brings to the process that runs at its address, given by its number and its node.
    pub(crate) fn arrive(
        &mut self,
        what: ScheduledEvent,
        process: Option<(u64, &Node)>,
        clock: Clock,
    ) -> Option<node::Event> {
        match (what, process) {
            (ScheduledEvent::Opened(connection), None) => {
                self.queue
                    .after(Duration::ZERO, ScheduledEvent::ClosedByBroker(connection));
                None
            }
            (ScheduledEvent::Opened(connection), Some((process, _))) => {
                self.network.accept(connection, process);
                let host = Ipv4Addr::LOCALHOST.into();
                Some(node::Event::Opened { connection, host })
            }
            (ScheduledEvent::Request(connection, frame), Some((process, node)))
                if self.network.reaches(connection, process) =>
            {
                self.deliver(connection, &frame);
                let request = self.swarm.threads.receive(frame, node, clock);
                Some(node::Event::Request {
                    connection,
                    request,
                })
            }
            (ScheduledEvent::ClosedByClient(connection), _) => {
                self.network.stop_reading(connection);
                self.network
                    .is_of(connection, process?.0)
                    .then_some(node::Event::Closed { connection })
            }
            _ => None,
        }
    }

    fn deliver(&mut self, connection: ConnectionId, frame: &Bytes) {
        // Before a migration, the single broker accepts every connection.
        let node = self
            .leaders
            .as_ref()
            .map_or(1, |_| self.network.node_of(connection));
        let shard = self.topology.shard_of(node);
        self.monitor
            .request(shard, connection, frame.clone(), self.queue.millis());
    }

    /// A broker process sends a reply.
    pub(crate) fn reply(&mut self, connection: ConnectionId, reply: Reply) {
        self.monitor.reply(connection, &reply, self.queue.millis());
        self.network.send_back(connection, reply, &mut self.queue);
    }

    /// Appends an event to the history.
    pub(crate) fn record(&mut self, process: Option<u32>, kind: Kind, what: What) {
        self.history.push(Event {
            time: self.queue.now(),
            process,
            kind,
            what,
        });
    }
}

/// What determines the node that a request goes to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Target {
    Any,
    Node(i32),
    Partition(String, i32),
    Group(String),
    Transaction(String),
}

/// A client's handle to the simulation. Each has its own random stream, so removing another client does not change its choices.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    shared: Rc<RefCell<Shared>>,
    task: TaskId,
    /// The client number.
    number: u64,
    random: Rc<RefCell<Random>>,
    /// The leader in its latest metadata, and the one before.
    leaders: Rc<Cell<[i32; 2]>>,
    /// With shards, the leaders and coordinators that it has looked up.
    routes: Rc<RefCell<BTreeMap<Target, i32>>>,
    /// The cluster's transaction version.
    pub(crate) version: TransactionVersion,
}

impl Context {
    pub(crate) fn new(
        shared: Rc<RefCell<Shared>>,
        (task, number): (TaskId, u64),
        random: Random,
        version: TransactionVersion,
    ) -> Self {
        Self {
            shared,
            task,
            number,
            random: Rc::new(RefCell::new(random)),
            leaders: Rc::new(Cell::new([1; 2])),
            routes: Rc::default(),
            version,
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.shared.borrow().queue.now()
    }

    fn topology(&self) -> Topology {
        self.shared.borrow().topology
    }

    fn any_node(&self) -> i32 {
        1 + self.below(self.topology().size() as u64) as i32
    }

    /// Whether clients may still start new work.
    pub(crate) fn goes_on(&self) -> bool {
        let shared = self.shared.borrow();
        shared.queue.now() < shared.until
    }

    /// The client's wall-clock time.
    pub(crate) fn time_of_day(&self) -> Timestamp {
        BEGIN.plus_millis(i64::try_from(self.now().as_millis()).unwrap_or(i64::MAX))
    }

    pub(crate) fn below(&self, bound: u64) -> u64 {
        self.random.borrow_mut().below(bound)
    }

    /// `usual`, or in some runs any of `alike`.
    fn api_version(&self, usual: i16, alike: RangeInclusive<i16>) -> i16 {
        match self.shared.borrow().swarm.varies_versions {
            true => alike.start() + self.below(alike.len() as u64) as i16,
            false => usual,
        }
    }

    /// Allocates a new process number for the history.
    pub(crate) fn new_process(&self) -> u32 {
        let mut shared = self.shared.borrow_mut();
        shared.processes += 1;
        shared.processes
    }

    /// Allocates a unique record value.
    pub(crate) fn new_value(&self) -> Value {
        let mut shared = self.shared.borrow_mut();
        shared.values += 1;
        shared.values
    }

    pub(crate) fn record(&self, process: u32, kind: Kind, what: What) {
        let mut shared = self.shared.borrow_mut();
        shared.record(Some(process), kind, what);
    }

    /// Sleeps for exactly `time`.
    pub(crate) async fn sleep(&self, time: Duration) {
        let until = self.now() + time;
        self.look_at(until);
        poll_fn(|_| match self.now() >= until {
            true => Poll::Ready(()),
            false => Poll::Pending,
        })
        .await;
    }

    /// Sleeps for `time`, with jitter.
    pub(crate) async fn pause(&self, time: Duration) {
        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let time = Duration::from_micros(micros / 2 + self.below(micros.max(1)));
        self.sleep(time).await;
    }

    fn look_at(&self, time: Duration) {
        let mut shared = self.shared.borrow_mut();
        shared.queue.at(time, ScheduledEvent::Look(self.task));
    }
}

/// Runs a client, which counts as busy until it finishes.
pub(crate) async fn counted(context: Context, client: impl Future<Output = ()>) {
    client.await;
    context.shared.borrow_mut().busy -= 1;
}
