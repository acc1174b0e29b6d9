//! Simulated restarts of an in-memory node, and edits to the transaction log while it is down.

use std::collections::BTreeSet;

use bytes::Bytes;
use fencepost::batch::{RecordBatch, ScanEnd, scan};
use fencepost::coordinator::{Coordinator, LogRecord};
use fencepost::partition::{
    AbortedIndex, Event, Partition, PartitionConfig, Recovery, Snapshot, Stored,
};
use fencepost::types::{Offset, Timestamp};
use itertools::Itertools;

use super::injector::{Held, Injector};
use crate::protocol::rejection::RequestError;
use crate::state::State;
use crate::state::connections::Reply;
use crate::state::leadership::lead_all;
use crate::state::replicas::{Groups, Replicas};
use crate::state::router::Router;
use crate::state::txn_log::{TxnLog, log_records};

/// The producer epoch in a record value, after the version and the producer ID.
const PRODUCER_EPOCH: std::ops::Range<usize> = 10..12;
/// A key of an unknown version.
const FOREIGN_KEY: &[u8] = &[0, 9, 0, 0];

/// Rebuilds every state machine from what a disk would hold.
pub(super) fn restart(state: &mut State, injector: &mut Injector, is_clean: bool) {
    replace_coordinator(state, injector);
    let config = state.config.partition;
    let Replicas {
        topics,
        groups,
        txn_log,
    } = &mut state.replicas;
    let replicas = txn_log
        .partitions()
        .iter()
        .map(|it| recover(config, stored(it, is_clean)));
    *txn_log = TxnLog::new(replicas, txn_log.coordinator_epoch);
    for (replica, leader_epoch) in topics.partitions_with_epochs() {
        *replica = match replica.log().start_offset() == Offset::ZERO {
            true => recover(config, stored(replica, is_clean)),
            false => recover_truncated(config, replica),
        };
        replica.handle(Event::BecomeLeader { leader_epoch }, state.timers.now());
    }
    let replicas = groups
        .iter()
        .map(|it| recover(config, stored(it.partition(), is_clean).map(compacted)));
    *groups = Groups::new(&state.config, replicas);
    state.fetches.clear_sessions();
    state.config_admin().activate();
    lead_all(&mut Router::new(state, injector));
}

/// Reopens each idle partition from a snapshot with a flipped bit, which it must discard together with its transaction index.
pub(super) fn reopen_with_corrupt_snapshots(state: &mut State) {
    let (config, topics) = (state.config.partition, &mut state.replicas.topics);
    for (replica, leader_epoch) in topics.partitions_with_epochs() {
        // Deleted records cannot be replayed, and a waiting request would be lost.
        if replica.log().start_offset() != Offset::ZERO || replica.parked().next().is_some() {
            continue;
        }
        let snapshot = replica.snapshot();
        let mut bytes = snapshot.to_bytes().to_vec();
        bytes.last_mut().into_iter().for_each(|last| *last ^= 1);
        let snapshot = Snapshot::from_bytes(snapshot.offset, &bytes).ok();
        *replica = recover(
            config,
            stored(replica, false).map(|stored| Stored { snapshot, ..stored }),
        );
        replica.handle(Event::BecomeLeader { leader_epoch }, state.timers.now());
    }
}

/// Installs an empty transaction coordinator for the next epoch, and disconnects the requests in progress.
pub(super) fn replace_coordinator(state: &mut State, injector: &mut Injector) {
    injector.held = Held::default();
    for origin in state.pending.abandon() {
        state
            .watch
            .answered(origin.exchange, &origin.head, &Reply::Close);
        state
            .connections
            .close(origin.connection, RequestError::Injected);
    }
    state.coordinator =
        Coordinator::new(state.config.coordinator, state.config.transaction_version);
    state.replicas.txn_log.coordinator_epoch += 1;
}

pub(super) fn write_foreign_records(state: &mut State) {
    append_to_each(&mut state.replicas.txn_log, |_| {
        vec![LogRecord {
            key: FOREIGN_KEY.into(),
            value: Some(FOREIGN_KEY.into()),
        }]
    });
}

