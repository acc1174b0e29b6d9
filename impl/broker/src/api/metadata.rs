//! Metadata, including automatic topic creation.

use std::collections::BTreeMap;

use fencepost_storage::Config;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::{MetadataRequest, MetadataResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::{Operation, Resource};
use crate::state::controller::Controller;
use crate::state::lookups::Lookup;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topics::{is_internal, is_valid_name};

/// The first version that looks topics up by ID. Versions 10 and 11 have the field, but their responses require a name.
const TOPIC_ID_VERSION: i16 = 12;
/// The most topics that one request creates. Clients retry for the rest.
const MAX_AUTO_CREATED: usize = 10_000;

pub(super) fn handle(
    cx: RequestContext<'_>,
    mut admin: TopicAdmin<'_>,
    controller: &Controller,
) -> Handled {
    let (request, version): (MetadataRequest, _) = (cx.decode()?, cx.version());
    let requested = || request.topics.iter().flatten();
    if version < TOPIC_ID_VERSION
        && requested().any(|it| it.name.is_none() || !it.topic_id.is_nil())
    {
        let topics = requested().map(|it| {
            rejected(it, ResponseError::InvalidRequest)
                .with_name(Some(it.name.clone().unwrap_or_default()))
        });
        return cx.respond(&MetadataResponse::default().with_topics(topics.collect()));
    }
    // Version 0 cannot encode null, so there an empty list means all topics.
    let selection = (request.topics.as_ref()).filter(|topics| version > 0 || !topics.is_empty());
    // Admin tools name no topic when they look for the brokers to query, and would wait for a stopped one.
    let is_named = requested().next().is_some();
    let mut brokers = cx.brokers(admin.config);
    if is_named && cx.lookup.software.tolerates_former_leaders() {
        brokers.extend(cx.former_leaders(admin.config));
    }
    // librdkafka uses only listed coordinators, and never repeats a request to a broker that leaves the list. So the brokers beyond a
    // cut are omitted only for Java's admin client, which allows creation without naming a topic.
    if !(selection.is_some_and(Vec::is_empty) && request.allow_auto_topic_creation) {
        brokers.extend(cx.unreachable_brokers(admin.config));
    }
    // A tool that lists all topics sees an outage. A consumer that subscribes by a pattern sends the same request, but repeats it.
    let may_presume = is_named || cx.lookup.is_repeated;
    let lookup = may_presume.then_some(cx.lookup);
    let may_create = request.allow_auto_topic_creation && admin.config.auto_create_topics;
    let mut creations_left = if may_create { MAX_AUTO_CREATED } else { 0 };
    // A request for an unknown topic stays here only while the controller is unreachable, and that may have created the topic. So
    // clients must keep retrying. But librdkafka's consumer would not join its group for its other topics, so it gets this shard's view.
    let names = || requested().filter_map(|topic| topic.name.as_ref());
    let blocks_others = || {
        !request.allow_auto_topic_creation && names().any(|name| admin.topics.topic(name).is_some())
    };
    let may_deny =
        admin.topics.is_leader && (admin.config.topology.is_in_controller() || blocks_others());
    let mut topics = match selection {
        None => admin
            .topics
            .iter()
            .filter(|(name, _)| cx.access.allows(Resource::Topic(name)))
            .filter_map(|(name, _)| describe(&admin, name, lookup))
            .collect_vec(),
        // An ID takes precedence over the name beside it.
        Some(topics) => topics
            .iter()
            .unique_by(|it| {
                (
                    it.topic_id,
                    it.name.as_ref().filter(|_| it.topic_id.is_nil()),
                )
            })
            .map(|it| {
                find_or_create(
                    &cx.access,
                    &mut admin,
                    it,
                    &mut creations_left,
                    may_deny,
                    lookup,
                )
                .unwrap_or_else(|error| rejected(it, error))
            })
            .collect(),
    };
    if request.include_topic_authorized_operations {
        let undescribed = [
            ResponseError::UnknownTopicId,
            ResponseError::TopicAuthorizationFailed,
        ]
        .map(|it| it.code());
        for topic in &mut topics {
            if let Some(name) = &topic.name
                && !undescribed.contains(&topic.error_code)
            {
                topic.topic_authorized_operations =
                    cx.access.authorized_operations(Resource::Topic(name));
            }
        }
    }
    let brokers = brokers.into_iter().map(|(id, host, port)| {
        MetadataResponseBroker::default()
            .with_node_id(id)
            .with_host(host)
            .with_port(port)
    });
    let mut response = MetadataResponse::default()
        .with_brokers(brokers.collect())
        .with_cluster_id(Some(controller.cluster_id().into()))
        .with_controller_id(admin.config.topology.controller_id())
        .with_topics(topics);
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = cx.access.authorized_operations(Resource::Cluster);
    }
    cx.respond(&response)
}

