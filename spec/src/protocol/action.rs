//! The actions.

use crate::protocol::base_action::BaseAction;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, Identity};

/// One step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Action {
    /// A delivery, a timer, or a fault that is a step of its own.
    Step(BaseAction),
    /// A step that a fault changes.
    Varied(BaseAction, Variation),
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
    /// The step that it takes or varies.
    pub fn base(&self) -> Option<&BaseAction> {
        match self {
            Self::Step(base) | Self::Varied(base, _) => Some(base),
            Self::Resume(..) => None,
        }
    }

    /// The broker whose coordinator runs a handler, append callback, timer or load in it.
    pub(crate) fn broker(&self) -> Option<BrokerId> {
        use BaseAction::{Deliver, Load, Stranger, Timeout};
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

    /// The faults whose budgets it spends: that of its step, and that of its variation.
    #[inline]
    pub(crate) fn faults(&self) -> [Option<Fault>; 2] {
        match self {
            Self::Step(base) => [base.fault(), None],
            // `partition-fail-over` is the fault of data partitions.
            Self::Varied(_, variation @ Variation::MovesGroup) => [None, variation.fault()],
            Self::Varied(base, variation) => [base.fault(), variation.fault()],
            Self::Resume(..) => [None, None],
        }
    }

    /// Spends its faults. One that the environment has admitted without a budget is free.
    #[inline]
    pub(crate) fn spend(&self, budgets: &mut Budgets) {
        for fault in self.faults().into_iter().flatten() {
            budgets.spend(fault);
        }
    }
}

impl Variation {
    /// The fault whose budget it spends; `None` if it only follows from another variation.
    pub(crate) fn fault(self) -> Option<Fault> {
        use Pause::*;
        Some(match self {
            Self::KeepsTail(_) => Fault::UnreplicatedTail,
            Self::Pauses(AfterScan | AfterFence | AfterPrepare) => Fault::PausedHandler,
            Self::Pauses(BeforeMarkers | BeforeRemoval | BeforeInstall) => Fault::LateCallback,
            Self::AppendFails(_)
            | Self::MarkerFails(_)
            | Self::LoadFails(_)
            | Self::LoadFailsAfter(_) => Fault::UnexpectedError,
            Self::MovesGroup => Fault::OffsetsFailOver,
            Self::InPlace | Self::ReachesDeposedGroup => return None,
        })
    }
}
