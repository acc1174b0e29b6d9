//! The steps of a group's members, and their text.

use fencepost_spec::types::{ProducerIndex, TransactionResult};
use std::fmt;

/// One step of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Action {
    /// The member's index.
    pub member: usize,
    /// What happens to it.
    pub event: Event,
}

/// What a member does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Event {
    /// It sends a heartbeat and handles the response. The first one joins the group.
    Heartbeat,
    /// It sends a heartbeat whose response is lost.
    LoseHeartbeat,
    /// It stops consuming the partitions that are no longer in its assignment. Its next heartbeat acknowledges that.
    Revoke,
    /// The coordinator removes it, without its knowledge.
    Expire,
    /// It polls the next record of this partition, and processes it in a new transaction.
    Process(usize),
    /// It sends TxnOffsetCommit.
    CommitOffset,
    /// It ends its transaction.
    End(TransactionResult),
}

/// A member is named after its producer.
pub(super) fn name(member: usize) -> String {
    ProducerIndex(member as u8).to_string()
}

/// The action's line in a trace file.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = name(self.member);
        match self.event {
            Event::Heartbeat => write!(f, "{name} heartbeat"),
            Event::LoseHeartbeat => write!(f, "{name} heartbeat response=lost"),
            Event::Revoke => write!(f, "{name} revoke"),
            Event::Expire => write!(f, "group expire_member member={name}"),
            Event::Process(partition) => write!(f, "{name} process partition=p{partition}"),
            Event::CommitOffset => write!(f, "{name} txn_offset_commit"),
            Event::End(result) => write!(f, "{name} end result={result}"),
        }
    }
}

impl Action {
    /// The action in prose, after the name of its actor.
    pub fn sentence(&self) -> String {
        let name = name(self.member);
        match self.event {
            Event::Heartbeat => format!("{name}: sends ConsumerGroupHeartbeat"),
            Event::LoseHeartbeat => format!("{name}: loses a ConsumerGroupHeartbeat response"),
            Event::Revoke => format!("{name}: revokes the partitions outside its assignment"),
            Event::Expire => format!("group: expires the session of {name}"),
            Event::Process(p) => format!("{name}: processes a record of p{p} in a transaction"),
            Event::CommitOffset => format!("{name}: sends TxnOffsetCommit"),
            Event::End(result) => format!("{name}: {result}s its transaction"),
        }
    }
}
