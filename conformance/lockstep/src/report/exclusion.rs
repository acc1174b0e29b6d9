//! Everything that a run excludes from the comparison. Each exclusion is named and reported.

use crate::actors::{Excluded, Gap};

pub(crate) const STALE_MEMBER: Excluded = Excluded {
    what: "error code for a static member that expired during verification",
    reason: "the model has one member per producer; production has a new one for each instance ID",
};

/// Whether this row of a run's exclusions counts responses that differed, or that were not compared.
pub(crate) fn counts_responses(row: &str) -> bool {
    row == STALE_MEMBER.what || row == Exclusion::MarkerAhead.what()
}

/// Something that is excluded from the comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Exclusion {
    /// Both sides use the model's network, transaction-state log and external transaction manager.
    Environment,
    /// The model's client is coarser.
    Client(Gap),
    /// Ghost variables.
    Ghost,
    /// Partitions of a decided transaction in memory.
    DecidedPartitions,
    /// Sequences on the offsets partition.
    OffsetsSequences,
    /// A marker that Kafka's group has appended but not yet applied. Only the replay of a trace of Kafka has one.
    MarkerAhead,
    /// An action that production has no counterpart for.
    Action(Excluded),
    /// A step that production takes in another form, or whose comparison is weaker. The search continues after it.
    Adapted(Excluded),
}

impl Exclusion {
    /// Every exclusion that a run under Fencepost's rules can report.
    pub const ALL: &[Self] = &[
        Self::Environment,
        Self::Client(Gap::GivenUpOffsets),
        Self::Client(Gap::LateUpgrade),
        Self::Client(Gap::Lookup),
        Self::Client(Gap::EarlyCopy),
        Self::Client(Gap::AskedInError),
        Self::Client(Gap::GivenUpTogether),
        Self::Client(Gap::LastBump),
        Self::Ghost,
        Self::DecidedPartitions,
        Self::OffsetsSequences,
    ];

    /// A description of what is excluded.
    pub fn what(self) -> &'static str {
        match self {
            Self::Environment => "network, transaction-state log and the external manager",
            Self::Client(gap) => gap.what(),
            Self::Ghost => "ghost variables",
            Self::DecidedPartitions => "partitions of a decided transaction in memory",
            Self::OffsetsSequences => "sequences on the offsets partition",
            Self::MarkerAhead => "OffsetFetch between a marker's append and its application",
            Self::Action(excluded) | Self::Adapted(excluded) => excluded.what,
        }
    }

    /// The reason for the exclusion.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Environment => "both sides use the model's",
            Self::Client(gap) => gap.reason(),
            Self::Ghost => "only properties read them",
            Self::DecidedPartitions => {
                "production drops a partition when its marker is written; the pending markers are compared"
            }
            Self::OffsetsSequences => {
                "the model numbers pending offsets; records of the offsets partition have no sequences"
            }
            Self::MarkerAhead => "production applies a marker in the step that appends it",
            Self::Action(excluded) | Self::Adapted(excluded) => excluded.reason,
        }
    }

    /// Whether the two sides' states differ after it, so that the search cannot continue from there.
    pub fn cuts(self) -> bool {
        matches!(self, Self::Action(_))
    }
}
