//! The typed view of a state: objects with named fields, in Kafka's terms. Conditions and invariants name these fields.
//!
//! The view is declared field by field instead of derived from the actors' structs, because its names are an interface, and the
//! structs also hold the model's own bookkeeping. A line in one of the tables here makes a variable nameable, listed and suggested.
//!
//! A field is computed when it is read, so a cached search sees exactly which actors a condition depends on.

mod clients;
mod coordinators;
mod field;
mod kind;
mod messages;
mod partitions;
mod text;
mod value;

pub use field::{Field, View};
pub use kind::{Enumeration, Kind, Type};
pub use value::{Object, Value};

use field::fields;

fields! {
    STATE: |view, Object::State|
    /// Every producer instance.
    "producers": Type::List(Kind::Producer) => Value::List(view.named(Kind::Producer)),
    /// Every transaction of the scripts, begun or not.
    "transactions": Type::List(Kind::Transaction) => Value::List(view.named(Kind::Transaction)),
    /// Every transactional ID.
    "ids": Type::List(Kind::Id) => Value::List(view.named(Kind::Id)),
    /// Every broker's coordinator.
    "coordinators": Type::List(Kind::Coordinator) => Value::List(view.named(Kind::Coordinator)),
    /// The coordinator that leads the transaction log; unset until it has loaded the log.
    "coordinator": Type::Object(Kind::Coordinator) => view.leader()?.broker,
    /// That of the transaction log: the newest coordinator epoch.
    "leader epoch": Type::Number => view.log().epoch,
    /// The data partitions, then the group's offsets partition.
    "partitions": Type::List(Kind::Partition) => Value::List(view.named(Kind::Partition)),
    /// Every consumer.
    "consumers" | "readers": Type::List(Kind::Consumer) => Value::List(view.named(Kind::Consumer)),
    /// Each copy of each request and response in flight.
    "messages": Type::List(Kind::Message) => messages::in_flight(view),
    /// The finalized `transaction.version`.
    "version": Type::Enum(&value::VERSIONS) => view.version(),
}

impl Kind {
    /// Its fields.
    pub fn fields(self) -> impl Iterator<Item = &'static Field> + Clone {
        let (shared, own): (&[Field], &[Field]) = match self {
            Self::State => (&[], STATE),
            Self::Producer => (&[], clients::PRODUCER),
            Self::Transaction => (&[], clients::TRANSACTION),
            Self::Batch => (&[], clients::BATCH),
            Self::Id => (coordinators::METADATA, coordinators::ID),
            Self::Coordinator => (&[], coordinators::COORDINATOR),
            Self::Cached => (coordinators::METADATA, coordinators::CACHED),
            Self::Entry => (coordinators::METADATA, &[]),
            Self::Partition => (&[], partitions::PARTITION),
            Self::Record => (&[], partitions::RECORD),
            Self::ProducerState => (&[], partitions::PRODUCER_STATE),
            Self::Aborted => (&[], partitions::ABORTED),
            Self::Group => (&[], partitions::GROUP),
            Self::PendingOffset => (&[], partitions::PENDING_OFFSET),
            Self::Consumer => (&[], clients::CONSUMER),
            Self::Manager => (&[], clients::MANAGER),
            Self::Message => (&[], messages::MESSAGE),
        };
        shared.iter().chain(own)
    }

    /// The field with this name.
    pub fn field(self, name: &str) -> Option<&'static Field> {
        self.fields().find(|field| field.name() == name)
    }

    /// The field that a bare name is compared with: `P Fatal` is `P state = Fatal`.
    pub fn main_field(self) -> Option<&'static Field> {
        let first = self.fields().next()?;
        matches!(first.of_type, Type::Enum(_)).then_some(first)
    }

    /// The word that selects one element of a list of them, and the field that identifies it: `p0 producer 1`.
    pub fn selector(self) -> Option<(&'static str, &'static Field)> {
        let (word, key) = match self {
            Self::Cached => ("id", "TransactionalId"),
            Self::Record => ("record", "offset"),
            Self::ProducerState => ("producer", "ProducerId"),
            _ => return None,
        };
        Some((word, self.field(key)?))
    }
}
