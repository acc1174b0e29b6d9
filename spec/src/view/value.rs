//! The values of variables, and the model's types as such values.

use super::kind::{Enumeration, Kind};
use crate::actors::coordinator::{Role, TransactionMetadata, TransactionState};
use crate::actors::group::GroupState;
use crate::actors::producer::{Outcome, Phase};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Message, RequestKind};
use crate::protocol::types::*;

/// The value of a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// The field has no value now, or its object does not exist.
    Unset,
    /// An integer.
    Number(i64),
    /// True or false.
    Flag(bool),
    /// A name of an [`Enumeration`].
    Name(&'static str),
    /// Another object.
    Object(Object),
    /// Objects of one kind.
    List(Vec<Object>),
}

/// Identifies something that has fields. It stays the same from state to state, so its fields can be read before a step and after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Object {
    /// The whole state.
    State,
    /// A producer instance.
    Producer(ProducerIndex),
    /// A producer's transaction, by its number in the script.
    Transaction(ProducerIndex, u8),
    /// A batch that a producer has sent, and that is not acknowledged.
    Batch(ProducerIndex, PartitionIndex, Identity, Sequence),
    /// A transactional ID, according to the replicated transaction log.
    Id(TransactionalId),
    /// A broker's coordinator.
    Coordinator(BrokerId),
    /// A transactional ID in a coordinator's memory.
    Cached(BrokerId, TransactionalId),
    /// A transaction log entry that is not current.
    Entry(TransactionMetadata),
    /// A partition.
    Partition(PartitionIndex),
    /// A record or marker.
    Record(PartitionIndex, Offset),
    /// What a partition knows of a producer ID.
    ProducerState(PartitionIndex, ProducerId),
    /// An entry of a partition's index of aborted transactions, by its first offset.
    Aborted(PartitionIndex, Offset),
    /// The consumer group.
    Group,
    /// An offset that a transaction has added to the group.
    PendingOffset(Identity, Payload),
    /// A consumer.
    Consumer(u8),
    /// The external transaction manager (KIP-939).
    Manager,
    /// A message.
    Message(Message),
}

impl Value {
    pub(super) fn list(objects: impl IntoIterator<Item: Into<Object>>) -> Self {
        Self::List(objects.into_iter().map(Into::into).collect())
    }

    /// Its elements; none unless it is a list.
    pub fn into_elements(self) -> Vec<Object> {
        match self {
            Self::List(elements) => elements,
            _ => Vec::new(),
        }
    }
}

impl Object {
    /// What it is.
    pub fn kind(self) -> Kind {
        match self {
            Self::State => Kind::State,
            Self::Producer(_) => Kind::Producer,
            Self::Transaction(..) => Kind::Transaction,
            Self::Batch(..) => Kind::Batch,
            Self::Id(_) => Kind::Id,
            Self::Coordinator(_) => Kind::Coordinator,
            Self::Cached(..) => Kind::Cached,
            Self::Entry(_) => Kind::Entry,
            Self::Partition(_) => Kind::Partition,
            Self::Record(..) => Kind::Record,
            Self::ProducerState(..) => Kind::ProducerState,
            Self::Aborted(..) => Kind::Aborted,
            Self::Group => Kind::Group,
            Self::PendingOffset(..) => Kind::PendingOffset,
            Self::Consumer(_) => Kind::Consumer,
            Self::Manager => Kind::Manager,
            Self::Message(_) => Kind::Message,
        }
    }
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Unset, Into::into)
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Self {
        Self::Flag(flag)
    }
}

impl From<Object> for Value {
    fn from(object: Object) -> Self {
        Self::Object(object)
    }
}

impl From<PartitionSet> for Value {
    fn from(partitions: PartitionSet) -> Self {
        Self::list(partitions.iter())
    }
}

macro_rules! numbers {
    ($($number:ty),+) => {$(
        impl From<$number> for Value {
            fn from(number: $number) -> Self {
                Self::Number(number.0.into())
            }
        }
    )+};
}

numbers! { ProducerId, ProducerEpoch, CoordinatorEpoch, Sequence, Offset, Generation, Payload }

macro_rules! objects {
    ($($key:ty => $variant:ident),+) => {$(
        impl From<$key> for Object {
            fn from(key: $key) -> Self {
                Self::$variant(key)
            }
        }

        impl From<$key> for Value {
            fn from(key: $key) -> Self {
                Self::Object(key.into())
            }
        }
    )+};
}

objects! {
    ProducerIndex => Producer, TransactionalId => Id, BrokerId => Coordinator, PartitionIndex => Partition,
    TransactionMetadata => Entry, Message => Message
}

/// Names each variant of an enum as Rust does, without its data.
macro_rules! enumerations {
    ($($table:ident $name:literal: $enum:ident { $($variant:ident),+ })+) => {$(
        pub(super) static $table: Enumeration = Enumeration {
            name: $name,
            values: || vec![$(stringify!($variant)),+],
        };

        impl From<$enum> for Value {
            fn from(value: $enum) -> Self {
                Self::Name(match value { $($enum::$variant { .. } => stringify!($variant)),+ })
            }
        }
    )+};
}

pub(super) use enumerations;

enumerations! {
    PHASES "a producer state": Phase {
        Unstarted, Initializing, InTransaction, AbortableError, Prepared, Ending, Bumping, Done, Fatal, Crashed
    }
    OUTCOMES "an outcome": Outcome {
        Open, CommitRequested, AbortRequested, CommitAcknowledged, AbortAcknowledged, DefiniteError, Unknown
    }
    STATES "a transaction state": TransactionState {
        Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort
    }
    REQUESTS "a request": RequestKind {
        InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit, EndTxn, OffsetFetch
    }
    ROLES "a role": Role { Follower, Loading, Leader }
    RESULTS "a transaction result": TransactionResult { Commit, Abort }
    VERSIONS "a transaction version": TransactionVersion { Tv1, Tv2 }
    ISOLATION_LEVELS "an isolation level": IsolationLevel { ReadCommitted, ReadUncommitted }
    GROUP_STATES "a group state": GroupState { Stable, PreparingRebalance }
}

pub(super) static ERRORS: Enumeration = Enumeration {
    name: "an error code",
    values: || ErrorCode::ALL.iter().map(|error| error.name()).collect(),
};

impl From<ErrorCode> for Value {
    fn from(error: ErrorCode) -> Self {
        Self::Name(error.name())
    }
}
