//! The inputs of the coordinator: requests, append results, marker responses, timers and leadership changes.

use super::effect::{AppendTicket, MarkerTicket};
use super::producer_ids::ProducerIdBlock;
use super::requests::{Correlation, Request};
use super::txn_log::LogRecord;
use crate::error_code::ErrorCode;
use crate::types::{CoordinatorEpoch, TopicPartition, TransactionVersion};

/// An input of [`Coordinator::step`](super::Coordinator::step).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// A request. It gets exactly one [`super::Effect::Reply`], now or after an append.
    Request(Correlation, Request),
    /// An append has completed or failed. Report each ticket once.
    AppendFinished(AppendTicket, AppendOutcome),
    /// WriteTxnMarkers responses. Each partition of a [`super::Effect::SendMarkers`] has one outcome; they may arrive
    /// separately and in any order.
    MarkersAnswered(MarkerTicket, Vec<(TopicPartition, MarkerOutcome)>),
    /// Aborts timed-out transactions. Kafka: every 10 seconds.
    AbortTimedOutTransactions,
    /// Expires idle transactional IDs. Kafka: every hour.
    RemoveExpiredTransactionalIds,
    /// Retries failed markers and completion records.
    RetryCompletions,
    /// The controller responded to [`super::Effect::AllocateProducerIds`]: a block, or `None` when there is none.
    ProducerIdBlockArrived(Option<ProducerIdBlock>),
    /// The leadership of a partition of the transaction log changed.
    Leadership(Leadership),
    /// The cluster's transaction version changed.
    TransactionVersionChanged(TransactionVersion),
}

/// How an append to the transaction log ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AppendOutcome {
    /// The records are replicated, as with `acks=all`.
    Written,
    /// The log returned this error. Whether the records are in the log may be unknown.
    Failed(ErrorCode),
}

/// The outcome of a marker for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MarkerOutcome {
    /// The leader responded; [`ErrorCode::None`] means that the marker is replicated.
    Answered(ErrorCode),
    /// The connection was lost before the response.
    Disconnected,
    /// The partition has no reachable leader, so nothing was sent. Kafka 4.4 treats such a partition as deleted and loses
    /// its marker.
    LeaderNotAvailable,
    /// The partition was deleted, so nothing was sent.
    NoSuchPartition,
}

/// A leadership change of a transaction log partition. Its epochs increase.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Leadership {
    /// This coordinator was elected. Until [`Self::Loaded`] it returns COORDINATOR_LOAD_IN_PROGRESS.
    Elected {
        /// The partition of the transaction log.
        partition: i32,
        /// The new leader epoch.
        coordinator_epoch: CoordinatorEpoch,
    },
    /// Records of the partition, from the start of the log and in its order, in any number of chunks.
    Replayed {
        /// The partition of the transaction log.
        partition: i32,
        /// The epoch for which they are read.
        coordinator_epoch: CoordinatorEpoch,
        /// The records.
        records: Vec<LogRecord>,
    },
    /// The whole log of the partition has been replayed.
    Loaded {
        /// The partition of the transaction log.
        partition: i32,
        /// The epoch for which it was read.
        coordinator_epoch: CoordinatorEpoch,
    },
    /// Another broker leads the partition.
    Resigned {
        /// The partition of the transaction log.
        partition: i32,
        /// The other broker's leader epoch.
        coordinator_epoch: CoordinatorEpoch,
    },
}
