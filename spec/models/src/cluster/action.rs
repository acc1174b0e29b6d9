//! The steps of a cluster, and their text.

use crate::journal;
use fencepost_spec::system;
use fencepost_spec::trace::Line;
use std::fmt;

/// One step of a cluster or its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Action {
    /// A step of a client or of the leader's state machines.
    Leader(journal::Action),
    /// The deposed leader handles a request.
    Deposed(system::Action),
    /// A majority has fsynced this many more records.
    Commit(u8),
    /// The replica that leads next applies one committed record to its segments.
    Apply,
    /// The leader's lease lapses, and Raft rejects its proposal of this many records.
    Reject(u8),
    /// The leader regains its lease in the same term and proposes the rejected records again.
    RenewLease,
    /// A new term begins. Its leader has this many of the unapplied records.
    Elect(Election, u8),
    /// The new leader commits the first entry of its term, and with it all inherited records.
    CommitTerm,
    /// The new leader loads its state machines from its segments and starts to serve.
    Load,
    /// The replica that leads next falls so far behind that it needs a snapshot.
    FallBehind,
}

/// How leadership changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Election {
    /// The leader stops or resigns, which closes its connections. Any node may succeed it, including itself.
    Crash,
    /// The leader is cut off from its peers but not from clients, and does not learn of its successor.
    Partition,
    /// The deposed leader rejoins and is elected again, without a restart.
    Rejoin,
}

/// The action's line in a trace file.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader(step) => step.fmt(f),
            Self::Deposed(step) => write!(f, "{} leader=deposed", Line::from(step)),
            Self::Commit(records) => write!(f, "raft commit_records records={records}"),
            Self::Apply => f.write_str("raft apply_committed"),
            Self::Reject(records) => write!(f, "raft reject_proposal records={records}"),
            Self::RenewLease => f.write_str("raft renew_lease"),
            Self::Elect(election, records) => {
                let after = match election {
                    Election::Crash => "crash",
                    Election::Partition => "partition",
                    Election::Rejoin => "rejoin",
                };
                write!(f, "raft elect_leader after={after} records={records}")
            }
            Self::CommitTerm => f.write_str("raft commit_term"),
            Self::Load => f.write_str("raft load_state"),
            Self::FallBehind => f.write_str("raft fall_behind"),
        }
    }
}

impl Action {
    /// The action in prose, after the name of its actor.
    pub fn sentence(&self) -> String {
        match self {
            Self::Leader(step) => step.sentence(),
            Self::Deposed(step) => {
                format!("{}, on the deposed leader", Line::from(step).sentence())
            }
            _ => format!("raft: {}", self.description()),
        }
    }

    /// The sentence without its subject.
    #[doc(hidden)]
    pub fn description(&self) -> String {
        match self {
            Self::Leader(step) => step.description(),
            Self::Deposed(step) => step.verb().description.to_owned(),
            Self::Commit(records) => format!("commits {records} journal record(s)"),
            Self::Apply => "a replica applies a committed record".to_owned(),
            Self::Reject(records) => {
                format!("rejects a proposal of {records} record(s) because the lease lapsed")
            }
            Self::RenewLease => "renews the leader's lease in the same term".to_owned(),
            Self::Elect(election, records) => {
                let event = match election {
                    Election::Crash => "replaces the crashed leader",
                    Election::Partition => "deposes the partitioned leader",
                    Election::Rejoin => "re-elects the deposed leader",
                };
                format!("{event}; {records} unapplied record(s) survive")
            }
            Self::CommitTerm => "commits the first entry of the new term".to_owned(),
            Self::Load => "the new leader loads its state and starts to serve".to_owned(),
            Self::FallBehind => "a replica falls behind and will need a snapshot".to_owned(),
        }
    }
}
