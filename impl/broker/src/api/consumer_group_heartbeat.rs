//! ConsumerGroupHeartbeat (KIP-848).

use std::cell::LazyCell;

use fencepost::group::consumer::{ConsumerHeartbeat, HeartbeatAnswer};
use fencepost::group::{Event, Response};
use fencepost::records::consumer_group::TopicPartitions as Held;
use fencepost::types::{GroupId, GroupInstanceId, MemberId, TopicName};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use kafka_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::pattern::resolver::RegexResolver;
use crate::pattern::visible::{Subscriber, VisibleMatches};
use crate::security::authorization::acl::Resource;
use crate::state::ids::IdGenerator;
use crate::state::pending::Outcome;
use crate::state::replicas::Groups;

/// The first version in which members generate their own IDs (KIP-1082).
const MEMBER_ID_VERSION: i16 = 1;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    groups: &Groups,
    resolver: &mut RegexResolver,
    visible: &mut VisibleMatches,
    ids: &mut IdGenerator,
) -> Handled {
    let heartbeat = Box::new(from_wire(&cx, cx.decode()?, ids));
    let rejected = |code, message: String| {
        ConsumerGroupHeartbeatResponse::default()
            .with_error_code(code)
            .with_error_message(Some(message.into()))
    };
    let topics = heartbeat
        .topics
        .iter()
        .flatten()
        .map(|it| Resource::Topic(it.as_str()));
    let mut resources = std::iter::once(Resource::Group(heartbeat.group.as_str())).chain(topics);
    if let Err(error) = resources.try_for_each(|it| cx.access.require(it)) {
        return cx.respond(&rejected(error.code(), error.to_string()));
    }
    let requested = heartbeat.topic_regex.as_deref().filter(|it| !it.is_empty());
    let id = heartbeat.group.clone();
    let coordinator = groups.coordinator_of(&id);
    let group = coordinator.consumer_group(&id);
    let subscribed = group.into_iter().flat_map(|it| it.regexes());
    let topics = coordinator.topics().cloned().unwrap_or_default();
    let mut regexes = match resolver.resolve(requested, subscribed, &topics) {
        Ok(regexes) => regexes,
        Err(error) => {
            let code = ResponseError::InvalidRegularExpression.code();
            return cx.respond(&rejected(
                code,
                format!("Invalid subscription regex: {error}."),
            ));
        }
    };
    let regex_of_member = LazyCell::new(|| {
        let mut members = coordinator
            .describe_consumer_group(&id)
            .ok()?
            .members
            .into_iter();
        members
            .find(|it| it.member_id == heartbeat.member_id)?
            .member
            .topic_regex
    });
    let subscribes_to = &|regex: &str| regex_of_member.as_deref() == Some(regex);
    visible.restrict(
        &mut regexes,
        &Subscriber {
            access: &cx.access,
            group: &id,
            requested,
            subscribes_to,
        },
    );
    drop(regex_of_member);
    cx.submit_to_group(id.as_str(), |request, _| Event::ConsumerHeartbeat {
        request,
        heartbeat,
        regexes,
    });
    cx.respond_to_one(move |outcome| match outcome {
        Outcome::Group(Response::ConsumerHeartbeat(Ok(response))) => success(response),
        Outcome::Group(Response::ConsumerHeartbeat(Err(error))) => {
            rejected(error.code(), error.to_string())
        }
        other => rejected(other.code(), String::new()),
    })
}

fn from_wire(
    cx: &RequestContext<'_>,
    request: ConsumerGroupHeartbeatRequest,
    ids: &mut IdGenerator,
) -> ConsumerHeartbeat {
    let mut beat = ConsumerHeartbeat::new(
        GroupId::new(&request.group_id),
        MemberId::new(&request.member_id),
        request.member_epoch,
    );
    if cx.version() < MEMBER_ID_VERSION {
        beat.fresh_member_id = Some(ids.member_id(&cx.head.client_id));
    }
    let owned = |text: StrBytes| text.to_string();
    beat.instance_id = request.instance_id.map(|id| GroupInstanceId::new(&id));
    beat.rack_id = request.rack_id.map(owned);
    beat.client_id.clone_from(&cx.head.client_id);
    beat.client_host = cx.client_host();
    beat.rebalance_timeout_ms = Some(request.rebalance_timeout_ms).filter(|it| *it != -1);
    let names = request.subscribed_topic_names;
    beat.topics = names.map(|names| names.iter().map(|it| TopicName::new(it)).collect());
    beat.topic_regex = request.subscribed_topic_regex.map(owned);
    beat.assignor = request.server_assignor.map(owned);
    beat.owned = request.topic_partitions.map(|topics| {
        let mut held = Held::new();
        for topic in topics {
            let partitions = held.entry(topic.topic_id.into_bytes()).or_default();
            partitions.extend(topic.partitions);
        }
        held
    });
    beat
}

fn success(response: HeartbeatAnswer) -> ConsumerGroupHeartbeatResponse {
    let assignment = response.assignment.map(|assignment| {
        let topics = assignment.into_iter().map(|(topic, partitions)| {
            TopicPartitions::default()
                .with_topic_id(Uuid::from_bytes(topic))
                .with_partitions(partitions.into_iter().collect())
        });
        Assignment::default().with_topic_partitions(topics.collect())
    });
    ConsumerGroupHeartbeatResponse::default()
        .with_member_id(Some(text(response.member_id.as_str())))
        .with_member_epoch(response.epoch)
        .with_heartbeat_interval_ms(response.heartbeat_interval_ms)
        .with_assignment(assignment)
}
