//! The state of the offsets model: the offsets partition, the coordinator's cache, the topics and the member.

use super::{Member, Scenario, TOPICS};
use fencepost_spec::types::{List, TransactionResult};

/// A topic. Recreating it under the same name gives it a new ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Topic {
    /// The topic ID.
    pub id: u8,
    /// Whether it exists.
    pub exists: bool,
}

/// A committed offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Commit {
    /// The next input to read.
    pub offset: u8,
    /// The offset of its record in the log.
    pub at: u8,
    /// The ID of the topic that it refers to. Only the `topics_have_ids` rule reads it.
    pub ghost_id: u8,
}

/// A record of the offsets partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Record {
    /// Its content.
    pub kind: Kind,
    /// Its transaction; `None` for a non-transactional commit or a tombstone.
    pub transaction: Option<u8>,
}

/// The content of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A topic's offset, committed or pending.
    Offset(u8, Commit),
    /// Deletes a topic's offsets.
    Tombstone(u8),
    /// A transaction has ended.
    Marker(TransactionResult),
}

/// A pending transactional offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Staged {
    /// The transaction.
    pub transaction: u8,
    /// The topic.
    pub topic: u8,
    /// The offset.
    pub commit: Commit,
}

/// The coordinator's in-memory state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Offsets {
    /// The committed offset of each topic.
    pub committed: [Option<Commit>; TOPICS],
    /// The pending transactional offsets.
    pub staged: List<Staged, 4>,
}

/// The global state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The offsets partition.
    pub log: List<Record, 8>,
    /// The coordinator.
    pub offsets: Offsets,
    /// The topics.
    pub topics: [Topic; TOPICS],
    /// The member.
    pub member: Member,
    /// The remaining budget of non-transactional commits.
    pub plain_commits: u8,
    /// The remaining budget of topic deletions.
    pub deletions: u8,
    /// The remaining budget of rejected partitions.
    pub refusals: u8,
    /// What committed transactions have processed: topic, its id, the input.
    pub ghost_processed: List<(u8, u8, u8), 8>,
    /// An input was processed by two committed transactions.
    pub ghost_twice: bool,
    /// Whether a definite error was returned without a cause.
    pub ghost_refused: bool,
}

impl State {
    /// The initial state: every topic exists and nothing is committed.
    pub fn initial(scenario: &Scenario) -> Self {
        Self {
            log: List::new(),
            offsets: Offsets::default(),
            topics: [Topic {
                id: 0,
                exists: true,
            }; TOPICS],
            member: Member::default(),
            plain_commits: scenario.plain_commits,
            deletions: scenario.deletions,
            refusals: scenario.refusals,
            ghost_processed: List::new(),
            ghost_twice: false,
            ghost_refused: false,
        }
    }

    /// Appends a record and returns its offset.
    pub(super) fn append(&mut self, kind: Kind, transaction: Option<u8>) -> u8 {
        self.log.push(Record { kind, transaction });
        self.log.len() as u8 - 1
    }
}
