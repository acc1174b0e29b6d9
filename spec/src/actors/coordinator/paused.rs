//! The state of a thread that a fault has paused. `threads.rs` pauses and resumes it.

use super::{Then, TransactionLog, TransactionMetadata};
use crate::protocol::message::{AppendTxnRecordResponse, InitProducerId};
use crate::protocol::types::*;

/// A paused thread of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Thread {
    /// The coordinator epoch at which it stopped.
    pub(crate) epoch: CoordinatorEpoch,
    pub(crate) work: Work,
}

/// What a paused thread has left to do, with its local variables.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Work {
    /// Fence this overdue transaction.
    Fence(TransactionalId, ProducerId),
    /// Abort the transaction that it has fenced.
    Abort(Fence),
    /// Respond, then write the markers.
    Respond(TransactionalId, Then),
    /// Queue the markers of this decision.
    QueueMarkers(TransactionalId, Then, TransactionMetadata),
    /// Remove an expired ID from the cache.
    Remove(AppendTxnRecordResponse),
    /// Install the cache that it has read from this log.
    Install(TransactionLog),
}

/// Kafka's PrepareEpochFence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Fence {
    pub id: TransactionalId,
    /// The producer ID with the bumped epoch.
    pub identity: Identity,
    /// The request that is being handled; `None` for the timer.
    pub request: Option<InitProducerId>,
    /// False once a client's abort has cleared it.
    pub is_pending: bool,
}
