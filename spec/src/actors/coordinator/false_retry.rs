//! A question that conformance asks of the coordinator. No handler calls it.

use super::deviations::{follows_tv1_end, repair};
use super::end_txn::{is_retry, wrong_producer_id};
use super::{Coordinator, Role, TransactionMetadata};
use crate::protocol::message::EndTxn;
use crate::rules::ProtocolRules;

impl Coordinator {
    /// Whether these rules take the request for a retry, and `repair.retry_needs_tv2` would reject it.
    pub fn mistakes_for_retry(&self, rules: &ProtocolRules, request: &EndTxn) -> bool {
        let slot = &self.slots[usize::from(request.transactional_id.0)];
        let is_served = self.role == Role::Leader && slot.pending.is_none();
        let is_mistaken = |metadata: TransactionMetadata| {
            wrong_producer_id(rules, request, &metadata).is_none()
                && is_retry(&metadata, request.identity)
                && follows_tv1_end(request, &metadata)
                && !repair::rejects_false_retry(rules, request, &metadata)
        };
        is_served && slot.metadata.is_some_and(is_mistaken)
    }
}
