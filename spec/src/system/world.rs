//! The global state as the assumptions and the properties read it. The compact system and stateright's `ActorModel` store it
//! differently, and both implement these traits.

use super::Part;
use crate::actors::consumer::Consumer;
use crate::actors::coordinator::{Coordinator, Role, TransactionLog, TransactionMetadata};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::Partition;
use crate::actors::producer::Producer;
use crate::protocol::fault::Budgets;
use crate::protocol::message::Message;
use crate::protocol::types::*;

/// Every actor's state, the messages in flight, the fault budgets and the ghost variables.
pub trait World {
    /// The producer instances.
    fn producers(&self) -> impl Iterator<Item = &Part<Producer>> + Clone;

    /// The coordinators, by broker.
    fn coordinators(&self) -> impl Iterator<Item = &Part<Coordinator>>;

    /// The transaction-state partition.
    fn log(&self) -> &Part<TransactionLog>;

    /// The data partitions, then the offsets partition.
    fn partitions(&self) -> impl Iterator<Item = &Part<Partition>> + Clone;

    /// The group, where there is an offsets partition.
    fn group(&self) -> Option<&Part<Group>>;

    /// The consumers, each with its fetch in progress.
    fn consumers(&self) -> impl Iterator<Item = &Part<Consumer>>;

    /// The external transaction manager.
    fn manager(&self) -> Manager;

    /// The finalized `transaction.version`.
    fn version(&self) -> TransactionVersion;

    /// Each copy of each message in flight.
    fn network(&self) -> impl Iterator<Item = &Message>;

    /// The remaining fault budgets.
    fn budgets(&self) -> &Budgets;

    /// The latest instance of a transactional ID to receive its first producer ID and epoch.
    fn ghost_newest(&self, id: TransactionalId) -> Option<ProducerIndex>;

    /// The properties that a step has violated, as a bit mask.
    fn ghost_violated(&self) -> u32;

    /// The sender of a request; `None` for the arbitrary client.
    #[inline]
    fn find_producer(&self, index: ProducerIndex) -> Option<&Part<Producer>> {
        self.producers().nth(index.0.into())
    }

    /// A producer of the scenario.
    #[inline]
    fn producer(&self, index: ProducerIndex) -> &Part<Producer> {
        self.find_producer(index)
            .expect("a producer of the scenario")
    }

    /// The coordinator on a broker; `None` if a trace names a broker that the scenario lacks.
    #[inline]
    fn find_coordinator(&self, broker: BrokerId) -> Option<&Part<Coordinator>> {
        self.coordinators().nth(broker.0.into())
    }

    /// The coordinator on a broker of the scenario.
    #[inline]
    fn coordinator(&self, broker: BrokerId) -> &Part<Coordinator> {
        self.find_coordinator(broker)
            .expect("a broker of the scenario")
    }

    /// A partition of the scenario.
    #[inline]
    fn partition(&self, index: PartitionIndex) -> &Part<Partition> {
        self.partitions()
            .nth(index.0.into())
            .expect("a partition of the scenario")
    }

    /// The last replicated record of a transactional ID.
    #[inline]
    fn logged(&self, id: TransactionalId) -> Option<&TransactionMetadata> {
        self.log().committed[usize::from(id.0)].as_ref()
    }

    /// Whether a coordinator leads at the current epoch, and has loaded the log.
    #[inline]
    fn is_leader(&self, coordinator: &Coordinator) -> bool {
        coordinator.role == Role::Leader && coordinator.epoch == self.log().epoch
    }

    /// The coordinator that leads and has loaded, if there is one.
    fn leader(&self) -> Option<&Coordinator> {
        self.coordinators()
            .map(|it| &**it)
            .find(|it| self.is_leader(it))
    }

    /// The offsets partition, where there is a group.
    fn offsets_partition(&self) -> Option<&Partition> {
        self.group()?;
        self.partitions().last().map(|it| &**it)
    }
}

/// What the environment changes around an actor's step.
pub(crate) trait WorldMut: World {
    fn producer_mut(&mut self, index: ProducerIndex) -> &mut Producer;

    fn coordinator_mut(&mut self, broker: BrokerId) -> &mut Coordinator;

    fn partition_mut(&mut self, index: PartitionIndex) -> &mut Partition;

    fn budgets_mut(&mut self) -> &mut Budgets;

    fn set_ghost_newest(&mut self, id: TransactionalId, instance: ProducerIndex);

    /// Records that a step has violated the properties of this bit mask.
    fn violate(&mut self, properties: u32);
}