/// Rewrites every record with this producer epoch.
pub(super) fn raise_epochs(state: &mut State, epoch: i16) {
    append_to_each(&mut state.replicas.txn_log, |mut records| {
        records.retain(|it| it.key != FOREIGN_KEY);
        for value in records.iter_mut().filter_map(|it| it.value.as_mut()) {
            let mut bytes = value.to_vec();
            bytes[PRODUCER_EPOCH].copy_from_slice(&epoch.to_be_bytes());
            *value = bytes.into();
        }
        records
    });
}

/// Appends to each partition what `derive` makes of its records.
fn append_to_each(txn_log: &mut TxnLog, derive: impl Fn(Vec<LogRecord>) -> Vec<LogRecord>) {
    let logs = txn_log.partitions().iter().map(Partition::log);
    let derived = logs
        .map(|log| derive(log_records(log.batches_from(log.start_offset()))))
        .collect_vec();
    for (partition, records) in (0..).zip(derived) {
        txn_log
            .append(partition, Timestamp::from_millis(0), records, usize::MAX)
            .expect("the records are valid");
    }
}

/// An unreadable log comes up empty, which the test then detects.
fn recover(config: PartitionConfig, stored: Option<Stored>) -> Partition {
    stored
        .and_then(|stored| Partition::recover(config, stored).ok())
        .unwrap_or_else(|| Partition::new(config))
}

/// Deleted records cannot be replayed, so the state comes from a checkpoint even after a crash, as it does from a disk.
pub(super) fn recover_truncated(config: PartitionConfig, of: &Partition) -> Partition {
    let (checkpoint, start) = (of.checkpoint(), of.log().start_offset());
    let batches = of.log().batches_from(start).cloned().collect_vec();
    if batches.is_empty() {
        return Recovery::begin(config, checkpoint).finish();
    }
    let stored = Stored {
        batches,
        snapshot: checkpoint.snapshot,
        aborted: checkpoint.aborted,
        high_watermark: checkpoint.high_watermark,
    };
    let mut replica = recover(config, Some(stored));
    // The log may start inside its first batch. An unreadable log has come up empty, and stays so.
    let _ = replica.advance_log_start(start);
    replica
}

/// Compacts the non-transactional batches of one record.
fn compacted(stored: Stored) -> Stored {
    let mut later = BTreeSet::new();
    let mut batches: Vec<RecordBatch> = Vec::new();
    for batch in stored.batches.into_iter().rev() {
        let is_replaced = plain_key(&batch).is_some_and(|key| !later.insert(key));
        if !is_replaced {
            batches.push(batch);
        }
    }
    batches.reverse();
    Stored { batches, ..stored }
}

fn plain_key(batch: &RecordBatch) -> Option<Vec<u8>> {
    let header = batch.header();
    if header.is_control || header.is_transactional {
        return None;
    }
    let mut records = batch.records().ok()?;
    let only = records.next()?.ok()?;
    records
        .next()
        .is_none()
        .then(|| only.key.map(<[u8]>::to_vec))?
}

fn stored(of: &Partition, is_clean: bool) -> Option<Stored> {
    let log = of.log();
    let batches = log.batches_from(log.start_offset());
    let bytes: Vec<u8> = batches.flat_map(|batch| batch.bytes().to_vec()).collect();
    let found = scan(Bytes::from(bytes));
    let batches: Vec<RecordBatch> = match found.end {
        ScanEnd::Clean => found.batches,
        ScanEnd::TornTail(_) | ScanEnd::Damaged(_) => return None,
    };
    let (snapshot, aborted) = if is_clean {
        let taken = of.snapshot();
        let read = Snapshot::from_bytes(taken.offset, &taken.to_bytes()).ok()?;
        let index = AbortedIndex::from_bytes(&of.aborted().to_bytes()).ok()?;
        (Some(read), index)
    } else {
        (None, AbortedIndex::default())
    };
    Some(Stored {
        batches,
        snapshot,
        aborted,
        high_watermark: of.high_watermark(),
    })
}
