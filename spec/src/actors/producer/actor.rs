//! The timers and steps of a producer instance and its application.

use super::{Phase, Producer, ProducerContext};
use crate::actors::{Address, Input, Out, Outbox, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::RequestKind;
use crate::protocol::types::TransactionResult::{Abort, Commit};

#[inline]
pub(crate) fn timers(
    producer: &Producer,
    ctx: &ProducerContext<'_>,
    budgets: &Budgets,
    mut arm: impl FnMut(Action),
) {
    let index = producer.index;
    match producer.phase {
        Phase::Unstarted => return arm(Start(index)),
        Phase::InTransaction => {
            if producer.can_end(ctx) {
                arm(End(index, Abort));
                arm(End(index, Commit));
            } else if producer.may_abort_in_flight(ctx) {
                arm(End(index, Abort));
            }
            if producer.can_prepare(ctx) {
                arm(Prepare(index));
            }
        }
        Phase::Prepared => arm(Decided(index)),
        Phase::Done | Phase::Fatal | Phase::Crashed => return,
        Phase::Initializing | Phase::AbortableError | Phase::Ending(_) | Phase::Bumping => {}
    }
    if budgets.has(Fault::ResendRequest) && producer.request.is_some() {
        arm(ResendRequest(index));
    }
    let batches = producer.in_flight.len() as u8;
    for batch in 0..batches {
        if budgets.has(Fault::ResendBatch) {
            arm(ResendBatch(index, batch));
        }
        if budgets.has(Fault::GiveUp) {
            arm(GiveUp(index, batch));
        }
    }
    // The position after the last batch stands for the TxnOffsetCommit.
    if budgets.has(Fault::GiveUp) && producer.request == Some(RequestKind::TxnOffsetCommit) {
        arm(GiveUp(index, batches));
    }
    if budgets.has(Fault::ProducerCrash) {
        arm(CrashProducer(index));
    }
}

#[inline]
pub(crate) fn step(
    producer: &mut Producer,
    ctx: &ProducerContext<'_>,
    input: &Input,
    outbox: &mut Outbox,
) -> Step {
    let out = &mut outbox.out;
    match *input {
        Input::Action(Deliver { ref message, .. }) => producer.on_response(ctx, message, out),

        // The application's calls.
        Input::Action(Start(_)) => producer.on_start(ctx, out),
        Input::Action(End(_, result)) => producer.end_transaction(ctx, result, out),
        Input::Action(Prepare(_)) => {
            outbox.signal(Address::Manager, Input::Prepared(producer.identity));
            producer.prepare_transaction(ctx)
        }
        Input::Action(Decided(_)) => producer.complete_transaction(ctx, out),

        // Faults.
        Input::Action(ResendRequest(_)) if ctx.may_resend(producer.request) => {
            producer.retry_request(ctx, out)
        }
        Input::Action(ResendBatch(_, batch)) => producer.retry_batch(ctx, batch.into(), out),
        Input::Action(GiveUp(_, batch)) => producer.expire_write(ctx, batch.into(), out),
        Input::Action(CrashProducer(_)) => producer.crash(),

        _ => Step::NotEnabled,
    }
}

impl Producer {
    /// Takes a step alone, without the external manager's part of it.
    #[doc(hidden)]
    pub fn take(&mut self, ctx: &ProducerContext<'_>, action: &Action, out: &mut Out) -> Step {
        let mut outbox = Outbox::default();
        let result = step(self, ctx, &Input::Action(*action), &mut outbox);
        *out = outbox.out;
        result
    }
}
