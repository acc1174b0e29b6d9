//! Commits offsets in transactions, and fetches them as a starting consumer does.

use std::time::Instant;

use fencepost_client::{CoordinatorKey, ErrorCode, Producer, WireError};
use kafka_protocol::messages::{self, GroupId, offset_fetch_request, txn_offset_commit_request};
use offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};

use super::client::{BACKOFF, Client};
use super::history::{Fact, PARTITIONS, Subject};
use crate::suite::context::{Outcome, Stop, first_error};

/// Adds a new offset for each of the partitions to the transaction, for every group.
pub(super) fn commit(
    client: &mut Client<'_>,
    (id, producer): (&str, Producer),
    is_tv2: bool,
    partitions: &[usize],
) -> Outcome {
    let run = client.run;
    for (group, name) in run.groups.iter().enumerate() {
        if !is_tv2 {
            client.retry("AddOffsetsToTxn", |client| {
                let coordinator = client.router.coordinator(CoordinatorKey::Transaction(id))?;
                let version = coordinator.version::<messages::AddOffsetsToTxnRequest>(0..=3)?;
                coordinator.add_offsets_to_txn(version, id, producer, name)
            })?;
        }
        let mut request = messages::TxnOffsetCommitRequest::default();
        request.transactional_id.0 = id.to_owned().into();
        request.group_id.0 = name.clone().into();
        request.producer_id.0 = producer.id;
        request.producer_epoch = producer.epoch;
        let mut nth = 0;
        let count = partitions.len();
        for (name, partitions) in run.by_topic(partitions) {
            let mut topic = TxnOffsetCommitRequestTopic::default().with_name(name);
            for (index, number) in partitions {
                let subject = Subject::Offset(group, index);
                let offset = run.numbers(1).start as i64;
                nth += 1;
                let text = format!("TxnOffsetCommit {subject} ({nth} of {count}), offset {offset}");
                client.record(subject, Fact::Committing { offset }, text);
                let mut partition = TxnOffsetCommitRequestPartition::default();
                partition.partition_index = number;
                partition.committed_offset = offset;
                topic.partitions.push(partition);
            }
            request.topics.push(topic);
        }
        client.retry("TxnOffsetCommit", |client| {
            let coordinator = client.router.coordinator(CoordinatorKey::Group(name))?;
            let response = coordinator.call_within(if is_tv2 { 5..=5 } else { 0..=4 }, &request)?;
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            Ok(first_error(
                partitions.map(|partition| partition.error_code),
            ))
        })?;
    }
    // A consumer that starts now must not see the pending offsets.
    fetch(client).map(drop)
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
    loop {
        // Only a request that begins after the deadline counts, however long this thread was suspended.
        let is_last = Instant::now() >= deadline;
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
fn fetch(client: &mut Client<'_>) -> Result<Vec<(usize, usize)>, Stop> {
    let run = client.run;
    let mut unstable = Vec::new();
    for group in 0..run.groups.len() {
        unstable.extend((0..PARTITIONS).map(|partition| (group, partition)));
        client.record(Subject::All, Fact::Fetching, String::new());
        let mut offsets = Vec::new();
        client.retry("OffsetFetch", |client| {
            offsets = offset_fetch(client, group)?;
            let errors = offsets.iter().map(|(_, error, _)| *error);
            let pending = ErrorCode::UNSTABLE_OFFSET_COMMIT.0;
            Ok(first_error(errors.filter(|code| *code != pending)))
        })?;
        for (partition, error, offset) in offsets {
            if let (Some(partition), 0) = (partition, error) {
                let subject = Subject::Offset(group, partition);
                let text = format!("OffsetFetch {subject}, require_stable -> {offset}");
                client.record(subject, Fact::Fetched { offset }, text);
                unstable.retain(|pair| *pair != (group, partition));
            }
        }
    }
    Ok(unstable)
}

/// A partition, its error and its offset. An error of the whole group has no partition.
type Fetched = (Option<usize>, i16, i64);

fn offset_fetch(client: &mut Client<'_>, group: usize) -> Result<Vec<Fetched>, WireError> {
    let run = client.run;
    let name = &client.run.groups[group];
    let coordinator = client.router.coordinator(CoordinatorKey::Group(name))?;
    let version = coordinator.version::<messages::OffsetFetchRequest>(7..=8)?;
    let mut request = messages::OffsetFetchRequest::default().with_require_stable(true);
    let topics = run.by_topic(&Vec::from_iter(0..PARTITIONS)).into_keys();
    if version == 7 {
        let topic = OffsetFetchRequestTopic::default().with_partition_indexes(vec![0, 1]);
        request.group_id = GroupId(name.clone().into());
        request.topics = Some(topics.map(|name| topic.clone().with_name(name)).collect());
    } else {
        // The request names both groups. The other one may have another coordinator, so its results are ignored.
        let topic = OffsetFetchRequestTopics::default().with_partition_indexes(vec![0, 1]);
        let mut group = OffsetFetchRequestGroup::default();
        group.topics = Some(topics.map(|name| topic.clone().with_name(name)).collect());
        for name in &run.groups {
            group.group_id = GroupId(name.clone().into());
            request.groups.push(group.clone());
        }
    }
    let mut response = coordinator.call(version, &request)?;
    let mut results = vec![(None, response.error_code, -1)];
    for topic in &response.topics {
        for entry in &topic.partitions {
            let partition = run.index(&topic.name, entry.partition_index);
            results.push((partition, entry.error_code, entry.committed_offset));
        }
    }
    response
        .groups
        .retain(|group| group.group_id.as_str() == name);
    results.extend(
        response
            .groups
            .iter()
            .map(|group| (None, group.error_code, -1)),
    );
    for topic in response.groups.iter().flat_map(|group| &group.topics) {
        for entry in &topic.partitions {
            let partition = run.index(&topic.name, entry.partition_index);
            results.push((partition, entry.error_code, entry.committed_offset));
        }
    }
    // For a new group, kfake returns this error where Kafka returns no offsets.
    let unknown = ErrorCode::GROUP_ID_NOT_FOUND.0;
    if results.iter().any(|(_, error, _)| *error == unknown) {
        return Ok((0..PARTITIONS).map(|index| (Some(index), 0, -1)).collect());
    }
    Ok(results)
}
