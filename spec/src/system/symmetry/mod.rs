//! Symmetry reduction: the permutations of producers, transactional IDs and data partitions that preserve a scenario,
//! and a canonical state for each orbit.
//!
//! Two instances of one transactional ID with the same script are interchangeable. A script orders the partitions that
//! it uses, so partitions can be swapped only together with producers whose scripts use them in opposite orders.

mod messages;
mod threads;

use super::{Actors, System};
use crate::actors::coordinator::{Pending, Slot, Stage, Then, TransactionLog, TransactionMetadata};
use crate::actors::group::{Group, MemberSet};
use crate::actors::partition::{ParkedRequest, Partition, Record};
use crate::actors::producer::{Item, Producer, Workload};
use crate::protocol::fault::Fault;
use crate::protocol::message::*;
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::rules::Clients;
use crate::scenario::Scenario;
use itertools::Itertools;

/// A permutation: the new index of each producer, transactional ID and partition, by its old index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renaming {
    producers: Vec<u8>,
    ids: Vec<u8>,
    /// The offsets partition, where there is one, keeps its name.
    partitions: Vec<u8>,
    ghost_key: u8,
}

impl System {
    /// The permutations that preserve the scenario and its initial state, except the identity.
    #[inline]
    pub fn symmetries(&self) -> Vec<Renaming> {
        // An invariant can tell apart any two actors.
        if self.has_invariants() {
            return Vec::new();
        }
        let start = self.initial().world;
        self.scenario
            .renamings()
            .filter(|renaming| !renaming.is_identity() && renaming.keeps(&self.scenario))
            .filter(|renaming| renaming.keeps_clients(self.rules.clients))
            .filter(|renaming| renaming.state(&start) == start)
            .collect()
    }
}

impl Scenario {
    /// Every renaming of its producers, and of the ids and data partitions that they use.
    #[inline]
    fn renamings(&self) -> impl Iterator<Item = Renaming> {
        let orders = |count: u8, is_used: &dyn Fn(u8) -> bool| {
            let used = (0..count).filter(|it| is_used(*it)).collect_vec();
            let order = |images: Vec<u8>| {
                let mut order = (0..count).collect_vec();
                for (old, new) in used.iter().zip(images) {
                    order[usize::from(*old)] = new;
                }
                order
            };
            used.iter()
                .copied()
                .permutations(used.len())
                .map(order)
                .collect_vec()
        };
        let workloads = || self.workloads.iter();
        let producers = orders(self.workloads.len() as u8, &|_| true);
        // The arbitrary client treats id 0 differently.
        let ids = orders(self.ids as u8, &|id| {
            self.budgets.left(Fault::ArbitraryClient) == 0
                && workloads().any(|it| it.transactional_id == Some(TransactionalId(id)))
        });
        let data = orders(self.partitions, &|p| {
            workloads().any(|it| it.sends_to(PartitionIndex(p)) > 0)
        });
        let (offsets, ghost_key) = (self.offsets.then_some(self.partitions), self.ghost_key);
        producers
            .into_iter()
            .cartesian_product(ids)
            .cartesian_product(data)
            .map(move |((producers, ids), mut partitions)| {
                partitions.extend(offsets);
                Renaming {
                    producers,
                    ids,
                    partitions,
                    ghost_key,
                }
            })
    }
}

impl Renaming {
    fn is_identity(&self) -> bool {
        let same = |names: &[u8]| names.iter().zip(0u8..).all(|(new, old)| *new == old);
        same(&self.producers) && same(&self.ids) && same(&self.partitions)
    }

    /// Whether the permutation maps each producer's script to the script of that producer's image.
    fn keeps(&self, scenario: &Scenario) -> bool {
        let scripts = scenario.workloads.iter().zip(&self.producers);
        let keeps_scripts = scripts
            .into_iter()
            .all(|(script, new)| self.script(script) == scenario.workloads[usize::from(*new)]);
        let keeps_readers = scenario.consumers.iter().all(|subscription| {
            self.partition(subscription.partition) == subscription.partition
                && subscription.member.is_none_or(|it| self.producer(it) == it)
        });
        keeps_scripts && keeps_readers
    }

    fn keeps_clients(&self, clients: Clients) -> bool {
        let mut producers = (0..self.producers.len() as u8).map(ProducerIndex);
        producers.all(|old| clients.of(old) == clients.of(self.producer(old)))
    }

