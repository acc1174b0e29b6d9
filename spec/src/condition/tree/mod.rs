//! The syntax tree of a condition, and its text form, which round-trips through the parser.

mod test;

pub use test::{Binder, Fold, Order, Path, Quantifier, Root, Sign, Step, Term, Test};

use crate::error_code::ErrorCode;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id;
use crate::types::{PartitionIndex, ProducerIndex};
use crate::view::Object;
use std::fmt;

/// A predicate on a state and the path to it.
///
/// Its text parses back to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Each of them holds.
    All(Vec<Self>),
    /// One of them holds.
    Any(Vec<Self>),
    /// It does not hold.
    Not(Box<Self>),
    /// The second holds if the first does.
    Implies(Box<Self>, Box<Self>),
    /// It holds, or held before.
    Ever(Box<Self>),
    /// It holds, and held in every state before.
    Always(Box<Self>),
    /// It holds in a terminal state.
    End(Box<Self>),
    /// A fact holds.
    Is(Fact),
    /// A test of variables holds.
    Test(Test),
    /// Only in a [compiled](super::Compiled) condition: this bit of the history is set. It stands for the condition beside it.
    Remembered(usize, Box<Self>),
}

impl Condition {
    pub(crate) fn negated(self) -> Self {
        Self::Not(Box::new(self))
    }

    /// The conditions directly within it, from left to right.
    fn parts(&self) -> Vec<&Self> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().collect(),
            Self::Not(part) | Self::Ever(part) | Self::Always(part) | Self::End(part) => vec![part],
            Self::Implies(premise, conclusion) => vec![premise, conclusion],
            Self::Test(test) => test.conditions(),
            Self::Is(_) | Self::Remembered(..) => Vec::new(),
        }
    }

    pub(crate) fn parts_mut(&mut self) -> Vec<&mut Self> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter_mut().collect(),
            Self::Not(part) | Self::Ever(part) | Self::Always(part) | Self::End(part) => vec![part],
            Self::Implies(premise, conclusion) => vec![premise, conclusion],
            Self::Test(test) => test.conditions_mut(),
            Self::Is(_) | Self::Remembered(..) => Vec::new(),
        }
    }

    /// Itself and every condition within it, from left to right.
    pub fn descendants(&self) -> Vec<&Self> {
        let within = self.parts().into_iter().flat_map(Self::descendants);
        [self].into_iter().chain(within).collect()
    }

    /// Its facts, from left to right.
    pub fn facts(&self) -> Vec<Fact> {
        let fact = |part: &Self| match part {
            Self::Is(fact) => Some(*fact),
            _ => None,
        };
        self.descendants().into_iter().filter_map(fact).collect()
    }

    /// Its tests, from left to right.
    pub fn tests(&self) -> impl Iterator<Item = &Test> {
        self.descendants()
            .into_iter()
            .filter_map(|part| match part {
                Self::Test(test) => Some(test),
                _ => None,
            })
    }

    /// The condition with each transaction in place of `it`; `None` if it does not use `it`.
    pub fn instances(&self, transactions: &[Txn]) -> Option<Vec<Self>> {
        let about = |txn| {
            let mut instance = self.clone();
            instance.substitute(txn);
            instance
        };
        // Any transaction serves to find out whether something is substituted.
        let uses_it = about(Txn::Of(ProducerIndex(0), 0)) != *self;
        uses_it.then(|| transactions.iter().copied().map(about).collect())
    }

    fn substitute(&mut self, txn: Txn) {
        if let Self::Is(
            Fact::Outcome(own @ Txn::It, _)
            | Fact::Holds(_, _, Some(own @ Txn::It))
            | Fact::Skipped(_, own @ Txn::It)
            | Fact::Received(_, own @ Txn::It),
        ) = self
        {
            *own = txn;
        }
        for part in self.parts_mut() {
            part.substitute(txn);
        }
    }
}

/// A fixed phrase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact {
    /// `P0's commit is acknowledged`
    Outcome(Txn, Fate),
    /// `p0 has a commit marker of P0`
    Holds(Option<PartitionIndex>, Kind, Option<Txn>),
    /// `reader/0 skipped P0`: a record of the transaction is below the consumer's position but was not returned.
    /// `a consumer` is one that has read up to the last stable offset.
    Skipped(Option<u8>, Txn),
    /// `reader/0 received P0`
    Received(Option<u8>, Txn),
    /// `S1 is violated`
    Violated(Id),
    /// `P's end_txn returns INVALID_TXN_STATE`: at some time before.
    Response(Option<ProducerIndex>, Option<&'static str>, ErrorCode),
    /// `timeout happened`: at some time before.
    Happened(&'static str),
}

/// A transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Txn {
    /// `P0`: the first one of P.
    Of(ProducerIndex, u8),
    /// `it`: a variable, bound to the same transaction throughout the query.
    It,
}

/// A kind of record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A data record or a transactional offset commit.
    Data,
    /// A commit marker.
    CommitMarker,
    /// An abort marker.
    AbortMarker,
}

/// A transaction's outcome as its application sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Commit was requested.
    CommitRequested,
    /// Abort was requested.
    AbortRequested,
    /// The commit was acknowledged.
    Committed,
    /// The abort was acknowledged.
    Aborted,
    /// A definite error: the transaction is not committed.
    Refused,
    /// An error that leaves the outcome unknown.
    Unknown,
}

