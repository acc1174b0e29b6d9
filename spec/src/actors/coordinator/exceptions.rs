//! Where Kafka's coordinator throws, which violates "no handler throws" (S15).
//!
//! The checks here apply to every handler under every rule. A thread whose exception has no other effect than to end it, such as a
//! callback without an arm for an error code, calls [`Broker::throw`].
//!
//! SOURCE: `TransactionMetadata.completeTransitionTo`; `KafkaApis.handle`.

use super::broker::Broker;
use crate::actors::{Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;

impl Broker<'_> {
    pub(super) fn throw(&mut self) {
        *self.ghost_has_thrown = true;
    }

    /// Runs the handler of a message, and records whether Kafka's has thrown.
    #[inline]
    pub(super) fn noting_exceptions(
        &mut self,
        message: &Message,
        out: &mut Out,
        handler: impl FnOnce(&mut Self, &Message, &mut Out) -> Step,
    ) -> Step {
        let Message::AppendTxnRecordResponse(append) = message else {
            let step = handler(self, message, out);
            if out.messages.iter().any(reports_exception) {
                self.throw();
            }
            return step;
        };
        let id = append.transactional_id;
        let must_complete =
            append.error == ErrorCode::None && self.coordinator.leads_at(append.coordinator_epoch);
        let pending = self.coordinator.slot(id).pending;
        let step = handler(self, message, out);
        // The callback of a successful append either completes the pending transition or throws.
        if must_complete && self.coordinator.slot(id).pending == pending {
            self.throw();
        }
        step
    }
}

/// Whether a message is the response to an uncaught exception.
fn reports_exception(message: &Message) -> bool {
    matches!(message, Message::CoordinatorResponse(response) if response.error == ErrorCode::UnknownServerError)
}
