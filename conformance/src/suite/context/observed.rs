//! A broker's response, and its comparison with the model's.

use fencepost_client::{ErrorCode, Producer};
use fencepost_spec::error_code::ErrorCode as ModelError;

use super::format::producer_text;
use crate::oracle::{ModelResponse, Oracle};

/// A response, with the wire's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Observed {
    pub error: ErrorCode,
    pub producer: Producer,
    pub offset: i64,
}

impl Observed {
    pub(crate) const fn error(error: ErrorCode) -> Self {
        Self {
            error,
            producer: Producer::NONE,
            offset: -1,
        }
    }

    /// Whether this is the model's response. `to_wire` maps the model's errors to this version's codes.
    pub(super) fn matches(
        &self,
        oracle: &Oracle,
        response: &ModelResponse,
        to_wire: &impl Fn(ModelError) -> ModelError,
    ) -> bool {
        let identity = match response.identity {
            Some(identity) => {
                identity.producer_epoch.0 == self.producer.epoch
                    && oracle.agrees(identity.producer_id, self.producer.id)
            }
            // Clients ignore the other fields of an error response.
            None => self.error != ErrorCode::NONE || self.producer == Producer::NONE,
        };
        let offset = response
            .offset
            .is_none_or(|offset| i64::from(offset) == self.offset);
        let error = to_wire(response.error).number() == self.error.0
            || response.is_reused_sequence && self.error == ErrorCode::UNKNOWN_PRODUCER_ID;
        error && identity && offset
    }

    /// The response in a report, with producer IDs by their letters.
    pub(super) fn text(&self, oracle: &Oracle) -> String {
        let mut text = self.error.to_string();
        if self.error == ErrorCode::NONE && self.producer != Producer::NONE {
            text.push(' ');
            text.push_str(&producer_text(oracle, self.producer));
        }
        if self.error == ErrorCode::NONE && self.offset >= 0 {
            text.push_str(&format!(" at {}", self.offset));
        }
        text
    }
}
