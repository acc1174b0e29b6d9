//! A recorded run: one event a line, as JSON.

use serde::{Deserialize, Serialize};

pub use super::request::*;
pub use super::response::*;

/// A message seen by the proxy, or an internal broker event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// A request, before the broker has it.
    Asked {
        /// Correlates a request with its outcome.
        exchange: u64,
        /// The request.
        request: RecordedRequest,
    },
    /// Its response, before the client has it.
    Answered {
        /// Correlates a request with its outcome.
        exchange: u64,
        /// The response.
        answer: RecordedResponse,
    },
    /// The connection closed before the response, or none is due.
    Lost {
        /// Correlates a request with its outcome.
        exchange: u64,
    },
    /// Starts a recording made inside an empty broker. It includes every internal event of these kinds.
    Shows {
        /// The kinds.
        inside: Vec<InternalEventKind>,
    },
    /// A record of the transaction log is durable.
    Logged {
        /// Its key.
        id: String,
        /// Its value, none for a tombstone.
        record: Option<Logged>,
    },
    /// A partition has appended data or a marker to its log.
    Appended {
        /// The partition.
        at: PartitionId,
        /// The batch.
        batch: Stored,
    },
}

/// A kind of internal broker event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InternalEventKind {
    /// [`Event::Logged`].
    TransactionLog,
    /// [`Event::Appended`].
    Partitions,
}

/// The validated fields of a transaction log record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Logged {
    /// The state.
    pub state: LoggedState,
    /// Producer ID and epoch.
    pub producer: Pair,
    /// The producer ID that the client used for the last decision.
    pub previous: i64,
    /// The producer ID and epoch after completion, if they change.
    pub next: Option<Pair>,
    /// The partitions.
    pub partitions: Vec<PartitionId>,
}

/// A transaction's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoggedState {
    /// Nothing yet.
    Empty,
    /// Open.
    Ongoing,
    /// Decided: commit.
    PrepareCommit,
    /// Decided: abort.
    PrepareAbort,
    /// Committed.
    CompleteCommit,
    /// Aborted.
    CompleteAbort,
}
