//! The requests that add partitions and offsets to a transaction. Clients send them while other requests are in flight on the
//! same connection, so a broker that handles those concurrently can lose an addition.

use std::ops::RangeInclusive;

use fencepost_client::{Connection, CoordinatorKey, ErrorCode, WireError};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, TxnOffsetCommitRequest,
};

use crate::suite::context::first_error;

pub(super) enum Request {
    Partitions(AddPartitionsToTxnRequest),
    Group(AddOffsetsToTxnRequest),
    /// With the versions in which it may be sent.
    Offsets(TxnOffsetCommitRequest, RangeInclusive<i16>),
}

/// A request that its producer has yet to complete.
pub(super) struct Addition {
    request: Request,
    /// The version in which it was last sent.
    version: Option<i16>,
    /// The error of its last response.
    pub error: Option<ErrorCode>,
}

impl Addition {
    pub(super) const fn new(request: Request) -> Self {
        Self {
            request,
            version: None,
            error: None,
        }
    }

    pub(super) const fn is_sent(&self) -> bool {
        self.version.is_some()
    }

    pub(super) const fn api(&self) -> &'static str {
        match self.request {
            Request::Partitions(_) => "AddPartitionsToTxn",
            Request::Group(_) => "AddOffsetsToTxn",
            Request::Offsets(..) => "TxnOffsetCommit",
        }
    }

    pub(super) fn coordinator(&self) -> CoordinatorKey<'_> {
        match &self.request {
            Request::Partitions(request) => {
                CoordinatorKey::Transaction(&request.v3_and_below_transactional_id)
            }
            Request::Group(request) => CoordinatorKey::Transaction(&request.transactional_id),
            Request::Offsets(request, _) => CoordinatorKey::Group(&request.group_id),
        }
    }

    /// Sends the request without waiting for its response.
    pub(super) fn put(&mut self, broker: &mut Connection) -> Result<(), WireError> {
        match &self.request {
            Request::Partitions(request) => {
                let version = broker.version::<AddPartitionsToTxnRequest>(0..=3)?;
                broker.put(*self.version.insert(version), request)
            }
            Request::Group(request) => {
                let version = broker.version::<AddOffsetsToTxnRequest>(0..=3)?;
                broker.put(*self.version.insert(version), request)
            }
            Request::Offsets(request, versions) => {
                let version = broker.version::<TxnOffsetCommitRequest>(versions.clone())?;
                broker.put(*self.version.insert(version), request)
            }
        }
    }

    /// Waits for the response, which must be the connection's next.
    pub(super) fn take(&mut self, broker: &mut Connection) -> Result<ErrorCode, WireError> {
        let version = self.version.expect("the request was sent");
        let error = match self.request {
            Request::Partitions(_) => {
                let response = broker.take::<AddPartitionsToTxnRequest>(version)?;
                let topics = response.results_by_topic_v3_and_below.iter();
                let partitions = topics.flat_map(|topic| &topic.results_by_partition);
                first_error(partitions.map(|partition| partition.partition_error_code))
            }
            Request::Group(_) => {
                ErrorCode(broker.take::<AddOffsetsToTxnRequest>(version)?.error_code)
            }
            Request::Offsets(..) => {
                let response = broker.take::<TxnOffsetCommitRequest>(version)?;
                let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
                first_error(partitions.map(|partition| partition.error_code))
            }
        };
        Ok(*self.error.insert(error))
    }
}
