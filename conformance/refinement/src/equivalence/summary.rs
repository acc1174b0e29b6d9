//! The result of a comparison.

use serde::Serialize;

/// An actor that is compared alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Actor {
    /// The transaction coordinator.
    Coordinator,
    /// The leader of a data partition.
    Partition,
    /// The group coordinator.
    Group,
}

impl Actor {
    /// Every actor.
    pub const ALL: [Self; 3] = [Self::Coordinator, Self::Partition, Self::Group];

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Coordinator => "transaction coordinator",
            Self::Partition => "partition",
            Self::Group => "group coordinator",
        }
    }
}

/// What some parts have compared, up to the first difference.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Summary {
    /// The start states of the coordinator's induction.
    pub start_states: u64,
    /// The pairs of states that were compared.
    pub states: u64,
    /// The inputs that both sides got.
    pub steps: u64,
    /// The random sequences.
    pub sequences: u64,
    /// The Fetch or OffsetFetch responses that were compared.
    pub fetches: u64,
    /// The first difference.
    pub difference: Option<Difference>,
}

/// The steps from a start state to the first one that fails the check.
#[derive(Clone, Debug, Serialize)]
pub struct Difference {
    /// The actor whose two sides differ.
    pub actor: Actor,
    /// The broker's `transaction.version`. Only the transaction coordinator reads it.
    pub transaction_version: u8,
    /// Always true: the broker has all protocol fixes. It remains a field of `--json`.
    pub protocol_fixes: bool,
    /// The inputs. The transaction coordinator's begin with the load of a record, and the others' with an empty log.
    pub steps: Vec<String>,
    /// What is wrong after the last step.
    pub differences: Vec<String>,
}

impl FromIterator<Self> for Summary {
    fn from_iter<I: IntoIterator<Item = Self>>(parts: I) -> Self {
        parts.into_iter().fold(Self::default(), |sum, part| Self {
            start_states: sum.start_states + part.start_states,
            states: sum.states + part.states,
            steps: sum.steps + part.steps,
            sequences: sum.sequences + part.sequences,
            fetches: sum.fetches + part.fetches,
            difference: sum.difference.or(part.difference),
        })
    }
}
