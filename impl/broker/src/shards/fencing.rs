//! Ends every transaction in the cluster after `fencepost cluster recover` on any shard.
//!
//! That shard may have lost records, markers or the coordinator's state of any transaction. When the registry shows the recovery,
//! each shard aborts its transactions, waits for their markers, and removes its transactional IDs. Its heartbeats then name the
//! producer IDs that no coordinator knows any more, and every shard aborts what they still have open.

use std::collections::BTreeMap;

use fencepost::coordinator::Ownership;
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{
    CoordinatorEpoch, RequestId, TopicPartition, TransactionResult, TransactionVersion,
};
use fencepost_cluster::{ShardId, shard_of_producer};
use tracing::warn;

use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::{Fencing, ShardRecord};
use crate::state::leadership::{lead_transactions, reset_coordinator};
use crate::state::queue::Work;
use crate::state::router::Router;
use crate::state::{State, data_loss};

#[derive(Debug, Default)]
pub(super) struct Fencer {
    /// For each shard, the producer ID below which this leader has aborted all transactions.
    aborted_below: BTreeMap<ShardId, i64>,
}

impl Fencer {
    pub(super) fn tick(&mut self, router: &mut Router<'_>) {
        if router.state.metadata.registry().needs_fencing() && !router.state.awaits_metadata() {
            fence_producers(router);
        }
        let state = &mut *router.state;
        let topology = &state.config.topology;
        let own = (
            topology.shard(),
            state.metadata.registry().fencing().fenced_below,
        );
        let all = topology
            .others
            .iter()
            .map(|(id, it)| (*id, it.fenced_below))
            .chain([own]);
        let fenced_below = all.filter(|(_, below)| *below > 0).collect();
        if self.aborted_below != fenced_below {
            abort_orphans(state, &fenced_below);
            self.aborted_below = fenced_below;
        }
        router.run();
    }
}

/// It is repeated until the other shards have acknowledged all markers. The coordinator rejects requests meanwhile.
fn fence_producers(router: &mut Router<'_>) {
    data_loss::remove_transactional_ids(router);
    let state = &mut *router.state;
    let is_empty =
        |it: &Ownership| matches!(it, Ownership::Led(led) if led.transactions().is_empty());
    if !state.coordinator.partitions().values().all(is_empty) {
        return;
    }
    warn!(
        "a shard was recovered, so this shard has aborted its open transactions and fenced its transactional producers"
    );
    let fencing = Fencing {
        recoveries: state.metadata.registry().recoveries().collect(),
        fenced_below: state.controller.next_block().0,
    };
    state.append_metadata([Record::Shard(ShardRecord::Fencing(fencing))]);
    reset_coordinator(router);
    lead_transactions(router);
}

fn abort_orphans(state: &mut State, fenced_below: &BTreeMap<ShardId, i64>) {
    let topics = state.replicas.topics.iter();
    for at in topics.flat_map(|(name, it)| {
        (0..it.partition_count()).map(|index| TopicPartition::new(name, index))
    }) {
        for (id, producer) in state
            .replicas
            .get(&at)
            .iter()
            .flat_map(|it| it.producers().iter())
        {
            let is_fenced = fenced_below
                .get(&shard_of_producer(id.get()))
                .is_some_and(|it| id.get() < *it);
            if is_fenced && let Some(offset) = producer.current_txn_first_offset {
                warn!(partition = %at, producer_id = id.get(), offset = offset.get(), "aborting a transaction whose outcome was lost in a recovery");
                let marker = WriteTxnMarker {
                    request: RequestId(state.pending.token()),
                    producer_id: id,
                    producer_epoch: producer.epoch,
                    result: TransactionResult::Abort,
                    coordinator_epoch: producer
                        .coordinator_epoch
                        .unwrap_or(CoordinatorEpoch::new(0)),
                    transaction_version: TransactionVersion::V1,
                };
                state.queue.push(Work::marker(at.clone(), marker));
            }
        }
    }
}
