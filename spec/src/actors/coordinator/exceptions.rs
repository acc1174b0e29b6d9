//! Where Kafka's coordinator throws, which violates "no handler throws" (S15).
//!
//! The checks here apply to every handler under every rule. A thread whose exception has no other effect than to end it, such as a
//! callback without an arm for an error code, calls [`Coordinator::throw`].
//!
//! SOURCE: `TransactionMetadata.completeTransitionTo`; `KafkaApis.handle`.

use super::Coordinator;
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;

impl Coordinator {
    pub(super) fn throw(&mut self) {
        self.ghost_has_thrown = true;
    }

    /// [`Self::receive`], which also records whether Kafka's handler has thrown.
    pub(super) fn receive_noting_exceptions(
        &mut self,
        ctx: &Context<'_>,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        let Message::AppendTxnRecordResponse(append) = message else {
            let step = self.receive(ctx, message, out);
            if out.messages.iter().any(reports_exception) {
                self.throw();
            }
            return step;
        };
        let id = append.transactional_id;
        let must_complete =
            append.error == ErrorCode::None && self.leads_at(append.coordinator_epoch);
        let pending = self.slot(id).pending;
        let step = self.receive(ctx, message, out);
        // The callback of a successful append either completes the pending transition or throws.
        if must_complete && self.slot(id).pending == pending {
            self.throw();
        }
        step
    }
}

/// Whether a message is the response to an uncaught exception.
fn reports_exception(message: &Message) -> bool {
    matches!(message, Message::CoordinatorResponse(response) if response.error == ErrorCode::UnknownServerError)
}
