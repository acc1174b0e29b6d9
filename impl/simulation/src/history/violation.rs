//! The anomalies that a run can reveal.

use std::fmt;

/// The checked properties, each named after its violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Property {
    /// A consumer skipped a committed record.
    LostWrite,
    /// No consumer received a committed record, although every partition was read to its end.
    UnseenMessage,
    /// A `read_committed` consumer received a record that belongs to no committed transaction.
    AbortedRead,
    /// A record appears twice in a log, or was processed by two committed transactions.
    Duplicate,
    /// Records are not in send order, or a consumer moved backwards.
    Reordered,
    /// Two records were reported at the same offset.
    InconsistentOffset,
    /// A committed offset decreased.
    OffsetWentBack,
    /// Two producer sessions received the same producer ID and epoch.
    IdentityGivenTwice,
    /// The broker reused a leader epoch, so clients cannot detect truncation after a power loss.
    LeaderEpochReused,
    /// An observer reported node behaviour that the protocol model does not allow.
    NotInModel,
    /// The broker failed to start from the contents of its disk.
    NoStart,
    /// The broker panicked.
    Panic,
}

impl Property {
    /// Every property.
    pub const ALL: [Self; 12] = [
        Self::LostWrite,
        Self::UnseenMessage,
        Self::AbortedRead,
        Self::Duplicate,
        Self::Reordered,
        Self::InconsistentOffset,
        Self::OffsetWentBack,
        Self::IdentityGivenTwice,
        Self::LeaderEpochReused,
        Self::NotInModel,
        Self::NoStart,
        Self::Panic,
    ];

    /// Its name in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::LostWrite => "lost-write",
            Self::UnseenMessage => "unseen-message",
            Self::AbortedRead => "aborted-read",
            Self::Duplicate => "duplicate",
            Self::Reordered => "reordered",
            Self::InconsistentOffset => "inconsistent-offset",
            Self::OffsetWentBack => "offset-went-back",
            Self::IdentityGivenTwice => "identity-given-twice",
            Self::LeaderEpochReused => "leader-epoch-reused",
            Self::NotInModel => "not-in-the-model",
            Self::NoStart => "no-start",
            Self::Panic => "panic",
        }
    }
}

/// A violation of a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The violated property.
    pub property: Property,
    /// A description of the evidence.
    pub description: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.property.name(), self.description)
    }
}
