//! What the broker supports.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use fencepost_client::VersionRange;
use kafka_protocol::messages::ApiKey;

use super::outcome::Stop;
use crate::suite::versions::negotiate;

/// The broker's API versions and the cluster's finalized `transaction.version`.
#[derive(Debug)]
pub(crate) struct Features {
    apis: BTreeMap<i16, VersionRange>,
    transaction_version: i16,
}

impl Features {
    pub(super) const fn new(apis: BTreeMap<i16, VersionRange>, transaction_version: i16) -> Self {
        Self {
            apis,
            transaction_version,
        }
    }

    /// Those of `versions` that the broker supports.
    pub(crate) fn supported(&self, key: ApiKey, versions: RangeInclusive<i16>) -> Vec<i16> {
        let range = self.apis.get(&(key as i16));
        let is_supported =
            |version: &i16| range.is_some_and(|it| (it.min..=it.max).contains(version));
        versions.filter(is_supported).collect()
    }

    /// True on a cluster whose finalized `transaction.version` is 2.
    #[must_use]
    pub(crate) const fn is_tv2(&self) -> bool {
        self.transaction_version >= 2
    }

    /// The EndTxn version that a client of this cluster sends.
    #[must_use]
    pub(crate) const fn end_version(&self) -> i16 {
        if self.is_tv2() { 5 } else { 4 }
    }

    /// Whether the cluster supports TV2 requests.
    #[must_use]
    pub(crate) const fn accepts_tv2(&self) -> bool {
        self.transaction_version >= 1
    }

    /// Whether the broker supports this version, or another with the same rules.
    pub(crate) fn supports(&self, key: ApiKey, version: i16) -> bool {
        self.require(key, version).is_ok()
    }

    /// The version to send. The case is skipped if the broker supports none with the same rules.
    pub(crate) fn require(&self, key: ApiKey, version: i16) -> Result<i16, Stop> {
        let Some(range) = self.apis.get(&(key as i16)) else {
            return Err(Stop::Skip(format!("the broker does not support {key:?}")));
        };
        negotiate(key as i16, version, *range).ok_or_else(|| {
            Stop::Skip(format!(
                "{key:?} v{version} is required, but the broker supports {} to {}",
                range.min, range.max
            ))
        })
    }
}
