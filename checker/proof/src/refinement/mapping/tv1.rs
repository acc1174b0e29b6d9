//! The part of the image that only transaction version 1 has.

use super::Image;
use crate::logic::Value;
use crate::protocol::state::*;
use crate::refinement::values::{current_txn, of_identity};
use fencepost_spec::actors::partition::{ParkedRequest, Partition, Record};
use fencepost_spec::actors::producer::Phase;
use fencepost_spec::message::Message;
use fencepost_spec::system::Fault;
use fencepost_spec::types::*;

pub(in crate::refinement) fn of_coordinator(marker: &Record) -> Value {
    marker.coordinator_epoch.map_or(0, |epoch| epoch.0.into())
}

impl Image<'_> {
    pub(super) fn tv1(&mut self) {
        let (world, state) = (self.of.world, self.state);
        self.set(LEADER, &[], state.log.epoch.0.into());
        let budgets = &world.scenario.budgets;
        let elections = budgets.left(Fault::Election) + budgets.left(Fault::CoordinatorCrash);
        for k in 1..=Value::from(elections) + 1 {
            self.set(COORDINATOR_EPOCH, &[k], k);
        }
        self.insert(STORES_OFFSETS, &[world.scenario.partitions.into()]);
        for producer in self.producers() {
            let txn = current_txn(world, state, producer);
            self.set(ADDED, &[txn], (!producer.registered.is_empty()).into());
            // The abort has succeeded, but the next transaction begins only after the bump.
            if let Some(held) = producer
                .identity
                .filter(|_| producer.phase == Phase::Bumping)
            {
                self.insert(END_RESPONSE, &[txn, of_identity(held), 0]);
            }
        }
        let sent = state.network.iter().filter_map(|message| match message {
            Message::Produce(request) => Some(request.ghost),
            Message::TxnOffsetCommit(request) => Some(request.ghost),
            _ => None,
        });
        let parked = state.partitions.iter().flat_map(|it| &it.parked);
        let parked = parked.map(|it| match it.request {
            ParkedRequest::Produce(request) => request.ghost,
            ParkedRequest::TxnOffsetCommit(request) => request.ghost,
        });
        for ghost in sent.chain(parked).chain(self.logged().map(|it| it.ghost)) {
            self.set(ADDED, &[self.txn(ghost)], self.of.has_txn(ghost).into());
        }
    }

    /// Whether a successful verification would let a write in.
    pub(super) fn has_guard(&self, p: PartitionIndex, write: (Identity, Sequence)) -> bool {
        let mut parked = self.state.partitions[usize::from(p.0)].parked.iter();
        parked.any(|it| it.guard_stands && (it.request.identity(), it.request.sequence()) == write)
    }

    /// `marker` is its producer ID's last replicated one. The leader may have forgotten it.
    pub(super) fn last_marker(&mut self, partition: &Partition, marker: &Record) {
        let id = marker.identity.producer_id;
        let known = partition.producer(id).and_then(|it| it.coordinator_epoch);
        let mut epoch = of_coordinator(marker);
        if !partition.recovering {
            epoch = epoch.min(known.map_or(0, |it| it.0.into()));
        }
        let arguments = [partition.index.0.into(), id.0.into()];
        self.set(MIN_COORDINATOR_EPOCH, &arguments, epoch);
    }
}
