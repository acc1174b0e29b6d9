//! What a shard has beside its state machines.

use super::placement::Position;
use fencepost_spec::actors::coordinator::TransactionLog;
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::message::Message;
use fencepost_spec::types::{Ghost, List};
use std::sync::Arc;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Shard {
    pub term: u8,
    /// The controller's position as recorded in this shard's journal.
    pub metadata: Position,
    /// What a new leader would load. `None` once no election is left; every step then commits at once.
    pub committed: Option<Arc<Committed>>,
    /// The messages that wait for the journal to commit, in order.
    pub gate: Vec<Envelope>,
    /// The messages in flight from the other shard, by their sender's term and sequence number.
    pub stream: Vec<Envelope>,
    /// The verification requests that it has sent and that have no response.
    pub verifying: Vec<Envelope>,
    pub next_token: u8,
    /// The verification requests that it has received and that wait for markers or metadata.
    pub held: Vec<Envelope>,
}

/// A message with the fields that the design adds to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Envelope {
    pub message: Message,
    /// For a request, the position that created its partition.
    pub created: Position,
    /// For a verification and its response.
    pub token: Option<Token>,
    /// For a verification, whether the coordinator's metadata has had its partition. From then on only the name counts.
    pub is_resolved: bool,
}

impl From<Message> for Envelope {
    fn from(message: Message) -> Self {
        Self {
            message,
            created: Position::Created,
            token: None,
            is_resolved: false,
        }
    }
}

/// Identifies a verification at the leader that requested it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Token {
    pub shard: usize,
    pub term: u8,
    pub number: u8,
}

/// The contents of a shard's journal.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Committed {
    pub metadata: Position,
    /// With the transactions that it records as timed out.
    pub transactions: Option<(TransactionLog, List<Ghost, 1>)>,
    /// In the order of `Placement::of`.
    pub partitions: Vec<Partition>,
    pub group: Option<Group>,
}
