//! The input of a consume-transform-produce loop: the group's committed offset, and the record that the application processes.
//!
//! SOURCE: KIP-447.

use super::{ErrorClass, Item, Phase, Producer, ProducerContext, Workload, classify};
use crate::actors::{Address, Input, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::RequestKind;
use crate::protocol::types::*;

impl Producer {
    /// Handles the response to OffsetFetch. The application continues at the committed offset.
    pub(super) fn offset_fetched(
        &mut self,
        ctx: &ProducerContext<'_>,
        error: ErrorCode,
        offset: Payload,
        generation: Generation,
        out: &mut Out,
    ) {
        match classify(Some(RequestKind::OffsetFetch), error) {
            ErrorClass::Fine => {}
            ErrorClass::Retriable => return self.repeat_request(ctx, out),
            ErrorClass::Abortable | ErrorClass::Fatal => return self.finish(Phase::Fatal),
        }
        self.request = None;
        self.attempt = 0;
        self.resent = false;
        self.generation = Some(generation);
        self.position = offset;
        if ctx.workload.has_no_input_at(offset) {
            return self.finish(Phase::Done);
        }
        if let Some(consumer) = ctx.consumer {
            let committed = Input::Assigned(Offset(offset.0));
            out.signal(Address::Consumer(consumer), committed);
        }
        self.item += 1;
        self.proceed(ctx, out);
        self.abort_if_possible(ctx, out);
    }

    /// Whether the application waits for a record from its consumer.
    pub fn is_polling(&self, workload: &Workload) -> bool {
        let item = workload.steps().get(usize::from(self.item));
        self.phase == Phase::InTransaction && matches!(item, Some(Item::Poll(_)))
    }

    /// The consumer delivers the record at `offset`. The transaction's outputs are made from it, and it commits the next offset.
    pub(super) fn process_record(
        &mut self,
        ctx: &ProducerContext<'_>,
        offset: Offset,
        out: &mut Out,
    ) -> Step {
        if !self.is_polling(ctx.workload) {
            return Step::NotEnabled;
        }
        self.position = Payload(offset.0);
        self.item += 1;
        self.proceed(ctx, out);
        Step::Handled
    }
}
