//! The states of all actors, and the messages between them.

use super::ghost_history::GhostHistory;
use super::part::Part;
use super::tracked::Tracked;
use super::world::{World, WorldMut};
use crate::actors::consumer::Consumer;
use crate::actors::coordinator::{
    Coordinator, TransactionLog, TransactionMetadata, TransactionState,
};
use crate::actors::group::Group;
use crate::actors::manager::{Manager, Prepared};
use crate::actors::partition::{Partition, ProducerHistory};
use crate::actors::producer::Producer;
use crate::actors::transaction_log::tail::TimedOut;
use crate::protocol::clone_in_place::write_over;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;
use crate::scenario::Scenario;
use crate::scenario::seed::Seed;

/// The state of every actor, the messages in flight and the remaining fault budgets.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Actors {
    /// The producer instances.
    pub producers: List<Part<Producer>, 2>,
    /// The coordinators, by broker.
    pub coordinators: List<Part<Coordinator>, 2>,
    /// The transaction-state partition.
    pub log: Part<TransactionLog>,
    /// Data partitions, then the offsets partition.
    pub partitions: List<Part<Partition>, 2>,
    /// The group, where there is an offsets partition.
    pub group: Option<Part<Group>>,
    /// The consumers.
    pub consumers: List<Part<Consumer>, 2>,
    /// The external transaction manager.
    pub manager: Manager,
    /// Messages in flight: a multiset, sorted.
    pub network: Tracked<List<Message, 6>>,
    /// The finalized `transaction.version`.
    pub version: TransactionVersion,
    /// The remaining fault budgets.
    pub budgets: Tracked<Budgets>,
    /// For each transactional ID, the latest instance to receive its first producer ID and epoch.
    pub ghost_newest: [Option<ProducerIndex>; 2],
    /// The properties that a step has violated, as a bit mask.
    pub ghost_violated: u32,
    /// What the scenario's invariants remember of earlier steps.
    pub ghost_history: GhostHistory,
}

impl Clone for Actors {
    fn clone(&self) -> Self {
        Self {
            producers: self.producers.clone(),
            coordinators: self.coordinators.clone(),
            log: self.log.clone(),
            partitions: self.partitions.clone(),
            group: self.group.clone(),
            consumers: self.consumers.clone(),
            network: List::from(&self.network[..]).into(),
            budgets: self.budgets.clone(),
            ..*self
        }
    }

    /// Each part skips what is equal.
    fn clone_from(&mut self, source: &Self) {
        let Self {
            producers,
            coordinators,
            log,
            partitions,
            group,
            consumers,
            manager,
            network,
            version,
            budgets,
            ghost_newest,
            ghost_violated,
            ghost_history,
        } = source;
        write_over(&mut self.producers, producers);
        write_over(&mut self.coordinators, coordinators);
        self.log.clone_from(log);
        write_over(&mut self.partitions, partitions);
        self.group.clone_from(group);
        write_over(&mut self.consumers, consumers);
        write_over(&mut self.network, network);
        self.budgets.clone_from(budgets);
        (self.manager, self.version) = (*manager, *version);
        (self.ghost_newest, self.ghost_violated) = (*ghost_newest, *ghost_violated);
        self.ghost_history = *ghost_history;
    }
}

impl Actors {
    /// The start of a scenario.
    pub(crate) fn new(scenario: &Scenario, rules: &ProtocolRules) -> Self {
        let version = rules.transaction_version;
        let offsets = u8::from(scenario.offsets);
        let mut state = Self {
            producers: (0..scenario.workloads.len())
                .map(|i| Producer::new(ProducerIndex(i as u8), version).into())
                .collect(),
            coordinators: (0..scenario.brokers)
                .map(|b| Coordinator::new(BrokerId(b), scenario.ids, b == 0).into())
                .collect(),
            log: TransactionLog::new(scenario.ids).into(),
            partitions: (0..scenario.partitions + offsets)
                .map(|p| Partition::new(PartitionIndex(p), scenario.pace).into())
                .collect(),
            group: scenario.offsets.then(|| Group::default().into()),
            consumers: scenario
                .consumers
                .iter()
                .map(|subscription| Consumer::new(subscription).into())
                .collect(),
            manager: Manager::default(),
            network: Tracked::default(),
            version,
            budgets: scenario.budgets.into(),
            ghost_newest: [None; 2],
            ghost_violated: 0,
            ghost_history: GhostHistory::default(),
        };
        if scenario.follower {
            for partition in &mut state.partitions {
                partition.follower = Some(Box::default());
            }
        }
        if scenario.budgets.has(Fault::Compaction) && scenario.pace.replica_behind {
            for partition in &mut state.partitions {
                partition.producer_history = ProducerHistory::for_cleaner(rules);
            }
        }
        state.seed(scenario, rules);
        state.seal();
        state
    }

