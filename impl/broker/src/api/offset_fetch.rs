//! OffsetFetch.

use fencepost::error_code::ErrorCode;
use fencepost::group::{Answer, Event, OffsetFetch, Response};
use fencepost::types::{GroupId, LeaderEpoch, MemberId, TopicPartition};
use indexmap::IndexMap;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use kafka_protocol::messages::{OffsetFetchRequest, OffsetFetchResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::{TopicIndexes, codes_by_topic, text, topic_partitions};
use super::verdicts::Verdicts;
use crate::protocol::rejection::{RequestError, error_from_code};
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;
use crate::state::replicas::Groups;

/// The first version with a top-level error code.
const TOP_LEVEL_ERROR_VERSION: i16 = 2;
/// The first version that batches groups (KIP-709).
const BATCHED_VERSION: i16 = 8;

pub(super) fn handle(mut cx: RequestContext<'_>, groups: &Groups) -> Handled {
    let request: OffsetFetchRequest = cx.decode()?;
    if cx.version() < BATCHED_VERSION {
        return handle_single(cx, request);
    }
    limit_repeats(request.groups.iter().map(|it| &it.group_id))?;
    let mut ids = Vec::new();
    for group in request.groups {
        let (id, member) = (
            GroupId::new(&group.group_id),
            group.member_id.as_deref().map(MemberId::new),
        );
        let topics = group.topics.map(|all| {
            all.into_iter()
                .map(|it| (it.name, it.partition_indexes))
                .collect()
        });
        let membership = groups
            .coordinator_of(&id)
            .may_fetch_offsets(&id, member.as_ref(), group.member_epoch)
            .map_err(|it| error_from_code(it.code()));
        let denied = submit(
            &mut cx,
            &group.group_id,
            membership,
            topics.as_ref(),
            request.require_stable,
        )?;
        ids.push((group.group_id, denied));
    }
    let access = cx.access.clone();
    cx.respond_to_all(move |outcomes| {
        let groups = ids
            .into_iter()
            .zip(outcomes)
            .map(|((id, denied), outcome)| {
                OffsetFetchResponseGroup::default()
                    .with_group_id(id)
                    .with_error_code(outcome.code())
                    .with_topics(committed(&access, outcome, denied))
            });
        OffsetFetchResponse::default().with_groups(groups.collect())
    })
}

fn handle_single(mut cx: RequestContext<'_>, request: OffsetFetchRequest) -> Handled {
    let version = cx.version();
    let requested = request.topics.map(|all| {
        all.into_iter()
            .map(|it| (it.name, it.partition_indexes))
            .collect()
    });
    let access = cx.access.clone();
    let denied = submit(
        &mut cx,
        &request.group_id,
        Ok(()),
        requested.as_ref(),
        request.require_stable,
    )?;
    cx.respond_to_one(move |outcome| {
        let response = OffsetFetchResponse::default();
        let partition = |index, code| {
            OffsetFetchResponsePartition::default()
                .with_partition_index(index)
                .with_error_code(code)
                .with_committed_offset(-1)
        };
        let topic = |name, partitions| {
            OffsetFetchResponseTopic::default()
                .with_name(name)
                .with_partitions(partitions)
        };
        match outcome.code() {
            0 => {}
            code if version >= TOP_LEVEL_ERROR_VERSION => return response.with_error_code(code),
            // An empty response would make the client reset its position.
            _ => {
                return response.with_topics(codes_by_topic(
                    requested.unwrap_or_default(),
                    &outcome,
                    partition,
                    topic,
                ));
            }
        }
        let topics = committed(&access, outcome, denied)
            .into_iter()
            .map(|batched| {
                let partitions = batched.partitions.into_iter().map(|it| {
                    partition(it.partition_index, it.error_code)
                        .with_committed_offset(it.committed_offset)
                        .with_committed_leader_epoch(it.committed_leader_epoch)
                        .with_metadata(it.metadata)
                });
                topic(batched.name, partitions.collect())
            });
        response.with_topics(topics.collect())
    })
}

/// Without `topics`, all offsets of the group are fetched. Returns the requested partitions that are not authorized.
fn submit(
    cx: &mut RequestContext<'_>,
    group: &str,
    membership: Result<(), ResponseError>,
    topics: Option<&TopicIndexes>,
    require_stable: bool,
) -> Result<Vec<TopicPartition>, RequestError> {
    if let Err(error) = cx.access.require(Resource::Group(group)).and(membership) {
        cx.reject(error);
        return Ok(Vec::new());
    }
    limit_repeats(topics.into_iter().flat_map(topic_partitions))?;
    let mut denied = Vec::new();
    let partitions = topics.map(|topics| {
        let verdicts = Verdicts::new(&cx.access, Ok(()), topics);
        denied.extend(
            verdicts
                .iter()
                .zip(topic_partitions(topics))
                .filter_map(|(verdict, at)| verdict.is_err().then_some(at)),
        );
        verdicts.authorized(topic_partitions(topics))
    });
    cx.submit_to_group(group, |request, group| {
        Event::OffsetFetch(OffsetFetch {
            request,
            group,
            partitions,
            require_stable,
        })
    });
    Ok(denied)
}

fn committed(
    access: &Access,
    outcome: Outcome,
    denied: Vec<TopicPartition>,
) -> Vec<OffsetFetchResponseTopics> {
    let Outcome::Group(Response::Classic(Answer::OffsetFetch(Ok(results)))) = outcome else {
        return Vec::new();
    };
    let mut topics: IndexMap<_, Vec<_>> = IndexMap::new();
    let visible = results
        .into_iter()
        .filter(|(at, _)| access.allows(Resource::Topic(at.topic.as_str())));
    let denied = denied
        .into_iter()
        .map(|at| (at, Err(ErrorCode::TopicAuthorizationFailed)));
    for (at, result) in visible.chain(denied) {
        let partition = OffsetFetchResponsePartitions::default()
            .with_partition_index(at.partition)
            .with_committed_offset(-1);
        topics.entry(at.topic).or_default().push(match result {
            Ok(Some(it)) => partition
                .with_committed_offset(it.value.offset.get())
                .with_committed_leader_epoch(LeaderEpoch::to_wire(it.value.leader_epoch))
                .with_metadata(Some(it.value.metadata.into())),
            Ok(None) => partition,
            Err(error) => partition.with_error_code(error.code()),
        });
    }
    topics
        .into_iter()
        .map(|(name, partitions)| {
            OffsetFetchResponseTopics::default()
                .with_name(text(name.as_str()).into())
                .with_partitions(partitions)
        })
        .collect()
}
