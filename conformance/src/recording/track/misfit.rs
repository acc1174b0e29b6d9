//! Why an event does not fit, or why nobody can tell.

use std::fmt;

/// Why an event does not fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Misfit {
    /// No state of the model gives it.
    Refused(String),
    /// There are too many states to tell.
    GivenUp(Because),
}

/// Why nobody can tell any more in which state an id is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Because {
    /// What the broker may have done between two events leads to more than so many states.
    Orders(usize),
    /// Too many requests were left without an answer.
    Unanswered,
    /// Somebody else than the id's coordinator asked for a marker, and the run does not show what the cores do.
    OperatorsMarker,
}

impl fmt::Display for Because {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Orders(most) => write!(
                f,
                "the search exceeded {most} states"
            ),
            Self::Unanswered => f.write_str(
                "too many of its requests have an unknown outcome",
            ),
            Self::OperatorsMarker => f.write_str(
                "a marker was sent by an admin client, and the recording lacks the coordinator epochs needed to check it",
            ),
        }
    }
}
