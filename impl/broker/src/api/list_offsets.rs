//! ListOffsets. The lookup is in `state::offset_search`.

use std::collections::HashSet;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use kafka_protocol::messages::{ListOffsetsRequest, ListOffsetsResponse};

use super::context::{Handled, RequestContext};
use super::convert::{by_topic, isolation_level, topic_partitions};
use super::verdicts::Verdicts;
use crate::state::jobs::{Job, Task};
use crate::state::offset_search::{FoundOffset, Lookup, OffsetQuery};
use crate::state::pending::Outcome;
use crate::state::replicas::Replicas;
use crate::state::store::Store;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    replicas: &Replicas,
    store: &Store,
    jobs: &mut Vec<Job>,
) -> Handled {
    let (request, version): (ListOffsetsRequest, _) = (cx.decode()?, cx.version());
    let topics = request
        .topics
        .iter()
        .map(|topic| {
            (
                topic.name.clone(),
                topic
                    .partitions
                    .iter()
                    .map(|it| it.partition_index)
                    .collect(),
            )
        })
        .collect();
    let isolation = isolation_level(request.isolation_level)?;
    let repeated: HashSet<_> = topic_partitions(&topics).duplicates().collect();
    let requested = request.topics.iter().flat_map(|it| &it.partitions);
    let verdicts = Verdicts::new(&cx.access, Ok(()), &topics);
    for ((at, it), verdict) in topic_partitions(&topics)
        .zip(requested)
        .zip(verdicts.iter())
    {
        let query = OffsetQuery {
            at,
            isolation,
            timestamp: it.timestamp,
        };
        let valid = if repeated.contains(&query.at) {
            Err(ResponseError::InvalidRequest)
        } else if !query.is_supported_in(version) {
            Err(ResponseError::UnsupportedVersion)
        } else if replicas.get(&query.at).is_none() {
            Err(ResponseError::UnknownTopicOrPartition)
        } else {
            replicas
                .topics
                .check_leader_epoch(&query.at, it.current_leader_epoch)
        };
        match verdict
            .and(valid)
            .and_then(|()| query.look_up(replicas, store))
        {
            Ok(Lookup::Found(found)) => cx.complete(Outcome::Offset(found)),
            Ok(Lookup::Search(search)) => jobs.push(Job(Task::Search(cx.defer(), search))),
            Err(error) => cx.reject(error),
        }
    }
    let partition = move |index, outcome: Outcome| {
        let found = match outcome {
            Outcome::Offset(found) => found,
            _ => FoundOffset::NONE,
        };
        ListOffsetsPartitionResponse::default()
            .with_partition_index(index)
            .with_error_code(outcome.code())
            .with_timestamp(found.timestamp)
            .with_offset(found.offset)
            .with_leader_epoch(if version >= 4 { found.leader_epoch } else { -1 })
    };
    let topic = |name, partitions| {
        ListOffsetsTopicResponse::default()
            .with_name(name)
            .with_partitions(partitions)
    };
    cx.respond_to_all(move |outcomes| {
        ListOffsetsResponse::default().with_topics(by_topic(topics, outcomes, partition, topic))
    })
}
