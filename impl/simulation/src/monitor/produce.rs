//! Produce: every appended batch was sent and is in sequence, and every acknowledged batch was appended.

use fencepost::batch::Compression;
use fencepost_codec::ErrorCode;
use fencepost_storage::Config;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{DescribeProducersResponse, ProduceResponse};

use super::request::{Body, Request, Write};
use super::view::{
    EARLY, HEALTHY_REJECTED, LATE, UNREQUESTED, UNWRITTEN, Verdict, View, WRONG_RESPONSE, ensure,
    same_parts,
};
use crate::reference::{Batch, Log, ProducerState, Topic, TopicRef};

const OUT_OF_SEQUENCE: &str = "out-of-sequence";
/// How many batches of a producer a partition deduplicates.
const RETAINED: usize = 5;

fn may_have_expired(view: &View<'_>, state: &ProducerState) -> bool {
    state.open.is_empty() && view.now - state.last_timestamp >= view.conditions.expiry.producer_ms
}

/// Checks a data batch for a user topic, and returns the request that sent it.
pub(super) fn appended<'a>(
    view: &View<'a>,
    topic: &Topic,
    partition: i32,
    log: &Log,
    batch: &Batch,
) -> Verdict<&'a Request> {
    let at = format_args!("offset {} of {}-{partition}", batch.base(), topic.name);
    let sent = view.requests().find_map(|request| {
        let Body::Produce(writes) = &request.body else {
            return None;
        };
        let mut candidates = writes.iter().filter(|it| {
            it.partition == partition && topic.matches(&it.topic) && !it.is_appended.get()
        });
        Some((
            request,
            candidates.find(|it| batch.is_appended_form_of(&it.batch))?,
        ))
    });
    let Some((request, write)) = sent else {
        return Err((
            UNREQUESTED,
            format!("no pending request has the batch at {at}"),
        ));
    };
    write.is_appended.set(true);
    // The batch may also be that of an earlier, identical request.
    let since = view
        .requests()
        .filter(|it| matches!(it.body, Body::Produce(_)))
        .map(|it| it.since)
        .min();
    let is_configured = topic
        .configs
        .since(since.unwrap_or(request.since))
        .any(|it| obeys(it, batch));
    ensure!(
        is_configured,
        UNREQUESTED,
        "the codec or timestamp type at {at} is not the topic's"
    );
    if let Some((id, epoch)) = batch.producer()
        && let Some(state) = log
            .producers
            .get(&id)
            .filter(|it| !may_have_expired(view, it))
    {
        let first = batch.sequences().0;
        let expected = state
            .sequences
            .last()
            .filter(|_| epoch == state.epoch)
            .map_or(0, |it| it.1);
        // An expired producer may have returned with any sequence number, and then only a marker may remain of it.
        let is_known = epoch != state.epoch || !state.sequences.is_empty();
        ensure!(
            epoch >= state.epoch && (first == expected || !is_known),
            OUT_OF_SEQUENCE,
            "{at} has epoch {epoch} and sequence {first} of producer {id}, which was at epoch {} and sequence {expected}",
            state.epoch
        );
    }
    Ok(request)
}

/// A request has its reply. If an identical one is pending, an append that was attributed to that one may have been this one's.
pub(super) fn resolved(view: &View<'_>, request: &Request) {
    let Body::Produce(writes) = &request.body else {
        return;
    };
    for write in writes.iter().filter(|it| !it.is_appended.get()) {
        let mut pending = view.requests().flat_map(|it| match &it.body {
            Body::Produce(writes) => writes.as_slice(),
            _ => &[],
        });
        let copy = pending.find(|it| {
            it.is_appended.get()
                && it.partition == write.partition
                && it.batch.raw.bytes() == write.batch.raw.bytes()
        });
        if let Some(copy) = copy {
            copy.is_appended.set(false);
        }
    }
}

