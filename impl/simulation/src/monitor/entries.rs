//! Passes a committed batch to the checks of its topic.

use fencepost_storage::{METADATA_TOPIC_ID, PartitionId};

use super::journal::Proposed;
use super::transactions::Transactions;
use super::view::{Failure, Recovery, UNREQUESTED, Verdict, View, ensure};
use super::{acls, credentials, metadata_copy, offsets, produce};
use crate::reference::{Batch, OFFSETS_TOPIC, SecurityChange, TRANSACTIONS_TOPIC};
use crate::topology::CONTROLLER;

/// Returns the number of the batch's transaction.
pub(super) fn check_batch(
    view: &View<'_>,
    transactions: &mut Transactions,
    joined: &offsets::Joined,
    proposed: &Proposed,
    at: PartitionId,
    batch: &Batch,
) -> Verdict<Option<usize>> {
    let (topic, log) = view.reference.log(at).ok_or_else(|| unknown(at))?;
    let (name, end, epoch) = (
        &topic.name,
        log.bounds.latest().end,
        topic.leader_epoch(view.shard, view.conditions.leader_epoch),
    );
    // A restore appends one registration for each shard.
    let follows_restore = at.topic == METADATA_TOPIC_ID
        && view.conditions.recovery != Recovery::Ended(0)
        && batch.base() > end;
    ensure!(
        (batch.base() == end || follows_restore) && batch.leader_epoch() == epoch,
        UNREQUESTED,
        "{name}-{} is at offset {end} and epoch {epoch}, but the batch has {} and {}",
        at.partition,
        batch.base(),
        batch.leader_epoch()
    );
    let has_broker_time = topic.is_internal() || batch.raw.header().is_control;
    // A shard is registered between the node's steps, with the time of the last one.
    let earliest = if view.is_sharded() && at.topic == METADATA_TOPIC_ID {
        0
    } else {
        proposed.times.0
    };
    let is_timely = (earliest..=proposed.times.1).contains(&batch.max_timestamp());
    ensure!(
        !has_broker_time || is_timely || view.conditions.has_clock_stepped,
        UNREQUESTED,
        "a batch for {name} has the timestamp {}, outside {:?}",
        batch.max_timestamp(),
        proposed.times
    );
    if view.is_sharded() && at.topic != METADATA_TOPIC_ID {
        metadata_copy::check_owner(view, at)?;
        transactions
            .coordinators
            .appended(view, topic, at.partition, batch)?;
    }
    let (request, added) = match (batch.marker(), name.as_str()) {
        (Some(_), _) if view.is_deleted(topic) => return Ok(None),
        (Some(commits), _) => {
            return transactions
                .marked(view, log, batch, commits)
                .map(|()| None);
        }
        (None, TRANSACTIONS_TOPIC) => {
            return transactions.logged(view, batch).map(|()| None);
        }
        (None, OFFSETS_TOPIC) => (offsets::appended(view, joined, batch)?, None),
        (None, _) if at.topic == METADATA_TOPIC_ID => {
            return check_metadata_batch(view, batch).map(|()| None);
        }
        (None, _) if topic.is_internal() => (None, None),
        (None, _) => {
            let request = produce::appended(view, topic, at.partition, log, batch)?;
            // KIP-890: from version 12, Produce adds its partitions.
            (
                Some(request),
                (request.version < 12).then(|| (name.clone(), at.partition)),
            )
        }
    };
    request
        .filter(|_| !view.is_deleted(topic))
        .map_or(Ok(None), |it| {
            transactions
                .appended(view, it, added)
                .map(|()| it.transaction)
        })
}

fn check_metadata_batch(view: &View<'_>, batch: &Batch) -> Verdict {
    let mut changes = batch.records().iter().filter_map(SecurityChange::decode);
    changes.try_for_each(|change| match change {
        _ if view.shard != CONTROLLER => view.across_shards(metadata_copy::secured(view, &change)),
        SecurityChange::AclCreated(acl) => acls::logged(view, &acl, true),
        SecurityChange::AclDeleted(acl) => acls::logged(view, &acl, false),
        SecurityChange::Credential(key, value) => credentials::logged(view, &(key, value)),
    })
}

pub(super) fn unknown(at: PartitionId) -> Failure {
    (UNREQUESTED, format!("{at:?} does not exist"))
}
