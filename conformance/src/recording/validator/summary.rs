//! The results of a validation.

use std::fmt;

use serde::Serialize;

/// The first event that the model does not allow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Rejection {
    /// Which event, from 1.
    pub event: u64,
    /// The reason.
    pub why: String,
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "event {}: {}", self.event, self.why)
    }
}

impl std::error::Error for Rejection {}

/// An ID that is not validated from some event until its next InitProducerId.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Abandoned {
    /// The transactional ID.
    pub id: String,
    /// The first event that was not checked, from 1.
    pub event: u64,
    /// The reason.
    pub why: String,
}

/// Something about a partition that the recording can neither confirm nor refute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Limitation {
    /// `TOPIC-N`.
    pub partition: String,
    /// `unreached-records`, `lower-high-watermark`, `unknown-offset`, `awaited-marker`, `stalled-consumer`,
    /// `unknown-transaction`, `assumed-compaction` or `unfetched-records`.
    pub kind: &'static str,
    /// The description.
    pub why: String,
    /// Whether it makes the validation inconclusive. The other kinds are routine on a correct broker.
    pub inconclusive: bool,
}

/// Validation statistics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Summary {
    /// Events.
    pub events: u64,
    /// Responses, markers and internal events checked against the model.
    pub judged: u64,
    /// Responses for IDs whose InitProducerId was not recorded.
    pub unseen: u64,
    /// Transactional IDs.
    pub ids: usize,
    /// IDs abandoned for too many states, or for an operator's marker in a recording without internal events.
    pub given_up: u64,
    /// Partitions.
    pub partitions: usize,
    /// Requests of KIP-848 groups, which the model does not have.
    pub consumer_groups: u64,
}
