//! Applies transaction markers to pending offsets.

use super::offsets::Offsets;
use super::{Answer, GroupCoordinator, Output};
use crate::error_code::ErrorCode;
use crate::partition::WriteTxnMarker;
use crate::types::{ProducerId, Timestamp, TransactionResult};

impl Offsets {
    /// Commits or aborts the producer's pending offsets in all groups, regardless of their states.
    pub(super) fn end_txn(&mut self, producer_id: ProducerId, result: TransactionResult) {
        let staged = self.take_staged(producer_id);
        match result {
            TransactionResult::Abort => {}
            TransactionResult::Commit => {
                for (key, offset) in staged {
                    // A plain commit that was written after the pending one wins, although it was visible first.
                    let is_later = self
                        .committed
                        .get(&key)
                        .is_none_or(|known| known.record_offset < offset.record_offset);
                    if is_later {
                        self.committed.insert(key, offset);
                    }
                }
            }
        }
    }
}

impl GroupCoordinator {
    /// The marker is appended and applied in one step, before any response (KAFKA-17507).
    pub(super) fn write_txn_marker(
        &mut self,
        marker: &WriteTxnMarker,
        now: Timestamp,
    ) -> Vec<Output> {
        let mut effects = Vec::new();
        let appended = self
            .serving()
            .and_then(|()| self.partition.append_marker(marker, now));
        match appended {
            Err(code) => effects.push(Output::reply(
                marker.request,
                Answer::WriteTxnMarker(Err(marker_error(code))),
            )),
            Ok(batch) => {
                let reached = batch.next_offset();
                let mut offsets = self.offsets.latest().clone();
                offsets.end_txn(marker.producer_id, marker.result);
                self.offsets.push(reached, offsets);
                effects.push(Output::Append(batch));
                let response = Answer::WriteTxnMarker(Ok(()));
                self.reply_at(reached, marker.request, response, &mut effects);
            }
        }
        effects
    }
}

/// The transaction coordinator handles partition errors, not group coordinator errors.
fn marker_error(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::NotCoordinator => ErrorCode::NotLeaderOrFollower,
        other => other,
    }
}
