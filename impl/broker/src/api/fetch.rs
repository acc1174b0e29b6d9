//! Fetch. Waiting and sessions are in `state::fetches`.

use std::time::Duration;

use fencepost::types::{self, TopicPartition};
use itertools::Itertools;
use kafka_protocol::messages::fetch_response::FetchableTopicResponse;
use kafka_protocol::messages::{FetchRequest, FetchResponse};

use super::context::{Handled, RequestContext, Response};
use super::convert::{isolation_level, text};
use crate::state::fetches::Fetch;
use crate::state::fetches::read::{FetchLimits, Fetcher};
use crate::state::fetches::sessions::{Key, Partitions, SessionRequest, SessionResponse, Wanted};
use crate::state::topics::Topics;

/// The first version that identifies topics by ID (KIP-516).
const TOPIC_ID_VERSION: i16 = 13;

pub(super) fn handle(cx: RequestContext<'_>, topics: &Topics) -> Handled {
    let request: FetchRequest = cx.decode()?;
    let bytes = |count: i32| usize::try_from(count).unwrap_or(0);
    let mut partitions = Partitions::new();
    for topic in &request.topics {
        let name = types::TopicName::new(&topic.topic);
        let resolved = topics
            .resolve(&topic.topic, topic.topic_id)
            .filter(|_| cx.version() < TOPIC_ID_VERSION || !topic.topic_id.is_nil())
            .map(types::TopicName::new);
        for it in &topic.partitions {
            let partition = it.partition;
            let key = Key {
                topic: name.clone(),
                id: topic.topic_id,
                partition,
            };
            let wanted = Wanted {
                at: resolved
                    .clone()
                    .map(|topic| TopicPartition { topic, partition }),
                offset: it.fetch_offset,
                max_bytes: bytes(it.partition_max_bytes),
                leader_epoch: it.current_leader_epoch,
                last_fetched_epoch: it.last_fetched_epoch,
            };
            partitions.insert(key, wanted);
        }
    }
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| Key {
            topic: types::TopicName::new(&topic.topic),
            id: topic.topic_id,
            partition: *partition,
        })
    });
    Ok(Response::Fetch(Fetch {
        fetcher: match request.replica_id.0 >= 0 || request.replica_state.replica_id.0 >= 0 {
            true => Fetcher::Replica(cx.access.clone()),
            false => Fetcher::Consumer(cx.access.clone()),
        },
        session: SessionRequest {
            session_id: request.session_id,
            epoch: request.session_epoch,
            by_id: cx.version() >= TOPIC_ID_VERSION,
        },
        partitions,
        forgotten: forgotten.collect(),
        limits: FetchLimits {
            isolation: isolation_level(request.isolation_level)?,
            min_bytes: bytes(request.min_bytes),
            max_bytes: bytes(request.max_bytes),
        },
        max_wait: Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)),
    }))
}

/// Only adjacent partitions of a topic are grouped, because their order matters.
pub(crate) fn response(response: SessionResponse) -> FetchResponse {
    let runs = response
        .partitions
        .into_iter()
        .chunk_by(|(key, _)| (key.topic.clone(), key.id));
    let topics = runs.into_iter().map(|((name, id), run)| {
        FetchableTopicResponse::default()
            .with_topic(text(name.as_str()).into())
            .with_topic_id(id)
            .with_partitions(run.map(|(_, data)| data).collect())
    });
    FetchResponse::default()
        .with_error_code(response.error.map_or(0, |it| it.code()))
        .with_session_id(response.session_id)
        .with_responses(topics.collect())
}
