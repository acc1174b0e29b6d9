//! The typed view of a state: objects with named fields, in Kafka's terms. Conditions and invariants name these fields.
//!
//! The view is declared field by field instead of derived from the actors' structs, because its names are an interface, and the
//! structs also hold the model's own bookkeeping. A line in one of the tables here makes a variable nameable, listed and suggested.
//!
//! A field is computed when it is read, so a cached search sees exactly which actors a condition depends on.

mod clients;
mod coordinators;
mod messages;
mod partitions;
mod schema;
mod value;

pub use schema::{Enumeration, Field, Kind, Type};
pub use value::{Object, Value};

use crate::protocol::types::*;
use crate::system::{Actors, System, World};
use schema::fields;

/// A state of the protocol's actors, read by [`Field`].
#[derive(Clone, Copy)]
pub struct View<'a> {
    system: &'a System,
    state: &'a Actors,
}

impl<'a> View<'a> {
    /// The view of a state of `system`.
    pub fn new(system: &'a System, state: &'a Actors) -> Self {
        Self { system, state }
    }

    /// A field of an object; unset if the object does not exist in this state.
    pub fn read(self, object: Object, field: &Field) -> Value {
        (field.read)(self, object).unwrap_or(Value::Unset)
    }

    fn transaction_of(self, ghost: Ghost) -> Option<Object> {
        let (producer, number) = ghost.ghost_reveal(self.system.scenario.ghost_key)?;
        let transaction = Object::Transaction(producer, number);
        self.system.has(transaction).then_some(transaction)
    }
}

impl System {
    /// Whether the scenario has an object that a condition can name directly, such as `Q` or `p1`.
    pub fn has(&self, object: Object) -> bool {
        let scenario = &self.scenario;
        match object {
            Object::Producer(producer) => usize::from(producer.0) < scenario.workloads.len(),
            Object::Transaction(producer, number) => {
                let workload = scenario.workloads.get(usize::from(producer.0));
                workload.is_some_and(|it| it.transactional_id.is_some() && number < it.transactions)
            }
            Object::Id(id) => usize::from(id.0) < scenario.ids,
            Object::Coordinator(broker) => broker.0 < scenario.brokers,
            Object::Partition(partition) => {
                partition.0 < scenario.partitions + u8::from(scenario.offsets)
            }
            Object::Consumer(index) => usize::from(index) < scenario.consumers.len(),
            Object::Group => scenario.offsets,
            Object::State | Object::Manager => true,
            Object::Batch(..)
            | Object::Cached(..)
            | Object::Entry(_)
            | Object::Record(..)
            | Object::ProducerState(..)
            | Object::Aborted(..)
            | Object::PendingOffset(..)
            | Object::Message(_) => false,
        }
    }

    /// The transactions of the scenario's scripts.
    pub(crate) fn all_transactions(&self) -> impl Iterator<Item = (ProducerIndex, u8)> {
        let workloads = (0..).map(ProducerIndex).zip(&self.scenario.workloads);
        let transactional = workloads.filter(|(_, it)| it.transactional_id.is_some());
        transactional.flat_map(|(producer, it)| (0..it.transactions).map(move |n| (producer, n)))
    }
}

fields! {
    STATE: |view, Object::State| state = view.state;
    /// Every producer instance.
    "producers": Type::List(Kind::Producer) =>
        Value::list(state.producers.iter().zip(0..).map(|(_, at)| ProducerIndex(at))),
    /// Every transaction of the scripts, begun or not.
    "transactions": Type::List(Kind::Transaction) =>
        Value::list(view.system.all_transactions().map(|(who, n)| Object::Transaction(who, n))),
    /// Every transactional ID.
    "ids": Type::List(Kind::Id) =>
        Value::list((0..view.system.scenario.ids as u8).map(TransactionalId)),
    /// Every broker's coordinator.
    "coordinators": Type::List(Kind::Coordinator) =>
        Value::list((0..view.system.scenario.brokers).map(BrokerId)),
    /// The coordinator that leads the transaction log; unset until it has loaded the log.
    "coordinator": Type::Object(Kind::Coordinator) => state.leader()?.broker,
    /// That of the transaction log: the newest coordinator epoch.
    "leader epoch": Type::Number => state.log.epoch,
    /// The data partitions, then the group's offsets partition.
    "partitions": Type::List(Kind::Partition) =>
        Value::list(state.partitions.iter().zip(0..).map(|(_, at)| PartitionIndex(at))),
    /// Every consumer.
    "consumers" | "readers": Type::List(Kind::Consumer) =>
        Value::list(state.consumers.iter().zip(0..).map(|(_, at)| Object::Consumer(at))),
    /// Each copy of each request and response in flight.
    "messages": Type::List(Kind::Message) => messages::in_flight(state),
    /// The finalized `transaction.version`.
    "version": Type::Enum(&value::VERSIONS) => state.version,
}
