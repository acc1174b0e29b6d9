//! OffsetFetch in any version and form.

use std::collections::BTreeMap;

use fencepost_client::{
    Connection, CoordinatorKey, ErrorCode, GroupMember, TopicPartition, WireError,
};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::{ApiKey, GroupId, OffsetFetchRequest, TopicName};
use uuid::Uuid;

use super::{group, topic_name};
use crate::suite::context::{Outcome, TestContext, first_error};

/// The first versions with a null list of topics, `require_stable`, several groups, a member, and topic IDs.
const FIRST_ALL_TOPICS_VERSION: i16 = 2;
pub(crate) const FIRST_STABLE_VERSION: i16 = 7;
const FIRST_BATCHED_VERSION: i16 = 8;
const FIRST_MEMBER_VERSION: i16 = 9;
pub(crate) const FIRST_TOPIC_ID_VERSION: i16 = 10;

/// A request for the offsets of partitions 0 and 1 of some topics.
pub(crate) struct OffsetQuery<'a> {
    pub group: &'a str,
    /// The groups that a batched request names, including `group`. The others may have other coordinators, so their results are
    /// ignored.
    pub batch: &'a [String],
    /// The topics, with their IDs if the version needs them.
    pub topics: BTreeMap<TopicName, Uuid>,
    /// Whether the request names no topic, which selects every committed offset of the group.
    pub is_for_all: bool,
    pub require_stable: bool,
    pub member: Option<&'a GroupMember>,
}

/// One partition of a response.
pub(crate) struct FetchedOffset {
    pub partition: TopicPartition,
    pub error: ErrorCode,
    pub offset: i64,
    pub leader_epoch: i32,
    pub metadata: String,
}

impl OffsetQuery<'_> {
    /// Returns the partitions, and the first error other than UNSTABLE_OFFSET_COMMIT.
    pub(crate) fn send(
        &self,
        coordinator: &mut Connection,
        version: i16,
    ) -> Result<(ErrorCode, Vec<FetchedOffset>), WireError> {
        let response = coordinator.call(version, &self.request(version))?;
        let mut errors = vec![response.error_code];
        let mut offsets = Vec::new();
        // The two layouts of the response have the same fields in different types.
        macro_rules! collect {
            ($name:expr, $partitions:expr) => {
                offsets.extend($partitions.iter().map(|entry| FetchedOffset {
                    partition: TopicPartition::new($name, entry.partition_index),
                    error: ErrorCode(entry.error_code),
                    offset: entry.committed_offset,
                    leader_epoch: entry.committed_leader_epoch,
                    metadata: entry.metadata.as_deref().unwrap_or_default().to_owned(),
                }))
            };
        }
        for topic in &response.topics {
            collect!(&topic.name, topic.partitions);
        }
        for group in &response.groups {
            if group.group_id.as_str() != self.group {
                continue;
            }
            errors.push(group.error_code);
            for topic in &group.topics {
                let mut name = &topic.name;
                if version >= FIRST_TOPIC_ID_VERSION {
                    let known = self.topics.iter().find(|(_, id)| **id == topic.topic_id);
                    name = known.map_or(name, |(known, _)| known);
                }
                collect!(name, topic.partitions);
            }
        }
        errors.extend(offsets.iter().map(|entry| entry.error.0));
        errors.retain(|code| *code != ErrorCode::UNSTABLE_OFFSET_COMMIT.0);
        Ok((first_error(errors), offsets))
    }

    fn request(&self, version: i16) -> OffsetFetchRequest {
        let mut request = OffsetFetchRequest::default().with_require_stable(self.require_stable);
        if version < FIRST_BATCHED_VERSION {
            let topic = OffsetFetchRequestTopic::default().with_partition_indexes(vec![0, 1]);
            let topics = self
                .topics
                .keys()
                .map(|name| topic.clone().with_name(name.clone()));
            request.group_id = GroupId(self.group.to_owned().into());
            request.topics = if self.is_for_all {
                None
            } else {
                Some(topics.collect())
            };
            return request;
        }
        let topics = self.topics.iter().map(|(name, id)| {
            let topic = OffsetFetchRequestTopics::default().with_partition_indexes(vec![0, 1]);
            match version {
                ..FIRST_TOPIC_ID_VERSION => topic.with_name(name.clone()),
                FIRST_TOPIC_ID_VERSION.. => topic.with_topic_id(*id),
            }
        });
        let mut group = OffsetFetchRequestGroup::default();
        group.topics = if self.is_for_all {
            None
        } else {
            Some(topics.collect())
        };
        if let (Some(member), FIRST_MEMBER_VERSION..) = (self.member, version) {
            group.member_id = Some(member.member_id.clone().into());
            group.member_epoch = member.generation_id;
        }
        for name in self.batch {
            group.group_id = GroupId(name.clone().into());
            request.groups.push(group.clone());
        }
        request
    }
}

/// Expects this result for partitions 0 and 1 of the case's topic, from every version and form of the request. Both partitions
/// must have a committed offset. `member` is a KIP-848 member that sends the request.
pub(crate) fn expect_offsets(
    s: &mut TestContext,
    require_stable: bool,
    member: Option<&GroupMember>,
    expected: &str,
) -> Outcome {
    let groups = [s.group.id()];
    let first = if require_stable {
        FIRST_STABLE_VERSION
    } else {
        1
    };
    for version in s
        .features
        .supported(ApiKey::OffsetFetch, first..=FIRST_TOPIC_ID_VERSION)
    {
        let mut topic_id = Uuid::nil();
        if version >= FIRST_TOPIC_ID_VERSION {
            topic_id = group::topic_id(s)?;
        }
        for is_for_all in [false, true] {
            if is_for_all && version < FIRST_ALL_TOPICS_VERSION {
                continue;
            }
            let query = OffsetQuery {
                group: &groups[0],
                batch: &groups,
                topics: [(topic_name(s), topic_id)].into(),
                is_for_all,
                require_stable,
                member,
            };
            let stable = if require_stable { " requireStable" } else { "" };
            let scope = if is_for_all {
                "all topics"
            } else {
                "partitions 0 and 1"
            };
            let request = format!("OffsetFetch v{version}{stable} of {scope}");
            s.expect_soon(&request, expected, "KIP-88, KIP-447", |s| {
                let key = CoordinatorKey::Group(query.group);
                let (error, offsets) =
                    s.retry(|router| query.send(router.coordinator(key)?, version))?;
                Ok(text(error, offsets))
            })?;
        }
    }
    Ok(())
}

fn text(error: ErrorCode, mut offsets: Vec<FetchedOffset>) -> String {
    if error != ErrorCode::NONE {
        return error.to_string();
    }
    offsets.sort_by_key(|entry| entry.partition.partition);
    let results = offsets
        .iter()
        .map(|entry| format!("{} {}", entry.error, entry.offset));
    Vec::from_iter(results).join(", ")
}