    fn seed(&mut self, scenario: &Scenario, rules: &ProtocolRules) {
        for (coordinator, block) in self.coordinators.iter_mut().zip(scenario.seed.blocks()) {
            coordinator.next_producer_id = block;
        }
        match scenario.seed {
            Seed::Fresh => {}
            Seed::Logged { identity, .. } => {
                let created = TransactionMetadata::created(identity.producer_id, false);
                self.set_logged(TransactionMetadata {
                    producer_epoch: identity.producer_epoch,
                    ..created
                });
            }
            Seed::SequenceAt(sequence) => {
                let identity = Identity::new(ProducerId(1), ProducerEpoch::FIRST);
                self.partitions[0].seed_record(
                    rules,
                    identity,
                    sequence,
                    false,
                    (Payload(0), Ghost::NONE),
                );
                self.producers[0].next_sequence[0] = sequence.next();
                self.producers[0].identity = Some(identity);
                // A sole producer gets this ID from InitProducerId. Among several, another one might get it first.
                if self.producers.len() > 1 {
                    self.producers[0].first_identity = Some(identity);
                    self.coordinators[0].next_producer_id = ProducerId(2);
                }
            }
            Seed::TakenOver {
                ongoing, client, ..
            } => {
                let ghost = Ghost::of(ProducerIndex(0), 0, scenario.ghost_key);
                let created = TransactionMetadata::created(ongoing.producer_id, true);
                self.set_logged(TransactionMetadata {
                    state: TransactionState::Ongoing,
                    producer_epoch: ongoing.producer_epoch,
                    next: Some(client),
                    partitions: PartitionSet::one(PartitionIndex(0)),
                    client_version: TransactionVersion::Tv2,
                    ghost,
                    ..created
                });
                self.partitions[0].seed_record(
                    rules,
                    ongoing,
                    Sequence::FIRST,
                    true,
                    (Payload(1), ghost),
                );
                self.producers[0].crash_before_start();
                let prepared = Prepared {
                    identity: ongoing,
                    decision: None,
                };
                self.manager.set((ProducerIndex(0), 0), prepared);
            }
        }
    }

    fn set_logged(&mut self, metadata: TransactionMetadata) {
        self.log.committed[0] = Some(metadata);
        self.coordinators[0].slots[0].metadata = Some(metadata);
    }

    /// A copy without what faults have left behind that only a later step can reveal, such as a paused thread.
    pub fn without_latent_faults(&self) -> Self {
        let mut world = self.clone();
        for coordinator in &mut world.coordinators {
            coordinator.paused.clear();
        }
        (world.log.timed_out, world.log.leader_has_no_cache) = (TimedOut::NONE, false);
        if let Some(group) = &mut world.group {
            group.deposed = None;
        }
        world
    }

    /// Adds messages to the network, which the caller must sort. For so few, a loop is faster than `extend`.
    #[inline]
    pub(super) fn send(&mut self, messages: &[Message]) {
        for message in messages {
            self.network.untracked().push(*message);
        }
    }

    /// Computes the digests that are not known. Every state of a run is sealed, so that none is computed twice.
    pub fn seal(&mut self) {
        self.producers.iter_mut().for_each(Part::seal);
        self.coordinators.iter_mut().for_each(Part::seal);
        self.log.seal();
        self.partitions.iter_mut().for_each(Part::seal);
        self.group.iter_mut().for_each(Part::seal);
        self.consumers.iter_mut().for_each(Part::seal);
    }
}

impl World for Actors {
    fn producers(&self) -> impl Iterator<Item = &Part<Producer>> + Clone {
        self.producers.iter()
    }

    fn coordinators(&self) -> impl Iterator<Item = &Part<Coordinator>> {
        self.coordinators.iter()
    }

    fn log(&self) -> &Part<TransactionLog> {
        &self.log
    }

    fn partitions(&self) -> impl Iterator<Item = &Part<Partition>> + Clone {
        self.partitions.iter()
    }

    fn group(&self) -> Option<&Part<Group>> {
        self.group.as_ref()
    }

    fn consumers(&self) -> impl Iterator<Item = &Part<Consumer>> {
        self.consumers.iter()
    }

    fn manager(&self) -> Manager {
        self.manager
    }

    fn version(&self) -> TransactionVersion {
        self.version
    }

    fn network(&self) -> impl Iterator<Item = &Message> {
        self.network.iter()
    }

    fn budgets(&self) -> &Budgets {
        &self.budgets
    }

    fn ghost_newest(&self, id: TransactionalId) -> Option<ProducerIndex> {
        self.ghost_newest[usize::from(id.0)]
    }

    fn ghost_violated(&self) -> u32 {
        self.ghost_violated
    }
}

impl WorldMut for Actors {
    fn producer_mut(&mut self, index: ProducerIndex) -> &mut Producer {
        &mut self.producers[usize::from(index.0)]
    }

    fn coordinator_mut(&mut self, broker: BrokerId) -> &mut Coordinator {
        &mut self.coordinators[usize::from(broker.0)]
    }

    fn partition_mut(&mut self, index: PartitionIndex) -> &mut Partition {
        &mut self.partitions[usize::from(index.0)]
    }

    fn budgets_mut(&mut self) -> &mut Budgets {
        &mut self.budgets
    }

    fn set_ghost_newest(&mut self, id: TransactionalId, instance: ProducerIndex) {
        self.ghost_newest[usize::from(id.0)] = Some(instance);
    }

    fn violate(&mut self, properties: u32) {
        self.ghost_violated |= properties;
    }
}
