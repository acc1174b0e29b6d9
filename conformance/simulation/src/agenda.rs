//! What happens next: one queue, in which time is a number.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::node::{ConnectionId, Position, Reply};

/// One of the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TaskId(pub(crate) usize);

/// Something that will happen.
#[derive(Debug)]
pub(crate) enum Happening {
    /// A client looks whether what it waits for is there.
    Look(TaskId),
    /// Somebody connects to the broker.
    Opened(ConnectionId),
    /// A request reaches the broker.
    Request(ConnectionId, Bytes),
    /// The broker sees that a connection has ended.
    ClosedByClient(ConnectionId),
    /// An answer reaches its client.
    Reply(ConnectionId, Reply),
    /// A client sees that a connection has ended.
    ClosedByBroker(ConnectionId),
    /// The broker's process begins.
    Start,
    /// For the process with this number.
    Inside(u64, Turn),
    /// The fault with this place in the plan.
    Fault(usize),
    /// This fault has waited for an operation of the disk for long enough.
    Overdue(usize),
    /// The power fails, if the process with this number still runs.
    Strike(u64),
    /// What a full disk was full of is gone.
    Room,
    /// The cluster's event with this number.
    Cluster(u64),
}

/// The turn of one of a broker's threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// The node has something to do by itself.
    Wake,
    /// The journal's thread writes the group that it was given.
    Write,
    /// It tells the node how far it has come.
    Written(Position),
    /// Nothing has come for a moment.
    Rest,
    /// One of the workers does what the node has left to it: it reads segments, or looks at records.
    Work,
    /// It tells the node what came of it.
    Done,
    /// The thread behind moves batches into segments.
    Keep,
}

/// The queue. Of two things at one time the first that was put in comes first.
#[derive(Debug, Default)]
pub(crate) struct Agenda {
    now: Duration,
    next: u64,
    queue: BTreeMap<(Duration, u64), Happening>,
}

impl Agenda {
    /// The time that has passed since the beginning.
    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    /// Lets something happen after a while.
    pub(crate) fn after(&mut self, wait: Duration, what: Happening) {
        self.at(self.now + wait, what);
    }

    /// Lets something happen at a time, or now if that has passed.
    pub(crate) fn at(&mut self, time: Duration, what: Happening) {
        self.next += 1;
        self.queue.insert((time.max(self.now), self.next), what);
    }

    /// Goes to the next thing that happens.
    pub(crate) fn next(&mut self) -> Option<Happening> {
        let ((time, _), what) = self.queue.pop_first()?;
        self.now = time;
        Some(what)
    }
}
