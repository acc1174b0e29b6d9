//! Predicts the coordinator's error under a guard order.

use super::add_partitions_to_txn::{self, of_verification};
use super::{Coordinator, Role, init_producer_id};
use crate::actors::Context;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;
use crate::rules::precedence::Precedence;

impl Coordinator {
    /// The error of the first failing guard; `None` if all pass or the request does not reach them.
    pub(crate) fn first_rejection(
        &self,
        ctx: &Context<'_>,
        message: &Message,
        order: &Precedence,
    ) -> Option<ErrorCode> {
        if self.role != Role::Leader {
            return None;
        }
        match message {
            Message::InitProducerId(m) => {
                let slot = &self.slots[usize::from(m.transactional_id?.0)];
                init_producer_id::first_rejection(&order.init, ctx, m, slot)
            }
            Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => {
                let slot = &self.slots[usize::from(m.transactional_id.0)];
                add_partitions_to_txn::first_rejection(order.add, slot, m.identity)
            }
            Message::VerifyPartition(m) => {
                let slot = &self.slots[usize::from(m.transactional_id.0)];
                if m.verify_only {
                    let guards = of_verification(order.add);
                    add_partitions_to_txn::first_rejection(guards, slot, m.identity)
                } else {
                    add_partitions_to_txn::first_rejection(order.add, slot, m.identity)
                }
            }
            // EndTxn's order is a rule.
            Message::EndTxn(_)
            | Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::WriteTxnMarkers(_)
            | Message::AppendTxnRecord(_)
            | Message::CoordinatorResponse(_)
            | Message::ProduceResponse { .. }
            | Message::TxnOffsetCommitResponse { .. }
            | Message::OffsetFetchResponse { .. }
            | Message::VerifyResponse { .. }
            | Message::WriteTxnMarkersResponse(_)
            | Message::AppendTxnRecordResponse(_) => None,
        }
    }
}
