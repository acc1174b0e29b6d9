//! The steps of replicas, and their text.

use fencepost_spec::system;
use fencepost_spec::trace::Line;
use std::fmt;

/// One step of a replica, a leader or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Action {
    /// A step of the protocol model.
    Step(system::Action),
    /// A step of the replica with this number. Replica 0 is the first leader.
    Replica(Topic, u8, Event),
}

/// The topic whose partition is replicated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Topic {
    /// Data partition 0. If the cleaner runs, all its records have the same key.
    Data,
    /// `__transaction_state`.
    TransactionState,
}

/// What a replica does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Event {
    /// It stops fetching, and the leader removes it from the ISR.
    LeaveIsr,
    /// It fetches the next record that the leader still has.
    Fetch,
    /// It has caught up, and the leader adds it to the ISR.
    JoinIsr,
    /// Its cleaner makes one pass, at least `delete.retention.ms` after the previous one.
    Clean,
    /// It is elected from the ISR.
    Elect,
    /// Every member of the ISR fails, and it is elected from outside (`unclean.leader.election.enable`).
    ElectUnclean,
}

impl Event {
    /// Its verb in a trace.
    pub(crate) fn verb(self) -> &'static str {
        match self {
            Self::LeaveIsr => "leave_isr",
            Self::Fetch => "fetch",
            Self::JoinIsr => "join_isr",
            Self::Clean => "compact",
            Self::Elect => "elect",
            Self::ElectUnclean => "elect_unclean",
        }
    }

    /// The name of the fault whose budget it spends, if any.
    pub fn fault(self) -> Option<&'static str> {
        match self {
            Self::LeaveIsr => Some("absent-replica"),
            Self::Clean => Some("compaction"),
            Self::Elect => Some("election"),
            Self::ElectUnclean => Some("unclean-election"),
            Self::Fetch | Self::JoinIsr => None,
        }
    }
}

impl Topic {
    /// The actor that is its leader in the protocol model.
    pub(super) fn leader(self) -> &'static str {
        match self {
            Self::Data => "p0",
            Self::TransactionState => "log",
        }
    }

    /// A replica's name in traces and facts.
    pub(super) fn replica(self, number: u8) -> String {
        format!("{}-replica/{number}", self.leader())
    }
}

/// The action's line in a trace file.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Step(step) => Line::from(&step).fmt(f),
            Self::Replica(topic, number, event) => {
                write!(f, "{} {}", topic.replica(number), event.verb())
            }
        }
    }
}

impl Action {
    /// The action in prose, after the name of its actor.
    pub fn sentence(&self) -> String {
        match *self {
            Self::Step(step) => Line::from(&step).sentence(),
            Self::Replica(topic, number, event) => {
                format!("{}: {}", topic.replica(number), event.description())
            }
        }
    }
}

impl Event {
    /// What happens, as a sentence without its subject.
    #[doc(hidden)]
    pub fn description(self) -> &'static str {
        match self {
            Self::LeaveIsr => "goes offline and leaves the ISR",
            Self::Fetch => "fetches from the leader",
            Self::JoinIsr => "has caught up and joins the ISR",
            Self::Clean => "compacts its log",
            Self::Elect => "is elected leader from the ISR",
            Self::ElectUnclean => "is elected leader from outside the ISR",
        }
    }
}
