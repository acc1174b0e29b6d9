//! A detailed model of one group's offsets, covering what the protocol model omits. A member processes two input topics
//! in several transactions and commits the offsets of both in one request. Meanwhile another client commits an offset
//! without a transaction, and a topic is deleted and recreated.
//!
//! This model is separate from [`System`](fencepost_spec::system::System), which has one input and only transactional commits. A
//! transaction ends in one step here; `System` explores the interleavings between its marker and its completion.
//!
//! SOURCE: KIP-447; `OffsetMetadataManager` of Kafka 4.4.0.

pub mod catalogue;
mod member;
pub mod mutants;
mod properties;
mod state;
mod step;
mod text;

pub use member::{Member, Phase};
pub use properties::violated;
pub use state::{Commit, Kind, Offsets, Record, Staged, State, Topic};
pub use text::told;

use fencepost_spec::types::{TransactionResult, TransactionVersion};

/// The input topics.
pub const TOPICS: usize = 2;

/// The bounds of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Scenario {
    /// How many topics the member reads: one or both.
    pub topics: u8,
    /// How many inputs each has.
    pub inputs: u8,
    /// How many transactions the member may try.
    pub transactions: u8,
    /// The number of non-transactional offset commits.
    pub plain_commits: u8,
    /// The number of topic deletions. A deleted topic may be recreated at any time.
    pub deletions: u8,
    /// How often one partition of a request is rejected, for example by an authorization failure.
    pub refusals: u8,
}

/// The rules, Kafka's by default; a mutant is an edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Rules {
    /// Of two commits, the later one in the log wins, whichever became visible first.
    pub later_record_wins: bool,
    /// The tombstone for a deleted topic's offset also removes its pending transactional offsets.
    pub tombstone_takes_staged: bool,
    /// Requests identify topics by ID, so a recreated topic is distinct (TxnOffsetCommit v6).
    pub topics_have_ids: bool,
    /// One rejected partition fails the transaction, whatever the results for the others.
    pub each_refusal_counts: bool,
    /// After each transaction the member reads the committed offsets again.
    pub reads_again: bool,
    /// The client ends an empty transaction locally, because the coordinator has no record of it.
    pub empty_ends_at_client: bool,
}

impl Rules {
    /// Kafka's, with requests that name topics by id.
    pub const KAFKA: Self = Self {
        later_record_wins: true,
        tombstone_takes_staged: true,
        topics_have_ids: true,
        each_refusal_counts: true,
        reads_again: true,
        empty_ends_at_client: true,
    };
}

/// The offsets of a group: a scenario under rules, as a stateright model.
#[derive(Clone, Copy, Debug)]
pub struct Group {
    /// The bounds.
    pub scenario: Scenario,
    /// The rules.
    pub rules: Rules,
    /// The transaction version, which selects EndTxn's decision table.
    pub version: TransactionVersion,
}

/// The actions of the offsets model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// The member fetches its committed offsets.
    Read,
    /// The member processes one input from each topic and sends the next offsets in one TxnOffsetCommit.
    Stage,
    /// The same, but the offset for this topic is rejected.
    StageWithout(u8),
    /// The member ends its transaction.
    End(TransactionResult),
    /// Another client commits an offset without a transaction.
    CommitPlainly(u8, u8),
    /// A topic is deleted.
    Delete(u8),
    /// A topic of the same name is created.
    Create(u8),
}

impl stateright::Model for Group {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::initial(&self.scenario)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.take(state, action)
    }
}
