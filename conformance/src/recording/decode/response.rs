//! Decodes response frames into events.

use bytes::Bytes;
use fencepost_client::{BatchView, read_batch_headers};
use fencepost_codec::Reader;
use kafka_protocol::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, ConsumerGroupHeartbeatResponse,
    DeleteGroupsResponse, DeleteTopicsResponse, EndTxnResponse, FetchResponse,
    InitProducerIdResponse, OffsetCommitResponse, OffsetDeleteResponse, OffsetFetchResponse,
    ProduceResponse, ResponseHeader, TopicName, TxnOffsetCommitResponse, WriteTxnMarkersResponse,
};
use kafka_protocol::protocol::{Decodable, HeaderVersion};

use super::pair;
use crate::recording::event::{Fetched, OffsetsOf, RecordedResponse, Stored, Verdict, Written};
use crate::recording::topic_names::TopicNames;

/// A response's body, after its header.
fn response_body<R: Decodable + HeaderVersion>(version: i16, mut frame: Bytes) -> Option<R> {
    ResponseHeader::decode(&mut frame, R::header_version(version)).ok()?;
    R::decode(&mut frame, version).ok()
}

/// The response in a frame.
pub(crate) fn response(
    key: i16,
    version: i16,
    frame: Bytes,
    names: &TopicNames,
) -> Option<RecordedResponse> {
    match key {
        0 => {
            let response: ProduceResponse = response_body(version, frame)?;
            let written = response.responses.iter().flat_map(|topic| {
                let name = names.resolve(&topic.name, topic.topic_id);
                topic.partition_responses.iter().map(move |it| Written {
                    at: (name.clone(), it.index),
                    error: it.error_code,
                    offset: it.base_offset,
                })
            });
            Some(RecordedResponse::Produce {
                written: written.collect(),
            })
        }
        1 => fetched(&response_body(version, frame)?, names),
        8 => {
            let response: OffsetCommitResponse = response_body(version, frame)?;
            let lines = response.topics.iter().flat_map(|topic| {
                let lines = topic.partitions.iter();
                lines.map(|it| verdict("", &topic.name, it.partition_index, it.error_code))
            });
            Some(RecordedResponse::Each {
                verdicts: lines.collect(),
            })
        }
        9 => Some(offsets(&response_body(version, frame)?)),
        20 => {
            let response: DeleteTopicsResponse = response_body(version, frame)?;
            Some(plain(response.responses.iter().map(|it| it.error_code)))
        }
        22 if version >= 6 => prepared_identity(frame),
        22 => {
            let response: InitProducerIdResponse = response_body(version, frame)?;
            Some(RecordedResponse::Identity {
                error: response.error_code,
                producer: (response.producer_id.0, response.producer_epoch),
                ongoing: None,
            })
        }
        24 if version >= 4 => Some(added(&response_body(version, frame)?)),
        24 => {
            let response: AddPartitionsToTxnResponse = response_body(version, frame)?;
            let errors = response
                .results_by_topic_v3_and_below
                .iter()
                .flat_map(|topic| &topic.results_by_partition)
                .map(|it| it.partition_error_code);
            Some(plain(errors))
        }
        25 => {
            let response: AddOffsetsToTxnResponse = response_body(version, frame)?;
            Some(plain([response.error_code].into_iter()))
        }
        26 => {
            let response: EndTxnResponse = response_body(version, frame)?;
            Some(RecordedResponse::Identity {
                error: response.error_code,
                producer: (response.producer_id.0, response.producer_epoch),
                ongoing: None,
            })
        }
        // The response of version 2 is that of version 1.
        27 => Some(marked(&response_body(1, frame)?)),
        28 => {
            let response: TxnOffsetCommitResponse = response_body(version, frame)?;
            let errors = response
                .topics
                .iter()
                .flat_map(|topic| &topic.partitions)
                .map(|it| it.error_code);
            Some(plain(errors))
        }
        42 => {
            let response: DeleteGroupsResponse = response_body(version, frame)?;
            Some(plain(response.results.iter().map(|it| it.error_code)))
        }
        47 => {
            let response: OffsetDeleteResponse = response_body(version, frame)?;
            Some(plain([response.error_code].into_iter()))
        }
        68 => {
            let response: ConsumerGroupHeartbeatResponse = response_body(version, frame)?;
            Some(plain([response.error_code].into_iter()))
        }
        _ => None,
    }
}

