//! What a dispatcher does around the handler of a request: it records the coverage cell, and holds back a retriable error.

use super::producer::{ErrorClass, classify};
use super::{Context, Out, Step};
use crate::protocol::coverage::{Cell, CellRequest, CellState};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;

/// A request, and the state in which it has arrived.
pub(super) struct Arrival {
    pub request: CellRequest,
    pub state: CellState,
}

impl Arrival {
    /// Runs the handler of a message. `arrival` is `None` if the message is no request, and continues none.
    #[inline]
    pub(super) fn handle(
        arrival: Option<Self>,
        ctx: &Context<'_>,
        out: &mut Out,
        handler: impl FnOnce(&mut Out) -> Step,
    ) -> Step {
        let earlier = out.messages.len();
        let step = handler(out);
        let (Some(Self { request, state }), Step::Handled) = (arrival, step) else {
            return step;
        };
        let sent = &out.messages[earlier..];
        // The request is decided when its verification ends.
        if sent
            .iter()
            .any(|it| matches!(it, Message::VerifyPartition(_)))
        {
            return step;
        }
        // A request without a response is accepted: the response follows once its record is replicated.
        let answer = sent.iter().find_map(error).unwrap_or(ErrorCode::None);
        out.cell = Some(Cell {
            request,
            state,
            answer,
        });
        if ctx.blocking && sent.iter().any(only_causes_a_retry) {
            out.messages.truncate(earlier);
            return Step::NotEnabled;
        }
        step
    }
}

/// The error code of a response.
fn error(message: &Message) -> Option<ErrorCode> {
    match *message {
        Message::CoordinatorResponse(response) => Some(response.error),
        Message::WriteTxnMarkersResponse(response) => Some(response.error),
        Message::ProduceResponse { error, .. }
        | Message::TxnOffsetCommitResponse { error, .. }
        | Message::OffsetFetchResponse { error, .. }
        | Message::VerifyResponse { error, .. } => Some(error),
        _ => None,
    }
}

/// Whether the request may stay in flight instead of getting this response.
fn only_causes_a_retry(response: &Message) -> bool {
    match *response {
        Message::CoordinatorResponse(response) => {
            classify(Some(response.request), response.error) == ErrorClass::Retriable
        }
        Message::VerifyResponse { error, .. } => error.is_retriable(),
        Message::ProduceResponse { error, .. } => error == ErrorCode::ConcurrentTransactions,
        Message::OffsetFetchResponse { error, .. } => error == ErrorCode::UnstableOffsetCommit,
        _ => false,
    }
}
