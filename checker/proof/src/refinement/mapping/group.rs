//! The image of the consumer group: its committed offset, and the members that can still commit one.

use super::{Image, is_marker};
use crate::logic::Value;
use crate::protocol::state::*;
use crate::refinement::values::current_txn;
use fencepost_spec::actors::partition::{ParkedRequest, RecordKind};
use fencepost_spec::actors::producer::{Item, Phase, Workload};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, TxnOffsetCommit};
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::Fault;
use fencepost_spec::types::*;

/// The offsets partition, if its offset cannot expire and every application that commits one first fetches it.
pub(super) fn offsets_partition(scenario: &Scenario) -> Option<PartitionIndex> {
    let fetches = |workload: &Workload| {
        !workload.items.contains(&Item::CommitOffset) || workload.items[0] == Item::FetchOffset
    };
    let may_expire = scenario.budgets.left(Fault::OffsetExpiry) > 0;
    (scenario.offsets && !may_expire && scenario.workloads.iter().all(fetches))
        .then_some(PartitionIndex(scenario.partitions))
}

impl Image<'_> {
    /// The committed offset is read from the log, so the group's own shows in the positions that it hands out.
    pub(super) fn group(&mut self) {
        let Some(index) = self.of.offsets else {
            return self.set(OFFSETS, &[], u8::MAX.into());
        };
        self.set(OFFSETS, &[], index.0.into());
        let partition = &self.state.partitions[usize::from(index.0)];
        let end = self.of.replicated_end(self.state, partition);
        let mut committed = 0;
        for (at, record) in partition
            .log
            .iter()
            .enumerate()
            .filter(|(_, it)| !is_marker(it))
        {
            let (later, offset) = (&partition.log[at + 1..], Value::from(record.payload.0));
            let is_own = self.of.has_txn(record.ghost);
            if is_own
                && later
                    .iter()
                    .all(|it| is_marker(it) || it.ghost != record.ghost)
            {
                self.set(INPUT_END, &[self.txn(record.ghost)], offset);
            }
            let outcome = later.iter().find_map(|it| match it.kind {
                RecordKind::Marker(result)
                    if it.offset < end
                        && it.identity.producer_id == record.identity.producer_id =>
                {
                    Some(result)
                }
                _ => None,
            });
            match outcome {
                Some(TransactionResult::Commit) => committed = offset,
                Some(TransactionResult::Abort) => {}
                None => self.set(OTHER_PENDING, &[], (!is_own).into()),
            }
        }
        self.set(GROUP_OFFSET, &[], committed);
        for parked in &partition.parked {
            if let ParkedRequest::TxnOffsetCommit(request) = &parked.request {
                self.offset_commit(request);
            }
        }
        self.members();
    }

    fn members(&mut self) {
        let (world, state) = (self.of.world, self.state);
        for producer in &state.producers {
            let has_fetched = producer.item > 0
                && matches!(producer.phase, Phase::InTransaction | Phase::AbortableError);
            let will_continue = producer.phase == Phase::Ending(TransactionResult::Commit)
                && world.scenario.workloads[usize::from(producer.index.0)].keeps_position();
            if let Some(generation) = producer.generation.filter(|_| has_fetched || will_continue) {
                let txn = current_txn(world, state, producer);
                self.position((producer.index, generation), txn, producer.position.0);
            }
        }
        for message in &state.network {
            match message {
                Message::TxnOffsetCommit(request) => self.offset_commit(request),
                Message::OffsetFetchResponse {
                    correlation,
                    error: ErrorCode::None,
                    offset,
                    generation,
                } => {
                    let producer = &state.producers[usize::from(correlation.producer.0)];
                    if producer.awaits(message) {
                        let txn = current_txn(world, state, producer);
                        self.position((producer.index, *generation), txn, offset.0);
                    }
                }
                _ => {}
            }
        }
    }

    fn offset_commit(&mut self, request: &TxnOffsetCommit) {
        if let Some(member) = request.member {
            let txn = self.txn(request.ghost);
            self.position((member.id, member.generation), txn, request.offset.0 - 1);
        }
    }

    fn position(
        &mut self,
        (member, generation): (ProducerIndex, Generation),
        txn: Value,
        offset: u8,
    ) {
        let is_current = self.state.group.as_ref().is_some_and(|group| {
            group.generation == generation
                && group.members.contains(member)
                && !group.replaced.contains(member)
        });
        if self.of.has_instance(member) {
            self.set(POSITION, &[txn, offset.into()], is_current.into());
        } else {
            self.set(OTHER_POSITION, &[], is_current.into());
        }
    }
}
