//! Decides whether a partition leader writes a marker that a client has sent, as operators do to abort a hanging transaction (KIP-664).
//!
//! Kafka writes any such marker. One that ends a live transaction splits it, because the coordinator knows nothing of the marker.
//! One with a higher epoch splits a later transaction, because the partition then rejects the coordinator's own marker.

use thiserror::Error;

use crate::coordinator::TransactionStatus;
use crate::partition::{ProducerState, WriteTxnMarker};
use crate::types::{CoordinatorEpoch, ProducerEpoch, TransactionResult};

/// What the leader does with the marker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// It passes the marker to the partition, which applies its usual checks.
    Write,
    /// It asks the coordinator about the open transaction of this producer state, and then decides again.
    AskCoordinator(ProducerState),
    /// It returns INVALID_TXN_STATE.
    Reject(Rejection),
}

/// Why the marker is not written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Rejection {
    /// It would fence the producer and the coordinator's markers.
    #[error("its producer epoch is higher than the partition's")]
    RaisesProducerEpoch,
    /// It would fence the coordinator's markers.
    #[error("its coordinator epoch is higher than the partition's")]
    RaisesCoordinatorEpoch,
    /// The producer may still commit or abort.
    #[error("the transaction is not hanging; abort all of it with `fencepost txn abort`")]
    Open,
    /// The other partitions get the opposite marker.
    #[error("the coordinator has decided the opposite outcome")]
    DecidedOtherwise,
    /// The coordinator's response may be outdated.
    #[error("the transaction changed while its coordinator was asked")]
    Changed,
}

/// The result of [`Decision::AskCoordinator`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evidence {
    /// The producer's state when the leader asked.
    pub asked_about: ProducerState,
    /// The coordinator's response.
    pub status: TransactionStatus,
}

/// `producer` is the partition's current state for the marker's producer. Nothing may change it between a [`Decision::Write`] and
/// the append.
#[must_use]
pub fn decide(
    marker: &WriteTxnMarker,
    producer: Option<&ProducerState>,
    evidence: Option<&Evidence>,
) -> Decision {
    if let Err(rejection) = keeps_epochs(marker, producer) {
        return Decision::Reject(rejection);
    }
    let Some(open) = producer.filter(|state| state.current_txn_first_offset.is_some()) else {
        return Decision::Write;
    };
    let Some(evidence) = evidence else {
        return Decision::AskCoordinator(open.clone());
    };
    // While another shard responds, a TV1 producer can begin a transaction, whose records join the hanging one unverified.
    if evidence.asked_about != *open {
        return Decision::Reject(Rejection::Changed);
    }
    row(evidence.status, marker.result)
}

/// Epoch 0 fences nothing, so it is allowed where the partition knows no epoch.
fn keeps_epochs(
    marker: &WriteTxnMarker,
    producer: Option<&ProducerState>,
) -> Result<(), Rejection> {
    if marker.producer_epoch > producer.map_or(ProducerEpoch::ZERO, |state| state.epoch) {
        return Err(Rejection::RaisesProducerEpoch);
    }
    let known = producer.and_then(|state| state.coordinator_epoch);
    if Some(marker.coordinator_epoch) > known.max(Some(CoordinatorEpoch::new(0))) {
        return Err(Rejection::RaisesCoordinatorEpoch);
    }
    Ok(())
}

fn row(status: TransactionStatus, result: TransactionResult) -> Decision {
    use TransactionResult::{Abort, Commit};
    use TransactionStatus::{Aborting, Committing, Open, Unknown};
    match (status, result) {
        (Unknown, Abort | Commit) => Decision::Write,
        (Open, Abort | Commit) => Decision::Reject(Rejection::Open),
        // The coordinator's own marker may never be written, if an earlier release has let an operator's marker fence it.
        (Committing, Commit) | (Aborting, Abort) => Decision::Write,
        (Committing, Abort) | (Aborting, Commit) => Decision::Reject(Rejection::DecidedOtherwise),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::partition::BatchMetadata;
    use crate::types::{Offset, ProducerId, RequestId, Sequence, Timestamp, TransactionVersion};

    #[test]
    fn a_write_while_the_coordinator_is_asked_outdates_its_response() {
        let marker = WriteTxnMarker {
            request: RequestId(0),
            producer_id: ProducerId::new(1),
            producer_epoch: ProducerEpoch::ZERO,
            result: TransactionResult::Abort,
            coordinator_epoch: CoordinatorEpoch::OPERATOR,
            transaction_version: TransactionVersion::V0,
        };
        let mut producer = ProducerState {
            epoch: ProducerEpoch::ZERO,
            coordinator_epoch: None,
            last_timestamp: Timestamp::from_millis(0),
            current_txn_first_offset: Some(Offset::ZERO),
            batches: Vec::new(),
        };
        let Decision::AskCoordinator(asked_about) = decide(&marker, Some(&producer), None) else {
            panic!("the coordinator is not asked");
        };
        let evidence = Evidence {
            asked_about,
            status: TransactionStatus::Unknown,
        };
        let decision = |producer: &ProducerState| decide(&marker, Some(producer), Some(&evidence));
        assert_eq!(decision(&producer), Decision::Write);
        producer.batches.push(BatchMetadata {
            last_sequence: Sequence::new(1),
            last_offset: Offset::new(1),
            offset_delta: 0,
            timestamp: Timestamp::from_millis(0),
        });
        assert_eq!(decision(&producer), Decision::Reject(Rejection::Changed));
    }
}
