//! The error codes in a response, as Kafka counts them: one for each requested resource.

use bytes::Bytes;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, Message};

/// A response's length and correlation id.
const HEAD: usize = 8;
/// The time for which a client is throttled, before the error in most responses that have but one.
const THROTTLE: usize = 4;

/// The error codes in a response frame, including `NONE`. Empty if the response has no error code field.
pub fn error_codes(key: i16, version: i16, frame: &Bytes) -> Vec<i16> {
    let Ok(api) = ApiKey::try_from(key) else {
        return Vec::new();
    };
    // A flexible header ends with a count of tagged fields, of which there are none.
    let head = HEAD + usize::from(api.response_header_version(version) >= 1);
    if frame.len() < head {
        return Vec::new();
    }
    of_body(api, version, frame.slice(head..)).unwrap_or_default()
}

fn read<T: Decodable + Message>(mut body: Bytes, version: i16) -> Option<T> {
    // InitProducerId v6, which the codec lacks, begins as v5 does.
    let version = version.min(T::VERSIONS.max);
    T::decode(&mut body, version).ok()
}

fn at(place: usize, body: &[u8]) -> Option<Vec<i16>> {
    let code = body.get(place..place + 2)?;
    Some(vec![i16::from_be_bytes([code[0], code[1]])])
}

/// The codes of each entry of a list, and of each entry in a list within.
macro_rules! each {
    ($list:expr) => {
        $list.iter().map(|it| it.error_code).collect()
    };
    ($list:expr, $inner:ident) => {
        $list
            .iter()
            .flat_map(|it| &it.$inner)
            .map(|it| it.error_code)
            .collect()
    };
}

/// An error of the whole response, or else those of its parts.
fn whole_or(code: i16, parts: Vec<i16>) -> Vec<i16> {
    match code {
        0 if !parts.is_empty() => parts,
        code => vec![code],
    }
}

fn of_body(api: ApiKey, version: i16, body: Bytes) -> Option<Vec<i16>> {
    Some(match api {
        ApiKey::Produce => {
            let response: ProduceResponse = read(body, version)?;
            each!(response.responses, partition_responses)
        }
        ApiKey::Fetch => {
            let response: FetchResponse = read(body, version)?;
            whole_or(response.error_code, each!(response.responses, partitions))
        }
        ApiKey::ListOffsets => {
            let response: ListOffsetsResponse = read(body, version)?;
            each!(response.topics, partitions)
        }
        ApiKey::Metadata => {
            let response: MetadataResponse = read(body, version)?;
            each!(response.topics)
        }
        ApiKey::OffsetCommit => {
            let response: OffsetCommitResponse = read(body, version)?;
            each!(response.topics, partitions)
        }
        ApiKey::OffsetFetch => {
            let response: OffsetFetchResponse = read(body, version)?;
            let parts: Vec<i16> = each!(response.topics, partitions);
            whole_or(
                response.error_code,
                [parts, each!(response.groups)].concat(),
            )
        }
        ApiKey::FindCoordinator => {
            let response: FindCoordinatorResponse = read(body, version)?;
            whole_or(response.error_code, each!(response.coordinators))
        }
        ApiKey::TxnOffsetCommit => {
            let response: TxnOffsetCommitResponse = read(body, version)?;
            each!(response.topics, partitions)
        }
        ApiKey::AddPartitionsToTxn => {
            let response: AddPartitionsToTxnResponse = read(body, version)?;
            let batched = response.results_by_transaction.iter();
            let topics = batched.flat_map(|it| &it.topic_results);
            let topics = topics.chain(&response.results_by_topic_v3_and_below);
            let partitions = topics.flat_map(|it| &it.results_by_partition);
            let codes = partitions.map(|it| it.partition_error_code);
            whole_or(response.error_code, codes.collect())
        }
        ApiKey::WriteTxnMarkers => {
            let response: WriteTxnMarkersResponse = read(body, version)?;
            let topics = response.markers.iter().flat_map(|it| &it.topics);
            let partitions = topics.flat_map(|it| &it.partitions);
            partitions.map(|it| it.error_code).collect()
        }
        ApiKey::InitProducerId | ApiKey::AddOffsetsToTxn | ApiKey::EndTxn => at(THROTTLE, &body)?,
        ApiKey::ApiVersions => at(0, &body)?,
        ApiKey::JoinGroup => at(if version >= 2 { THROTTLE } else { 0 }, &body)?,
        ApiKey::Heartbeat | ApiKey::SyncGroup | ApiKey::ListGroups => {
            at(if version >= 1 { THROTTLE } else { 0 }, &body)?
        }
        ApiKey::LeaveGroup => {
            let response: LeaveGroupResponse = read(body, version)?;
            whole_or(response.error_code, each!(response.members))
        }
        ApiKey::DescribeGroups => {
            let response: DescribeGroupsResponse = read(body, version)?;
            each!(response.groups)
        }
        ApiKey::DeleteGroups => {
            let response: DeleteGroupsResponse = read(body, version)?;
            each!(response.results)
        }
        ApiKey::OffsetDelete => {
            let response: OffsetDeleteResponse = read(body, version)?;
            whole_or(response.error_code, each!(response.topics, partitions))
        }
        ApiKey::CreateTopics => {
            let response: CreateTopicsResponse = read(body, version)?;
            each!(response.topics)
        }
        ApiKey::DeleteTopics => {
            let response: DeleteTopicsResponse = read(body, version)?;
            each!(response.responses)
        }
        ApiKey::CreatePartitions => {
            let response: CreatePartitionsResponse = read(body, version)?;
            each!(response.results)
        }
        ApiKey::DeleteRecords => {
            let response: DeleteRecordsResponse = read(body, version)?;
            each!(response.topics, partitions)
        }
        ApiKey::OffsetForLeaderEpoch => {
            let response: OffsetForLeaderEpochResponse = read(body, version)?;
            each!(response.topics, partitions)
        }
        ApiKey::DescribeConfigs => {
            let response: DescribeConfigsResponse = read(body, version)?;
            each!(response.results)
        }
        ApiKey::IncrementalAlterConfigs => {
            let response: IncrementalAlterConfigsResponse = read(body, version)?;
            each!(response.responses)
        }
        ApiKey::ConsumerGroupHeartbeat
        | ApiKey::ShareGroupHeartbeat
        | ApiKey::UpdateFeatures
        | ApiKey::DescribeCluster
        | ApiKey::ListTransactions => at(THROTTLE, &body)?,
        ApiKey::DescribeProducers => {
            let response: DescribeProducersResponse = read(body, version)?;
            each!(response.topics, partitions)
        }
        ApiKey::DescribeTransactions => {
            let response: DescribeTransactionsResponse = read(body, version)?;
            each!(response.transaction_states)
        }
        // The error codes of the remaining admin APIs are not counted.
        _ => Vec::new(),
    })
}
