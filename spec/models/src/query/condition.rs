//! The syntax tree of a condition, and its text form, which round-trips through the parser.

use super::term::Term;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::producer::Phase;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::Id;
use fencepost_spec::types::{PartitionIndex, ProducerIndex};
use std::fmt;

/// The faults that only models other than the protocol model have.
pub(super) const OTHER_FAULTS: [&str; 12] = [
    "power-cut",
    "kill",
    "plain-commit",
    "refused-partition",
    "stale-request",
    "rejected-proposal",
    "absent-replica",
    "unclean-election",
    "lost-heartbeat",
    "lost-message",
    "early-timeout",
    "rejected-request",
];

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
    /// It holds, or held before.
    Ever(Box<Self>),
    /// It holds, and held in every state before.
    Always(Box<Self>),
    /// It holds in a terminal state.
    End(Box<Self>),
    /// A fact holds.
    Is(Fact),
}

impl Condition {
    /// Its facts, from left to right.
    pub(super) fn facts(&self) -> Vec<Fact> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().flat_map(Self::facts).collect(),
            Self::Not(part) | Self::Ever(part) | Self::Always(part) | Self::End(part) => {
                part.facts()
            }
            Self::Is(atom) => vec![*atom],
        }
    }

    /// The same with each fact replaced.
    pub(super) fn map(&self, replace: &impl Fn(Fact) -> Fact) -> Self {
        let list = |parts: &[Self]| parts.iter().map(|it| it.map(replace)).collect();
        let one = |part: &Self| Box::new(part.map(replace));
        match self {
            Self::All(parts) => Self::All(list(parts)),
            Self::Any(parts) => Self::Any(list(parts)),
            Self::Not(part) => Self::Not(one(part)),
            Self::Ever(part) => Self::Ever(one(part)),
            Self::Always(part) => Self::Always(one(part)),
            Self::End(part) => Self::End(one(part)),
            Self::Is(fact) => Self::Is(replace(*fact)),
        }
    }
}

/// An atomic proposition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact {
    /// `p0 last stable offset < p0 high watermark`
    Compare(Term, Order, Term),
    /// `id 0 CompleteCommit`: according to the transaction-state log.
    Id(u8, TransactionState),
    /// `coordinator/1 id 0 Ongoing`: according to a broker, which may have been deposed.
    Cached(u8, u8, TransactionState),
    /// `P Fatal`
    Producer(Option<ProducerIndex>, Stage),
    /// `P0's commit is acknowledged`
    Outcome(Txn, Fate),
    /// `p0 has a commit marker of P0`
    Holds(Option<PartitionIndex>, Kind, Option<Txn>),
    /// `p0 has an open transaction`
    Open(Option<PartitionIndex>),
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

/// How two numbers compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Less than.
    Less,
    /// Not more than.
    AtMost,
    /// The same.
    Equal,
    /// Not the same.
    Unequal,
    /// Not less than.
    AtLeast,
    /// More than.
    Greater,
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

/// A producer's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Not started.
    Unstarted,
    /// Waiting for its first producer ID and epoch.
    Initializing,
    /// In a transaction.
    InTransaction,
    /// A send failed: only an abort may follow.
    AbortableError,
    /// Waiting for the external manager (KIP-939).
    Prepared,
    /// EndTxn is in flight.
    Ending,
    /// Waiting for a new epoch (KIP-360).
    Bumping,
    /// Finished.
    Done,
    /// Received a fatal error.
    Fatal,
    /// Crashed; never restarts.
    Crashed,
}

impl Stage {
    /// Every stage.
    pub const ALL: [Self; 10] = [
        Self::Unstarted,
        Self::Initializing,
        Self::InTransaction,
        Self::AbortableError,
        Self::Prepared,
        Self::Ending,
        Self::Bumping,
        Self::Done,
        Self::Fatal,
        Self::Crashed,
    ];

    /// The stage of a phase.
    pub fn of(phase: Phase) -> Self {
        match phase {
            Phase::Unstarted => Self::Unstarted,
            Phase::Initializing => Self::Initializing,
            Phase::InTransaction => Self::InTransaction,
            Phase::AbortableError => Self::AbortableError,
            Phase::Prepared => Self::Prepared,
            Phase::Ending(_) => Self::Ending,
            Phase::Bumping => Self::Bumping,
            Phase::Done => Self::Done,
            Phase::Fatal => Self::Fatal,
            Phase::Crashed => Self::Crashed,
        }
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

impl Order {
    pub(super) fn holds(self, left: i32, right: i32) -> bool {
        match self {
            Self::Less => left < right,
            Self::AtMost => left <= right,
            Self::Equal => left == right,
            Self::Unequal => left != right,
            Self::AtLeast => left >= right,
            Self::Greater => left > right,
        }
    }

    /// Every comparison, with its operator.
    pub const ALL: [(&'static str, Self); 6] = [
        ("<", Self::Less),
        ("<=", Self::AtMost),
        ("=", Self::Equal),
        ("!=", Self::Unequal),
        (">=", Self::AtLeast),
        (">", Self::Greater),
    ];
}

/// The text of a value in a list.
pub(super) fn word<T: PartialEq>(all: &[(&'static str, T)], value: &T) -> &'static str {
    let found = all.iter().find(|(_, known)| known == value);
    found.map_or("", |(word, _)| word)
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
            Self::Compare(left, order, right) => {
                write!(f, "{left} {} {right}", word(&Order::ALL, &order))
            }
            Self::Id(id, state) => write!(f, "id {id} {state:?}"),
            Self::Cached(broker, id, state) => {
                write!(f, "coordinator/{broker} id {id} {state:?}")
            }
            Self::Producer(Some(producer), stage) => write!(f, "{producer} {stage:?}"),
            Self::Producer(None, stage) => write!(f, "a producer {stage:?}"),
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
            Self::Open(p) => write!(f, "{} has an open transaction", partition(p)),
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
        let list = |f: &mut fmt::Formatter<'_>, parts: &[Self], between: &str| {
            parts.iter().enumerate().try_for_each(|(i, part)| {
                f.write_str(if i == 0 { "" } else { between })?;
                operand(f, part, matches!(part, Self::All(_) | Self::Any(_)))
            })
        };
        let of = |f: &mut fmt::Formatter<'_>, word: &str, part: &Self| {
            write!(f, "{word} ")?;
            operand(f, part, !matches!(part, Self::Is(_)))
        };
        match self {
            Self::All(parts) => list(f, parts, " and "),
            Self::Any(parts) => list(f, parts, " or "),
            Self::Not(part) => of(f, "not", part),
            Self::Ever(part) => of(f, "ever", part),
            Self::Always(part) => of(f, "always", part),
            Self::End(part) => of(f, "in the end", part),
            Self::Is(fact) => fact.fmt(f),
        }
    }
}
