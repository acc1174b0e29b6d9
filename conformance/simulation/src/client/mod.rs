//! Clients: each is a future that waits for answers and for time to pass, and that the agenda wakes.

mod connection;
mod consumer;
mod group;
mod membership;
mod outline;
mod processor;
mod producer;
mod reader;
mod records;
mod session;

use std::cell::{Cell, RefCell};
use std::future::{Future, poll_fn};
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_storage::Random;

use crate::agenda::{Agenda, Happening, TaskId};
use crate::history::{Event, Kind, Value, What};
use crate::leaders::Leaders;
use crate::network::Network;
pub(crate) use connection::Connection;
pub(crate) use membership::Membership;
pub(crate) use outline::{create_topics, look_back};
pub(crate) use processor::process;
pub(crate) use producer::produce;
pub(crate) use reader::{follow, watch};
pub(crate) use session::TRANSACTION_TIMEOUT;

/// The time of day at which every simulation begins.
pub(crate) const BEGIN: Timestamp = Timestamp::from_millis(1_800_000_000_000);

/// What clients and broker have in common.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) agenda: Agenda,
    pub(crate) network: Network,
    pub(crate) history: Vec<Event>,
    /// `None` for a single broker.
    pub(crate) leaders: Option<Leaders>,
    processes: u32,
    values: Value,
    /// Clients that have not ended.
    pub(crate) busy: usize,
    /// When clients begin nothing new any more.
    pub(crate) until: Duration,
}

impl Shared {
    pub(crate) fn new(network: Network, until: Duration) -> Self {
        Self {
            agenda: Agenda::default(),
            network,
            history: Vec::new(),
            leaders: None,
            processes: 0,
            values: 0,
            busy: 0,
            until,
        }
    }

    /// Writes an event down.
    pub(crate) fn record(&mut self, process: Option<u32>, kind: Kind, what: What) {
        self.history.push(Event {
            time: self.agenda.now(),
            process,
            kind,
            what,
        });
    }
}

/// A client's hold on the world. It has random numbers of its own, so that a story without some other client stays the same.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    shared: Rc<RefCell<Shared>>,
    task: TaskId,
    random: Rc<RefCell<Random>>,
    /// The leader in its latest metadata, and the one before.
    leaders: Rc<Cell<[i32; 2]>>,
    /// The cluster's.
    pub(crate) version: TransactionVersion,
}

impl Context {
    pub(crate) fn new(
        shared: Rc<RefCell<Shared>>,
        task: TaskId,
        random: Random,
        version: TransactionVersion,
    ) -> Self {
        Self {
            shared,
            task,
            random: Rc::new(RefCell::new(random)),
            leaders: Rc::new(Cell::new([1; 2])),
            version,
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.shared.borrow().agenda.now()
    }

    /// Whether clients still begin something.
    pub(crate) fn goes_on(&self) -> bool {
        let shared = self.shared.borrow();
        shared.agenda.now() < shared.until
    }

    /// The client's own time of day.
    pub(crate) fn time_of_day(&self) -> Timestamp {
        BEGIN.plus_millis(i64::try_from(self.now().as_millis()).unwrap_or(i64::MAX))
    }

    pub(crate) fn below(&self, bound: u64) -> u64 {
        self.random.borrow_mut().below(bound)
    }

    /// A process that has no past.
    pub(crate) fn new_process(&self) -> u32 {
        let mut shared = self.shared.borrow_mut();
        shared.processes += 1;
        shared.processes
    }

    /// A value that nobody has sent.
    pub(crate) fn new_value(&self) -> Value {
        let mut shared = self.shared.borrow_mut();
        shared.values += 1;
        shared.values
    }

    pub(crate) fn record(&self, process: u32, kind: Kind, what: What) {
        let mut shared = self.shared.borrow_mut();
        shared.record(Some(process), kind, what);
    }

    /// Waits until so much time has passed.
    pub(crate) async fn sleep(&self, time: Duration) {
        let until = self.now() + time;
        self.look_at(until);
        poll_fn(|_| match self.now() >= until {
            true => Poll::Ready(()),
            false => Poll::Pending,
        })
        .await;
    }

    /// Waits for about so long.
    pub(crate) async fn pause(&self, time: Duration) {
        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let time = Duration::from_micros(micros / 2 + self.below(micros.max(1)));
        self.sleep(time).await;
    }

    fn look_at(&self, time: Duration) {
        let mut shared = self.shared.borrow_mut();
        shared.agenda.at(time, Happening::Look(self.task));
    }
}

/// A client, counted as busy until it ends.
pub(crate) async fn counted(context: Context, client: impl Future<Output = ()>) {
    client.await;
    context.shared.borrow_mut().busy -= 1;
}