fn find_or_create(
    access: &Access,
    admin: &mut TopicAdmin<'_>,
    requested: &MetadataRequestTopic,
    creations_left: &mut usize,
    may_deny: bool,
    lookup: Option<Lookup>,
) -> Result<MetadataResponseTopic, ResponseError> {
    let Some(name) = requested
        .name
        .as_ref()
        .filter(|_| requested.topic_id.is_nil())
    else {
        let name = admin.topics.name(requested.topic_id);
        name.map_or(Ok(()), |it| access.require(Resource::Topic(it)))?;
        return name
            .and_then(|name| describe(admin, name, lookup))
            .ok_or(ResponseError::UnknownTopicId);
    };
    access.require(Resource::Topic(name))?;
    if admin.topics.topic(name).is_none() {
        if *creations_left > 0 && !access.allows_to(Operation::Create, Resource::Cluster) {
            access.require_to(Operation::Create, Resource::Topic(name))?;
        }
        if !is_valid_name(name) {
            return Err(ResponseError::InvalidTopicException);
        }
        if !may_deny {
            return Err(ResponseError::LeaderNotAvailable);
        }
        if *creations_left > 0 {
            *creations_left -= 1;
            admin
                .create(name, admin.config.default_partitions, Config::new())
                .map_err(|it| it.error)?;
        }
    }
    describe(admin, name, lookup).ok_or(ResponseError::UnknownTopicOrPartition)
}

fn rejected(requested: &MetadataRequestTopic, error: ResponseError) -> MetadataResponseTopic {
    MetadataResponseTopic::default()
        .with_name(requested.name.clone())
        .with_topic_id(requested.topic_id)
        .with_error_code(error.code())
}

/// Without a `lookup`, the response names only leaders that are known to serve.
fn describe(
    admin: &TopicAdmin<'_>,
    name: &str,
    lookup: Option<Lookup>,
) -> Option<MetadataResponseTopic> {
    let (topic, topology) = (admin.topics.topic(name)?, &admin.config.topology);
    let of_shard = |shard| {
        let it = topology.leadership(shard, admin.topics.leader_epoch);
        let leader = match lookup {
            Some(lookup) => lookup.presumed_leader(topology, shard),
            None => topology.leader_of(shard),
        };
        MetadataResponsePartition::default()
            .with_error_code(leader.map_or(ResponseError::LeaderNotAvailable.code(), |_| 0))
            .with_leader_id(leader.unwrap_or(-1).into())
            .with_leader_epoch(topic.recreation.epoch(shard, it.epoch))
            .with_replica_nodes(it.replicas)
            .with_isr_nodes(it.online)
            .with_offline_replicas(it.offline)
    };
    let mut described = BTreeMap::new();
    let partitions = (0..)
        .zip(admin.topics.shards_of(topic))
        .map(|(index, shard)| {
            let partition = described.entry(shard).or_insert_with(|| of_shard(shard));
            partition.clone().with_partition_index(index)
        });
    Some(
        MetadataResponseTopic::default()
            .with_name(Some(text(name).into()))
            .with_topic_id(topic.id)
            .with_is_internal(is_internal(name))
            .with_partitions(partitions.collect()),
    )
}