/// KIP-939, which the protocol crate lacks.
fn prepared_identity(mut frame: Bytes) -> Option<RecordedResponse> {
    let header = InitProducerIdResponse::header_version(5);
    ResponseHeader::decode(&mut frame, header).ok()?;
    let mut response = Reader::new(frame);
    response.i32().ok()?;
    let error = response.i16().ok()?;
    let producer = (response.i64().ok()?, response.i16().ok()?);
    let ongoing = (response.i64().ok()?, response.i16().ok()?);
    Some(RecordedResponse::Identity {
        error,
        producer,
        ongoing: (ongoing.0 >= 0).then_some(ongoing),
    })
}

fn verdict(of: &str, topic: &TopicName, index: i32, error: i16) -> Verdict {
    Verdict {
        of: of.to_owned(),
        at: (topic.to_string(), index),
        error,
    }
}

fn added(response: &AddPartitionsToTxnResponse) -> RecordedResponse {
    let verdicts = response.results_by_transaction.iter().flat_map(|of| {
        of.topic_results.iter().flat_map(|topic| {
            let lines = topic.results_by_partition.iter();
            lines.map(|it| {
                let error = match response.error_code {
                    0 => it.partition_error_code,
                    error => error,
                };
                verdict(&of.transactional_id, &topic.name, it.partition_index, error)
            })
        })
    });
    RecordedResponse::Each {
        verdicts: verdicts.collect(),
    }
}

fn marked(response: &WriteTxnMarkersResponse) -> RecordedResponse {
    let verdicts = response.markers.iter().flat_map(|of| {
        let producer = of.producer_id.0.to_string();
        of.topics.iter().flat_map(move |topic| {
            let producer = producer.clone();
            let lines = topic.partitions.iter();
            lines.map(move |it| verdict(&producer, &topic.name, it.partition_index, it.error_code))
        })
    });
    RecordedResponse::Each {
        verdicts: verdicts.collect(),
    }
}

/// Up to version 7 the response has a single, unnamed group.
fn offsets(response: &OffsetFetchResponse) -> RecordedResponse {
    // The codec has separate types for the two layouts.
    macro_rules! offsets_of {
        ($name:expr, $group:expr) => {{
            let offsets = $group.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|it| {
                    let at = (topic.name.to_string(), it.partition_index);
                    (at, it.committed_offset, it.error_code)
                })
            });
            OffsetsOf {
                group: $name.to_string(),
                error: $group.error_code,
                offsets: offsets.collect(),
            }
        }};
    }
    let groups = match &response.groups[..] {
        [] => vec![offsets_of!("", response)],
        all => all.iter().map(|it| offsets_of!(it.group_id, it)).collect(),
    };
    RecordedResponse::Offsets { groups }
}

/// The first error, if any.
fn plain(mut errors: impl Iterator<Item = i16>) -> RecordedResponse {
    RecordedResponse::Plain {
        error: errors.find(|error| *error != 0).unwrap_or(0),
    }
}

fn fetched(response: &FetchResponse, names: &TopicNames) -> Option<RecordedResponse> {
    let mut partitions = Vec::new();
    for topic in &response.responses {
        let name = names.resolve(&topic.topic, topic.topic_id);
        for data in &topic.partitions {
            let records = data.records.clone().unwrap_or_default();
            let aborted = data.aborted_transactions.iter().flatten();
            partitions.push(Fetched {
                at: (name.clone(), data.partition_index),
                error: data.error_code,
                high_watermark: data.high_watermark,
                last_stable_offset: data.last_stable_offset,
                aborted: aborted
                    .map(|it| (it.producer_id.0, it.first_offset))
                    .collect(),
                batches: read_batch_headers(&records)
                    .ok()?
                    .iter()
                    .filter(|it| !is_emptied_marker(it))
                    .map(stored)
                    .collect(),
            });
        }
    }
    Some(RecordedResponse::Fetch { partitions })
}

/// It decides nothing any more, so it is recorded as a gap, like the rest of what compaction removes.
fn is_emptied_marker(batch: &BatchView) -> bool {
    batch.transactional
        && batch.control.is_none()
        && batch.base_sequence < 0
        && batch.records.is_empty()
}

/// A batch as a log holds it.
pub(crate) fn stored(batch: &BatchView) -> Stored {
    Stored {
        offset: batch.base_offset,
        last: batch.last_offset,
        producer: pair(batch),
        sequence: batch.base_sequence,
        transactional: batch.transactional,
        marker: batch.control.map(|it| it.committed),
    }
}
