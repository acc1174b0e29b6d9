//! Sends empty requests in the API versions that no other client uses. They must get a response and change nothing.

use std::io;

use bytes::Bytes;
use fencepost_broker::protocol::client::decode;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use super::caller::Caller;
use crate::client::connection::{CLIENT, with_version};
use crate::monitor::WRONG_RESPONSE;

struct Api {
    key: i16,
    /// Only versions from this one on are sent.
    first: i16,
    encode: fn(i16) -> io::Result<Bytes>,
    decode: fn(i16, Bytes) -> io::Result<()>,
}

/// An empty request or response looks the same in a version that is newer than the codec's.
const fn api<R: Request + Default>(first: i16) -> Api {
    Api {
        key: R::KEY,
        first,
        encode: |version| {
            CLIENT
                .encode(version.min(R::VERSIONS.max), &R::default())
                .map(|it| with_version(&it, version))
        },
        decode: |version, frame| decode::<R>(version.min(R::VERSIONS.max), frame).map(drop),
    }
}

const APIS: &[Api] = &[
    api::<AlterPartitionReassignmentsRequest>(0),
    api::<AlterReplicaLogDirsRequest>(0),
    api::<ApiVersionsRequest>(0),
    api::<ConsumerGroupDescribeRequest>(0),
    api::<DescribeClientQuotasRequest>(0),
    api::<DescribeClusterRequest>(0),
    api::<DescribeGroupsRequest>(0),
    api::<DescribeLogDirsRequest>(0),
    api::<ElectLeadersRequest>(0),
    api::<FindCoordinatorRequest>(0),
    api::<ListConfigResourcesRequest>(0),
    api::<ListGroupsRequest>(0),
    api::<ListPartitionReassignmentsRequest>(0),
    api::<SaslAuthenticateRequest>(0),
    api::<SaslHandshakeRequest>(0),
    api::<ShareGroupHeartbeatRequest>(0),
    api::<TxnOffsetCommitRequest>(6),
    api::<WriteTxnMarkersRequest>(0),
];

/// Records what the broker advertises, which is what the clients choose from and what a run is expected to reach.
pub(super) async fn learn_versions(caller: &mut Caller) {
    let response = caller.call(0, &ApiVersionsRequest::default(), |_| 0).await;
    let shared = &mut *caller.context.shared.borrow_mut();
    for api in response.into_iter().flat_map(|it| it.api_keys) {
        // As Kafka does, the broker advertises Produce from version 0 for librdkafka's sake, and rejects those below 3.
        let first = if api.api_key == ProduceRequest::KEY {
            api.min_version.max(3)
        } else {
            api.min_version
        };
        shared
            .api_versions
            .insert(api.api_key, first..=api.max_version);
        (first..=api.max_version).for_each(|it| {
            shared
                .monitor
                .coverage
                .get_mut()
                .expect_version(api.api_key, it)
        });
    }
}

pub(super) async fn run(mut caller: Caller) {
    let advertised = caller.context.shared.borrow().api_versions.clone();
    let versions = APIS.iter().flat_map(|api| {
        let versions = advertised.get(&api.key).cloned().into_iter().flatten();
        versions
            .filter(|it| *it >= api.first)
            .map(move |it| (api, it))
    });
    let versions = Vec::from_iter(versions);
    while caller.rest(100).await {
        let (api, version) = caller.pick(&versions);
        let connection = caller.connection().await;
        let sent = connection.send((api.encode)(version));
        match connection
            .response(&sent, |it| Ok((api.decode)(version, it)))
            .await
        {
            Ok(Ok(())) => {}
            Ok(Err(error)) => caller.violate(
                WRONG_RESPONSE,
                format!(
                    "version {version} of API {} cannot be decoded: {error}",
                    api.key
                ),
            ),
            Err(_) => caller.disconnect().await,
        }
    }
}
