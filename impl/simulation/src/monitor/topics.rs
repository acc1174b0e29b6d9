//! Topics and configs: every change was requested, every acknowledged change was made, and descriptions are current.

use fencepost_storage::{Config, METADATA_TOPIC_ID, Metadata};
use itertools::Itertools;
use kafka_protocol::messages::incremental_alter_configs_request::AlterableConfig;
use kafka_protocol::messages::{
    DescribeConfigsResponse, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    MetadataResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::request::{Body, Request};
use super::view::{UNREQUESTED, UNWRITTEN, Verdict, View, WRONG_RESPONSE, ensure};
use crate::reference::{TopicRef, defaults_in, public, recreation};

const TOPIC_RESOURCE: i8 = 2;
const DELETE: i8 = 1;
const SOURCE_TOPIC: i8 = 1;

fn config<'a>(entries: impl Iterator<Item = (&'a StrBytes, &'a Option<StrBytes>)>) -> Config {
    entries
        .filter_map(|(name, value)| Some((name.to_string(), value.as_ref()?.to_string())))
        .collect()
}

/// The broker's defaults have the topic configs' names after `log.`.
fn altered(current: &Config, changes: &[AlterableConfig]) -> Config {
    let mut config = current.clone();
    for change in changes {
        let name = change
            .name
            .strip_prefix("log.")
            .unwrap_or(&change.name)
            .to_owned();
        match &change.value {
            Some(value) if change.config_operation != DELETE => {
                config.insert(name, value.to_string())
            }
            Some(_) | None => config.remove(&name),
        };
    }
    config
}

/// The configs that a request gives to a topic, or to the broker if `name` is empty.
fn requested_config(body: &Body, name: &str, current: &Config) -> Option<Config> {
    match body {
        Body::AlterConfigs(request) if !request.validate_only => {
            let resource = request
                .resources
                .iter()
                .find(|it| it.resource_name.as_str() == name)?;
            Some(config(
                resource.configs.iter().map(|it| (&it.name, &it.value)),
            ))
        }
        Body::IncrementalAlterConfigs(request) if !request.validate_only => {
            let resource = request
                .resources
                .iter()
                .find(|it| it.resource_name.as_str() == name)?;
            // Of the broker's settings, the reference model has only the topics' defaults.
            let mut changes = resource.configs.clone();
            changes.retain(|change| !change.name.starts_with("cluster."));
            Some(altered(current, &changes))
        }
        _ => None,
    }
}

pub(super) fn changed(view: &View<'_>, change: &Metadata) -> Verdict {
    let topic = |id| view.reference.live().find(|it| it.id == id);
    let is_justified = match change {
        Metadata::TopicCreated { name, .. } if name.starts_with("__") => true,
        Metadata::TopicCreated { id, name, partitions, config: created } => {
            let is_new = view.reference.topics.iter().all(|it| it.id != *id && (it.name != *name || it.deleted.is_some()));
            is_new && view.is_requested(|body| {
                matches!(body, Body::CreateTopics(request) if !request.validate_only && request.topics.iter().any(|it| {
                    (it.name.as_str(), it.num_partitions.max(it.assignments.len() as i32)) == (name, *partitions) && config(it.configs.iter().map(|it| (&it.name, &it.value))) == public(created)
                }))
            })
        }
        Metadata::PartitionsAdded { id, partitions } => topic(*id).is_some_and(|topic| {
            topic.logs.len() < *partitions as usize && view.is_requested(|body| {
                matches!(body, Body::CreatePartitions(request) if !request.validate_only && request.topics.iter().any(|it| (it.name.as_str(), it.count) == (&topic.name, *partitions)))
            })
        }),
        Metadata::TopicDeleted { id } => topic(*id).is_some_and(|topic| {
            view.is_requested(|body| {
                let Body::DeleteTopics(request) = body else {
                    return false;
                };
                let mut names = request.topic_names.iter().chain(request.topics.iter().flat_map(|it| &it.name));
                names.any(|it| it.as_str() == topic.name) || request.topics.iter().any(|it| it.topic_id == *id)
            })
        }),
        Metadata::TopicConfigured { id: METADATA_TOPIC_ID, config } => {
            let (current, defaults) = (view.reference.defaults.latest(), defaults_in(config));
            defaults == *current || view.is_requested(|it| requested_config(it, "", current).as_ref() == Some(&defaults))
        }
        Metadata::TopicConfigured { id, config } => topic(*id).is_some_and(|topic| {
            let current = topic.configs.latest();
            topic.is_internal() || recreation(config) == recreation(current) && view.is_requested(|it| requested_config(it, &topic.name, &public(current)) == Some(public(config)))
        }),
        Metadata::NextProducerId(next) => *next > view.reference.next_producer_id,
        Metadata::Truncated { .. } => false,
        Metadata::Cluster { .. } | Metadata::TransactionVersion(_) | Metadata::LogStart { .. } => true,
    };
    ensure!(
        is_justified,
        UNREQUESTED,
        "no pending request asks for {change:?}"
    );
    Ok(())
}

