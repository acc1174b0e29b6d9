//! Which version of a request the suite sends to a broker.

use fencepost_client::VersionRange;
use kafka_protocol::messages::ApiKey;

/// The lowest version that has the same semantics as `version`, apart from error codes.
fn lowest_alike(key: i16, version: i16) -> i16 {
    match (ApiKey::try_from(key), version) {
        // Produce, until it adds its partition by itself.
        (Ok(ApiKey::Produce), 3..=11) => 3,
        // AddPartitionsToTxn of clients, AddOffsetsToTxn, EndTxn without a producer ID and epoch in its response.
        (Ok(ApiKey::AddPartitionsToTxn), 0..=3)
        | (Ok(ApiKey::AddOffsetsToTxn | ApiKey::EndTxn), 0..=4) => 0,
        // InitProducerId, since it has an expected epoch.
        (Ok(ApiKey::InitProducerId), 4) => 3,
        _ => version,
    }
}

/// The highest version in `range`, up to `version`, that has the same semantics.
pub(super) fn negotiate(key: i16, version: i16, range: VersionRange) -> Option<i16> {
    let sent = version.min(range.max);
    (sent >= lowest_alike(key, version).max(range.min)).then_some(sent)
}
