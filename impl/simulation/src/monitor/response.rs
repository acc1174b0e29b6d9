//! Decodes a response and passes it to its check.

use bytes::Bytes;
use kafka_protocol::ResponseError::RequestTimedOut;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, HeaderVersion};

use super::fetch::FetchSession;
use super::request::{Body, Request};
use super::transactions::Transactions;
use super::view::{Verdict, View, WRONG_RESPONSE};
use super::{acls, credentials, lookups, offsets, produce, retention, topics, transaction_log};
use crate::reference::TopicRef;

fn decode<R: Decodable + HeaderVersion>(version: i16, frame: &Bytes) -> Verdict<R> {
    let mut rest = frame.slice(size_of::<i32>()..);
    let decoded = ResponseHeader::decode(&mut rest, R::header_version(version))
        .and_then(|_| R::decode(&mut rest, version));
    match decoded {
        Ok(response) if rest.is_empty() => Ok(response),
        Ok(_) => Err((
            WRONG_RESPONSE,
            format!("{} bytes follow the response", rest.len()),
        )),
        Err(error) => Err((
            WRONG_RESPONSE,
            format!("the response cannot be decoded: {error}"),
        )),
    }
}

pub(super) fn check(
    view: &View<'_>,
    transactions: &mut Transactions,
    session: &mut FetchSession,
    request: &Request,
    frame: &Bytes,
) -> Verdict {
    macro_rules! response {
        ($type:ty) => {
            decode::<$type>(request.version, frame)?
        };
    }
    macro_rules! commit {
        ($commit:ident, $type:ty) => {{
            let response = response!($type);
            let results = response.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|it| (topic.name.as_str(), it.partition_index, it.error_code))
            });
            offsets::acknowledged(view, request, $commit, &Vec::from_iter(results))
        }};
    }
    macro_rules! succeeded {
        ($results:expr, $name:ident) => {
            topics::acknowledged(
                view,
                request,
                $results
                    .iter()
                    .filter(|it| it.error_code == 0)
                    .map(|it| TopicRef::named(&it.$name)),
            )
        };
    }
    // A revocation that some shard has not confirmed promises nothing. Its journal entries are checked all the same.
    macro_rules! access_change {
        ($check:path, $change:ident, $type:ty, $results:ident) => {{
            let response = response!($type);
            let mut codes = response.$results.iter().map(|it| it.error_code);
            if view.conditions.is_sharded && codes.any(|code| code == RequestTimedOut.code()) {
                return Ok(());
            }
            $check(view, request, $change, &response)
        }};
    }
    match &request.body {
        Body::Produce(writes) => {
            produce::produced(view, request, writes, &response!(ProduceResponse))
        }
        Body::Commit(it) if it.producer.is_some() => commit!(it, TxnOffsetCommitResponse),
        Body::Commit(it) => commit!(it, OffsetCommitResponse),
        Body::Init(it) => transactions.initialized(view, it, &response!(InitProducerIdResponse)),
        Body::EndTxn(it) => transactions.ended(view, request, it, &response!(EndTxnResponse)),
        Body::Fetch(it) => session.check(view, request, it, &response!(FetchResponse)),
        Body::ListOffsets(it) => {
            lookups::listed(view, request, it, &response!(ListOffsetsResponse))
        }
        Body::OffsetForLeaderEpoch(it) => {
            lookups::epoch_ends(view, request, it, &response!(OffsetForLeaderEpochResponse))
        }
        Body::OffsetFetch(it) => {
            offsets::fetched(view, request, it, &response!(OffsetFetchResponse))
        }
        Body::OffsetDelete(delete) => {
            let topics = response!(OffsetDeleteResponse).topics;
            offsets::deleted(view, request, |(group, topic, partition)| {
                let mut results = topics
                    .iter()
                    .filter(|it| it.name.as_str() == topic)
                    .flat_map(|it| &it.partitions);
                delete.group_id.as_str() == group
                    && results.any(|it| (it.partition_index, it.error_code) == (*partition, 0))
            })
        }
        Body::DeleteGroups(_) => {
            let results = response!(DeleteGroupsResponse).results;
            offsets::deleted(view, request, |key| {
                results
                    .iter()
                    .any(|it| it.error_code == 0 && it.group_id.as_str() == key.0)
            })
        }
        Body::CreateTopics(_) => succeeded!(response!(CreateTopicsResponse).topics, name),
        Body::CreatePartitions(_) => succeeded!(response!(CreatePartitionsResponse).results, name),
        Body::AlterConfigs(_) => {
            succeeded!(response!(AlterConfigsResponse).responses, resource_name)
        }
        Body::IncrementalAlterConfigs(_) => {
            // The reference model has no group configs.
            const GROUP_RESOURCE: i8 = 32;
            let mut results = response!(IncrementalAlterConfigsResponse).responses;
            results.retain(|it| it.resource_type != GROUP_RESOURCE);
            succeeded!(results, resource_name)
        }
        Body::DeleteTopics(_) => {
            let results = response!(DeleteTopicsResponse)
                .responses
                .into_iter()
                .filter(|it| it.error_code == 0);
            topics::acknowledged(
                view,
                request,
                results.map(|it| TopicRef::new(&it.name.unwrap_or_default(), it.topic_id)),
            )
        }
        Body::DeleteRecords(it) => {
            retention::records_deleted(view, request, it, &response!(DeleteRecordsResponse))
        }
        Body::DescribeTransactions(it) => {
            let response = response!(DescribeTransactionsResponse);
            transactions.described(view, request, &response)?;
            transaction_log::described(view, request, it, &response)
        }
        Body::DescribeTopicPartitions(it) => topics::page_described(
            view,
            request,
            it,
            &response!(DescribeTopicPartitionsResponse),
        ),
        Body::ListTransactions(it) => {
            transaction_log::listed(view, request, it, &response!(ListTransactionsResponse))
        }
        Body::CreateAcls(it) => access_change!(acls::created, it, CreateAclsResponse, results),
        Body::DeleteAcls(it) => {
            access_change!(acls::deleted, it, DeleteAclsResponse, filter_results)
        }
        Body::DescribeAcls(it) => {
            acls::described(view, request, it, &response!(DescribeAclsResponse))
        }
        Body::AlterCredentials(it) => access_change!(
            credentials::altered,
            it,
            AlterUserScramCredentialsResponse,
            results
        ),
        Body::DescribeCredentials(it) => credentials::described(
            view,
            request,
            it,
            &response!(DescribeUserScramCredentialsResponse),
        ),
        Body::Invalid => Ok(()),
        Body::Add(..) | Body::Join(_) | Body::Other => match request.key {
            ApiKey::Metadata => topics::listed(view, request, &response!(MetadataResponse)),
            ApiKey::DescribeConfigs => {
                topics::configs_described(view, request, &response!(DescribeConfigsResponse))
            }
            ApiKey::DescribeProducers => {
                produce::described(view, request, &response!(DescribeProducersResponse))
            }
            _ => Ok(()),
        },
    }
}
