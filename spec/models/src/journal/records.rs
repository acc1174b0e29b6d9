//! The journal: durable state, unflushed records, and the responses waiting for them.

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::group::MemberSet;
use fencepost_spec::clone_in_place;
use fencepost_spec::message::Message;
use fencepost_spec::system::Actors;
use fencepost_spec::types::*;

/// A record of the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Record {
    /// The next record or marker of a partition, the offsets partition among them.
    Partition(PartitionIndex),
    /// A record of the transaction-state log.
    Transaction(TransactionalId, Option<TransactionMetadata>),
    /// The group's membership.
    Membership(Membership),
    /// The next block of producer ids.
    ProducerIds,
}

/// The group membership as logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Membership {
    /// The generation.
    pub generation: Generation,
    /// The member that owns the input.
    pub member: ProducerIndex,
    /// The current members.
    pub members: MemberSet,
    /// The members whose instance ID another member has taken over.
    pub replaced: MemberSet,
}

impl Membership {
    fn of(world: &Actors) -> Option<Self> {
        let group = world.group.as_ref()?;
        Some(Self {
            generation: group.generation,
            member: group.member,
            members: group.members,
            replaced: group.replaced,
        })
    }
}

/// A response held until records are durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Waiting {
    /// The response.
    pub answer: Message,
    /// The number of unflushed records that it waits for.
    pub after: u8,
}

/// The journal shared by all of a node's logs.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Journal {
    /// The last durable record of each transactional ID. A partition's durable log is all but its records in
    /// `unflushed`.
    pub transactions: List<Option<TransactionMetadata>, 2>,
    /// The durable group membership, if there is a group.
    pub membership: Option<Membership>,
    /// Records that are not fsynced yet, oldest first.
    pub unflushed: List<Record, 4>,
    /// How many of them the node treats as durable. No response waits for these.
    pub trusted: u8,
    /// Held responses to producers.
    pub waiting: List<Waiting, 2>,
    /// Each consumer's held Fetch response: the position after it, and the number of records that it waits for.
    pub fetches: List<Option<(Offset, u8)>, 2>,
    /// The first producer id after the last block that was recorded.
    pub reserved: ProducerId,
}

clone_in_place!(Journal {
    values: [membership, trusted, reserved],
    lists: [transactions, unflushed, waiting, fetches],
});

impl Journal {
    /// A fully flushed journal with a first block of producer IDs.
    pub(super) fn new(world: &Actors, block: u8) -> Self {
        Self {
            transactions: world.log.committed.clone(),
            membership: Membership::of(world),
            unflushed: List::new(),
            trusted: 0,
            waiting: List::new(),
            fetches: world.consumers.iter().map(|_| None).collect(),
            reserved: ProducerId(world.coordinators[0].next_producer_id.0 + block),
        }
    }

    /// The number of unflushed records.
    pub(crate) fn end(&self) -> u8 {
        self.unflushed.len() as u8
    }

    /// Journals the records that a step has appended to the logs.
    pub(super) fn append_difference(&mut self, before: &Actors, after: &Actors) {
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

    /// Makes `count` more records durable.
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

    /// Applies records to the durable transaction metadata and group membership.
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
