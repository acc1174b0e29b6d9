//! The outcome of one membership decision of a classic group.

use super::Answer;
use crate::types::RequestId;

/// A response and the request it belongs to.
pub(super) type Reply = (RequestId, Answer);

/// The effects of a group transition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Transition {
    /// Responses to send at once.
    pub(super) replies: Vec<Reply>,
    /// If the group's record must be written: the responses that wait for it.
    pub(super) record: Option<Vec<Reply>>,
}

impl Transition {
    pub(super) fn reply(mut self, request: RequestId, response: Answer) -> Self {
        self.replies.push((request, response));
        self
    }
}
