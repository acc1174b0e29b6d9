//! The refinement mapping: the abstract state, without history, that a state of the model stands for.

mod group;
mod records;
mod tv1;

pub(super) use tv1::of_coordinator;

use super::values::{
    current_txn, held_by, is_tv1, nth_txn, of_ghost, of_identity, of_instance, of_result,
};
use crate::logic::{Fact, Symbol, Value};
use crate::protocol::state::*;
use fencepost_spec::actors::coordinator::{
    Coordinator, Role, Stage, Then, TransactionMetadata, TransactionState,
};
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::actors::producer::{Phase, Producer};
use fencepost_spec::actors::{Context, Out};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{AppendTxnRecordResponse, CoordinatorResponse, Message, RequestKind};
use fencepost_spec::scenario::Seed;
use fencepost_spec::system::{Actors, System, World};
use fencepost_spec::types::*;

/// A scenario as seen from one of its transactional IDs.
pub(super) struct Mapping<'a> {
    pub(super) world: &'a System,
    pub(super) id: TransactionalId,
    /// The first producer ID of each broker's block.
    blocks: Vec<ProducerId>,
    /// The offsets partition, if the applications satisfy the assumptions of EO. Otherwise it counts as any other partition.
    offsets: Option<PartitionIndex>,
}

impl<'a> Mapping<'a> {
    pub(super) fn new(world: &'a System, id: TransactionalId) -> Self {
        let initial = world.initial();
        let blocks = initial.coordinators.iter().map(|it| it.next_producer_id);
        Self {
            world,
            id,
            blocks: blocks.collect(),
            offsets: group::offsets_partition(&world.scenario),
        }
    }

    /// Replaces `facts` with those of `state`, sorted.
    pub(super) fn map(&self, state: &Actors, facts: &mut Vec<Fact>) {
        facts.clear();
        let mut image = Image {
            of: self,
            state,
            facts,
        };
        image.log();
        image.producer_ids();
        image.instances();
        state.coordinators.iter().for_each(|it| image.cache(it));
        state.network.iter().for_each(|it| image.message(it));
        state.partitions.iter().for_each(|it| image.partition(it));
        image.applications();
        image.group();
        if is_tv1(self.world) {
            image.tv1();
        }
        facts.sort_unstable();
        facts.dedup();
    }

    pub(super) fn index(&self) -> usize {
        usize::from(self.id.0)
    }

    pub(super) fn has_instance(&self, index: ProducerIndex) -> bool {
        self.world.scenario.workloads[usize::from(index.0)].transactional_id == Some(self.id)
    }

    pub(super) fn has_txn(&self, ghost: Ghost) -> bool {
        let txn = ghost.ghost_reveal(self.world.scenario.ghost_key);
        txn.is_some_and(|(index, _)| self.has_instance(index))
    }

    /// Markers below this offset are replicated or, on the offsets partition, applied to the group.
    pub(super) fn replicated_end(&self, state: &Actors, partition: &Partition) -> Offset {
        let is_offsets = partition.index.0 == self.world.scenario.partitions;
        let Some(group) = state.group.as_ref().filter(|_| is_offsets) else {
            return partition.high_watermark;
        };
        // A queued marker has nothing left to apply if a new leader has replayed it.
        let has_offset = |marker: &&Record| {
            group.staged.iter().any(|staged| {
                staged.decided
                    && staged.identity.producer_id == marker.identity.producer_id
                    && (staged.identity.producer_epoch < marker.identity.producer_epoch
                        || staged.ghost == marker.ghost)
            })
        };
        let markers = partition.log.iter().rev().filter(|it| is_marker(it));
        let oldest_unapplied = markers
            .take(group.unapplied.len())
            .filter(has_offset)
            .last();
        oldest_unapplied.map_or(partition.log_end, |it| it.offset)
    }
}

pub(super) fn is_marker(record: &Record) -> bool {
    matches!(record.kind, RecordKind::Marker(_))
}

/// The abstract state under construction.
struct Image<'a> {
    of: &'a Mapping<'a>,
    state: &'a Actors,
    facts: &'a mut Vec<Fact>,
}

impl<'a> Image<'a> {
    fn set(&mut self, symbol: &Symbol, arguments: &[Value], value: Value) {
        if value != 0 {
            self.facts.push(Fact::new(symbol, arguments, value));
        }
    }

