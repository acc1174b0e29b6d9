//! ApiVersions: the supported APIs, and the cluster's feature levels.

use std::collections::BTreeMap;

use kafka_protocol::messages::ApiVersionsRequest;

use super::{ErrorCode, WireError, text};
use crate::Connection;
use crate::connection::read;

const UNSUPPORTED_VERSION: i16 = 35;

/// Versions from `min` to `max`, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionRange {
    /// Lowest version.
    pub min: i16,
    /// Highest version.
    pub max: i16,
}

/// An ApiVersions response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiVersionsResponse {
    /// Error code.
    pub error: ErrorCode,
    /// Versions by API key.
    pub apis: BTreeMap<i16, VersionRange>,
    /// Finalized feature levels, for example `transaction.version`; level 0 is not listed.
    pub finalized: BTreeMap<String, i16>,
}

impl ApiVersionsResponse {
    /// The finalized level of `transaction.version`; 0 where it is not listed.
    #[must_use]
    pub fn transaction_version(&self) -> i16 {
        self.finalized
            .get("transaction.version")
            .copied()
            .unwrap_or(0)
    }
}

impl Connection {
    /// Requests the broker's API versions. From then on FindCoordinator, ListOffsets, Fetch and [`Self::call_within`] fall back to
    /// a version that it supports.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn negotiate(mut self) -> Result<Self, WireError> {
        let apis = self.api_versions()?.apis.into_iter();
        self.supported = Some(apis.map(|(key, it)| (key, it.min..=it.max)).collect());
        Ok(self)
    }

    /// ApiVersions v3; v0 of a broker that rejects v3 (KIP-511: it does so in the format of v0).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn api_versions(&mut self) -> Result<ApiVersionsResponse, WireError> {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(text("fencepost"))
            .with_client_software_version(text("0"));
        let newer = self.round_trip(3, &request)?;
        let response = if newer.starts_with(&UNSUPPORTED_VERSION.to_be_bytes()) {
            self.call(0, &ApiVersionsRequest::default())?
        } else {
            read::<ApiVersionsRequest>(3, newer)?
        };
        Ok(ApiVersionsResponse {
            error: ErrorCode(response.error_code),
            apis: response
                .api_keys
                .iter()
                .map(|api| {
                    let range = VersionRange {
                        min: api.min_version,
                        max: api.max_version,
                    };
                    (api.api_key, range)
                })
                .collect(),
            finalized: response
                .finalized_features
                .iter()
                .map(|feature| (feature.name.to_string(), feature.max_version_level))
                .collect(),
        })
    }
}
