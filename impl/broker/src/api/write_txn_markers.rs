//! WriteTxnMarkers (KIP-98), which admin clients send to abort a hanging transaction (KIP-664). Our coordinators do not use it.

use fencepost::partition::WriteTxnMarker;
use fencepost::types::{
    CoordinatorEpoch, ProducerEpoch, ProducerId, RequestId, TopicPartition, TransactionVersion,
};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::write_txn_markers_request::WritableTxnMarker;
use kafka_protocol::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use kafka_protocol::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use super::context::{Handled, RequestContext};
use super::convert::{by_topic, topic_partitions, transaction_result};
use crate::security::authorization::acl::{Operation, Resource};
use crate::state::pending::Outcome;
use crate::state::queue::{OperatorMarker, Work};
use crate::state::replicas::Replicas;

pub(super) fn handle(mut cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let verdict = match cx.access.allows_to(Operation::Alter, Resource::Cluster) {
        true => Ok(()),
        false => cx.access.require(Resource::Cluster),
    };
    let mut markers = Vec::new();
    for mut marker in cx.decode::<WriteTxnMarkersRequest>()?.markers {
        let topics = marker
            .topics
            .drain(..)
            .map(|topic| (topic.name, topic.partition_indexes))
            .collect();
        for at in topic_partitions(&topics) {
            match verdict.and_then(|()| validate(&marker, &at, replicas)) {
                Ok(marker) => cx.submit(None, |request| {
                    Work::OperatorMarker(Box::new(OperatorMarker {
                        at,
                        marker: WriteTxnMarker { request, ..marker },
                        evidence: None,
                    }))
                }),
                Err(error) => cx.reject(error),
            }
        }
        markers.push((marker.producer_id, topics));
    }
    cx.respond_to_all(|outcomes| {
        let mut codes = outcomes.iter().map(Outcome::code);
        let markers = markers.into_iter().map(|(producer_id, topics)| {
            let topics = by_topic(
                topics,
                &mut codes,
                |index, code| {
                    WritableTxnMarkerPartitionResult::default()
                        .with_partition_index(index)
                        .with_error_code(code)
                },
                |name, partitions| {
                    WritableTxnMarkerTopicResult::default()
                        .with_name(name)
                        .with_partitions(partitions)
                },
            );
            WritableTxnMarkerResult::default()
                .with_producer_id(producer_id)
                .with_topics(topics)
        });
        WriteTxnMarkersResponse::default().with_markers(markers.collect())
    })
}

fn validate(
    wire: &WritableTxnMarker,
    at: &TopicPartition,
    replicas: &Replicas,
) -> Result<WriteTxnMarker, ResponseError> {
    let marker = from_wire(wire).ok_or(ResponseError::InvalidRequest)?;
    replicas
        .get(at)
        .ok_or(ResponseError::UnknownTopicOrPartition)?;
    Ok(marker)
}

fn from_wire(marker: &WritableTxnMarker) -> Option<WriteTxnMarker> {
    Some(WriteTxnMarker {
        request: RequestId(0),
        producer_id: ProducerId::from_wire(marker.producer_id.0)?,
        producer_epoch: ProducerEpoch::from_wire(marker.producer_epoch)?,
        result: transaction_result(marker.transaction_result),
        coordinator_epoch: CoordinatorEpoch::of_marker(marker.coordinator_epoch)?,
        transaction_version: TransactionVersion::from_level(i16::from(marker.transaction_version))?,
    })
}
