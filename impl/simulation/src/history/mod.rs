//! Client histories in the format of Jepsen's `kafka` workload: one event when an operation is invoked, and one when it
//! completes.
//!
//! [`lines`] writes a history as JSON lines and [`read`] parses it, so any client and broker can be checked if their test
//! records a history. An event looks like this:
//!
//! ```json
//! {"index":3,"time":120500000,"process":1,"type":"ok","f":"txn","value":[["send","in-0",[7,42]],["offsets",{"in-1":9}]]}
//! ```
//!
//! `time` is in nanoseconds. `type` is `invoke`, `ok`, `fail` (the operation did not and will not take effect) or `info` (the
//! outcome is unknown). A fault is also `info`, with the process `nemesis`. A key is a partition, and a value is a number that
//! is sent only once. The micro-operations in `value` are
//!
//! | | |
//! |---|---|
//! | `["send", KEY, [OFFSET, VALUE]]` | a record; an unknown `OFFSET` is null, or is omitted along with the brackets |
//! | `["poll", {KEY: [[OFFSET, VALUE], ..]}]` | the records that a `read_committed` consumer received, in order |
//! | `["offsets", {KEY: OFFSET}]` | offsets committed with the transaction, for the only consumer group |
//!
//! and the functions `f`:
//!
//! | | |
//! |---|---|
//! | `txn` | a transaction |
//! | `poll` | a poll outside a transaction |
//! | `assign` | a consumer seeks to `{KEY: OFFSET}` |
//! | `subscribe` | the same for a group member, which resumes from the committed offsets |
//! | `init` | a producer obtained `[PRODUCER ID, EPOCH]` |
//! | `crash` | the client crashed |
//! | `start` | the broker became leader of its partitions at this leader epoch |
//! | anything else | a fault |

mod check;
mod json;
mod read;
mod violation;

use std::collections::BTreeMap;
use std::time::Duration;

pub use check::check;
pub(crate) use check::polled;
pub use json::lines;
pub use read::{Unreadable, read};
pub use violation::{Property, Violation};

/// A partition: topic and number, as in `in-0`.
pub type Key = String;

/// A record's unique number.
pub type Value = u64;

/// One event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The time since the start of the run.
    pub time: Duration,
    /// The client process, or `None` for a fault. A restarted client is a new process.
    pub process: Option<u32>,
    /// Whether this is an invocation or a completion, and the outcome.
    pub kind: Kind,
    /// The operation.
    pub what: What,
}

/// The invocation of an operation, or its outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The operation was invoked.
    Invoke,
    /// It took effect.
    Ok,
    /// It did not take effect, and never will.
    Fail,
    /// The outcome is unknown: it may have taken effect, or may still do so.
    Info,
}

/// The operation or fault of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// A transaction.
    Txn(Txn),
    /// Records that a consumer received outside a transaction.
    Poll(Polled),
    /// A consumer sets its positions.
    Assign {
        /// The next offset of each partition.
        offsets: BTreeMap<Key, i64>,
        /// Whether these are the group's committed offsets.
        is_committed: bool,
    },
    /// A producer obtains its ID and epoch.
    Init {
        /// The producer ID.
        producer_id: i64,
        /// The producer epoch.
        epoch: i16,
    },
    /// The client crashes.
    Crash,
    /// The broker becomes leader.
    Start {
        /// Its partitions' leader epoch.
        leader_epoch: i32,
    },
    /// A fault, by its name.
    Fault(String),
}

/// A transaction as its client observed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Txn {
    /// The records that it consumed.
    pub polled: Polled,
    /// The records that it produced, in order.
    pub sent: Vec<Sent>,
    /// The offsets that are committed with it.
    pub offsets: BTreeMap<Key, i64>,
}

/// A record that was sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    /// The partition.
    pub key: Key,
    /// Its number.
    pub value: Value,
    /// Its offset, if the broker acknowledged it.
    pub offset: Option<i64>,
}

/// Records with their offsets, by partition.
pub type Polled = BTreeMap<Key, Vec<(i64, Value)>>;
