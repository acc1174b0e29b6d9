//! Where Kafka's coordinator throws, which violates "no handler throws" (S15).
//!
//! The checks here apply to every handler under every rule. A thread whose exception has no other effect than to end it, such as a
//! callback without an arm for an error code, calls [`Broker::throw`].
//!
//! SOURCE: `TransactionMetadata.prepareTransitionTo` and `completeTransitionTo`; `KafkaApis.handle`.

use super::broker::Broker;
use crate::actors::Out;
use crate::actors::coordinator::{Coordinator, Slot};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;
use crate::system::World;

impl Broker<'_> {
    pub(super) fn throw(&mut self) {
        *self.ghost_has_thrown = true;
    }
}

/// Whether the handler of `message` has thrown, given its coordinator before and after it, and its output.
pub(crate) fn has_thrown(
    before: &Coordinator,
    message: &Message,
    after: &Coordinator,
    out: &Out,
) -> bool {
    let Message::AppendTxnRecordAnswer(result) = message else {
        // The response to an uncaught exception.
        return out.messages.iter().any(|sent| matches!(sent, Message::CoordinatorAnswer(response) if response.error == ErrorCode::UnknownServerError));
    };
    // The callback of a successful append either completes the pending transition or throws.
    let pending = |coordinator: &Coordinator| {
        coordinator.slots[usize::from(result.transactional_id.0)].pending
    };
    result.error == ErrorCode::None
        && before.leads_at(result.coordinator_epoch)
        && pending(before) == pending(after)
}

/// Whether a handler has begun a transition that `prepareTransitionTo` rejects.
pub(super) fn has_invalid_transition(world: &World, slot: &Slot) -> bool {
    let to = slot
        .pending
        .as_ref()
        .and_then(|pending| pending.to.as_ref());
    slot.metadata
        .as_ref()
        .zip(to)
        .is_some_and(|(from, to)| !world.may_follow(from, to) && from != to)
}
