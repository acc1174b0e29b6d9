//! The steps of a restart, a backup, a restore and a recovery.

use super::consumer::Truncation;
use super::faults::spend;
use super::leader::Leader;
use super::operator::{Backup, Fencing};
use super::placement::{COORDINATOR, REMOTE};
use fencepost_spec::actors::coordinator::Coordinator;
use fencepost_spec::actors::{Context, Out, Step};
use fencepost_spec::message::{Message, WriteTxnMarkers};
use fencepost_spec::types::*;
use std::sync::Arc;

pub(super) fn restart(leader: &mut Leader<'_, '_>) -> Option<()> {
    let state = &mut *leader.state;
    spend(&mut state.operator.left.restarts)?;
    state.operator.started_at[leader.shard] = state.controller;
    let journal = state.journal(leader.placement, leader.shard);
    leader.elect(&journal);
    Some(())
}

pub(super) fn hold(leader: &mut Leader<'_, '_>) {
    leader.commit();
    let state = &mut *leader.state;
    let journal = state.journal(leader.placement, leader.shard);
    state
        .operator
        .online
        .hold(leader.shard, journal, leader.system, &state.world);
}

/// No message of the original reaches the new cluster, and none of the rules of a recovery applies to it.
pub(super) fn restore(leader: &mut Leader<'_, '_>) {
    let state = &mut *leader.state;
    state.shards = Default::default();
    state.faults = Default::default();
    state.world.network.clear();
    for (shard, journal) in state.operator.online.restore().enumerate() {
        state.load(leader.placement, shard, &journal);
    }
}

pub(super) fn abort_undecided(leader: &mut Leader<'_, '_>) -> Option<()> {
    coordinator_step(leader, Coordinator::time_out)
}

fn coordinator_step(
    leader: &mut Leader<'_, '_>,
    step: impl FnOnce(&mut Coordinator, &Context<'_>, TransactionalId, &mut Out) -> Step,
) -> Option<()> {
    let world = &mut leader.state.world;
    let context = Context {
        rules: &leader.system.rules,
        version: world.version,
        blocking: false,
    };
    let mut out = Out::default();
    let result = step(
        &mut world.coordinators[0],
        &context,
        TransactionalId(0),
        &mut out,
    );
    (result == Step::Handled).then(|| world.network.extend(out.messages))
}

pub(super) fn back_up(leader: &mut Leader<'_, '_>) -> Option<()> {
    let journal = leader.state.journal(leader.placement, leader.shard);
    let operator = &mut leader.state.operator;
    if operator.left.awaits_record && leader.state.world.partitions[0].log.is_empty() {
        return None;
    }
    spend(&mut operator.left.backups)?;
    let is_restored = leader.shard == REMOTE || !operator.left.keeps_offset;
    let backup = Arc::new(Backup {
        journal,
        truncations: is_restored.then(|| operator.consumer.truncations[leader.shard].clone()),
        offset: (is_restored && leader.shard == COORDINATOR).then_some(operator.consumer.committed),
    });
    let backups = &mut operator.backups[leader.shard];
    (!backups.contains(&backup)).then(|| backups.push(backup))
}

pub(super) fn recover(leader: &mut Leader<'_, '_>, backup: u8) -> Option<()> {
    let operator = &mut leader.state.operator;
    spend(&mut operator.left.recoveries)?;
    let backup = operator.backups[leader.shard]
        .get(usize::from(backup))?
        .clone();
    if operator.left.recoveries == 0 {
        // They can no longer tell two states apart.
        operator.backups = Default::default();
        operator.left.backups = 0;
    }
    operator.fencing = Fencing::InProgress;
    if operator.left.has_consumer {
        let consumer = &mut operator.consumer;
        consumer.committed = backup.offset.unwrap_or(consumer.committed);
        if let Some(truncations) = &backup.truncations {
            consumer.truncations[leader.shard].clone_from(truncations);
        }
        if leader.shard == REMOTE {
            consumer.truncations[REMOTE].push(Truncation {
                id: operator.left.recoveries,
                end: backup.journal.partitions[0].log.len() as u8,
                stable_end: backup.journal.partitions[0].last_stable_offset().0,
            });
        }
        consumer.awaits_report |= leader.shard == REMOTE || leader.rules.repeat_truncations;
    }
    leader.elect(&backup.journal);
    // The shard has a new lineage, so no message from or to its former members is handled.
    leader
        .state
        .shards
        .iter_mut()
        .for_each(|shard| shard.stream.clear());
    Some(())
}

/// The coordinator aborts the open transaction, removes its ID once the markers are written, and then reports that.
pub(super) fn fence_producers(leader: &mut Leader<'_, '_>) -> Option<()> {
    let coordinator = &leader.state.world.coordinators[0];
    if coordinator.slots.iter().all(|slot| slot.metadata.is_none()) {
        leader.state.operator.fencing = Fencing::Below(coordinator.next_producer_id);
        return Some(());
    }
    abort_undecided(leader).or_else(|| coordinator_step(leader, Coordinator::expire_id))
}

/// A partition aborts a transaction that no coordinator knows any more.
pub(super) fn abort_orphan(leader: &mut Leader<'_, '_>) -> Option<()> {
    let (Fencing::Below(first), true) = (leader.state.operator.fencing, leader.rules.abort_orphans)
    else {
        return None;
    };
    let marker = leader.placement.of(leader.shard).find_map(|assignment| {
        let partition = leader.state.partition(assignment);
        let orphan = partition
            .producers
            .iter()
            .find(|entry| entry.producer_id < first && entry.open.is_some())?;
        let record = partition
            .log
            .iter()
            .find(|record| Some(record.offset) == orphan.open)?;
        Some(WriteTxnMarkers {
            broker: BrokerId(0),
            coordinator_epoch: orphan.coordinator_epoch.unwrap_or_default(),
            transactional_id: TransactionalId(0),
            // Rounds count from 1, so the coordinator ignores the response.
            round: 0,
            partition: assignment.partition,
            identity: Identity {
                producer_id: orphan.producer_id,
                producer_epoch: orphan.epoch,
            },
            result: TransactionResult::Abort,
            version: TransactionVersion::Tv1,
            ghost: record.ghost,
        })
    })?;
    leader.deliver(Message::WriteTxnMarkers(marker));
    Some(())
}