    fn script(&self, script: &Workload) -> Workload {
        let producer = |p: Option<ProducerIndex>| p.map(|p| self.producer(p));
        let item = |item: &Item| match item {
            Item::Send(p) => Item::Send(self.partition(*p)),
            Item::FetchOffset => Item::FetchOffset,
            Item::Poll(p) => Item::Poll(self.partition(*p)),
            Item::CommitOffset => Item::CommitOffset,
        };
        Workload {
            transactional_id: script.transactional_id.map(|id| self.id(id)),
            takes_over: producer(script.takes_over),
            starts_after_crash_of: producer(script.starts_after_crash_of),
            items: script.items.iter().map(item).collect(),
            ..script.clone()
        }
    }

    pub(super) fn producer(&self, ProducerIndex(old): ProducerIndex) -> ProducerIndex {
        ProducerIndex(self.producers.get(usize::from(old)).copied().unwrap_or(old))
    }

    pub(crate) fn id(&self, TransactionalId(old): TransactionalId) -> TransactionalId {
        TransactionalId(self.ids.get(usize::from(old)).copied().unwrap_or(old))
    }

    fn partition(&self, PartitionIndex(old): PartitionIndex) -> PartitionIndex {
        PartitionIndex(
            self.partitions
                .get(usize::from(old))
                .copied()
                .unwrap_or(old),
        )
    }

    fn partitions(&self, old: PartitionSet) -> PartitionSet {
        let renamed = old.iter().map(|p| self.partition(p));
        renamed.fold(PartitionSet::EMPTY, PartitionSet::with)
    }

    fn ghost(&self, old: Ghost) -> Ghost {
        match old.ghost_reveal(self.ghost_key) {
            Some((producer, txn)) => Ghost::of(self.producer(producer), txn, self.ghost_key),
            None => old,
        }
    }

    pub(crate) fn correlation(&self, old: Correlation) -> Correlation {
        Correlation {
            producer: self.producer(old.producer),
            ..old
        }
    }

    /// What is renamed, as in `P to Q, Q to P`.
    pub fn description(&self) -> String {
        let renamed = |names: &[u8], name: fn(u8) -> String| {
            let changed = (0..).zip(names).filter(|(old, new)| old != *new);
            let renames = changed.map(|(old, new)| format!("{} to {}", name(old), name(*new)));
            renames.collect_vec()
        };
        let mut parts = renamed(&self.producers, |p| ProducerIndex(p).to_string());
        parts.extend(renamed(&self.ids, |id| format!("id {id}")));
        parts.extend(renamed(&self.partitions, |p| format!("p{p}")));
        parts.join(", ")
    }

    /// The permuted state.
    pub fn state(&self, old: &Actors) -> Actors {
        let mut state = old.clone();
        for producer in &old.producers {
            let renamed = self.renamed_producer(producer);
            let at = usize::from(renamed.index.0);
            state.producers[at] = renamed.into();
        }
        for (coordinator, old) in state.coordinators.iter_mut().zip(&old.coordinators) {
            for (id, slot) in (0..).zip(&old.slots) {
                let at = usize::from(self.id(TransactionalId(id)).0);
                coordinator.slots[at] = self.slot(*slot);
            }
            for ghost in &mut coordinator.ghost_timed_out {
                *ghost = self.ghost(*ghost);
            }
            for thread in &mut coordinator.paused {
                threads::rename(&mut thread.work, self);
            }
            // The model keeps them sorted.
            coordinator.ghost_timed_out.sort_short();
        }
        *state.log = self.log(&old.log);
        for partition in &old.partitions {
            let renamed = self.renamed_partition(partition);
            let at = usize::from(renamed.index.0);
            state.partitions[at] = renamed.into();
        }
        state.group = old.group.as_ref().map(|group| self.group(group).into());
        for consumer in &mut state.consumers {
            consumer.partition = self.partition(consumer.partition);
        }
        state.manager = Default::default();
        for ((producer, number), record) in old.manager.prepared() {
            state.manager.set((self.producer(producer), number), record);
        }
        for message in state.network.iter_mut() {
            *message = self.message(*message);
        }
        state.network.sort_short();
        for (id, newest) in (0..).zip(old.ghost_newest) {
            let at = usize::from(self.id(TransactionalId(id)).0);
            state.ghost_newest[at] = newest.map(|p| self.producer(p));
        }
        state.seal();
        state
    }

    pub(crate) fn log(&self, old: &TransactionLog) -> TransactionLog {
        let mut log = old.clone();
        for (id, record) in (0..).zip(&old.committed) {
            let at = usize::from(self.id(TransactionalId(id)).0);
            log.committed[at] = record.map(|m| self.metadata(m));
        }
        for record in &mut log.appended {
            *record = self.append(*record);
        }
        log
    }

