//! An operator's abort marker (KIP-664).

use super::Replica;
use crate::actors::{Difference, Outbox, StepFrame};
use fencepost::partition::{Event, WriteTxnMarker};
use fencepost::types::{CoordinatorEpoch, RequestId, TransactionResult, TransactionVersion};

/// Request IDs from here on are the operator's. As packed tokens they would have epoch 32767, which no producer holds.
const FIRST_REQUEST: u64 = u64::MAX << 16;

/// The model has no response to the operator.
pub(super) fn is_operator(request: RequestId) -> bool {
    request.0 >= FIRST_REQUEST
}

impl Replica {
    /// Writes the [operator's marker](Self::operator_marker).
    pub(in crate::actors) fn abort_as_operator(
        &mut self,
        frame: &StepFrame<'_>,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let marker = self.operator_marker()?;
        let marker = marker.ok_or_else(|| Difference::Missing("open transaction".to_owned()))?;
        self.step(frame, Event::WriteTxnMarker(marker), out)
    }

    /// The marker that aborts the open transaction of the lowest producer ID, with the epochs that DescribeProducers reports.
    pub(in crate::actors) fn operator_marker(&self) -> Result<Option<WriteTxnMarker>, Difference> {
        let core = self.core()?;
        let mut producers = core.producers().iter();
        let open = producers.find(|(_, it)| it.current_txn_first_offset.is_some());
        let Some((producer_id, state)) = open else {
            return Ok(None);
        };
        Ok(Some(WriteTxnMarker {
            request: RequestId(FIRST_REQUEST + core.log().end_offset().get().unsigned_abs()),
            producer_id,
            producer_epoch: state.epoch,
            result: TransactionResult::Abort,
            coordinator_epoch: state
                .coordinator_epoch
                .unwrap_or(CoordinatorEpoch::OPERATOR),
            transaction_version: TransactionVersion::V0,
        }))
    }
}
