//! The actions.

use crate::properties::fair::fair_class;
use crate::protocol::fault::{ExtendedFault, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, Identity};
use crate::system as world;

/// One step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Action {
    /// A step of `World`.
    Step(world::Action),
    /// The same step, changed by a fault.
    Varied(world::Action, Variation),
    /// A paused thread runs to its end. The number is its position among all paused threads.
    Resume(BrokerId, u8),
}

/// How a fault changes a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Variation {
    /// The leader after an election or restart has this many of the unreplicated records.
    KeepsTail(u8),
    /// An election raises the epoch of the broker that already leads.
    InPlace,
    /// The step's thread stops at this point.
    Pauses(Pause),
    /// An append to the transaction log fails.
    AppendFails(AppendError),
    /// A partition rejects a marker.
    MarkerFails(MarkerError),
    /// A load of the transaction log fails.
    LoadFails(LoadError),
    /// The failover is that of the offsets partition.
    MovesGroup,
    /// An OffsetFetch reaches the deposed group coordinator.
    ReachesDeposedGroup,
    /// As [`LoadError::CorruptMessage`], for the record after the one that gave an instance this producer ID and epoch.
    LoadFailsAfter(Identity),
}

/// A point at which a thread of Kafka's coordinator holds no lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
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
#[non_exhaustive]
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
#[non_exhaustive]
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
#[non_exhaustive]
pub enum LoadError {
    /// The first record is unreadable. The coordinator logs the exception, and serves the records before it.
    CorruptMessage,
    /// On trunk, the partition fails while the load waits for the high watermark. Nothing retries the load.
    KafkaStorageError,
}

impl Action {
    /// The step of `World` that it takes or varies.
    pub fn base(&self) -> Option<&world::Action> {
        match self {
            Self::Step(base) | Self::Varied(base, _) => Some(base),
            Self::Resume(..) => None,
        }
    }

    /// Its index in [`FAIR_CLASSES`](crate::properties::fair::FAIR_CLASSES); `None` if a fair run need not take it.
    #[doc(hidden)]
    pub fn fair_class(&self) -> Option<usize> {
        match self {
            Self::Step(base) => fair_class(base),
            Self::Varied(..) => None,
            // Neither lies on a cycle, so neither can starve the other.
            Self::Resume(broker, _) => fair_class(&world::Action::Load(*broker)),
        }
    }

    /// The broker whose coordinator runs a handler, append callback, timer or load in it.
    pub(super) fn broker(&self) -> Option<BrokerId> {
        use world::Action::{Deliver, Load, Stranger, Timeout};
        match *self.base()? {
            Deliver {
                message: Message::AppendTxnRecordAnswer(result),
                ..
            } => Some(result.broker),
            Deliver { broker, .. } | Stranger { broker, .. } => broker,
            Timeout(broker, _) | Load(broker) => Some(broker),
            _ => None,
        }
    }

    /// The fault of `World` whose budget it spends.
    pub(crate) fn base_fault(&self) -> Option<Fault> {
        match self {
            Self::Varied(_, Variation::MovesGroup) => None,
            _ => self.base()?.fault(),
        }
    }

    /// The extended fault whose budget it spends.
    pub(crate) fn fault(&self) -> Option<ExtendedFault> {
        use Pause::*;
        let Self::Varied(_, variation) = self else {
            return None;
        };
        Some(match variation {
            Variation::KeepsTail(_) => ExtendedFault::UnreplicatedTail,
            Variation::Pauses(AfterScan | AfterFence | AfterPrepare) => {
                ExtendedFault::PausedHandler
            }
            Variation::Pauses(BeforeMarkers | BeforeRemoval | BeforeInstall) => {
                ExtendedFault::LateCallback
            }
            Variation::AppendFails(_)
            | Variation::MarkerFails(_)
            | Variation::LoadFails(_)
            | Variation::LoadFailsAfter(_) => ExtendedFault::UnexpectedError,
            Variation::MovesGroup => ExtendedFault::OffsetsFailOver,
            Variation::InPlace | Variation::ReachesDeposedGroup => return None,
        })
    }
}
