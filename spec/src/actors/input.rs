//! What an actor receives, and how it makes another actor take part in its step.

use crate::protocol::action::Action;
use crate::protocol::fetch::{ConsumerStep, Fetch, FetchResponse};
use crate::protocol::message::{AppendTxnRecord, WriteTxnMarkers};
use crate::protocol::prepared::{Manager, TransactionName};
use crate::protocol::transaction_metadata::TransactionMetadata;
use crate::protocol::types::*;
use crate::protocol::variation::{AppendError, LoadError};

/// An actor of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Address {
    Producer(ProducerIndex),
    Coordinator(BrokerId),
    /// The `__transaction_state` partition.
    Log,
    /// A partition leader. That of the offsets partition is also the group coordinator.
    Partition(PartitionIndex),
    Consumer(u8),
    /// The external transaction manager of KIP-939.
    Manager,
    /// Elects leaders and finalizes `transaction.version`.
    Controller,
    ArbitraryClient,
}

/// A message, a timer or a fault, as its actor sees it.
///
/// Some steps involve two actors: a load reads the transaction log, for example. The first actor then sends the second a *signal*,
/// which is handled before any other step. If the recipient rejects it, the whole step is disabled.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Input {
    /// A delivery, a timer or a fault.
    Action(Action),
    /// Signal to a partition leader: it takes this step of a consumer's fetch.
    Fetch {
        consumer: u8,
        fetch: Fetch,
        step: ConsumerStep,
    },
    /// Signal to a consumer: how far the leader has got with its fetch.
    FetchProgress(Fetch),
    /// Signal to a consumer: the response to its fetch.
    FetchResponse(Box<FetchResponse>),
    /// Signal to a group member's consumer: the committed offset that OffsetFetch has returned.
    Assigned(Offset),
    /// Signal to a group member's application: its consumer delivers the record at this offset.
    Polled(Offset),
    /// Signal to the transaction log: this broker leads it at the next epoch.
    Elect(BrokerId),
    /// Signal to a coordinator: it leads the transaction log at this epoch.
    Elected(CoordinatorEpoch),
    /// Signal to a coordinator that still serves an older epoch: the current leader and epoch.
    Deposed(BrokerId, CoordinatorEpoch),
    /// Signal to a loading coordinator: the transaction log that it has read.
    LogRecords(Box<LoadedLog>),
    /// Signal to a coordinator: the connection closed before the response to this marker.
    Disconnected(WriteTxnMarkers),
    /// Signal to the external manager: a producer has prepared its transaction (KIP-939).
    Prepared(TransactionName, Identity),
    /// Signal to every producer: the external manager's new state. In the compact system, they share it.
    Decisions(Box<Manager>),
    /// Signal to every producer and broker: the new `transaction.version`. In the compact system, they share it.
    FinalizedVersion(TransactionVersion),
    /// Signal from the arbitrary client: a [`Action::ArbitraryRequest`].
    ArbitraryRequest(Action),
    /// Signal to the transaction log: this broker leads it at the next epoch, and has this many unreplicated records.
    ElectWithTail(BrokerId, u8),
    /// Signal to a coordinator whose load pauses: the transaction log that it has read.
    SlowLogRecords(Box<LoadedLog>),
    /// Signal to a loading coordinator: the error, and the producer ID and epoch of the last record that it could read.
    LoadFailed(LoadError, Option<Identity>),
    /// Signal to a coordinator: its append has failed with an unexpected error.
    AppendFailed(AppendTxnRecord, AppendError),
    /// Signal to a coordinator: its marker has failed with an error that it has no handler for.
    MarkerFailed(WriteTxnMarkers),
    /// Signal to the transaction log: its leader at this epoch has no usable cache.
    CacheLost(CoordinatorEpoch),
}

/// What a coordinator reads from the transaction log. The fields are those of the log itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct LoadedLog {
    pub leader: BrokerId,
    pub epoch: CoordinatorEpoch,
    pub committed: List<Option<TransactionMetadata>, 2>,
    pub appended: List<AppendTxnRecord, 2>,
}
