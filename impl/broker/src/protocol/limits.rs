//! Size limits of a response, and of the metadata that requests add up to.

use fencepost_storage::Config;
use kafka_protocol::ResponseError;

use super::rejection::ApiError;

/// The largest response other than to Fetch, which `fetch.max.bytes` limits.
pub(crate) const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// The total size of each of: ACLs, SCRAM credentials, dynamic configs, topic configs.
const MAX_METADATA_BYTES: usize = 64 << 20;

/// Checks a change of one such total. A total that is already too large may shrink.
pub(crate) fn check_metadata_size(kind: &str, before: usize, after: usize) -> Result<(), ApiError> {
    if after > before.max(MAX_METADATA_BYTES) {
        let message =
            format!("The {kind} would take more than {MAX_METADATA_BYTES} bytes in total.");
        return Err(ApiError::new(ResponseError::PolicyViolation, message));
    }
    Ok(())
}

/// The bytes that a resource's configs count towards that total.
pub(crate) fn config_bytes(config: &Config) -> usize {
    config
        .iter()
        .map(|(name, value)| name.len() + value.len())
        .sum()
}
