//! Tells a partition leader whether a transaction that is open there is hanging, before it writes an operator's marker.

use super::Coordinator;
use super::ownership::Ownership;
use super::state_transitions::TransactionState;
use crate::error_code::ErrorCode;
use crate::types::{ProducerId, TopicPartition};

/// What a coordinator will do about a producer's records in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    /// Nothing: no transaction of the producer has the partition.
    Unknown,
    /// It has not decided yet.
    Open,
    /// It writes a commit marker.
    Committing,
    /// It writes an abort marker.
    Aborting,
}

impl Coordinator {
    /// Scans all transactional IDs, because a marker names only the producer ID.
    ///
    /// # Errors
    /// [`ErrorCode::CoordinatorLoadInProgress`] or [`ErrorCode::CoordinatorNotAvailable`] if the producer may belong to a partition
    /// of the transaction log that is not loaded. `is_own` selects the partitions that this broker should lead.
    #[doc(hidden)]
    pub fn transaction_status(
        &self,
        producer_id: ProducerId,
        at: &TopicPartition,
        is_own: impl Fn(i32) -> bool,
    ) -> Result<TransactionStatus, ErrorCode> {
        let mut if_absent = Ok(TransactionStatus::Unknown);
        for partition in (0..self.config.transaction_log_partitions).filter(|it| is_own(*it)) {
            match self.partitions.get(&partition) {
                Some(Ownership::Led(led)) => {
                    let mut all = led.transactions().values().map(|slot| slot.current());
                    if let Some(metadata) = all.find(|it| it.producer_id == producer_id) {
                        return Ok(status(metadata.state, metadata.partitions.contains(at)));
                    }
                }
                Some(Ownership::Loading(_)) => {
                    if_absent = Err(ErrorCode::CoordinatorLoadInProgress)
                }
                None => if_absent = Err(ErrorCode::CoordinatorNotAvailable),
            }
        }
        if_absent
    }
}

fn status(state: TransactionState, has_partition: bool) -> TransactionStatus {
    if !has_partition {
        return TransactionStatus::Unknown;
    }
    match state {
        TransactionState::Ongoing | TransactionState::PrepareEpochFence => TransactionStatus::Open,
        TransactionState::PrepareCommit => TransactionStatus::Committing,
        TransactionState::PrepareAbort => TransactionStatus::Aborting,
        TransactionState::Empty
        | TransactionState::CompleteCommit
        | TransactionState::CompleteAbort
        | TransactionState::Dead => TransactionStatus::Unknown,
    }
}
