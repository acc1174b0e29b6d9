//! The transaction coordinator: one per broker that can lead the transaction-state partition.
//!
//! A step is pure: it takes a message or a tick, updates the coordinator and outputs the messages to send. Each request
//! has its own file, with its documentation, ordered guards, decision table and effect.

mod actor;
mod add_partitions_to_txn;
mod append;
mod coverage;
mod deviations;
mod end_txn;
mod end_txn_table;
mod errors;
mod exceptions;
mod expiry;
mod false_retry;
mod init_producer_id;
mod load;
mod markers;
mod paused;
mod precedence;
mod threads;
mod timeout;
mod transitions;

pub use crate::actors::transaction_log::TransactionLog;
pub use crate::protocol::end_txn_cell::{EndTxnCell, EndTxnRow, Freshness};
pub use crate::protocol::guard::{AddGuard, EndTxnGuard, InitGuard};
pub use crate::protocol::transaction_metadata::{TransactionMetadata, TransactionState};
pub(crate) use load::reject_then;
pub use paused::Thread;
pub(crate) use paused::Work;
pub use transitions::Prepared;

use crate::actors::{Context, Out, Step};
use crate::clone_in_place;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::*;
use crate::protocol::types::*;

/// The broker's own view of its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// It does not lead the transaction-state partition.
    Follower,
    /// It was elected and is loading the log.
    Loading,
    /// It serves requests.
    Leader,
}

/// The continuation of an append: its purpose and the request waiting for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Then {
    /// Respond to InitProducerId.
    RespondInit {
        /// Identifies the request.
        correlation: Correlation,
        /// KIP-939: the producer ID and epoch of the ongoing transaction.
        ongoing: Option<Identity>,
    },
    /// Respond to AddPartitionsToTxn or AddOffsetsToTxn.
    RespondAdd {
        /// Identifies the request.
        correlation: Correlation,
        /// The request type.
        request: RequestKind,
    },
    /// Respond to a partition leader.
    RespondVerify {
        /// The partition whose leader sent the request.
        partition: PartitionIndex,
        /// The waiting batch's producer ID and epoch.
        identity: Identity,
        /// The waiting batch's sequence.
        sequence: Sequence,
    },
    /// Respond to EndTxn, then write markers.
    RespondEnd {
        /// Identifies the request.
        correlation: Correlation,
        /// A TV2 response includes a producer ID and epoch.
        version: TransactionVersion,
    },
    /// InitProducerId found an open transaction: fence it, write markers and return CONCURRENT_TRANSACTIONS.
    Fence {
        /// Identifies the request, if a response is actually sent.
        correlation: Option<Correlation>,
    },
    /// The transaction timed out: write abort markers.
    Timeout,
    /// Every marker is written.
    Complete,
    /// The transactional ID expires.
    Expire,
    /// No request is waiting.
    Nothing,
}

impl Then {
    /// Whether the record is a decision, which markers follow.
    pub(crate) fn writes_markers(self) -> bool {
        match self {
            Self::RespondEnd { .. } | Self::Fence { .. } | Self::Timeout => true,
            Self::RespondInit { .. }
            | Self::RespondAdd { .. }
            | Self::RespondVerify { .. }
            | Self::Complete
            | Self::Expire
            | Self::Nothing => false,
        }
    }
}

/// The phase of a pending transition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Stage {
    /// The record is being appended to the log.
    Appending(Then),
    /// Prepare* is durable; markers are being written.
    WritingMarkers {
        /// Markers not sent yet.
        queued: PartitionSet,
        /// Markers sent and not acknowledged.
        awaiting: PartitionSet,
    },
    /// Abandoned until a failover: a participant rejected the marker with a non-retriable error.
    Abandoned,
}

/// A pending transition: Kafka's pendingState with its transit record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pending {
    /// The value to become current; `None` for a tombstone.
    pub to: Option<TransactionMetadata>,
    /// Its phase.
    pub stage: Stage,
}

/// One transactional id in the cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot {
    /// The current value, or `None` where there is no mapping.
    pub metadata: Option<TransactionMetadata>,
    /// A new id whose first append failed keeps its producer id.
    pub created: Option<ProducerId>,
    /// The transition under way.
    pub pending: Option<Pending>,
    /// TV1: an earlier fence could not be written (KAFKA-9666).
    pub has_failed_epoch_fence: bool,
    /// Counts completions, to match each marker response to its completion.
    pub round: u8,
}

