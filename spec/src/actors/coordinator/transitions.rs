//! The metadata that each transition appends to the transaction log.
//!
//! SOURCE: the `prepare*` methods of `TransactionMetadata`.

use super::{TransactionMetadata, TransactionState};
use crate::protocol::types::*;

impl TransactionMetadata {
    /// Empty with a bumped epoch (incrementEpoch).
    pub fn incremented(&self, last: Option<ProducerEpoch>) -> Self {
        Self {
            producer_epoch: self.producer_epoch.next(),
            ..self.emptied(last)
        }
    }

    /// Empty with the same epoch: a recognised retry of InitProducerId.
    pub fn unincremented(&self) -> Self {
        self.emptied(self.last_producer_epoch)
    }

    /// Empty under a fresh producer id (pidRotation).
    pub fn rotated(&self, fresh: ProducerId, last: Option<ProducerEpoch>) -> Self {
        Self {
            producer_id: fresh,
            producer_epoch: ProducerEpoch::FIRST,
            ..self.emptied(last)
        }
    }

    fn emptied(&self, last: Option<ProducerEpoch>) -> Self {
        Self {
            state: TransactionState::Empty,
            last_producer_epoch: last,
            prev_producer_id: self.producer_id,
            next: None,
            partitions: PartitionSet::EMPTY,
            ghost: Ghost::NONE,
            ..*self
        }
    }

    /// Ongoing with one more partition (addPartitions).
    pub fn with_partition(
        &self,
        partition: PartitionIndex,
        version: TransactionVersion,
        ghost: Ghost,
    ) -> Self {
        let ongoing = self.state == TransactionState::Ongoing;
        Self {
            state: TransactionState::Ongoing,
            partitions: self.partitions.with(partition),
            prev_producer_id: self.producer_id,
            client_version: version,
            ghost: if ongoing { self.ghost } else { ghost },
            ..*self
        }
    }

    /// Prepare* with the given marker epoch, and the producer ID and epoch to use after completion.
    pub fn prepared(&self, result: TransactionResult, end: Prepared) -> Self {
        Self {
            state: match result {
                TransactionResult::Commit => TransactionState::PrepareCommit,
                TransactionResult::Abort => TransactionState::PrepareAbort,
            },
            producer_epoch: end.marker_epoch,
            last_producer_epoch: end.last_producer_epoch,
            prev_producer_id: end.prev_producer_id,
            next: end.next,
            client_version: end.version,
            ..*self
        }
    }

    /// Complete* (prepareComplete): `next`, if set, becomes the stored producer ID and epoch.
    pub fn completed(&self, result: TransactionResult) -> Self {
        let identity = self.next.unwrap_or_else(|| self.identity());
        Self {
            state: match result {
                TransactionResult::Commit => TransactionState::CompleteCommit,
                TransactionResult::Abort => TransactionState::CompleteAbort,
            },
            producer_id: identity.producer_id,
            producer_epoch: identity.producer_epoch,
            next: None,
            partitions: PartitionSet::EMPTY,
            ghost: Ghost::NONE,
            ..*self
        }
    }
}

/// What a Prepare* transition changes besides the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prepared {
    /// The epoch that the markers carry.
    pub marker_epoch: ProducerEpoch,
    /// The epoch that the client used.
    pub last_producer_epoch: Option<ProducerEpoch>,
    /// PrevProducerId: the producer ID that the client used.
    pub prev_producer_id: ProducerId,
    /// NextProducerId and its epoch, if they differ from the marker's.
    pub next: Option<Identity>,
    /// The transaction version under which the transaction ends.
    pub version: TransactionVersion,
}