fn obeys(config: &Config, batch: &Batch) -> bool {
    let value = |name| config.get(name).map(String::as_str);
    let codec = match value("compression.type") {
        Some("uncompressed") => Compression::None,
        Some("snappy") => Compression::Snappy,
        Some("lz4") => Compression::Lz4,
        _ => batch.raw.header().compression,
    };
    codec == batch.raw.header().compression
        && batch.raw.has_append_time() == (value("message.timestamp.type") == Some("LogAppendTime"))
}

pub(super) fn produced(
    view: &View<'_>,
    request: &Request,
    writes: &[Write],
    response: &ProduceResponse,
) -> Verdict {
    let results = response.responses.iter().flat_map(|topic| {
        topic
            .partition_responses
            .iter()
            .map(|it| ((TopicRef::new(&topic.name, topic.topic_id), it.index), it))
    });
    same_parts(
        writes.iter().map(|it| (it.topic.clone(), it.partition)),
        results.clone().map(|it| it.0),
    )?;
    for ((topic, partition), result) in results {
        let write = writes
            .iter()
            .find(|it| it.topic == topic && it.partition == partition)
            .expect("the parts are the same");
        let found = view.partition(&topic, partition, request.since, result.error_code)?;
        let (offset, code) = (result.base_offset, ErrorCode(result.error_code));
        match ResponseError::try_from_code(result.error_code) {
            None => {
                let logs = view
                    .reference
                    .incarnations(&topic, request.since)
                    .filter_map(|it| it.logs.get(partition as usize));
                let mut appended = logs
                    .filter_map(|it| it.from(offset).first())
                    .filter(|it| it.batch.base() == offset);
                let appended = appended.find(|it| match write.batch.producer() {
                    Some(_) => it.batch.has_identity_of(&write.batch),
                    None => {
                        it.position > request.since && it.batch.is_appended_form_of(&write.batch)
                    }
                });
                ensure!(
                    appended.is_some(),
                    UNWRITTEN,
                    "offset {offset} of partition {partition} of {topic:?} does not hold the acknowledged batch"
                );
                let marker = appended.and_then(|it| it.ended_by).zip(found);
                let marker = marker.and_then(|((index, _), (_, log))| log.batches.get(index));
                ensure!(
                    marker.is_none_or(|it| it.position > request.since),
                    UNWRITTEN,
                    "offset {offset} of partition {partition} of {topic:?} holds the acknowledged batch in a transaction that had ended"
                );
                if appended.is_some_and(|it| it.position <= request.since) {
                    view.reach("duplicate batch");
                }
            }
            Some(ResponseError::OutOfOrderSequenceNumber) => {
                let is_right = found.is_none_or(|(_, log)| {
                    log.bounds.has_changed_since(request.since)
                        || !is_in_sequence(view, log, &write.batch)
                });
                ensure!(
                    is_right,
                    WRONG_RESPONSE,
                    "{code} for {:?} with the sequences {:?} in partition {partition} of {topic:?}",
                    write.batch.producer(),
                    write.batch.sequences()
                );
            }
            Some(ResponseError::UnknownProducerId) => {
                ensure!(
                    found.is_none_or(|(_, log)| reuses_sequence(log, &write.batch)),
                    WRONG_RESPONSE,
                    "{code} for {:?} with the unused sequences {:?} in partition {partition} of {topic:?}",
                    write.batch.producer(),
                    write.batch.sequences()
                );
            }
            Some(
                ResponseError::CorruptMessage
                | ResponseError::InvalidRecord
                | ResponseError::InvalidRequest
                | ResponseError::UnsupportedCompressionType
                | ResponseError::InvalidRequiredAcks,
            ) => {
                return Err((WRONG_RESPONSE, format!("{code} for a valid batch")));
            }
            Some(ResponseError::InvalidProducerEpoch)
                if view.is_sharded() && !view.conditions.is_recovering() =>
            {
                let is_current = |producer| {
                    view.shards
                        .iter()
                        .any(|it| it.reference.is_current(producer))
                };
                ensure!(
                    !write.batch.producer().is_some_and(is_current),
                    HEALTHY_REJECTED,
                    "{code} for {:?}, which its coordinator still has",
                    write.batch.producer()
                );
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Whether a transactional batch begins at or before the last sequence of a batch of its epoch that is in no open transaction.
fn reuses_sequence(log: &Log, batch: &Batch) -> bool {
    let mut ended = log.batches.iter().filter(|it| {
        it.batch.producer() == batch.producer()
            && it.batch.marker().is_none()
            && (it.is_aborted() || it.is_committed_data())
    });
    batch.raw.header().is_transactional
        && ended.any(|it| batch.sequences().0 < it.batch.sequences().1)
}

/// Whether a batch is certainly its producer's next one, or a duplicate that the partition must recognise.
fn is_in_sequence(view: &View<'_>, log: &Log, batch: &Batch) -> bool {
    let state = batch.producer().and_then(|(id, epoch)| {
        log.producers
            .get(&id)
            .filter(|it| it.epoch == epoch && !may_have_expired(view, it))
    });
    let sequences = state.map_or(&[][..], |it| &it.sequences);
    // After an earlier expiry, only the last batch is certain to be retained.
    let retained = if view.conditions.expiry.producer_ms > 60_000 {
        RETAINED
    } else {
        0
    };
    retained > 0
        && sequences
            .last()
            .is_some_and(|it| it.1 == batch.sequences().0)
        || sequences
            .iter()
            .rev()
            .take(retained)
            .any(|it| *it == batch.sequences())
}

pub(super) fn described(
    view: &View<'_>,
    request: &Request,
    response: &DescribeProducersResponse,
) -> Verdict {
    for topic in &response.topics {
        for result in &topic.partitions {
            let found = view.partition(
                &TopicRef::named(&topic.name),
                result.partition_index,
                request.since,
                result.error_code,
            )?;
            let Some((_, log)) = found.filter(|it| {
                result.error_code == 0 && !it.1.bounds.has_changed_since(request.since)
            }) else {
                continue;
            };
            let at = format_args!("{}-{}", topic.name.as_str(), result.partition_index);
            for listed in &result.active_producers {
                let id = listed.producer_id.0;
                let is_right = log.producers.get(&id).is_some_and(|state| {
                    let first = state
                        .open
                        .first()
                        .map_or(-1, |it| log.batches[*it].batch.base());
                    // A batch of offsets has no sequence numbers.
                    let last = state
                        .sequences
                        .last()
                        .filter(|it| it.0 >= 0)
                        .map_or(-1, |it| it.1 - 1);
                    (i32::from(state.epoch), first, state.last_timestamp)
                        == (
                            listed.producer_epoch,
                            listed.current_txn_start_offset,
                            listed.last_timestamp,
                        )
                        && (last == i64::from(listed.last_sequence)
                            || listed.last_sequence == -1
                                && view.conditions.expiry.producer_ms <= 60_000)
                });
                ensure!(
                    is_right,
                    WRONG_RESPONSE,
                    "{at} describes {listed:?} instead of {:?}",
                    log.producers.get(&id)
                );
            }
            for (id, state) in &log.producers {
                let idle = view.now - state.last_timestamp;
                if result
                    .active_producers
                    .iter()
                    .any(|it| it.producer_id.0 == *id)
                {
                    // Recovery dates a batch from the journal anew, and one from a segment by its checkpoint.
                    let appended = state.last_time.max(view.conditions.stable_since);
                    let limit = view.conditions.expiry.producer_ms;
                    let deadline = appended.max(state.last_timestamp) + limit + limit / 16;
                    ensure!(
                        !state.open.is_empty() || !view.is_overdue(deadline, request.arrived),
                        LATE,
                        "{at} still has producer {id} after {idle} ms"
                    );
                } else {
                    ensure!(
                        may_have_expired(view, state),
                        EARLY,
                        "{at} has lost producer {id} after {idle} ms: {state:?}"
                    );
                    view.reach("producer expiry");
                }
            }
        }
    }
    Ok(())
}
