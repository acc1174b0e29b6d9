//! Why an event is rejected or inconclusive.

use std::fmt;

/// Why an event does not fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mismatch {
    /// No state of the model gives it.
    Refused(String),
    /// The result is inconclusive.
    Abandoned(Cause),
}

/// Why validation of an ID was abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The internal steps between two events exceed this many states.
    Orders(usize),
    /// Too many requests were left without a response.
    Unanswered,
    /// The simplest explanation of its events was wrong too often.
    Replays,
    /// An event does not fit, but the internal events may omit its cause.
    IncompleteEvents,
    /// An operator sent a marker, and the recording has no internal events.
    OperatorsMarker,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Orders(most) => write!(
                f,
                "the search exceeded {most} states"
            ),
            Self::Unanswered => f.write_str(
                "too many of its requests have an unknown outcome",
            ),
            Self::Replays => f.write_str("its history is too long to try every explanation"),
            Self::IncompleteEvents => f.write_str(
                "its internal events may omit a failure; delete the first line to validate the client traffic alone",
            ),
            Self::OperatorsMarker => f.write_str(
                "a marker was sent by an admin client, and the recording lacks the coordinator epochs needed to check it",
            ),
        }
    }
}
