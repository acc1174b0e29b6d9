//! Queries that compare producer IDs, which the released [`Fact`] and [`Number`] cannot name.

use super::condition::{Condition, Fact, Number, Order, word};
use crate::actors::coordinator::TransactionMetadata;
use crate::properties::Kind;
use crate::protocol::types::ProducerIndex;
use std::fmt;

/// A [`Condition`] that may also compare any [`Term`]: `id 0 PrevProducerId != ProducerId`. It is parsed and formatted in the
/// same way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query(pub(super) Condition<Atom>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Atom {
    Fact(Fact),
    /// At least one side is not a [`Number`].
    Compare(Term, Order, Term),
}

/// A numeric term, evaluated in a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Term {
    /// A term that a [`Fact`] can compare too.
    Number(Number),
    /// `P ProducerId`: the producer ID that a producer holds.
    ProducerId(ProducerIndex),
    /// `id 0 NextProducerId`: a field of a transactional ID's record in the transaction-state log.
    Logged(u8, MetadataField),
}

/// A field of a transaction log record, named as in Kafka. ProducerEpoch is [`Number::IdEpoch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum MetadataField {
    /// While a transaction is open, the producer ID that its markers carry.
    ProducerId,
    /// The producer ID before the last transition.
    PrevProducerId,
    /// The epoch before the last bump. Kafka 4.4.0 keeps it only in memory, so this is the coordinator's value.
    LastProducerEpoch,
    /// The producer ID after completion, or that of the client that took over a two-phase transaction.
    NextProducerId,
    /// The epoch of NextProducerId.
    NextProducerEpoch,
}

impl MetadataField {
    pub(super) const ALL: [Self; 5] = [
        Self::ProducerId,
        Self::PrevProducerId,
        Self::LastProducerEpoch,
        Self::NextProducerId,
        Self::NextProducerEpoch,
    ];

    /// Its value; `None` where Kafka stores -1.
    pub(super) fn of(self, metadata: &TransactionMetadata) -> Option<i32> {
        match self {
            Self::ProducerId => Some(metadata.producer_id.0.into()),
            Self::PrevProducerId => Some(metadata.prev_producer_id.0.into()),
            Self::LastProducerEpoch => metadata.last_producer_epoch.map(|it| it.0.into()),
            Self::NextProducerId => metadata.next.map(|it| it.producer_id.0.into()),
            Self::NextProducerEpoch => metadata.next.map(|it| it.producer_epoch.0.into()),
        }
    }
}

/// The verbs of the steps that `answers: at once` merges with the one before.
pub(super) const MERGED: [&str; 6] = [
    "coordinator_answer",
    "produce_answer",
    "txn_offset_commit_answer",
    "offset_fetch_answer",
    "send_marker",
    "write_txn_markers_answer",
];

impl Query {
    /// Whether it asks for a retriable error, which no client receives in a scenario that delays such requests instead.
    pub fn names_retriable_error(&self) -> bool {
        let mut atoms = self.0.atoms().into_iter();
        atoms.any(|it| matches!(it, Atom::Fact(Fact::Answered(.., error)) if error.is_retriable()))
    }

    /// Whether it names a step that `answers: at once` merges with the one before.
    pub fn names_immediate_step(&self) -> bool {
        let mut atoms = self.0.atoms().into_iter();
        atoms.any(|it| matches!(it, Atom::Fact(Fact::Happened(verb)) if MERGED.contains(&verb)))
    }

    /// Whether part of it is about the end of a run.
    pub fn names_end_of_run(&self) -> bool {
        fn is_of_end(condition: &Condition<Atom>) -> bool {
            match condition {
                Condition::All(parts) | Condition::Any(parts) => parts.iter().any(is_of_end),
                Condition::Not(part) | Condition::Ever(part) | Condition::Always(part) => {
                    is_of_end(part)
                }
                Condition::End(_) => true,
                Condition::Is(Atom::Fact(Fact::Broken(id))) => id.row().kind == Kind::Liveness,
                Condition::Is(_) => false,
            }
        }
        is_of_end(&self.0)
    }
}

impl From<&Condition> for Query {
    fn from(condition: &Condition) -> Self {
        Self(condition.map(Atom::Fact))
    }
}

impl Atom {
    pub(super) fn fact(self) -> Result<Fact, Self> {
        match self {
            Self::Fact(fact) => Ok(fact),
            Self::Compare(..) => Err(self),
        }
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Atom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fact(fact) => fact.fmt(f),
            Self::Compare(left, order, right) => {
                write!(f, "{left} {} {right}", word(&Order::ALL, order))
            }
        }
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::ProducerId(producer) => write!(f, "{producer} ProducerId"),
            Self::Logged(id, field) => write!(f, "id {id} {field:?}"),
        }
    }
}
