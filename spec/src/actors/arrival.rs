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
        let response = sent.iter().find_map(Response::of);
        // A request without a response is accepted: the response follows once its record is replicated.
        let answer = response.map_or(ErrorCode::None, |it| it.error);
        out.cell = Some(Cell {
            request,
            state,
            answer,
        });
        if ctx.blocking && response.is_some_and(|it| it.only_causes_a_retry) {
            out.messages.truncate(earlier);
            return Step::NotEnabled;
        }
        step
    }
}

#[derive(Clone, Copy)]
struct Response {
    error: ErrorCode,
    /// Whether the request may stay in flight instead of getting this response.
    only_causes_a_retry: bool,
}

impl Response {
    fn of(message: &Message) -> Option<Self> {
        let (error, only_causes_a_retry) = match *message {
            Message::CoordinatorResponse(it) => (
                it.error,
                classify(Some(it.request), it.error) == ErrorClass::Retriable,
            ),
            Message::VerifyResponse { error, .. } => (error, error.is_retriable()),
            Message::ProduceResponse { error, .. } => {
                (error, error == ErrorCode::ConcurrentTransactions)
            }
            Message::OffsetFetchResponse { error, .. } => {
                (error, error == ErrorCode::UnstableOffsetCommit)
            }
            Message::TxnOffsetCommitResponse { error, .. } => (error, false),
            Message::WriteTxnMarkersResponse(it) => (it.error, false),
            Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::VerifyPartition(_)
            | Message::WriteTxnMarkers(_)
            | Message::AppendTxnRecord(_)
            | Message::AppendTxnRecordResponse(_) => return None,
        };
        Some(Self {
            error,
            only_causes_a_retry,
        })
    }
}
