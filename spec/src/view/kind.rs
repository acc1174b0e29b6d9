//! The kinds of object, and the types of their fields.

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

/// What an [`Object`](super::Object) is.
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
