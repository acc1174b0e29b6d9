//! Elects the coordinators and replays their logs.
//!
//! A coordinator whose log cannot be read stays in the loading state: it never serves requests from part of its log.

use std::collections::BTreeMap;

use fencepost::batch::RecordBatch;
use fencepost::coordinator::{Coordinator, Effect, Leadership};
use fencepost::group::{self, GroupCoordinator};
use fencepost::partition::Partition;
use fencepost::types::{CoordinatorEpoch, LeaderEpoch, TopicPartition};

use super::State;
use super::queue::Work;
use super::replicas::Replicas;
use super::router::Router;
use super::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, Topics};
use super::txn_log::log_records;
use crate::protocol::compression::decompress;

/// Makes this node the transaction coordinator and the group coordinator of its shard's partitions.
pub(crate) fn lead_all(router: &mut Router<'_>) {
    let Replicas {
        topics,
        groups,
        txn_log,
    } = &mut router.state.replicas;
    topics.start_epoch(
        OFFSETS_TOPIC,
        groups.iter().map(GroupCoordinator::partition),
    );
    topics.start_epoch(TRANSACTIONS_TOPIC, txn_log.partitions());
    let leader_epoch = topics.leader_epoch;
    for partition in of_this_shard(topics, OFFSETS_TOPIC, groups.partition_count()) {
        router.run_with(Work::Group(
            partition,
            group::Event::BecomeLeader { leader_epoch },
        ));
        load_groups(router, partition, leader_epoch);
    }
    router.run();
    complete_topic_deletions(router.state);
    // A recovered transaction sends its markers at once, and a group coordinator rejects them until it has loaded.
    lead_transactions(router);
}

/// A crash can keep a topic's deletion and lose the tombstones of its offsets, which follow it in the journal.
fn complete_topic_deletions(state: &mut State) {
    let Replicas { topics, groups, .. } = &state.replicas;
    for (partition, coordinator) in (0..).zip(groups.iter()) {
        let offsets = coordinator.offsets();
        let pending = offsets.staged().map(|(_, key, _)| key);
        let keys = offsets.iter().map(|(key, _)| key).chain(pending);
        let deleted: BTreeMap<_, _> = keys
            .map(|key| &key.partition.topic)
            .filter(|name| topics.topic(name.as_str()).is_none())
            .map(|name| (name.clone(), None))
            .collect();
        if !deleted.is_empty() {
            let event = group::Event::TopicsDeleted(deleted.into());
            state.queue.push(Work::Group(partition, event));
        }
    }
}

/// Makes this node the transaction coordinator.
pub(crate) fn lead_transactions(router: &mut Router<'_>) {
    let state = &*router.state;
    let coordinator_epoch = CoordinatorEpoch::new(state.replicas.txn_log.coordinator_epoch);
    let count = state.config.coordinator.transaction_log_partitions;
    let mut complete = Vec::new();
    for partition in of_this_shard(&state.replicas.topics, TRANSACTIONS_TOPIC, count) {
        router.run_with(Leadership::Elected {
            partition,
            coordinator_epoch,
        });
        let at = TopicPartition::new(TRANSACTIONS_TOPIC, partition);
        let is_complete = replay(router, &at, |router, batches| {
            router.run_with(Leadership::Replayed {
                partition,
                coordinator_epoch,
                records: log_records(batches),
            });
        });
        if is_complete {
            complete.push(partition);
        }
    }
    for partition in complete {
        router.state.queue.push(Leadership::Loaded {
            partition,
            coordinator_epoch,
        });
    }
    router.run();
}

/// Replaces the transaction coordinator with one that leads nothing yet, and issues producer IDs from a new block.
pub(crate) fn reset_coordinator(router: &mut Router<'_>) {
    let config = &router.state.config;
    router.state.coordinator = Coordinator::new(config.coordinator, config.transaction_version);
    router.apply(Effect::AllocateProducerIds);
}

fn of_this_shard(topics: &Topics, name: &str, count: i32) -> Vec<i32> {
    (0..count)
        .filter(|it| {
            topics
                .other_shard(&TopicPartition::new(name, *it))
                .is_none()
        })
        .collect()
}

fn load_groups(router: &mut Router<'_>, partition: i32, leader_epoch: LeaderEpoch) {
    let state = &mut *router.state;
    let at = TopicPartition::new(OFFSETS_TOPIC, partition);
    let log = state.replicas.get(&at).map(Partition::log);
    if log.is_some_and(|it| it.start_offset() == it.held_from()) {
        return state
            .queue
            .push(Work::Group(partition, group::Event::Load { leader_epoch }));
    }
    let is_complete = replay(router, &at, |Router { state, .. }, batches| {
        if let Some(coordinator) = state.replicas.groups.get_mut(partition)
            && let Err(error) = coordinator.replay(leader_epoch, batches, &decompress)
        {
            state.store.report(format!(
                "{OFFSETS_TOPIC}-{partition} cannot be served: {error}"
            ));
        }
    });
    let state = &mut *router.state;
    if is_complete && let Some(coordinator) = state.replicas.groups.get_mut(partition) {
        coordinator.loaded(leader_epoch, state.timers.now());
    }
}

/// Passes a log to `apply` in chunks, from segments and then from memory. Returns whether all of it was read.
/// A log can be far larger than the state that it describes, so `apply` must not queue the chunks.
fn replay(
    router: &mut Router<'_>,
    at: &TopicPartition,
    apply: impl Fn(&mut Router<'_>, &[RecordBatch]),
) -> bool {
    let state = &*router.state;
    let log = state.replicas.get(at).map(Partition::log);
    let Some((log, id)) = log.zip(state.replicas.topics.partition_id(at)) else {
        return false;
    };
    let in_memory = log.batches_from(log.held_from()).cloned().collect();
    let from = log.start_offset();
    for chunk in state
        .store
        .scan(id, from, log.held_from())
        .chain([Ok(in_memory)])
    {
        match chunk {
            Ok(batches) => apply(router, &batches),
            Err(error) => {
                let state = &mut *router.state;
                state.store.report_findings(&state.replicas, Some(id));
                state.store.report_unreadable_log(format!(
                    "{}-{} cannot be read, so its coordinator is unavailable: {error}",
                    at.topic, at.partition
                ));
                return false;
            }
        }
    }
    true
}
