//! The metadata of one transactional ID, and its pending transition.

use std::sync::Arc;

use super::partition_set::PartitionSet;
use super::state_transitions::TransactionState;
use crate::types::{ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TransactionVersion};

/// How long a transaction may stay open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TransactionTimeout {
    /// Milliseconds, after which the coordinator aborts it.
    Millis(i32),
    /// The transaction takes part in two-phase commit: only its owner ends it (KIP-939).
    Never,
}

impl TransactionTimeout {
    /// Reads the field of a record, where `i32::MAX` stands for [`Self::Never`].
    #[must_use]
    pub const fn from_record(millis: i32) -> Self {
        if millis == i32::MAX {
            Self::Never
        } else {
            Self::Millis(millis)
        }
    }

    /// The field of a record or a response, in milliseconds.
    #[must_use]
    pub const fn to_record(self) -> i32 {
        match self {
            Self::Millis(millis) => millis,
            Self::Never => i32::MAX,
        }
    }
}

/// A transactional ID's state as it is or will be in the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TransactionMetadata {
    /// The producer ID in use; an open transaction's records carry it.
    pub producer_id: ProducerId,
    /// Kafka's PrevProducerId: the producer ID before the last transition, used to recognise retries.
    #[doc(alias("PrevProducerId", "PreviousProducerId"))]
    pub previous_producer_id: Option<ProducerId>,
    /// Kafka's NextProducerId: the producer ID that the client gets after an overflow, or for a resumed prepared transaction (KIP-939).
    #[doc(alias = "NextProducerId")]
    pub next_producer_id: Option<ProducerId>,
    /// The epoch in use; `None` until the first InitProducerId is durable.
    pub producer_epoch: Option<ProducerEpoch>,
    /// The epoch before the last bump, used to recognise an InitProducerId retry.
    pub last_producer_epoch: Option<ProducerEpoch>,
    /// The epoch that goes with [`Self::next_producer_id`]; set only by KIP-939. Without it the next producer ID starts at
    /// epoch 0.
    pub next_producer_epoch: Option<ProducerEpoch>,
    /// How long a transaction may stay open.
    pub timeout: TransactionTimeout,
    /// The state.
    pub state: TransactionState,
    /// The partitions of the transaction, in memory without those whose marker is written.
    pub partitions: PartitionSet,
    /// When the transaction began.
    pub start_timestamp: Option<Timestamp>,
    /// When the ID was last changed.
    pub last_update_timestamp: Timestamp,
    /// The transaction version that the client used.
    pub client_transaction_version: TransactionVersion,
    /// In memory only, for TV1: a fencing append failed after the bump, so the next attempt does not bump again.
    pub has_failed_epoch_fence: bool,
}

impl TransactionMetadata {
    /// A new ID, which is neither logged nor returned to a client yet.
    pub(super) fn new(
        producer_id: ProducerId,
        timeout: TransactionTimeout,
        now: Timestamp,
    ) -> Self {
        Self {
            producer_id,
            previous_producer_id: None,
            next_producer_id: None,
            producer_epoch: None,
            last_producer_epoch: None,
            next_producer_epoch: None,
            timeout,
            state: TransactionState::Empty,
            partitions: PartitionSet::default(),
            start_timestamp: None,
            last_update_timestamp: now,
            client_transaction_version: TransactionVersion::V0,
            has_failed_epoch_fence: false,
        }
    }

    /// The base of every transition: this metadata, with the current producer ID as the previous one.
    pub(super) fn changed(&self, state: TransactionState, now: Timestamp) -> Self {
        Self {
            previous_producer_id: Some(self.producer_id),
            state,
            last_update_timestamp: now,
            ..self.clone()
        }
    }

    /// Whether a new instance has resumed this prepared transaction (KIP-939).
    #[must_use]
    pub fn is_kept(&self) -> bool {
        self.next_producer_epoch.is_some()
    }

    /// Whether a resumed prepared transaction awaits its decision. After that, the next epoch is the next transaction's.
    pub(super) fn is_kept_open(&self) -> bool {
        self.is_kept() && self.state == TransactionState::Ongoing
    }

    /// The producer ID that the client was last given.
    #[must_use]
    pub fn client_producer_id(&self) -> ProducerId {
        match (self.next_producer_id, self.next_producer_epoch) {
            (Some(next), Some(_)) => next,
            (Some(_) | None, None) | (None, Some(_)) => self.producer_id,
        }
    }

    /// The epoch that the client was last given.
    #[must_use]
    pub fn client_producer_epoch(&self) -> Option<ProducerEpoch> {
        self.next_producer_epoch.or(self.producer_epoch)
    }

    /// The producer ID and epoch in use, once it has an epoch.
    #[must_use]
    pub fn producer(&self) -> Option<ProducerIdAndEpoch> {
        let producer_epoch = self.producer_epoch?;
        Some(ProducerIdAndEpoch {
            producer_id: self.producer_id,
            producer_epoch,
        })
    }

    /// The time after which an open transaction times out.
    pub(super) fn deadline(&self) -> Option<Timestamp> {
        match (self.state, self.timeout) {
            (TransactionState::Ongoing, TransactionTimeout::Millis(millis)) => {
                // A transaction without a start (no broker writes one) counts from -1 as Kafka's field does.
                let start = self.start_timestamp.unwrap_or(Timestamp::from_millis(-1));
                Some(start.plus_millis(i64::from(millis)))
            }
            (_, TransactionTimeout::Never | TransactionTimeout::Millis(_)) => None,
        }
    }
}

/// The in-memory state of a transactional ID, with at most one pending transition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Slot {
    /// No transition is pending.
    Settled(Arc<TransactionMetadata>),
    /// A transition is pending, and blocks all others.
    Pending(Arc<Pending>),
}

impl Slot {
    /// The current metadata, excluding a pending transition.
    #[must_use]
    pub fn current(&self) -> &Arc<TransactionMetadata> {
        match self {
            Self::Settled(metadata) => metadata,
            Self::Pending(pending) => &pending.from,
        }
    }

    /// The pending transition.
    #[must_use]
    pub fn pending(&self) -> Option<&Pending> {
        match self {
            Self::Settled(_) => None,
            Self::Pending(pending) => Some(pending),
        }
    }
}

/// A pending transition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Pending {
    /// The current metadata, which remains if the transition fails.
    pub from: Arc<TransactionMetadata>,
    /// The target metadata.
    pub to: Arc<TransactionMetadata>,
    /// The progress of the transition.
    pub stage: Stage,
}

/// The progress of the transition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Stage {
    /// Its record is being appended.
    Appending,
    /// A prepared transaction awaits its markers.
    WritingMarkers {
        /// The remaining partitions whose marker awaits a retry. The others' markers are in flight.
        queued: PartitionSet,
    },
    /// Every marker is written and the completion is being appended.
    AppendingCompletion,
    /// The completion append failed and awaits a retry.
    CompletionQueued,
    /// A marker was fenced, so this coordinator abandons the transaction to its successor.
    Abandoned,
}
