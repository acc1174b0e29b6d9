//! WriteTxnMarkers. Version 2 adds the transaction version to each marker (KIP-1228).

use kafka_protocol::messages::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use kafka_protocol::messages::write_txn_markers_response::WritableTxnMarkerPartitionResult;
use kafka_protocol::messages::{ProducerId, WriteTxnMarkersRequest};

use super::{ErrorCode, Producer, TopicPartition, TransactionResult, WireError, only, topic_name};
use crate::Connection;

/// A marker for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Marker {
    /// Producer ID, and the epoch that the marker carries.
    pub producer: Producer,
    /// Commit or abort.
    pub result: TransactionResult,
    /// Epoch of the coordinator.
    pub coordinator_epoch: i32,
    /// The transaction version that v2 carries; not sent in v1.
    pub transaction_version: i8,
    /// The partition.
    pub partition: TopicPartition,
}

impl Connection {
    /// WriteTxnMarkers with one marker, v1 or v2.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn write_txn_markers(
        &mut self,
        version: i16,
        marker: &Marker,
    ) -> Result<ErrorCode, WireError> {
        let response = self.call(version, &request(marker))?;
        let marker = only(response.markers, "markers")?;
        let topic = only(marker.topics, "topics")?;
        let result: WritableTxnMarkerPartitionResult = only(topic.partitions, "partitions")?;
        Ok(ErrorCode(result.error_code))
    }
}

fn request(marker: &Marker) -> WriteTxnMarkersRequest {
    let topic = WritableTxnMarkerTopic::default()
        .with_name(topic_name(&marker.partition.topic))
        .with_partition_indexes(vec![marker.partition.partition]);
    let written = WritableTxnMarker::default()
        .with_producer_id(ProducerId(marker.producer.id))
        .with_producer_epoch(marker.producer.epoch)
        .with_transaction_result(marker.result == TransactionResult::Commit)
        .with_topics(vec![topic])
        .with_coordinator_epoch(marker.coordinator_epoch)
        .with_transaction_version(marker.transaction_version);
    WriteTxnMarkersRequest::default().with_markers(vec![written])
}