    fn renamed_producer(&self, old: &Producer) -> Producer {
        let mut producer = old.clone();
        producer.index = self.producer(old.index);
        producer.registered = self.partitions(old.registered);
        for batch in &mut producer.in_flight {
            batch.partition = self.partition(batch.partition);
        }
        for (partition, sequence) in (0..).zip(old.next_sequence) {
            let at = usize::from(self.partition(PartitionIndex(partition)).0);
            producer.next_sequence[at] = sequence;
        }
        producer
    }

    fn slot(&self, old: Slot) -> Slot {
        Slot {
            metadata: old.metadata.map(|m| self.metadata(m)),
            pending: old.pending.map(|pending| Pending {
                to: pending.to.map(|m| self.metadata(m)),
                stage: self.stage(pending.stage),
            }),
            ..old
        }
    }

    pub(crate) fn metadata(&self, old: TransactionMetadata) -> TransactionMetadata {
        TransactionMetadata {
            partitions: self.partitions(old.partitions),
            ghost: self.ghost(old.ghost),
            ..old
        }
    }

    fn stage(&self, old: Stage) -> Stage {
        match old {
            Stage::Appending(then) => Stage::Appending(self.then(then)),
            Stage::WritingMarkers { queued, awaiting } => Stage::WritingMarkers {
                queued: self.partitions(queued),
                awaiting: self.partitions(awaiting),
            },
            Stage::Abandoned => Stage::Abandoned,
        }
    }

    pub(crate) fn then(&self, old: Then) -> Then {
        match old {
            Then::RespondInit {
                correlation,
                ongoing,
            } => Then::RespondInit {
                correlation: self.correlation(correlation),
                ongoing,
            },
            Then::RespondAdd {
                correlation,
                request,
            } => Then::RespondAdd {
                correlation: self.correlation(correlation),
                request,
            },
            Then::RespondVerify {
                partition,
                identity,
                sequence,
            } => Then::RespondVerify {
                partition: self.partition(partition),
                identity,
                sequence,
            },
            Then::RespondEnd {
                correlation,
                version,
            } => Then::RespondEnd {
                correlation: self.correlation(correlation),
                version,
            },
            Then::Fence { correlation } => Then::Fence {
                correlation: correlation.map(|c| self.correlation(c)),
            },
            Then::Timeout | Then::Complete | Then::Expire | Then::Nothing => old,
        }
    }

    fn append(&self, old: AppendTxnRecord) -> AppendTxnRecord {
        AppendTxnRecord {
            transactional_id: self.id(old.transactional_id),
            value: old.value.map(|m| self.metadata(m)),
            ..old
        }
    }

    fn renamed_partition(&self, old: &Partition) -> Partition {
        let mut partition = old.clone();
        partition.index = self.partition(old.index);
        let follower = partition.follower.iter_mut().flat_map(|log| log.iter_mut());
        for record in partition.log.iter_mut().chain(follower) {
            *record = Record {
                ghost: self.ghost(record.ghost),
                ..*record
            };
        }
        for parked in &mut partition.parked {
            parked.request = match parked.request {
                ParkedRequest::Produce(m) => ParkedRequest::Produce(self.produce(m)),
                ParkedRequest::TxnOffsetCommit(m) => {
                    ParkedRequest::TxnOffsetCommit(self.stage_offset(m))
                }
            };
        }
        // The model keeps them sorted.
        partition.parked.sort_short();
        for waiting in &mut partition.waiting {
            waiting.answer = self.message(waiting.answer);
        }
        partition
    }

    pub(crate) fn members(&self, old: MemberSet) -> MemberSet {
        let members = (0..)
            .zip(&self.producers)
            .map(|(member, _)| ProducerIndex(member));
        let renamed = members
            .filter(|p| old.contains(*p))
            .map(|p| self.producer(p));
        renamed.fold(MemberSet::default(), MemberSet::with)
    }

    pub(crate) fn group(&self, old: &Group) -> Group {
        let mut group = old.clone();
        group.member = self.producer(old.member);
        group.members = self.members(old.members);
        group.replaced = self.members(old.replaced);
        for staged in &mut group.staged {
            staged.ghost = self.ghost(staged.ghost);
        }
        for marker in &mut group.unapplied {
            *marker = self.marker(*marker);
        }
        for ghost in &mut group.ghost_published {
            *ghost = self.ghost(*ghost);
        }
        if let Some(deposed) = &mut group.deposed {
            deposed.group = self.group(&deposed.group);
            deposed.has_moved = self.members(deposed.has_moved);
        }
        // The model keeps them sorted.
        group.staged.sort_short();
        group.ghost_published.sort_short();
        group
    }
}
