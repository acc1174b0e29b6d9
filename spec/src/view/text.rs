//! Values as text.

use super::messages;
use super::value::{Object, Value};
use itertools::Itertools;
use std::fmt;

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unset => f.write_str("unset"),
            Self::Number(number) => number.fmt(f),
            Self::Flag(flag) => flag.fmt(f),
            Self::Name(name) => f.write_str(name),
            Self::Object(object) => object.fmt(f),
            Self::List(objects) => write!(f, "{{{}}}", objects.iter().format(", ")),
        }
    }
}

/// Writes the name that a condition uses for the object, or a description if it has none.
impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::State => f.write_str("the state"),
            Self::Producer(producer) => producer.fmt(f),
            Self::Transaction(producer, number) => write!(f, "{producer}{number}"),
            Self::Batch(producer, partition, _, sequence) => {
                write!(f, "{producer}'s batch {} for p{}", sequence.0, partition.0)
            }
            Self::Id(id) => write!(f, "id {}", id.0),
            Self::Coordinator(broker) => write!(f, "coordinator/{}", broker.0),
            Self::Cached(broker, id) => write!(f, "coordinator/{} id {}", broker.0, id.0),
            Self::Entry(entry) => write!(f, "{:?} {}", entry.state, entry.identity()),
            Self::Partition(partition) => write!(f, "p{}", partition.0),
            Self::Record(partition, offset) => write!(f, "p{} record {}", partition.0, offset.0),
            Self::ProducerState(partition, id) => write!(f, "p{} producer {}", partition.0, id.0),
            Self::Aborted(partition, first) => {
                write!(f, "p{}'s aborted range from {}", partition.0, first.0)
            }
            Self::Group => f.write_str("group"),
            Self::PendingOffset(identity, offset) => write!(f, "offset {} of {identity}", offset.0),
            Self::Consumer(index) => write!(f, "reader/{index}"),
            Self::Manager => f.write_str("manager"),
            Self::Message(message) => f.write_str(&messages::text(*message)),
        }
    }
}
