//! Size limits of a request, checked before it is decoded.
//!
//! `socket.request.max.bytes` alone bounds nothing: one byte on the wire can become a hundred in memory, and more in a response.

use kafka_protocol::messages::ApiKey;

use crate::error::InvalidRequest;

/// Array elements at all levels together. It allows a request to name 100,000 topics with one partition each.
pub const MAX_ELEMENTS: usize = 250_000;
/// As in Kafka.
const MAX_TAGGED_FIELDS: usize = 10_000;
/// As in Kafka, also for compact strings.
pub const MAX_STRING_BYTES: usize = i16::MAX as usize;
/// See `Size::expanded_bytes`.
pub const MAX_EXPANDED_BYTES: usize = 32 << 20;

/// The quantities that determine the cost of a message.
#[derive(Clone, Copy, Debug, Default)]
pub struct Size {
    pub(crate) elements: usize,
    /// Elements of the outermost arrays.
    pub(crate) resources: usize,
    pub(crate) tagged_fields: usize,
    pub(crate) longest_string: usize,
    /// String bytes, where each element also counts the strings that qualify it: a topic name is copied for each of its partitions,
    /// and a group ID for each committed offset.
    pub(crate) expanded_bytes: usize,
}

impl Size {
    /// An estimate of the memory that the decoded request takes in addition to its frame.
    pub fn decoded_bytes(&self) -> usize {
        self.elements * 256
    }

    pub(crate) fn check(&self, api: ApiKey) -> Result<(), InvalidRequest> {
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
            Some((_, limit, unit)) => Err(InvalidRequest::Limit(limit, unit)),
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
