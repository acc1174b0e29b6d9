//! The journal: what the disk has, what it does not have yet, and what waits for that.

use crate::coordinator::TransactionMetadata;
use crate::group::MemberSet;
use crate::message::Message;
use crate::types::*;
use crate::world;
use crate::written_over::written_over;
use serde::{Deserialize, Serialize};

/// A record of the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Record {
    /// The next record or marker of a partition, the offsets partition among them.
    Partition(PartitionIndex),
    /// A record of the transaction-state log.
    Transaction(TransactionalId, Option<TransactionMetadata>),
    /// Who is in the group.
    Membership(Membership),
    /// The next block of producer ids.
    ProducerIds,
}

/// What the log says of the members of the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Membership {
    /// The generation.
    pub generation: Generation,
    /// The member that owns the input.
    pub member: ProducerIndex,
    /// Who is a member.
    pub members: MemberSet,
    /// Whose instance id another member has taken over.
    pub replaced: MemberSet,
}

impl Membership {
    fn of(world: &world::State) -> Option<Self> {
        let group = world.group.as_ref()?;
        Some(Self {
            generation: group.generation,
            member: group.member,
            members: group.members,
            replaced: group.replaced,
        })
    }
}

/// An answer that waits for records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Waiting {
    /// The answer.
    pub answer: Message,
    /// For how many of the records that the disk does not have.
    pub after: u8,
}

/// The one journal under every log of a node.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Journal {
    /// The last record of each transactional id on disk. What the disk has of a partition is all but its records below.
    pub transactions: List<Option<TransactionMetadata>, 2>,
    /// What the disk says of the group, where there is one.
    pub membership: Option<Membership>,
    /// Records that the disk does not have, oldest first.
    pub unflushed: List<Record, 4>,
    /// How many of them the node takes for safe: nothing waits for these.
    pub trusted: u8,
    /// Answers to producers that wait.
    pub waiting: List<Waiting, 2>,
    /// For each reader the answer to its fetch that waits: the position after it, and for how many records it waits.
    pub fetches: List<Option<(Offset, u8)>, 2>,
    /// The first producer id after the last block that was recorded.
    pub reserved: ProducerId,
}

written_over!(Journal {
    values: [membership, trusted, reserved],
    lists: [transactions, unflushed, waiting, fetches],
});

impl Journal {
    /// A journal of which the disk has everything, with a first block of producer ids.
    pub(super) fn new(world: &world::State, block: u8) -> Self {
        Self {
            transactions: world.log.committed.clone(),
            membership: Membership::of(world),
            unflushed: List::new(),
            trusted: 0,
            waiting: List::new(),
            fetches: world.readers.iter().map(|_| None).collect(),
            reserved: ProducerId(world.coordinators[0].next_producer_id.0 + block),
        }
    }

    /// How many records there are that the disk does not have.
    pub(crate) fn end(&self) -> u8 {
        self.unflushed.len() as u8
    }

    /// Takes into the journal what a step has appended to the logs.
    pub(super) fn append_difference(&mut self, before: &world::State, after: &world::State) {
        for (old, new) in before.partitions.iter().zip(&after.partitions) {
            let appended = new.log_end.0 - old.log_end.0;
            let record = Record::Partition(new.index);
            self.unflushed.extend((0..appended).map(|_| record));
        }
        let ids = (0..).map(TransactionalId);
        let values = before.log.committed.iter().zip(&after.log.committed);
        for (id, (old, new)) in ids.zip(values) {
            if old != new {
                self.unflushed.push(Record::Transaction(id, *new));
            }
        }
        let members = Membership::of(after).filter(|new| Some(*new) != Membership::of(before));
        self.unflushed.extend(members.map(Record::Membership));
    }

    /// The disk has `count` more records.
    pub(crate) fn flush(&mut self, count: u8) {
        let flushed: List<Record, 4> = self.unflushed.drain(..usize::from(count)).collect();
        self.keep(&flushed);
        self.trusted = self.trusted.saturating_sub(count);
        for waiting in &mut self.waiting {
            waiting.after = waiting.after.saturating_sub(count);
        }
        for (_, after) in self.fetches.iter_mut().flatten() {
            *after = after.saturating_sub(count);
        }
    }

    /// Takes records into what the disk says of ids and members.
    pub(super) fn keep(&mut self, records: &[Record]) {
        for record in records {
            match *record {
                Record::Transaction(id, value) => self.transactions[usize::from(id.0)] = value,
                Record::Membership(members) => self.membership = Some(members),
                Record::Partition(_) | Record::ProducerIds => {}
            }
        }
    }
}
