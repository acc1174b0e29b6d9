//! Hands the requests and responses that reach a proxy to the run's thread, which decides when each goes on.

use std::sync::mpsc::{self, Sender};

use fencepost_conformance::recording::{Interceptor, RecordedRequest, RecordedResponse};
use kafka_protocol::messages::ApiKey;

use crate::fault::Step;

/// A frame that waits in a proxy. Dropping it closes its connection.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) instance: usize,
    /// Equal for a request and its response.
    pub(crate) exchange: Option<(usize, u64)>,
    pub(crate) body: Body,
    gate: Sender<()>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Body {
    Request(RecordedRequest),
    /// JoinGroup or ConsumerGroupHeartbeat.
    Join(ApiKey),
    OtherRequest,
    /// The first error code of a response, or 0.
    Response(i16),
}

impl Message {
    pub(crate) fn forward(self) {
        // The connection may have closed meanwhile.
        let _ = self.gate.send(());
    }

    pub(crate) fn step(&self) -> Option<Step> {
        let Body::Request(request) = &self.body else {
            return None;
        };
        Some(match request {
            RecordedRequest::InitProducerId { id: Some(_), .. } => Step::InitProducerId,
            RecordedRequest::AddPartitions { .. } => Step::AddPartitionsToTxn,
            RecordedRequest::Produce { .. } => Step::Produce,
            RecordedRequest::AddOffsets { .. } => Step::AddOffsetsToTxn,
            RecordedRequest::TxnOffsetCommit { .. } => Step::TxnOffsetCommit,
            RecordedRequest::EndTxn { .. } => Step::EndTxn,
            RecordedRequest::OffsetCommit { .. } => Step::OffsetCommit,
            _ => return None,
        })
    }

    pub(crate) fn is_abort(&self) -> bool {
        matches!(
            self.body,
            Body::Request(RecordedRequest::EndTxn { commit: false, .. })
        )
    }
}

/// The interceptor of one instance's proxy.
pub(crate) struct Tap {
    pub(crate) instance: usize,
    pub(crate) messages: Sender<Message>,
}

impl Tap {
    fn submit(&self, exchange: Option<u64>, body: Body) -> bool {
        let (gate, opened) = mpsc::channel();
        let message = Message {
            instance: self.instance,
            exchange: exchange.map(|it| (self.instance, it)),
            body,
            gate,
        };
        self.messages.send(message).is_ok() && opened.recv().is_ok()
    }
}

impl Interceptor for Tap {
    fn request(&self, api_key: i16, recorded: Option<(u64, &RecordedRequest)>) -> bool {
        match (ApiKey::try_from(api_key), recorded) {
            (Ok(api @ (ApiKey::JoinGroup | ApiKey::ConsumerGroupHeartbeat)), _) => {
                self.submit(None, Body::Join(api))
            }
            (_, Some((exchange, request))) => {
                self.submit(Some(exchange), Body::Request(request.clone()))
            }
            (_, None) => self.submit(None, Body::OtherRequest),
        }
    }

    fn response(&self, exchange: u64, response: &RecordedResponse) -> bool {
        let error = match response {
            RecordedResponse::Identity { error, .. } | RecordedResponse::Plain { error } => {
                Some(*error)
            }
            RecordedResponse::Each { verdicts } => {
                verdicts.iter().map(|it| it.error).find(|it| *it != 0)
            }
            RecordedResponse::Produce { written } => {
                written.iter().map(|it| it.error).find(|it| *it != 0)
            }
            RecordedResponse::Offsets { .. } | RecordedResponse::Fetch { .. } => None,
        };
        self.submit(Some(exchange), Body::Response(error.unwrap_or(0)))
    }
}
