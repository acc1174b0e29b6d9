//! The event queue, ordered by simulated time.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::Timestamp;
use fencepost_broker::node::{ConnectionId, Position, Reply};

/// The wall-clock time at which every simulation starts.
pub(crate) const BEGIN: Timestamp = Timestamp::from_millis(1_800_000_000_000);

/// Identifies a client task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TaskId(pub(crate) usize);

/// A scheduled event.
#[derive(Debug)]
pub(crate) enum ScheduledEvent {
    /// A client task is polled.
    Look(TaskId),
    /// A client connects to the broker.
    Opened(ConnectionId),
    /// A request reaches the broker.
    Request(ConnectionId, Bytes),
    /// The broker sees that a connection has closed.
    ClosedByClient(ConnectionId),
    /// A response reaches its client.
    Reply(ConnectionId, Reply),
    /// A client sees that a connection has closed.
    ClosedByBroker(ConnectionId),
    /// The broker process starts.
    Start,
    /// A thread's turn in the process with this number.
    Inside(u64, Turn),
    /// The fault at this index in the plan is due.
    Fault(usize),
    /// This fault has timed out waiting for a disk operation.
    Overdue(usize),
    /// Power is lost, if the process with this number is still running.
    PowerLoss(u64),
    /// Space is freed on a full disk.
    DiskSpaceFreed,
    /// The disk stops responding for this long.
    Freeze(Duration),
    /// The cluster's event with this number.
    Cluster(u64),
}

/// The turn of one of a broker's threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// The node's timer fires.
    Wake,
    /// The journal thread writes the proposed group.
    Write,
    /// The journal thread reports the position that it has written up to.
    Written(Position),
    /// The journal's idle timer fires.
    Rest,
    /// A worker runs one of the node's jobs: reading segments or inspecting records.
    Work(u64),
    /// A worker returns its result to the node.
    Done(u64),
    /// The maintenance thread moves batches into segments.
    Keep,
}

/// The event queue. Simultaneous events are delivered in insertion order.
#[derive(Debug, Default)]
pub(crate) struct EventQueue {
    now: Duration,
    next: u64,
    queue: BTreeMap<(Duration, u64), ScheduledEvent>,
}

impl EventQueue {
    /// The simulated time since the start of the run.
    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    /// The true wall-clock time, in milliseconds.
    pub(crate) fn millis(&self) -> i64 {
        BEGIN.as_millis() + self.now.as_millis() as i64
    }

    /// Schedules an event after a delay.
    pub(crate) fn after(&mut self, wait: Duration, what: ScheduledEvent) {
        self.at(self.now + wait, what);
    }

    /// Schedules an event at `time`, or now if that is in the past.
    pub(crate) fn at(&mut self, time: Duration, what: ScheduledEvent) {
        self.next += 1;
        self.queue.insert((time.max(self.now), self.next), what);
    }

    pub(crate) fn next_time(&self) -> Option<Duration> {
        self.queue.first_key_value().map(|((time, _), _)| *time)
    }

    /// Lets time pass, at most until [`Self::next_time`].
    pub(crate) fn advance_to(&mut self, now: Duration) {
        self.now = now;
    }

    /// Advances the clock to the next event and returns it.
    pub(crate) fn next(&mut self) -> Option<ScheduledEvent> {
        let ((time, _), what) = self.queue.pop_first()?;
        self.now = time;
        Some(what)
    }
}
