//! Commits offsets in transactions, and fetches them as a starting consumer does.

use std::time::Instant;

use fencepost_client::{CoordinatorKey, ErrorCode, Producer, WireError};
use kafka_protocol::messages;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

use super::additions::{Addition, Request};
use super::client::{BACKOFF, Client};
use super::history::{Fact, PARTITIONS, Subject};
use crate::suite::context::{Outcome, Stop, first_error};
use crate::suite::steps::offset_query::{
    FIRST_STABLE_VERSION, FIRST_TOPIC_ID_VERSION, FetchedOffset, OffsetQuery,
};

/// The first versions of TxnOffsetCommit that have a leader epoch, and that identify topics by ID (KIP-1319).
const LEADER_EPOCH_VERSION: i16 = 2;
const TOPIC_ID_VERSION: i16 = 6;
/// An offset counts as blocked only after this many fetches, however much time has passed.
const MIN_FETCHES: u32 = 3;

/// The leader epoch and the metadata that are committed with an offset. Kafka Streams restores its stream time from the metadata.
fn details(offset: i64) -> (i32, Option<String>) {
    match offset % 4 {
        0 => (-1, None),
        rest => (rest as i32 - 1, Some(format!("metadata of {offset}"))),
    }
}

/// Queues the AddOffsetsToTxn request of every group.
pub(super) fn add_groups(client: &mut Client<'_>, (id, producer): (&str, Producer)) {
    for name in &client.run.groups {
        let mut request = messages::AddOffsetsToTxnRequest::default();
        request.transactional_id.0 = id.to_owned().into();
        request.group_id.0 = name.clone().into();
        request.producer_id.0 = producer.id;
        request.producer_epoch = producer.epoch;
        client
            .additions
            .push(Addition::new(Request::Group(request)));
    }
}

/// Queues a TxnOffsetCommit request for every group, with a new offset for each of the partitions.
pub(super) fn add_offsets(
    client: &mut Client<'_>,
    (id, producer): (&str, Producer),
    is_tv2: bool,
    partitions: &[usize],
) {
    let run = client.run;
    for (group, name) in run.groups.iter().enumerate() {
        let mut request = messages::TxnOffsetCommitRequest::default();
        request.transactional_id.0 = id.to_owned().into();
        request.group_id.0 = name.clone().into();
        request.producer_id.0 = producer.id;
        request.producer_epoch = producer.epoch;
        let mut nth = 0;
        let count = partitions.len();
        for (name, partitions) in run.by_topic(partitions) {
            let mut topic = TxnOffsetCommitRequestTopic::default()
                .with_topic_id(client.topic_id(&name))
                .with_name(name);
            for (index, number) in partitions {
                let subject = Subject::Offset(group, index);
                // The second group's offsets do not fit in 32 bits.
                let offset = run.numbers(1).start as i64 + group as i64 * 10_000_000_000;
                nth += 1;
                let text = format!("TxnOffsetCommit {subject} ({nth} of {count}), offset {offset}");
                client.record(subject, Fact::Committing { offset }, text);
                let mut partition = TxnOffsetCommitRequestPartition::default();
                partition.partition_index = number;
                partition.committed_offset = offset;
                let (leader_epoch, metadata) = details(offset);
                partition.committed_leader_epoch = leader_epoch;
                partition.committed_metadata = metadata.map(Into::into);
                topic.partitions.push(partition);
            }
            request.topics.push(topic);
        }
        let versions = match is_tv2 {
            true if client.has_topic_ids() && client.txn.is_multiple_of(2) => 5..=TOPIC_ID_VERSION,
            true => 5..=5,
            false => LEADER_EPOCH_VERSION..=4,
        };
        let request = Request::Offsets(request, versions);
        client.additions.push(Addition::new(request));
    }
}

/// Fetches until a producer's own offsets are stable, so that the next transaction does not hide a lost one.
pub(super) fn fetch_after_transaction(client: &mut Client<'_>, own: &[usize]) -> Outcome {
    for attempt in 0..8 {
        if own.is_empty()
            || !fetch(client)?
                .iter()
                .any(|(_, partition)| own.contains(partition))
        {
            break;
        }
        std::thread::sleep(BACKOFF * attempt);
    }
    Ok(())
}