impl Slot {
    /// The error for a transactional ID whose first record is not in the log. It has a producer ID but no epoch yet, so
    /// no request matches it.
    fn unlogged_rejection(&self, requested: Identity) -> Option<ErrorCode> {
        let created = self.created.filter(|_| self.metadata.is_none())?;
        Some(if created == requested.producer_id {
            ErrorCode::ProducerFenced
        } else {
            ErrorCode::InvalidProducerIdMapping
        })
    }
}

/// A coordinator.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Coordinator {
    /// Its broker.
    pub broker: BrokerId,
    /// Its own view of its role.
    pub role: Role,
    /// The leader epoch of that view.
    pub epoch: CoordinatorEpoch,
    /// The cache, by transactional id.
    pub slots: List<Slot, 2>,
    /// The first unused producer ID of this broker's block. Kafka's NextProducerId is [`TransactionMetadata::next`].
    pub next_producer_id: ProducerId,
    /// Its clock has stepped back behind the last update.
    pub clock_back: bool,
    /// The threads that a fault has paused, oldest first.
    pub paused: Vec<Thread>,
    /// Whether a handler has thrown in the present step. The monitor of S15 then clears it.
    pub ghost_has_thrown: bool,
    /// The transactions that its timer has ended, in the order of their ghosts.
    pub ghost_timed_out: List<Ghost, 1>,
}

clone_in_place!(Coordinator {
    values: [
        broker,
        role,
        epoch,
        next_producer_id,
        clock_back,
        ghost_has_thrown
    ],
    lists: [slots, ghost_timed_out],
    others: [paused],
});

impl Coordinator {
    /// A coordinator of `ids` transactional ids. Each broker's block of producer ids is 16 wide.
    pub fn new(broker: BrokerId, ids: usize, leads: bool) -> Self {
        Self {
            broker,
            role: if leads { Role::Leader } else { Role::Follower },
            epoch: CoordinatorEpoch(0),
            slots: (0..ids).map(|_| Slot::default()).collect(),
            next_producer_id: ProducerId(1 + 16 * broker.0),
            clock_back: false,
            paused: Vec::new(),
            ghost_has_thrown: false,
            ghost_timed_out: List::new(),
        }
    }

    /// Takes the next producer id of this broker's block.
    fn allocate_producer_id(&mut self) -> ProducerId {
        let id = self.next_producer_id;
        self.next_producer_id = ProducerId(id.0.wrapping_add(1));
        id
    }

    /// Whether it serves requests at `epoch`, which may have ended without its knowledge.
    pub(crate) fn leads_at(&self, epoch: CoordinatorEpoch) -> bool {
        self.role == Role::Leader && self.epoch == epoch
    }

    pub(crate) fn slot(&mut self, id: TransactionalId) -> &mut Slot {
        &mut self.slots[usize::from(id.0)]
    }

    /// Starts a transition: sets it pending and sends its record to the log.
    fn begin_append(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        to: Option<TransactionMetadata>,
        then: Then,
        out: &mut Out,
    ) {
        self.slot(id).pending = Some(Pending {
            to,
            stage: Stage::Appending(then),
        });
        self.send_append(ctx, id, to, out);
    }

    fn send_append(
        &self,
        ctx: &Context<'_>,
        id: TransactionalId,
        to: Option<TransactionMetadata>,
        out: &mut Out,
    ) {
        let value = append::logged(ctx, to);
        out.send(Message::AppendTxnRecord(AppendTxnRecord {
            broker: self.broker,
            coordinator_epoch: self.epoch,
            transactional_id: id,
            value,
        }));
    }
}

/// Sends the error or immediate response that a decision table selected. Without `identity`, its producer ID and epoch are -1.
fn conclude(
    request: RequestKind,
    correlation: Correlation,
    error: ErrorCode,
    identity: Option<Identity>,
    out: &mut Out,
) -> Step {
    out.send(Message::CoordinatorResponse(CoordinatorResponse {
        correlation,
        request,
        error,
        identity,
        ongoing: None,
        coordinator_epoch: out.coordinator_epoch,
    }));
    Step::Handled
}

pub(crate) fn respond(
    out: &mut Out,
    correlation: Correlation,
    request: RequestKind,
    error: ErrorCode,
) {
    conclude(request, correlation, error, None, out);
}
