//! Size limits of a request, checked before it is decoded, and of the metadata that requests add up to.
//!
//! `socket.request.max.bytes` alone bounds nothing: one byte on the wire can become a hundred in memory, and more in a response.

use fencepost_storage::Config;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::ApiKey;

use super::rejection::{ApiError, RequestError};

/// Array elements at all levels together. It allows a request to name 100,000 topics with one partition each.
pub const MAX_ELEMENTS: usize = 250_000;
/// As in Kafka.
const MAX_TAGGED_FIELDS: usize = 10_000;
/// As in Kafka, also for compact strings.
pub const MAX_STRING_BYTES: usize = i16::MAX as usize;
/// See `Size::expanded_bytes`.
pub const MAX_EXPANDED_BYTES: usize = 32 << 20;

/// The largest response other than to Fetch, which `fetch.max.bytes` limits.
pub(crate) const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// The quantities that determine the cost of a message.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Size {
    pub(super) elements: usize,
    /// Elements of the outermost arrays.
    pub(super) resources: usize,
    pub(super) tagged_fields: usize,
    pub(super) longest_string: usize,
    /// String bytes, where each element also counts the strings that qualify it: a topic name is copied for each of its partitions,
    /// and a group ID for each committed offset.
    pub(super) expanded_bytes: usize,
}

impl Size {
    /// An estimate of the memory that the decoded request takes in addition to its frame.
    pub(crate) fn decoded_bytes(&self) -> usize {
        self.elements * 256
    }

    pub(super) fn check(&self, api: ApiKey) -> Result<(), RequestError> {
        let limits = [
            (self.elements, MAX_ELEMENTS, "array elements"),
            (self.resources, max_resources(api), "top-level entries"),
            (self.tagged_fields, MAX_TAGGED_FIELDS, "tagged fields"),
            (self.longest_string, MAX_STRING_BYTES, "bytes in a string"),
            (
                self.expanded_bytes,
                MAX_EXPANDED_BYTES,
                "bytes of names, counted once for each entry that they apply to",
            ),
        ];
        match limits.into_iter().find(|(size, limit, _)| size > limit) {
            Some((_, limit, unit)) => Err(RequestError::Limit(limit, unit)),
            None => Ok(()),
        }
    }
}

/// The most top-level entries, which is lower where each is expensive.
pub fn max_resources(api: ApiKey) -> usize {
    use ApiKey::{
        AlterConfigs, AlterUserScramCredentials, CreateAcls, CreateTopics, DeleteAcls,
        DeleteTopics, DescribeConfigs, IncrementalAlterConfigs, JoinGroup, LeaveGroup,
        UpdateFeatures,
    };
    match api {
        JoinGroup | UpdateFeatures => 100,
        AlterConfigs
        | AlterUserScramCredentials
        | CreateAcls
        | CreateTopics
        | DeleteAcls
        | DeleteTopics
        | DescribeConfigs
        | IncrementalAlterConfigs
        | LeaveGroup => 20_000,
        _ => MAX_ELEMENTS,
    }
}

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