/// Checks that a request has had its effect on each of the topics for which it has succeeded.
pub(super) fn acknowledged(
    view: &View<'_>,
    request: &Request,
    succeeded: impl Iterator<Item = TopicRef>,
) -> Verdict {
    let since = request.since;
    for target in succeeded {
        let mut topics = view.reference.incarnations(&target, since);
        let has_effect = |name: &str, it: &Config| {
            let it = public(it);
            requested_config(&request.body, name, &it).is_none_or(|requested| requested == it)
        };
        let is_done = match &request.body {
            Body::CreateTopics(it) => it.validate_only || topics.any(|it| it.created > since),
            Body::DeleteTopics(_) => topics.any(|it| it.deleted.is_some()),
            Body::CreatePartitions(it) => {
                it.validate_only
                    || topics
                        .flat_map(|it| it.logs.last())
                        .any(|it| it.created > since)
            }
            _ if target == TopicRef::named("") => view
                .reference
                .defaults
                .since(since)
                .any(|it| has_effect("", it)),
            _ => topics.any(|topic| {
                topic
                    .configs
                    .since(since)
                    .any(|it| has_effect(&topic.name, it))
            }),
        };
        ensure!(is_done, UNWRITTEN, "it has no effect on {target:?}");
    }
    Ok(())
}

pub(super) fn configs_described(
    view: &View<'_>,
    request: &Request,
    response: &DescribeConfigsResponse,
) -> Verdict {
    for result in response
        .results
        .iter()
        .filter(|it| it.resource_type == TOPIC_RESOURCE)
    {
        let Some((topic, _)) = view.partition(
            &TopicRef::named(&result.resource_name),
            0,
            request.since,
            result.error_code,
        )?
        else {
            continue;
        };
        let own = config(
            result
                .configs
                .iter()
                .filter(|it| it.config_source == SOURCE_TOPIC)
                .map(|it| (&it.name, &it.value)),
        );
        ensure!(
            result.error_code != 0
                || topic
                    .configs
                    .since(request.since)
                    .any(|it| public(it) == own),
            WRONG_RESPONSE,
            "{} has {:?}, not {own:?}",
            topic.name,
            topic.configs.latest()
        );
    }
    Ok(())
}

/// KIP-966: a page has the requested partitions from the cursor on, in order and up to the limit.
pub(super) fn page_described(
    view: &View<'_>,
    request: &Request,
    describe: &DescribeTopicPartitionsRequest,
    response: &DescribeTopicPartitionsResponse,
) -> Verdict {
    let names = describe.topics.iter().map(|it| it.name.as_str()).sorted();
    let names = names.map(TopicRef::named).collect_vec();
    let topics = names
        .iter()
        .flat_map(|it| view.reference.incarnations(it, request.since));
    let topics = topics.collect_vec();
    let has_changed = topics
        .iter()
        .any(|it| it.deleted.is_some() || it.logs.iter().any(|it| it.created > request.since));
    if has_changed || view.conditions.has_stale_nodes {
        return Ok(());
    }
    let cursor = describe.cursor.as_ref();
    let from = cursor.map_or(("", 0), |it| (it.topic_name.as_str(), it.partition_index));
    let mut remaining = topics
        .iter()
        .flat_map(|it| (0..it.logs.len() as i32).map(|index| (it.name.as_str(), index, it.id)))
        .filter(|it| (it.0, it.1) >= from);
    let expected = Vec::from_iter(
        remaining
            .by_ref()
            .take(describe.response_partition_limit as usize),
    );
    let page = response.topics.iter().flat_map(|topic| {
        let name = topic.name.as_ref().map_or("", |it| it.as_str());
        topic
            .partitions
            .iter()
            .map(move |it| (name, it.partition_index, topic.topic_id))
    });
    let (page, cursor) = (page.collect_vec(), response.next_cursor.as_ref());
    let cursor = cursor.map(|it| (it.topic_name.as_str(), it.partition_index));
    // The cursor may name a topic that does not exist.
    let is_after_page = |cursor| expected.last().is_some_and(|it| (it.0, it.1) < cursor);
    let is_cursor_right = match remaining.next() {
        Some(next) => cursor.is_some_and(|it| is_after_page(it) && it <= (next.0, next.1)),
        None => cursor.is_none_or(is_after_page),
    };
    ensure!(
        page == expected && is_cursor_right,
        WRONG_RESPONSE,
        "the page from {from:?} has {page:?} and the cursor {cursor:?}, instead of {expected:?}"
    );
    Ok(())
}

/// The simulated clients request all topics.
pub(super) fn listed(view: &View<'_>, request: &Request, response: &MetadataResponse) -> Verdict {
    if view.conditions.has_stale_nodes {
        return Ok(());
    }
    for listed in &response.topics {
        let name = TopicRef::named(listed.name.as_ref().map_or("", |it| it.as_str()));
        let is_right = view
            .reference
            .incarnations(&name, request.since)
            .any(|topic| {
                let least = topic
                    .logs
                    .iter()
                    .filter(|it| it.created <= request.since)
                    .count();
                (request.version < 10 || listed.topic_id == topic.id)
                    && (least..=topic.logs.len()).contains(&listed.partitions.len())
            });
        ensure!(
            is_right,
            WRONG_RESPONSE,
            "{name:?} is listed with the ID {} and {} partitions",
            listed.topic_id,
            listed.partitions.len()
        );
    }
    for topic in view
        .reference
        .live()
        .filter(|it| !it.is_internal() && it.created <= request.since)
    {
        ensure!(
            response
                .topics
                .iter()
                .any(|it| it.name.as_ref().is_some_and(|it| it.as_str() == topic.name)),
            WRONG_RESPONSE,
            "{} is not listed",
            topic.name
        );
    }
    Ok(())
}
