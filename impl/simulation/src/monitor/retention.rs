//! The log start offset moves only by DeleteRecords or retention, and retention does move it.

use fencepost_storage::{Config, Position};
use kafka_protocol::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

use super::request::{Body, Request};
use super::view::{EARLY, LATE, UNREQUESTED, UNWRITTEN, Verdict, View, ensure, same_parts};
use crate::reference::{Log, Topic, TopicRef, number};

/// The longest that a batch takes to reach a segment and the retention check after it, in milliseconds.
pub(crate) const RETENTION_DELAY_MS: i64 = 4000;

/// The limits of a topic that retention applies to.
struct Limits {
    ms: Option<i64>,
    bytes: Option<i64>,
}

fn limits(config: &Config, defaults: &Config) -> Option<Limits> {
    let limit = |name| {
        number(config, name)
            .or_else(|| number(defaults, name))
            .filter(|it| *it >= 0)
    };
    let deletes = config
        .get("cleanup.policy")
        .is_none_or(|it| it.contains("delete"));
    deletes.then(|| Limits {
        ms: limit("retention.ms"),
        bytes: limit("retention.bytes"),
    })
}

/// `configured` is a position that was committed before retention can have decided on this change.
pub(super) fn advanced(
    view: &View<'_>,
    topic: &Topic,
    partition: i32,
    log: &Log,
    (start, configured): (i64, Position),
) -> Verdict {
    let bounds = log.bounds.latest();
    let at = format_args!("{}-{partition}", topic.name);
    ensure!(
        bounds.start < start && start <= bounds.end,
        UNREQUESTED,
        "{at} has {bounds:?}, and is to start at offset {start}"
    );
    let requests = |body: &Body| {
        let Body::DeleteRecords(request) = body else {
            return false;
        };
        let topics = request
            .topics
            .iter()
            .filter(|it| it.name.as_str() == topic.name);
        topics.flat_map(|it| &it.partitions).any(|it| {
            it.partition_index == partition
                && (it.offset == start || it.offset == -1 && start == bounds.end)
        })
    };
    if view.is_requested(requests) && limits(topic.configs.latest(), &Config::new()).is_some() {
        return Ok(());
    }
    let deleted = &log.batches[log.index_of(bounds.start)..log.index_of(start)];
    let mut configs = itertools::iproduct!(
        topic.configs.since(configured),
        view.reference.defaults.since(configured)
    );
    let is_allowed = configs.any(|(config, defaults)| {
        limits(config, defaults).is_some_and(|limits| {
            deleted.iter().all(|it| {
                let batch = &it.batch;
                let later: usize = log
                    .from(batch.next())
                    .iter()
                    .map(|it| it.batch.bytes())
                    .sum();
                // Compaction may have removed the latest records of a segment, or made its batches slightly larger.
                topic.was_compacted() && limits.ms.or(limits.bytes).is_some()
                    || limits.ms.is_some_and(|ms| {
                        view.now - batch.max_timestamp().max(it.proposed_at) > ms
                            || view.conditions.has_clock_stepped
                    })
                    || limits.bytes.is_some_and(|it| later as i64 >= it)
            })
        })
    });
    ensure!(
        is_allowed && !deleted.is_empty(),
        EARLY,
        "the offsets {} to {start} of {at} are deleted under {:?} and the defaults {:?}",
        bounds.start,
        topic.configs.latest(),
        view.reference.defaults.latest()
    );
    view.reach("retention");
    Ok(())
}

pub(super) fn records_deleted(
    view: &View<'_>,
    request: &Request,
    delete: &DeleteRecordsRequest,
    response: &DeleteRecordsResponse,
) -> Verdict {
    let requested = delete.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| ((topic.name.as_str(), it.partition_index), it.offset))
    });
    let results = response.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| ((topic.name.as_str(), it.partition_index), it))
    });
    same_parts(
        requested.clone().map(|it| it.0),
        results.clone().map(|it| it.0),
    )?;
    for ((name, partition), result) in results {
        let (_, offset) = requested
            .clone()
            .find(|it| it.0 == (name, partition))
            .expect("the parts are the same");
        let found = view.partition(
            &TopicRef::named(name),
            partition,
            request.since,
            result.error_code,
        )?;
        if let Some((_, log)) = found.filter(|_| result.error_code == 0) {
            let is_done = log.bounds.since(request.since).any(|it| {
                it.start == result.low_watermark
                    && it.start >= if offset == -1 { it.end } else { offset }
            });
            ensure!(
                is_done,
                UNWRITTEN,
                "{name}-{partition} has {:?} after a deletion below {offset} that returned {}",
                log.bounds.latest(),
                result.low_watermark
            );
        }
    }
    Ok(())
}

/// Checks that no log is left whose records have all exceeded `retention.ms`. Nothing has changed since `quiet_since`.
pub(super) fn check_deadlines(view: &View<'_>, quiet_since: i64) -> Verdict {
    for topic in view
        .reference
        .live()
        .filter(|it| !it.is_internal() && !it.was_compacted())
    {
        let Some(limit) =
            limits(topic.configs.latest(), view.reference.defaults.latest()).and_then(|it| it.ms)
        else {
            continue;
        };
        for (partition, log) in topic.logs.iter().enumerate() {
            let bounds = log.bounds.latest();
            let newest = log
                .batches
                .iter()
                .map(|it| it.batch.max_timestamp() + limit)
                .max()
                .unwrap_or(0);
            // Records age from the checkpoint that stores them, which a restart or an election may have delayed.
            let appended = bounds.time.max(view.conditions.stable_since);
            let deadline = newest.max(appended + limit).max(quiet_since) + RETENTION_DELAY_MS;
            ensure!(
                bounds.start == bounds.end || !view.is_overdue(deadline, view.now),
                LATE,
                "{}-{partition} still has {bounds:?} with a retention of {limit} ms",
                topic.name
            );
        }
    }
    Ok(())
}
