//! The timers and steps of a producer instance and its application.

use super::{Phase, Producer, ProducerContext};
use crate::actors::{Actor, Input, Out, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::RequestKind;
use crate::protocol::types::TransactionResult::{Abort, Commit};

impl Actor for Producer {
    type Context<'a> = ProducerContext<'a>;
    type Host<'a> = ();

    fn timers(&self, ctx: &ProducerContext<'_>, budgets: &Budgets, mut arm: impl FnMut(Action)) {
        let index = self.index;
        match self.phase {
            Phase::Unstarted => return arm(Start(index)),
            Phase::InTransaction => {
                if self.can_end(ctx) {
                    arm(End(index, Abort));
                    arm(End(index, Commit));
                } else if self.may_abort_in_flight(ctx) {
                    arm(End(index, Abort));
                }
                if self.can_prepare(ctx) {
                    arm(Prepare(index));
                }
            }
            Phase::Prepared => arm(Decided(index)),
            Phase::Done | Phase::Fatal | Phase::Crashed => return,
            Phase::Initializing | Phase::AbortableError | Phase::Ending(_) | Phase::Bumping => {}
        }
        if budgets.has(Fault::ResendRequest) && self.request.is_some() {
            arm(ResendRequest(index));
        }
        let batches = self.in_flight.len() as u8;
        for batch in 0..batches {
            if budgets.has(Fault::ResendBatch) {
                arm(ResendBatch(index, batch));
            }
            if budgets.has(Fault::GiveUp) {
                arm(GiveUp(index, batch));
            }
        }
        // The position after the last batch stands for the TxnOffsetCommit.
        if budgets.has(Fault::GiveUp) && self.request == Some(RequestKind::TxnOffsetCommit) {
            arm(GiveUp(index, batches));
        }
        if budgets.has(Fault::ProducerCrash) {
            arm(CrashProducer(index));
        }
    }

    fn step(&mut self, ctx: &ProducerContext<'_>, (): (), input: &Input, out: &mut Out) -> Step {
        match *input {
            Input::Action(Deliver { ref message, .. }) => self.on_response(ctx, message, out),

            // The application's calls.
            Input::Action(Start(_)) => self.on_start(ctx, out),
            Input::Action(End(_, result)) => self.end_transaction(ctx, result, out),
            Input::Polled(offset) => self.process_record(ctx, offset, out),
            Input::Action(Prepare(_)) => self.prepare_transaction(ctx, out),
            Input::Action(Decided(_)) => self.complete_transaction(ctx, out),

            // Faults.
            Input::Action(ResendRequest(_)) if ctx.may_resend(self.request) => {
                self.retry_request(ctx, out)
            }
            Input::Action(ResendBatch(_, batch)) => self.retry_batch(ctx, batch.into(), out),
            Input::Action(GiveUp(_, batch)) => self.expire_write(ctx, batch.into(), out),
            Input::Action(CrashProducer(_)) => self.crash(),

            _ => Step::NotEnabled,
        }
    }
}

impl Producer {
    /// Takes a step alone, without the external manager's part of it.
    #[doc(hidden)]
    pub fn take(&mut self, ctx: &ProducerContext<'_>, action: &Action, out: &mut Out) -> Step {
        self.step(ctx, (), &Input::Action(*action), out)
    }
}
