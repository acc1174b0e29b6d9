//! A step as rows of a chart.

use super::names::Actor;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::Record;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Correlation, Message, RequestKind};
use fencepost_spec::types::{Ghost, PartitionIndex};
use std::{fmt, iter};

/// One step.
pub struct Event {
    pub headline: Row,
    /// What it stores and sends, and what applications learn, in that order.
    pub effects: Vec<Row>,
}

impl Event {
    pub fn rows(&self) -> impl Iterator<Item = &Row> {
        iter::once(&self.headline).chain(&self.effects)
    }

    pub fn meanings(&self) -> impl Iterator<Item = &Meaning> {
        self.rows().map(|row| &row.meaning)
    }
}

/// A message to an actor, or something that happens at it.
#[derive(Clone, PartialEq)]
pub struct Row {
    pub sender: Option<Actor>,
    pub actor: Actor,
    pub text: String,
    pub meaning: Meaning,
}

#[derive(Clone, PartialEq)]
pub enum Meaning {
    /// A request of a client or a broker arrives.
    Request(Message),
    /// A response to a producer.
    Response(Response),
    /// A response that is not a message of the protocol model.
    OtherResponse {
        is_error: bool,
    },
    /// A consumer receives these records.
    Fetched(PartitionIndex, Vec<Record>),
    /// A partition appends a record or a marker.
    Appended(PartitionIndex, Record),
    /// An entry is in the transaction log's leader, but not yet replicated.
    Proposed(TransactionMetadata),
    /// An entry of the transaction log is replicated.
    Logged(TransactionMetadata),
    /// An application asks to commit or abort this transaction.
    EndRequested(Ghost),
    /// An application learns how this transaction has ended.
    Outcome(Ghost),
    StableOffset,
    /// Something that no excerpt may omit, such as a new leader or a lost record.
    Landmark,
    /// Something ordinary that is worth seeing if its step is shown.
    Routine,
    /// A broker's or client's bookkeeping.
    Internal,
}

#[derive(Clone, Copy, PartialEq)]
pub struct Response {
    pub message: Message,
    /// `None` for Produce.
    pub request: Option<RequestKind>,
    pub error: ErrorCode,
    /// False if the producer has stopped waiting for it.
    pub is_awaited: bool,
}

impl Response {
    pub fn responds_to(&self, request: &Message) -> bool {
        let Some((asked, _)) = origin(request) else {
            return false;
        };
        if let Message::Produce(batch) = request {
            return self.message
                == Message::ProduceResponse {
                    correlation: asked,
                    identity: batch.identity,
                    partition: batch.partition,
                    sequence: batch.sequence,
                    error: self.error,
                };
        }
        match self.message {
            Message::CoordinatorResponse(response) => response.correlation == asked,
            Message::TxnOffsetCommitResponse { correlation, .. }
            | Message::OffsetFetchResponse { correlation, .. } => correlation == asked,
            _ => false,
        }
    }
}

/// The correlation of a producer's request, and the transaction that it belongs to. `None` for any other message.
pub(crate) fn origin(message: &Message) -> Option<(Correlation, Ghost)> {
    Some(match *message {
        Message::InitProducerId(request) => (request.correlation, Ghost::NONE),
        Message::AddPartitionsToTxn(request) | Message::AddOffsetsToTxn(request) => {
            (request.correlation, request.ghost)
        }
        Message::EndTxn(request) => (request.correlation, request.ghost),
        Message::TxnOffsetCommit(request) => (request.correlation, request.ghost),
        Message::Produce(request) => (request.correlation, request.ghost),
        Message::OffsetFetch(correlation) => (correlation, Ghost::NONE),
        _ => return None,
    })
}

/// The API's name, where `None` stands for Produce.
pub(crate) fn request_name(request: Option<RequestKind>) -> String {
    request.map_or("Produce".to_owned(), |request| format!("{request:?}"))
}

impl Actor {
    /// A [`Meaning::Landmark`] at this actor.
    pub(crate) fn landmark(&self, text: impl Into<String>) -> Row {
        Row::at(self.clone(), text, Meaning::Landmark)
    }

    /// A [`Meaning::Routine`] row at this actor.
    pub(crate) fn routine(&self, text: impl Into<String>) -> Row {
        Row::at(self.clone(), text, Meaning::Routine)
    }

    /// A [`Meaning::Internal`] row at this actor.
    pub(crate) fn internal(&self, text: impl Into<String>) -> Row {
        Row::at(self.clone(), text, Meaning::Internal)
    }
}

impl Row {
    pub(crate) fn at(actor: Actor, text: impl Into<String>, meaning: Meaning) -> Self {
        Self {
            sender: None,
            actor,
            text: text.into(),
            meaning,
        }
    }

    pub(crate) fn message(
        sender: Actor,
        recipient: Actor,
        text: impl Into<String>,
        meaning: Meaning,
    ) -> Self {
        Self {
            sender: Some(sender),
            ..Self::at(recipient, text, meaning)
        }
    }

    /// Adds what is unusual about the step, which makes it a landmark unless it is a request.
    pub(crate) fn qualified(mut self, clause: &str) -> Self {
        self.text = format!("{}, {clause}", self.text);
        if !matches!(self.meaning, Meaning::Request(_)) {
            self.meaning = Meaning::Landmark;
        }
        self
    }

    /// Whether a chart omits it unless it has to explain this very step.
    pub fn is_internal(&self) -> bool {
        matches!(
            self.meaning,
            Meaning::Internal | Meaning::Proposed(_) | Meaning::EndRequested(_)
        )
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(sender) = &self.sender {
            write!(f, "{sender} -> ")?;
        }
        write!(f, "{}: {}", self.actor, self.text)
    }
}
