//! ApiVersions (KIP-35), with the feature levels of the cluster (KIP-584).

use bytes::Bytes;
use fencepost::types::TransactionVersion;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::api_versions_response::{
    ApiVersion, FinalizedFeatureKey, SupportedFeatureKey,
};
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, ApiVersionsResponse};

use super::context::{Handled, RequestContext, encode};
use crate::protocol::apis::{APIS, QUORUM_APIS};
use crate::protocol::rejection::RequestError;
use crate::state::config::NodeConfig;
use crate::state::controller::Controller;
use crate::state::topics::Topics;

pub(super) const TRANSACTION_VERSION: &str = "transaction.version";
pub(super) const GROUP_VERSION: &str = "group.version";
/// The consumer protocol of KIP-848 is always enabled.
pub(super) const GROUP_LEVEL: i16 = 1;
/// The first version with client software names (KIP-511) and features.
const FEATURES_VERSION: i16 = 3;

pub(super) fn handle(
    cx: RequestContext<'_>,
    config: &NodeConfig,
    controller: &Controller,
    topics: &Topics,
) -> Handled {
    let response = ApiVersionsResponse::default();
    if cx.version() < FEATURES_VERSION {
        return cx.respond(&response.with_api_keys(advertised(config.topology.cluster.is_some())));
    }
    let request: ApiVersionsRequest = cx.decode()?;
    if !is_valid_name(&request.client_software_name)
        || !is_valid_name(&request.client_software_version)
    {
        return cx.respond(&response.with_error_code(ResponseError::InvalidRequest.code()));
    }
    let levels = [
        (TRANSACTION_VERSION, config.transaction_version.level()),
        (GROUP_VERSION, GROUP_LEVEL),
    ];
    let finalized = levels.map(|(name, level)| {
        FinalizedFeatureKey::default()
            .with_name(name.into())
            .with_min_version_level(level)
            .with_max_version_level(level)
    });
    // Clients use the features with the highest epoch, which must be the leader's.
    let features_epoch = if topics.is_leader {
        controller.features_epoch(topics.leader_epoch)
    } else {
        0
    };
    let mut response = response
        .with_api_keys(advertised(config.topology.cluster.is_some()))
        .with_finalized_features_epoch(features_epoch)
        .with_finalized_features(finalized.into());
    // KAFKA-17011: clients of version 3 cannot read a feature whose lowest level is 0.
    if cx.version() > FEATURES_VERSION {
        let ranges = [
            (TRANSACTION_VERSION, 0, TransactionVersion::V2.level()),
            (GROUP_VERSION, GROUP_LEVEL, GROUP_LEVEL),
        ];
        response
            .supported_features
            .extend(ranges.map(|(name, min, max)| {
                SupportedFeatureKey::default()
                    .with_name(name.into())
                    .with_min_version(min)
                    .with_max_version(max)
            }));
    }
    cx.respond(&response)
}

/// KIP-511: an unknown version gets a version 0 response with the versions of ApiVersions, so that the client can retry.
pub(super) fn unsupported_version() -> Result<Bytes, RequestError> {
    let own = advertised(false)
        .into_iter()
        .filter(|it| it.api_key == ApiKey::ApiVersions as i16);
    encode(
        0,
        &ApiVersionsResponse::default()
            .with_error_code(ResponseError::UnsupportedVersion.code())
            .with_api_keys(own.collect()),
    )
}

fn is_valid_name(name: &str) -> bool {
    let is_alphanumeric = |c: char| c.is_ascii_alphanumeric();
    name.starts_with(is_alphanumeric)
        && name.ends_with(is_alphanumeric)
        && name
            .chars()
            .all(|c| is_alphanumeric(c) || matches!(c, '-' | '.'))
}

fn advertised(is_cluster: bool) -> Vec<ApiVersion> {
    let quorum = QUORUM_APIS.chunks(1).filter(|_| is_cluster);
    let apis = APIS
        .chunk_by(|a, b| a.key == b.key)
        .chain(quorum)
        .map(|rows| {
            let (first, last) = (&rows[0], &rows[rows.len() - 1]);
            // KAFKA-18659: librdkafka disables compression unless Produce is advertised from version 0.
            let min = if first.key == ApiKey::Produce {
                0
            } else {
                *first.versions.start()
            };
            ApiVersion::default()
                .with_api_key(first.key as i16)
                .with_min_version(min)
                .with_max_version(*last.versions.end())
        });
    apis.collect()
}
