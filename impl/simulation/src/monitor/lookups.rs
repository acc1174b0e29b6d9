//! ListOffsets and OffsetForLeaderEpoch.

use kafka_protocol::messages::list_offsets_response::ListOffsetsPartitionResponse;
use kafka_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
};

use super::request::Request;
use super::view::{Verdict, View, WRONG_RESPONSE, ensure, same_parts};
use crate::reference::{Log, Topic, TopicRef};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;

pub(super) fn listed(
    view: &View<'_>,
    request: &Request,
    list: &ListOffsetsRequest,
    response: &ListOffsetsResponse,
) -> Verdict {
    let queries = list.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| ((topic.name.as_str(), it.partition_index), it))
    });
    let results = response.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| ((topic.name.as_str(), it.partition_index), it))
    });
    same_parts(
        queries.clone().map(|it| it.0),
        results.clone().map(|it| it.0),
    )?;
    for ((name, partition), result) in results {
        let (_, query) = queries
            .clone()
            .find(|it| it.0 == (name, partition))
            .expect("the parts are the same");
        if let Some((topic, log)) = view.partition(
            &TopicRef::named(name),
            partition,
            request.since,
            result.error_code,
        )? {
            view.check_leader_epoch(
                request,
                topic,
                query.current_leader_epoch,
                result.error_code,
            )?;
            let is_right = result.error_code != 0
                || is_offset(
                    view,
                    request,
                    (topic, log),
                    (query.timestamp, list.isolation_level == 1),
                    result,
                );
            ensure!(
                is_right,
                WRONG_RESPONSE,
                "{result:?} for timestamp {} at isolation level {} in {name}, which went from {:?} to {:?}",
                query.timestamp,
                list.isolation_level,
                log.bounds.at(request.since),
                log.bounds.latest()
            );
        }
    }
    Ok(())
}

fn is_offset(
    view: &View<'_>,
    request: &Request,
    (topic, log): (&Topic, &Log),
    (timestamp, is_read_committed): (i64, bool),
    result: &ListOffsetsPartitionResponse,
) -> bool {
    let (mut states, conditions) = (log.bounds.since(request.since), &view.conditions);
    let has_epoch = |epoch| request.version < 4 || result.leader_epoch == epoch;
    let has_current_epoch = has_epoch(topic.leader_epoch(view.shard, conditions.leader_epoch))
        || conditions.stable_since >= request.arrived;
    let has_epoch_of = |offset| {
        log.from(offset)
            .first()
            .is_some_and(|it| has_epoch(it.batch.leader_epoch()))
    };
    match timestamp {
        LATEST => {
            has_current_epoch && states.any(|it| it.readable(is_read_committed) == result.offset)
        }
        EARLIEST | EARLIEST_LOCAL => states.any(|it| {
            it.start == result.offset
                && (has_epoch_of(it.start) || it.start == it.end && has_current_epoch)
        }),
        // A search skips what is compacted, so only the record that it finds can be checked.
        MAX_TIMESTAMP | 0.. if topic.was_compacted() => {
            let records = log
                .from(result.offset)
                .first()
                .map_or(&[][..], |it| it.batch.records());
            result.offset == -1
                || result.timestamp >= timestamp
                    && records
                        .iter()
                        .any(|it| (it.offset, it.timestamp) == (result.offset, result.timestamp))
        }
        MAX_TIMESTAMP | 0.. => states.any(|state| {
            let batches = log
                .from(state.start)
                .iter()
                .take_while(|it| it.batch.next() <= state.end);
            let records = batches
                .flat_map(|it| it.batch.records())
                .filter(|it| it.offset >= state.start);
            let time = match timestamp {
                MAX_TIMESTAMP => records.clone().map(|it| it.timestamp).max().unwrap_or(0),
                time => time,
            };
            let first = records.into_iter().find(|it| it.timestamp >= time);
            match first.filter(|it| it.offset < state.readable(is_read_committed)) {
                Some(it) => {
                    (it.offset, it.timestamp) == (result.offset, result.timestamp)
                        && has_epoch_of(it.offset)
                }
                None => result.offset == -1,
            }
        }),
        _ => result.offset == -1,
    }
}

/// No consumer that has read a record may be told to truncate it.
pub(super) fn epoch_ends(
    view: &View<'_>,
    request: &Request,
    body: &OffsetForLeaderEpochRequest,
    response: &OffsetForLeaderEpochResponse,
) -> Verdict {
    let queries = body.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| ((topic.topic.as_str(), it.partition), it))
    });
    let results = response.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| ((topic.topic.as_str(), it.partition), it))
    });
    same_parts(
        queries.clone().map(|it| it.0),
        results.clone().map(|it| it.0),
    )?;
    for ((name, partition), result) in results {
        let (_, query) = queries
            .clone()
            .find(|it| it.0 == (name, partition))
            .expect("the parts are the same");
        let found = view.partition(
            &TopicRef::named(name),
            partition,
            request.since,
            result.error_code,
        )?;
        let Some((topic, log)) = found.filter(|_| result.error_code == 0) else {
            continue;
        };
        view.check_leader_epoch(request, topic, query.current_leader_epoch, 0)?;
        let last = log.batches.iter().rfind(|it| {
            it.position <= request.since && it.batch.leader_epoch() <= query.leader_epoch
        });
        let least = last.map_or(-1, |it| it.batch.next());
        let is_right = (least..=log.bounds.latest().end).contains(&result.end_offset)
            || query.leader_epoch > topic.leader_epoch(view.shard, view.conditions.leader_epoch)
            || view.conditions.stable_since >= request.arrived;
        ensure!(
            is_right,
            WRONG_RESPONSE,
            "epoch {} of {name}-{partition} ends at offset {least}, not {}",
            query.leader_epoch,
            result.end_offset
        );
    }
    Ok(())
}
