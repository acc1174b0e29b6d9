//! Retries after a disconnect, and duplicates in the network.

use super::driver::{Early, Sent};
use super::{Gap, Running, StepContext};
use crate::actors::Difference;
use crate::map::impl_error;
use fencepost::client::{Class, Input, Request, State, classify};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;

impl Running {
    /// The connection drops before the response arrives.
    pub(super) fn lose_request(&mut self, context: &mut StepContext<'_>) -> Result<(), Difference> {
        self.resent = true;
        self.attempt += u8::from(context.tagged);
        if self.fetching {
            context.send(Message::OffsetFetch(self.correlation(context)));
            return Ok(());
        }
        if self.core.state() == State::AbortableError {
            return self.send_in_error_state(context);
        }
        self.drive(context, Input::Disconnected)
    }

    /// Whether the client would drop the request on this error instead of retrying, because the transaction can only abort.
    pub(super) fn is_sent_in_error_state(&self, error: ErrorCode) -> Result<bool, Difference> {
        let code = impl_error(error)?;
        let api = self.core.in_flight().map(Request::api);
        Ok(self.core.state() == State::AbortableError
            && api.is_some_and(|api| match classify(api, code) {
                Class::Retry | Class::FindAndRetry => true,
                Class::Success
                | Class::Abortable
                | Class::AbortableWithBump
                | Class::OutOfOrder
                | Class::Fatal => false,
            }))
    }

    /// Resends the request without involving the production client, because the model's client retries until it gets a
    /// response.
    pub(super) fn send_in_error_state(
        &mut self,
        context: &mut StepContext<'_>,
    ) -> Result<(), Difference> {
        context.output.gaps.push(Gap::AskedInError);
        self.resent = true;
        if let Some(request) = self.core.in_flight() {
            context.send(self.message(context, request)?);
        }
        Ok(())
    }

    /// Resends a batch without having received a response.
    pub(super) fn resend_batch(
        &mut self,
        context: &mut StepContext<'_>,
        at: usize,
    ) -> Result<(), Difference> {
        let batch = self.in_flight().nth(at).map(|sent| sent.batch);
        let mut found = self.sent.iter_mut();
        let sent = found.find(|sent| Some(sent.batch) == batch);
        let sent = sent.ok_or_else(|| Difference::Missing("batch in flight".to_owned()))?;
        sent.copies += 1;
        sent.attempt += u8::from(context.tagged);
        let sent = *sent;
        if sent.early == Early::None && self.is_its_turn(context, &sent) {
            let input = sent.response(context.topics, ImplError::NetworkException);
            return self.drive(context, input);
        }
        self.copy_early(context, &sent)
    }

    /// Sends a copy of a batch ahead of the client's own retry.
    pub(super) fn copy_early(
        &self,
        context: &mut StepContext<'_>,
        sent: &Sent,
    ) -> Result<(), Difference> {
        context.output.gaps.push(Gap::EarlyCopy);
        let (identity, sequence) = self.numbered(context, sent)?;
        let number = (identity, sequence, self.version());
        context.send(self.batch_message(context, sent, number));
        Ok(())
    }
}
