//! WriteTxnMarkers: the coordinator ends a transaction in this partition.

use super::{Answer, Effect, Partition, ProducerState, WriteTxnMarker};
use crate::batch::{EndTxnMarker, NewBatch, RecordBatch};
use crate::error_code::ErrorCode;
use crate::types::{ProducerEpoch, Timestamp, TransactionVersion};

/// The input of the guards.
struct Check<'a> {
    marker: &'a WriteTxnMarker,
    state: &'a ProducerState,
}

type Guard = fn(&Check<'_>) -> Result<(), ErrorCode>;

/// In order of precedence.
const GUARDS: [Guard; 2] = [producer_epoch_allows, coordinator_epoch_is_not_older];

impl Partition {
    pub(super) fn write_txn_marker(
        &mut self,
        marker: &WriteTxnMarker,
        now: Timestamp,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        match self.append_marker(marker, now) {
            Ok(batch) => {
                let reached = batch.next_offset();
                effects.push(Effect::Append(batch));
                let response = Answer::WriteTxnMarker(Ok(()));
                self.reply_at(reached, marker.request, response, &mut effects);
            }
            Err(code) => effects.push(Effect::Reply {
                request: marker.request,
                answer: Answer::WriteTxnMarker(Err(code)),
            }),
        }
        effects
    }

    /// Validates and appends a marker. An unknown producer is not an error, because state expires only without an open
    /// transaction.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED.
    pub(crate) fn append_marker(
        &mut self,
        marker: &WriteTxnMarker,
        now: Timestamp,
    ) -> Result<RecordBatch, ErrorCode> {
        let leader_epoch = self.leading()?;
        if let Some(state) = self.producers.latest().get(marker.producer_id) {
            let check = Check { marker, state };
            GUARDS.iter().try_for_each(|guard| guard(&check))?;
        }
        let mut batch = NewBatch::end_txn_marker(
            marker.producer_id,
            marker.producer_epoch,
            EndTxnMarker {
                result: marker.result,
                coordinator_epoch: marker.coordinator_epoch,
            },
            now,
        );
        batch.base_offset = self.log.end_offset();
        batch.leader_epoch = Some(leader_epoch);
        let batch = batch.write().map_err(|error| error.code())?;
        self.follow(batch.clone())?;
        self.verifications
            .wipe_by_marker(marker.producer_id, marker.producer_epoch);
        Ok(batch)
    }
}

/// KIP-1228: a TV2 marker carries the data's epoch plus one, so a marker that does not exceed the partition's epoch belongs
/// to an earlier transaction (KAFKA-19446). An equal epoch is allowed as a retry if no transaction is open (KAFKA-19999),
/// and at 32767, which has no successor (KAFKA-20090). A TV1 marker carries the data's epoch.
fn producer_epoch_allows(check: &Check<'_>) -> Result<(), ErrorCode> {
    let (marker, stored) = (check.marker.producer_epoch, check.state.epoch);
    let allowed = match check.marker.transaction_version {
        TransactionVersion::V0 | TransactionVersion::V1 => marker >= stored,
        TransactionVersion::V2 => {
            let nothing_open = check.state.current_txn_first_offset.is_none();
            let again = nothing_open || stored == ProducerEpoch::MAX;
            marker > stored || (marker == stored && again)
        }
    };
    if allowed {
        Ok(())
    } else {
        Err(ErrorCode::InvalidProducerEpoch)
    }
}

/// Fences a zombie coordinator (KAFKA-9144).
fn coordinator_epoch_is_not_older(check: &Check<'_>) -> Result<(), ErrorCode> {
    let is_older = check.state.coordinator_epoch > Some(check.marker.coordinator_epoch);
    if is_older {
        Err(ErrorCode::TransactionCoordinatorFenced)
    } else {
        Ok(())
    }
}