    fn insert(&mut self, relation: &Symbol, arguments: &[Value]) {
        self.set(relation, arguments, 1);
    }

    fn txn(&self, ghost: Ghost) -> Value {
        of_ghost(self.of.world, self.state, ghost)
    }

    fn logged(&self) -> Option<&'a TransactionMetadata> {
        self.state.log.committed[self.of.index()].as_ref()
    }

    fn producers(&self) -> impl Iterator<Item = &'a Producer> + use<'a> {
        let (of, all) = (self.of, self.state.producers.iter());
        all.map(|it| &**it).filter(|it| of.has_instance(it.index))
    }

    fn log(&mut self) {
        let Some(record) = self.logged() else {
            return;
        };
        let phase = match record.state {
            TransactionState::Empty => 1,
            TransactionState::Ongoing => 2,
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => 3,
            TransactionState::CompleteCommit | TransactionState::CompleteAbort => 4,
        };
        self.set(PHASE, &[], phase);
        self.set(
            COMMITS,
            &[],
            (record.state == TransactionState::PrepareCommit).into(),
        );
        self.set(STORED, &[], of_identity(record.identity()));
        self.set(PREV_PID, &[], record.prev_producer_id.0.into());
        self.set(HAS_NEXT, &[], record.next.is_some().into());
        self.set(NEXT, &[], record.next.map_or(0, of_identity));
        if let Some(last) = record.last_producer_epoch {
            self.insert(HAS_LAST, &[]);
            self.set(LAST_EPOCH, &[], last.0.into());
        }
        self.set(TXN, &[], self.txn(record.ghost));
        for partition in record.partitions.iter() {
            self.insert(MEMBER, &[partition.0.into()]);
        }
        self.cached(record, self.state.log.epoch);
    }

    /// Under TV1 a deposed coordinator only sends markers, and a record before the log's only serves verifications.
    fn cache(&mut self, coordinator: &Coordinator) {
        let Some(record) = &coordinator.slots[self.of.index()].metadata else {
            return;
        };
        // A pending fence has raised the cached epoch.
        let verifies = record.state == TransactionState::Ongoing
            && coordinator.epoch == self.state.log.epoch
            && self.is_held(record.identity());
        let is_used = verifies || record.state.prepared().is_some();
        if !is_tv1(self.of.world) || (is_used && coordinator.role == Role::Leader) {
            self.cached(record, coordinator.epoch);
        }
    }

    fn is_held(&self, identity: Identity) -> bool {
        let mut producers = self.producers();
        producers.any(|it| held_by(self.of.world, self.state, it).contains(&identity))
    }

    /// Under TV1, the marker of a completed transaction has no image. So the model refines the protocol only if no partition appends it.
    fn marker(
        &mut self,
        p: Value,
        (m, ghost, commits): (Value, Ghost, Value),
        sender: CoordinatorEpoch,
    ) {
        let txn = self.txn(ghost);
        if is_tv1(self.of.world) {
            if self.logged().is_none_or(|it| it.ghost != ghost) {
                return;
            }
            self.insert(SENT_BY, &[p, txn, sender.0.into()]);
        }
        self.insert(MARKER, &[p, m, txn, commits]);
    }

    /// What a coordinator that has this record can send.
    fn cached(&mut self, record: &TransactionMetadata, sender: CoordinatorEpoch) {
        let stored = of_identity(record.identity());
        let partitions = record.partitions.iter().map(|it| Value::from(it.0));
        match record.state {
            TransactionState::Empty => {}
            TransactionState::Ongoing => {
                partitions.for_each(|p| self.insert(VERIFIED, &[p, stored]))
            }
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
                let commits = (record.state == TransactionState::PrepareCommit).into();
                partitions.for_each(|p| self.marker(p, (stored, record.ghost, commits), sender));
            }
            TransactionState::CompleteCommit | TransactionState::CompleteAbort => {
                let commits = (record.state == TransactionState::CompleteCommit).into();
                self.insert(
                    CACHED_COMPLETE,
                    &[stored, record.prev_producer_id.0.into(), commits],
                );
            }
        }
    }

    /// A producer ID that the leader has allocated for a pending record is taken only when that record is replicated.
    fn producer_ids(&mut self) {
        let names = |record: Option<&TransactionMetadata>, id: ProducerId| {
            record.is_some_and(|it| {
                it.producer_id == id || it.next.is_some_and(|next| next.producer_id == id)
            })
        };
        let slot = self.state.leader().map(|it| &it.slots[self.of.index()]);
        let logged = self.logged();
        let is_reserved = |id: ProducerId| {
            slot.is_some_and(|slot| {
                let pending = slot.pending.as_ref().and_then(|it| it.to.as_ref());
                (slot.created == Some(id) || names(pending, id))
                    && !names(logged, id)
                    && !names(slot.metadata.as_ref(), id)
            })
        };
        for (coordinator, first) in self.state.coordinators.iter().zip(&self.of.blocks) {
            for id in first.0..coordinator.next_producer_id.0 {
                self.set(TAKEN, &[id.into()], (!is_reserved(ProducerId(id))).into());
            }
        }
        let seeded = match self.of.world.scenario.seed {
            Seed::Fresh | Seed::SequenceAt(_) => [None, None],
            Seed::Logged { identity, .. } => [Some(identity), None],
            Seed::TakenOver {
                ongoing, client, ..
            } => [Some(ongoing), Some(client)],
        };
        for identity in seeded.into_iter().flatten() {
            self.insert(TAKEN, &[identity.producer_id.0.into()]);
        }
    }

    fn instances(&mut self) {
        let world = self.of.world;
        for producer in self.producers() {
            let instance = of_instance(producer.index);
            let workload = &world.scenario.workloads[usize::from(producer.index.0)];
            self.set(KEEPS, &[instance], workload.takes_over.is_some().into());
            self.set(CONTINUES, &[instance], workload.keeps_position().into());
            let mut last = None;
            for (nth, identity) in held_by(world, self.state, producer).into_iter().enumerate() {
                let txn = *last.insert(nth_txn(producer.index, nth));
                self.insert(BEGUN, &[txn]);
                self.set(INSTANCE, &[txn], instance);
                self.set(HELD, &[txn], of_identity(identity));
            }
            if let Some(txn) = last {
                self.insert(STARTED, &[instance]);
                self.insert(CURRENT, &[txn]);
            }
        }
    }

    /// Requests and errors have no image, and neither has a response that no producer awaits.
    fn message(&mut self, message: &Message) {
        let world = self.of.world;
        match message {
            Message::CoordinatorResponse(response) => {
                let index = response.correlation.producer;
                let recipient = self.producers().find(|it| it.index == index);
                let recipient = recipient.filter(|it| it.awaits(message));
                if let Some(recipient) = recipient.filter(|_| response.error == ErrorCode::None) {
                    self.response(recipient, response);
                }
            }
            Message::VerifyResponse {
                partition,
                identity,
                sequence,
                error: ErrorCode::None,
                ..
            } => {
                let is_valid = !is_tv1(world) || self.has_guard(*partition, (*identity, *sequence));
                if is_valid && self.is_held(*identity) {
                    self.insert(VERIFIED, &[partition.0.into(), of_identity(*identity)]);
                }
            }
            Message::WriteTxnMarkers(it) if it.transactional_id == self.of.id => {
                let marker = of_identity(it.identity);
                let marker = (marker, it.ghost, of_result(it.result));
                self.marker(it.partition.0.into(), marker, it.coordinator_epoch);
            }
            Message::AppendTxnRecordResponse(it)
                if it.transactional_id == self.of.id && it.error == ErrorCode::None =>
            {
                self.replicated_record(it);
            }
            _ => {}
        }
    }

    fn response(&mut self, recipient: &Producer, response: &CoordinatorResponse) {
        let txn = current_txn(self.of.world, self.state, recipient);
        let x = response
            .identity
            .or(recipient.identity)
            .map_or(0, of_identity);
        match (response.request, recipient.phase) {
            (RequestKind::InitProducerId, Phase::Bumping) => {
                self.insert(END_RESPONSE, &[txn, x, 0])
            }
            (RequestKind::InitProducerId, _) => {
                self.insert(INIT_RESPONSE, &[of_instance(recipient.index), x]);
            }
            (RequestKind::EndTxn, Phase::Ending(result)) => {
                self.insert(END_RESPONSE, &[txn, x, of_result(result)]);
            }
            _ => self.insert(ADDED, &[txn]),
        }
    }

    /// The abstract action took place at replication, so what the coordinator will do on learning of it counts as done.
    fn replicated_record(&mut self, response: &AppendTxnRecordResponse) {
        let context = Context::new(
            &self.of.world.rules,
            self.state.version,
            self.of.world.scenario.blocking,
        );
        let mut coordinator = (*self.state.coordinators[usize::from(response.broker.0)]).clone();
        let mut out = Out::default();
        coordinator.on_append_response(&context, response, &mut out);
        self.cache(&coordinator);
        out.messages.iter().for_each(|it| self.message(it));
    }

    fn partition(&mut self, partition: &Partition) {
        let (of, p) = (self.of, Value::from(partition.index.0));
        if partition.deleted {
            return self.insert(DELETED, &[p]);
        }
        let end = of.replicated_end(self.state, partition);
        let prepared = self.logged().filter(|it| it.state.prepared().is_some());
        for (at, record) in partition.log.iter().enumerate() {
            if !of.has_txn(record.ghost) {
                continue;
            }
            let id = record.identity.producer_id;
            let later = partition.log[at + 1..].iter();
            let mut markers = later.filter(|it| is_marker(it) && it.identity.producer_id == id);
            let is_superseded = markers.clone().any(|it| it.offset < end);
            match record.kind {
                RecordKind::Data => self.record(partition, record, markers, end),
                RecordKind::Emptied => self.compacted(partition, record),
                RecordKind::Marker(result) if record.offset >= end => {
                    let marker = of_identity(record.identity);
                    self.insert(
                        WRITTEN,
                        &[p, marker, self.txn(record.ghost), of_result(result)],
                    );
                    let sender = [p, self.txn(record.ghost), of_coordinator(record)];
                    self.set(WRITTEN_BY, &sender, is_tv1(of.world).into());
                }
                RecordKind::Marker(_) => {
                    let is_awaited = |it: &TransactionMetadata| {
                        let is_leaders = record.coordinator_epoch == Some(self.state.log.epoch);
                        it.identity() == record.identity
                            && (!is_tv1(of.world) || (it.ghost == record.ghost && is_leaders))
                    };
                    if prepared.is_some_and(is_awaited) {
                        self.insert(ACKED, &[p]);
                    }
                    if !is_superseded && is_tv1(of.world) {
                        self.last_marker(partition, record);
                    }
                    if !is_superseded {
                        // The lowest epoch that the leader has now, or that a successor could recover.
                        let mut epoch = record.identity.producer_epoch;
                        epoch = markers
                            .by_ref()
                            .fold(epoch, |a, b| a.min(b.identity.producer_epoch));
                        if !partition.recovering {
                            let entry = partition.producer(id);
                            epoch = entry.map_or(ProducerEpoch::FIRST, |it| it.epoch.min(epoch));
                        }
                        self.set(MIN_EPOCH, &[p, id.0.into()], epoch.0.into());
                    }
                }
            }
        }
        if prepared.is_some_and(|it| self.is_acknowledged(it, partition.index)) {
            self.insert(ACKED, &[p]);
        }
        self.consumers(partition);
    }

    /// Whether the leader has, or is about to have, the partition's response. The cleaner may have removed the marker since.
    fn is_acknowledged(&self, prepared: &TransactionMetadata, partition: PartitionIndex) -> bool {
        let Some(leader) = self.state.leader() else {
            return false;
        };
        let slot = &leader.slots[self.of.index()];
        let is_response = |message: &Message| {
            matches!(message, Message::WriteTxnMarkersResponse(it) if it.error == ErrorCode::None
                && (it.transactional_id, it.partition) == (self.of.id, partition)
                && (it.coordinator_epoch, it.round) == (leader.epoch, slot.round))
        };
        let is_done = match slot.pending.map(|it| it.stage) {
            Some(Stage::WritingMarkers { queued, awaiting }) => {
                !queued.contains(partition) && !awaiting.contains(partition)
                    || self.state.network.iter().any(is_response)
            }
            Some(Stage::Appending(then)) => then == Then::Complete,
            Some(Stage::Abandoned) | None => false,
        };
        is_done && prepared.partitions.contains(partition)
    }
}