/// Looks up the groups' coordinators in one request, as an admin client does (KIP-699).
pub(super) fn find_coordinators(client: &mut Client<'_>) -> Outcome {
    let keys = Vec::from_iter(client.run.groups.iter().map(|group| group.clone().into()));
    let request = messages::FindCoordinatorRequest::default().with_coordinator_keys(keys);
    client.retry("FindCoordinator", |client| {
        let response = client.router.any()?.call_within(4..=6, &request)?;
        let mut errors = Vec::new();
        for key in &request.coordinator_keys {
            let Some(found) = response
                .coordinators
                .iter()
                .find(|coordinator| coordinator.key == *key)
            else {
                return Err(WireError::Malformed(format!("no coordinator for {key}")));
            };
            errors.push(found.error_code);
        }
        Ok(first_error(errors))
    })
}

/// Fetches until every offset is stable, after all transactions have ended.
pub(super) fn await_stable(client: &mut Client<'_>) -> Outcome {
    let deadline = Instant::now() + client.run.hang_limit;
    let mut fetches = 0;
    loop {
        // Only a request that begins after the deadline counts, however long this thread was suspended.
        let is_last = fetches >= MIN_FETCHES && Instant::now() >= deadline;
        fetches += 1;
        let Some(&(group, partition)) = fetch(client)?.first() else {
            return Ok(());
        };
        if is_last {
            let subject = Subject::Offset(group, partition);
            let text = format!("OffsetFetch {subject} -> still no stable offset");
            client.record(subject, Fact::Blocked, text.clone());
            return Err(Stop::Wrong(text));
        }
        std::thread::sleep(BACKOFF * 5);
    }
}

/// Records the stable offsets of every group and partition, and returns those that have none.
pub(super) fn fetch(client: &mut Client<'_>) -> Result<Vec<(usize, usize)>, Stop> {
    let run = client.run;
    let mut unstable = Vec::new();
    for group in 0..run.groups.len() {
        unstable.extend((0..PARTITIONS).map(|partition| (group, partition)));
        client.record(Subject::All, Fact::Fetching, String::new());
        let mut offsets = Vec::new();
        client.retry("OffsetFetch", |client| {
            let error;
            (error, offsets) = offset_fetch(client, group)?;
            Ok(error)
        })?;
        for fetched in offsets {
            let partition = run.index(&fetched.partition.topic, fetched.partition.partition);
            let (Some(partition), ErrorCode::NONE) = (partition, fetched.error) else {
                continue;
            };
            let (subject, offset) = (Subject::Offset(group, partition), fetched.offset);
            let text = format!("OffsetFetch {subject}, require_stable -> {offset}");
            let found = (fetched.leader_epoch, fetched.metadata);
            let (leader_epoch, metadata) = details(offset);
            let committed = (leader_epoch, metadata.unwrap_or_default());
            if offset >= 0 && found != committed {
                run.difference.get_or_init(|| {
                    format!("{text} with leader epoch and metadata {found:?}, not {committed:?}")
                });
            }
            client.record(subject, Fact::Fetched { offset }, text);
            unstable.retain(|pair| *pair != (group, partition));
        }
    }
    Ok(unstable)
}

/// Fetches a group's stable offsets, in any version that can.
fn offset_fetch(
    client: &mut Client<'_>,
    group: usize,
) -> Result<(ErrorCode, Vec<FetchedOffset>), WireError> {
    let run = client.run;
    let names = run.by_topic(&Vec::from_iter(0..PARTITIONS)).into_keys();
    let query = OffsetQuery {
        group: &run.groups[group],
        batch: &run.groups,
        topics: names
            .map(|name| (name.clone(), client.topic_id(&name)))
            .collect(),
        is_for_all: false,
        require_stable: true,
        member: None,
    };
    // The number of fetches depends on the broker, so the version must not take one of the producer's random numbers.
    // The admin client has no transaction, so its final fetch always names all groups.
    let mut newest = FIRST_TOPIC_ID_VERSION - (client.txn % 4) as i16;
    if !client.has_topic_ids() {
        newest = newest.min(FIRST_TOPIC_ID_VERSION - 1);
    }
    let coordinator = client
        .router
        .coordinator(CoordinatorKey::Group(query.group))?;
    let version =
        coordinator.version::<messages::OffsetFetchRequest>(FIRST_STABLE_VERSION..=newest)?;
    let (error, offsets) = query.send(coordinator, version)?;
    if error != ErrorCode::GROUP_ID_NOT_FOUND {
        return Ok((error, offsets));
    }
    // For a new group, kfake returns this error where Kafka returns no offsets.
    let absent = run.partitions.iter().map(|partition| FetchedOffset {
        partition: partition.clone(),
        error: ErrorCode::NONE,
        offset: -1,
        leader_epoch: -1,
        metadata: String::new(),
    });
    Ok((ErrorCode::NONE, absent.collect()))
}