impl Fact {
    /// The objects that it names.
    pub(crate) fn objects(self) -> impl Iterator<Item = Object> {
        let (actor, txn) = match self {
            Self::Response(who, ..) => (who.map(Object::Producer), None),
            Self::Outcome(txn, _) => (None, Some(txn)),
            Self::Holds(partition, _, txn) => (partition.map(Object::Partition), txn),
            Self::Skipped(who, txn) | Self::Received(who, txn) => {
                (who.map(Object::Consumer), Some(txn))
            }
            Self::Violated(_) | Self::Happened(_) => (None, None),
        };
        let txn = match txn {
            Some(Txn::Of(producer, number)) => Some(Object::Transaction(producer, number)),
            Some(Txn::It) | None => None,
        };
        actor.into_iter().chain(txn)
    }

    /// Whether it is about a fault or an exception inside a broker, which only the protocol model has.
    pub fn is_internal(self) -> bool {
        self == Fact::Violated(Id::S15)
            || Fault::variations().any(|fault| self == Fact::Happened(fault.name()))
    }
}

impl Fate {
    /// Every outcome, with its keywords.
    pub const ALL: [(&'static str, Self); 6] = [
        ("asked to commit", Self::CommitRequested),
        ("asked to abort", Self::AbortRequested),
        ("told committed", Self::Committed),
        ("told aborted", Self::Aborted),
        ("told an error", Self::Refused),
        ("told nothing certain", Self::Unknown),
    ];
}

impl fmt::Display for Txn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Of(producer, txn) => write!(f, "{producer}{txn}"),
            Self::It => f.write_str("it"),
        }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let consumer =
            |who: Option<u8>| who.map_or("a consumer".to_owned(), |n| format!("reader/{n}"));
        let partition = |index: Option<PartitionIndex>| {
            index.map_or("a partition".to_owned(), |p| format!("p{}", p.0))
        };
        match *self {
            Self::Outcome(txn, fate) => {
                let whose = match txn {
                    Txn::It => "its".to_owned(),
                    Txn::Of(..) => format!("{txn}'s"),
                };
                match fate {
                    Fate::CommitRequested => write!(f, "{whose} commit is requested"),
                    Fate::AbortRequested => write!(f, "{whose} abort is requested"),
                    Fate::Committed => write!(f, "{whose} commit is acknowledged"),
                    Fate::Aborted => write!(f, "{whose} abort is acknowledged"),
                    Fate::Refused => write!(f, "{txn} has a definite error"),
                    Fate::Unknown => write!(f, "{whose} outcome is unknown"),
                }
            }
            Self::Holds(p, kind, txn) => {
                let kind = match kind {
                    Kind::Data => "data",
                    Kind::CommitMarker => "a commit marker",
                    Kind::AbortMarker => "an abort marker",
                };
                write!(f, "{} has {kind}", partition(p))?;
                txn.iter().try_for_each(|txn| write!(f, " of {txn}"))
            }
            Self::Skipped(who, txn) => write!(f, "{} skipped {txn}", consumer(who)),
            Self::Received(who, txn) => write!(f, "{} received {txn}", consumer(who)),
            Self::Violated(id) => write!(f, "{} is violated", id.name()),
            Self::Response(None, None, error) => write!(f, "a producer receives {error}"),
            Self::Response(Some(who), None, error) => write!(f, "{who} receives {error}"),
            Self::Response(None, Some(request), error) => write!(f, "{request} returns {error}"),
            Self::Response(Some(who), Some(request), error) => {
                write!(f, "{who}'s {request} returns {error}")
            }
            Self::Happened(verb) => write!(f, "{verb} happened"),
        }
    }
}

/// Parenthesizes compound conditions.
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operand = |f: &mut fmt::Formatter<'_>, part: &Self, is_compound: bool| {
            let (open, close) = if is_compound { ("(", ")") } else { ("", "") };
            f.write_str(open)?;
            part.fmt(f)?;
            f.write_str(close)
        };
        let list = |f: &mut fmt::Formatter<'_>, parts: &[&Self], between: &str| {
            parts.iter().enumerate().try_for_each(|(i, part)| {
                f.write_str(if i == 0 { "" } else { between })?;
                operand(f, part, part.is_open_ended())
            })
        };
        let of = |f: &mut fmt::Formatter<'_>, word: &str, part: &Self| {
            write!(f, "{word} ")?;
            let is_atom = matches!(part, Self::Is(_) | Self::Test(_));
            operand(f, part, !is_atom || part.is_open_ended())
        };
        match self {
            Self::All(_) => list(f, &self.parts(), " and "),
            Self::Any(_) => list(f, &self.parts(), " or "),
            Self::Implies(..) => list(f, &self.parts(), " implies "),
            Self::Not(part) => match &**part {
                Self::Test(Test::IsSet(path)) => write!(f, "{path} is unset"),
                _ => of(f, "not", part),
            },
            Self::Ever(part) => of(f, "ever", part),
            Self::Always(part) => of(f, "always", part),
            Self::End(part) => of(f, "in the end", part),
            Self::Is(fact) => fact.fmt(f),
            Self::Test(test) => test.fmt(f),
            Self::Remembered(_, meaning) => meaning.fmt(f),
        }
    }
}

impl Condition {
    /// Whether its text would take in an operator that follows it.
    fn is_open_ended(&self) -> bool {
        match self {
            Self::All(_) | Self::Any(_) | Self::Implies(..) => true,
            Self::Test(test @ Test::Quantified(..)) => test.about_anyone().is_none(),
            _ => false,
        }
    }
}
