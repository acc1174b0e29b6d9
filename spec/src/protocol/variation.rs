//! The steps that a fault inside a broker changes.

use crate::protocol::fault::Fault;
use crate::protocol::message::{AppendTxnRecord, Correlation, Message, WriteTxnMarkers};
use crate::protocol::types::*;

/// A step that a fault inside a broker changes. [`Action::ordinary`](super::action::Action::ordinary) is the same step without it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Variation {
    /// This broker is elected, and has this many of the unreplicated records.
    ElectWithTail(BrokerId, u8),
    /// The coordinator's broker restarts, and keeps this many of the unreplicated records.
    CrashWithTail(BrokerId, u8),
    /// An election raises the epoch of the broker that already leads.
    ElectInPlace(BrokerId),
    /// The thread that handles a message stops at a point.
    PauseHandler {
        /// Which message.
        message: Message,
        /// Which broker, for requests to the coordinator role.
        broker: Option<BrokerId>,
        /// Where the thread stops.
        point: Pause,
    },
    /// The thread that times a transaction out stops at this point.
    PauseTimeout(BrokerId, TransactionalId, Pause),
    /// A load stops at [`Pause::BeforeInstall`].
    PauseLoad(BrokerId),
    /// An append to the transaction log fails.
    AppendFails(AppendTxnRecord, AppendError),
    /// A partition rejects a marker.
    MarkerFails(WriteTxnMarkers, MarkerError),
    /// A load of the transaction log fails.
    LoadFails(BrokerId, LoadError),
    /// As [`LoadError::CorruptMessage`], for the record after the one that gave an instance this producer ID and epoch.
    LoadFailsAfter(BrokerId, Identity),
    /// The offsets partition fails over, and the group coordinator moves with it.
    MoveGroup(PartitionIndex),
    /// An OffsetFetch reaches the deposed group coordinator.
    FetchFromDeposedGroup(Correlation),
    /// A client's request gets a retriable error before its handler sees it, as from a follower or a broker whose disk is full.
    RejectRequest {
        /// Which request.
        message: Message,
        /// Which broker, for requests to the coordinator role.
        broker: Option<BrokerId>,
    },
}

impl Variation {
    /// The fault whose budget it spends; `None` if it only follows from another variation.
    pub(crate) fn fault(&self) -> Option<Fault> {
        use Pause::*;
        Some(match self {
            Self::ElectWithTail(..) | Self::CrashWithTail(..) => Fault::UnreplicatedTail,
            Self::PauseHandler { point, .. } | Self::PauseTimeout(.., point) => match point {
                AfterScan | AfterFence | AfterPrepare => Fault::PausedHandler,
                BeforeMarkers | BeforeRemoval | BeforeInstall => Fault::LateCallback,
            },
            Self::PauseLoad(_) => Fault::LateCallback,
            Self::AppendFails(..)
            | Self::MarkerFails(..)
            | Self::LoadFails(..)
            | Self::LoadFailsAfter(..) => Fault::UnexpectedError,
            Self::MoveGroup(_) => Fault::OffsetsFailOver,
            Self::RejectRequest { .. } => Fault::RejectedRequest,
            Self::ElectInPlace(_) | Self::FetchFromDeposedGroup(_) => return None,
        })
    }
}

/// A point at which a thread of Kafka's coordinator holds no lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Pause {
    /// Between `timedOutTransactions` and the lock of one of its results.
    AfterScan,
    /// Between `prepareFenceProducerEpoch` and `endTransaction`.
    AfterFence,
    /// Between `completeTransitionTo` and `sendTxnMarkersCallback`.
    AfterPrepare,
    /// Between the epoch check of `sendTxnMarkersCallback` and `addTxnMarkersToSend`.
    BeforeMarkers,
    /// Between the replication of a tombstone and `removeFromCacheCallback`.
    BeforeRemoval,
    /// Between `loadTransactionMetadata` and `addLoadedTransactionsToCache`.
    BeforeInstall,
}

/// One error for each arm of `updateCacheCallback`, except those that `failed-append` and `election` inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AppendError {
    /// The record stays in the log, as after NOT_ENOUGH_REPLICAS_AFTER_APPEND.
    RequestTimedOut,
    /// The caller gets NOT_COORDINATOR, although the epoch has not ended.
    KafkaStorageError,
    /// The caller gets UNKNOWN_SERVER_ERROR.
    MessageTooLarge,
}

/// One error for each arm of `TransactionMarkerRequestCompletionHandler`, except that for old message formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MarkerError {
    /// The coordinator retries.
    KafkaStorageError,
    /// The coordinator gives up on the transaction's markers.
    InvalidProducerEpoch,
    /// The handler throws, as for every code that it does not list.
    UnknownTopicId,
}

/// The ways in which `loadTransactionsForTxnTopicPartition` ends without having read the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LoadError {
    /// The first record is unreadable. The coordinator logs the exception, and serves the records before it.
    CorruptMessage,
    /// On trunk, the partition fails while the load waits for the high watermark. Nothing retries the load.
    KafkaStorageError,
}
