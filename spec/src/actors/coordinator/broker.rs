//! A coordinator together with the threads that a fault has paused on its broker.

use super::{Coordinator, Then, TransactionLog, TransactionMetadata};
use crate::actors::Context;
use crate::protocol::message::{AppendTxnRecordResponse, InitProducerId};
use crate::protocol::types::*;
use serde::{Deserialize, Serialize};

/// Everything that a step of a coordinator may read or change.
pub(crate) struct Broker<'a> {
    pub ctx: Context<'a>,
    pub coordinator: &'a mut Coordinator,
    /// Oldest first. The compact system lists the threads of other brokers too.
    pub paused: &'a mut Vec<Thread>,
    /// The coordinator epoch for the rest of which it has no usable cache.
    pub stale_at: &'a mut Option<CoordinatorEpoch>,
    pub ghost_has_thrown: &'a mut bool,
}

/// A paused thread of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Thread {
    pub broker: BrokerId,
    /// The coordinator epoch at which it stopped.
    pub epoch: CoordinatorEpoch,
    pub work: Work,
}

/// What a paused thread has left to do, with its local variables.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Fence {
    pub id: TransactionalId,
    /// The producer ID with the bumped epoch.
    pub identity: Identity,
    /// The request that is being handled; `None` for the timer.
    pub request: Option<InitProducerId>,
    /// False once a client's abort has cleared it.
    pub is_pending: bool,
}
