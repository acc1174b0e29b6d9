//! Injected error responses and lost responses.

use fencepost::client::Api;
use fencepost::error_code::ErrorCode;
use fencepost::types::TopicPartition;

/// Rejects requests of one API without applying them, or drops their responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InjectedError {
    api_key: i16,
    /// `None` applies the request and drops its response.
    code: Option<ErrorCode>,
    times: u32,
    at: Option<TopicPartition>,
}

impl InjectedError {
    /// Rejects the next request with this error.
    #[must_use]
    pub fn next(api: Api, code: ErrorCode) -> Self {
        Self::new(key(api), Some(code))
    }

    /// Applies the next request, then closes the connection in place of the response.
    #[must_use]
    pub fn lost_answer(api: Api) -> Self {
        Self::new(key(api), None)
    }

    /// Rejects the next OffsetCommit, which [`Api`] lacks because no producer sends it. `None` drops the response instead.
    #[must_use]
    pub fn offset_commit(code: Option<ErrorCode>) -> Self {
        Self::new(OFFSET_COMMIT, code)
    }

    pub(crate) fn new(api_key: i16, code: Option<ErrorCode>) -> Self {
        Self {
            api_key,
            code,
            times: 1,
            at: None,
        }
    }

    /// Affects this many requests.
    #[must_use]
    pub fn times(mut self, times: u32) -> Self {
        self.times = times;
        self
    }

    /// Affects only the part of a request that concerns this partition.
    #[must_use]
    pub fn at(mut self, topic: &str, partition: i32) -> Self {
        self.at = Some(TopicPartition::new(topic, partition));
        self
    }
}

/// The injected errors that are still pending.
#[derive(Debug, Default)]
pub(super) struct InjectedErrors {
    pending: Vec<InjectedError>,
}

impl InjectedErrors {
    pub(super) fn add(&mut self, injected: InjectedError) {
        self.pending.push(injected);
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    /// Whether to drop the response to this request.
    pub(super) fn loses(&mut self, api_key: i16) -> bool {
        let is_it = |it: &InjectedError| it.api_key == api_key && it.code.is_none();
        let found = self.pending.iter().position(is_it);
        found.map(|found| self.count(found)).is_some()
    }

    /// The error for an operation, if one is due.
    pub(super) fn take(&mut self, api_key: i16, at: Option<&TopicPartition>) -> Option<ErrorCode> {
        let found = self.pending.iter().position(|it| {
            let is_there = it.at.as_ref().is_none_or(|only| Some(only) == at);
            it.api_key == api_key && it.code.is_some() && is_there
        })?;
        self.count(found)
    }

    /// Consumes one use of an injected error.
    fn count(&mut self, found: usize) -> Option<ErrorCode> {
        let injected = &mut self.pending[found];
        let code = injected.code;
        injected.times = injected.times.saturating_sub(1);
        if injected.times == 0 {
            self.pending.remove(found);
        }
        code
    }
}

pub(crate) const OFFSET_COMMIT: i16 = 8;

pub(crate) const fn key(api: Api) -> i16 {
    match api {
        Api::Produce => 0,
        Api::FindCoordinator => 10,
        Api::InitProducerId => 22,
        Api::AddPartitionsToTxn => 24,
        Api::AddOffsetsToTxn => 25,
        Api::EndTxn => 26,
        Api::TxnOffsetCommit => 28,
    }
}
