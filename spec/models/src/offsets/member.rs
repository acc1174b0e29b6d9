//! The member: an application that processes input in transactions.

use super::TOPICS;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::types::List;

/// The member's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    /// It must fetch its committed offsets.
    Reading,
    /// It has its positions and has begun a transaction.
    Begun,
    /// Its offsets are pending, or there was nothing to process.
    Sent,
    /// An offset was rejected: only an abort may follow.
    Failed,
    /// It has finished, or received a fatal error.
    Done,
}

/// An input that a transaction has processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Input {
    /// The topic name, as an index.
    pub topic: u8,
    /// The topic ID.
    pub id: u8,
    /// The input's offset.
    pub number: u8,
}

/// The member.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    /// Its state.
    pub phase: Phase,
    /// Its transaction.
    pub transaction: u8,
    /// The next input of each topic.
    pub position: [u8; TOPICS],
    /// The topic ID that it reads for each topic name.
    pub reads: [u8; TOPICS],
    /// What it has processed in this transaction.
    pub processed: List<Input, 2>,
    /// Its transaction state at the coordinator.
    pub coordinator: TransactionState,
}

impl Default for Member {
    fn default() -> Self {
        Self {
            phase: Phase::Reading,
            transaction: 0,
            position: [0; TOPICS],
            reads: [0; TOPICS],
            processed: List::new(),
            coordinator: TransactionState::Empty,
        }
    }
}
