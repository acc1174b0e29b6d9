//! The situations in which applications tend to go wrong. A run records those that it has reached.

use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Situation {
    Handover,
    Return,
    BusyRebalance,
    Survivor,
    Zombie,
    Orphan,
    AfterAbort,
    LargerRetry,
    InputInFlight,
    SeveralFaults,
    InterruptedRestore,
    LostDir,
    FaultedWrite(String),
}

impl fmt::Display for Situation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Handover => "a partition moves between two running instances",
            Self::Return => "a partition returns to its former owner",
            Self::BusyRebalance => "a rebalance reaches an instance that has just fetched records",
            Self::Survivor => "one of two instances ends",
            Self::Zombie => "a paused instance resumes after a takeover",
            Self::Orphan => "an instance ends with an open transaction",
            Self::AfterAbort => "a process commits after an abort",
            Self::LargerRetry => "records are fetched again together with new ones",
            Self::InputInFlight => "input arrives while a write or a commit is in flight",
            Self::SeveralFaults => "several faults hit one run",
            Self::InterruptedRestore => "a fault hits an instance that reads its own topic",
            Self::LostDir => "{dir} is lost (--lose-dir)",
            Self::FaultedWrite(topic) => return write!(out, "a fault hits a write to {topic:?}"),
        })
    }
}
