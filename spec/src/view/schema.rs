//! The kinds of object, their fields, and the types of those.

use super::value::{Object, Value};
use super::{STATE, View, clients, coordinators, messages, partitions};
use std::fmt;

/// The type of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// An integer.
    Number,
    /// True or false.
    Flag,
    /// One of these names.
    Enum(&'static Enumeration),
    /// Another object.
    Object(Kind),
    /// Objects of one kind.
    List(Kind),
}

/// A set of names, such as the transaction states.
#[derive(Debug)]
pub struct Enumeration {
    /// What one of them is, with its article.
    pub name: &'static str,
    /// The names.
    pub values: fn() -> Vec<&'static str>,
}

/// A variable that each object of one kind has.
pub struct Field {
    /// Its name, then other spellings.
    pub(super) names: &'static [&'static str],
    /// Its type.
    pub of_type: Type,
    pub(super) description: &'static str,
    pub(super) read: fn(View<'_>, Object) -> Option<Value>,
}

/// What an [`Object`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is described by its `Object`")]
pub enum Kind {
    State,
    Producer,
    Transaction,
    Batch,
    Id,
    Coordinator,
    Cached,
    Entry,
    Partition,
    Record,
    ProducerState,
    Aborted,
    Group,
    PendingOffset,
    Consumer,
    Manager,
    Message,
}

impl Kind {
    /// Every kind, each before those that only it leads to.
    pub const ALL: [Self; 17] = [
        Self::State,
        Self::Producer,
        Self::Transaction,
        Self::Batch,
        Self::Id,
        Self::Coordinator,
        Self::Cached,
        Self::Entry,
        Self::Partition,
        Self::Record,
        Self::ProducerState,
        Self::Aborted,
        Self::Group,
        Self::PendingOffset,
        Self::Consumer,
        Self::Manager,
        Self::Message,
    ];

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

    /// What one of them is, and how a condition reaches one.
    pub fn name_and_example(self) -> (&'static str, &'static str) {
        match self {
            Self::State => ("the whole state", "producers"),
            Self::Producer => ("a producer", "P"),
            Self::Transaction => ("a transaction", "P0"),
            Self::Batch => ("an unacknowledged batch", "b in P batches"),
            Self::Id => ("a transactional ID", "id 0"),
            Self::Coordinator => ("a coordinator", "coordinator/0"),
            Self::Cached => ("an ID in a coordinator's cache", "coordinator/0 id 0"),
            Self::Entry => ("a transaction log entry", "e in id 0 unreplicated"),
            Self::Partition => ("a partition", "p0"),
            Self::Record => ("a record", "p0 record 0"),
            Self::ProducerState => ("a partition's state of a producer", "p0 producer P"),
            Self::Aborted => ("an aborted range", "t in p0 aborted transactions"),
            Self::Group => ("the group", "group"),
            Self::PendingOffset => ("a pending offset", "o in group pending offsets"),
            Self::Consumer => ("a consumer", "reader/0"),
            Self::Manager => ("the external transaction manager", "manager"),
            Self::Message => ("a message", "m in messages"),
        }
    }
}

impl Field {
    /// Its name.
    pub fn name(&self) -> &'static str {
        self.names[0]
    }

    /// Its name, then other spellings.
    pub fn spellings(&self) -> &'static [&'static str] {
        self.names
    }

    /// A sentence about it.
    pub fn description(&self) -> &'static str {
        self.description.trim()
    }
}

impl PartialEq for Field {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Field {}

impl fmt::Debug for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl PartialEq for Enumeration {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Enumeration {}

/// With its article, as in "a number".
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number => f.write_str("a number"),
            Self::Flag => f.write_str("true or false"),
            Self::Enum(names) => f.write_str(names.name),
            Self::Object(kind) => f.write_str(kind.name_and_example().0),
            Self::List(kind) => write!(f, "a list, each {}", kind.name_and_example().0),
        }
    }
}

/// Declares the fields of the objects that match a pattern. `?` in an expression makes the field unset.
macro_rules! fields {
    ($table:ident: |$view:ident, $object:pat_param| $subject:ident = $find:expr;
     $($(#[doc = $description:literal])+ $($name:literal)|+: $of_type:expr => $value:expr,)+) => {
        #[allow(unused_variables, irrefutable_let_patterns, reason = "each field reads only some of what the table binds")]
        pub(super) static $table: &[$crate::view::Field] = &[$($crate::view::Field {
            names: &[$($name),+],
            of_type: $of_type,
            description: concat!($($description),+),
            read: |$view, object| {
                let $object = object else {
                    return None;
                };
                let $subject = $find;
                Some($value.into())
            },
        }),+];
    };
}

pub(super) use fields;
