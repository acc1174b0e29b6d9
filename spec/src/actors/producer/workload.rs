//! An application's script.

use crate::protocol::types::{PartitionIndex, Payload, ProducerIndex, TransactionalId};

/// One step of a transaction's script.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Item {
    /// Send one record to a partition.
    Send(PartitionIndex),
    /// Fetch the committed offset, which determines whether any input remains. A script that processes input, starts with
    /// this step and commits an offset may repeat it last. It then runs only for the first transaction and after an abort.
    FetchOffset,
    /// Wait for the next record of this partition, which a consumer reads from the committed offset on.
    Poll(PartitionIndex),
    /// Commit, within the transaction, the offset after the input record just read.
    CommitOffset,
}

impl Item {
    /// Whether it adds a record or an offset to the transaction.
    pub(crate) fn is_write(self) -> bool {
        match self {
            Self::Send(_) | Self::CommitOffset => true,
            Self::FetchOffset | Self::Poll(_) => false,
        }
    }
}

/// What a producer and its application do.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Workload {
    /// The id, or `None` for a producer that is only idempotent.
    pub transactional_id: Option<TransactionalId>,
    /// KIP-939: prepared, then decided by the external manager.
    pub two_phase: bool,
    /// KIP-939: takes over what this earlier instance has prepared.
    pub takes_over: Option<ProducerIndex>,
    /// How many batches may be in flight.
    pub max_in_flight: u8,
    /// How many transactions.
    pub transactions: u8,
    /// The script of each transaction.
    pub items: Vec<Item>,
    /// Starts only after another instance has crashed.
    pub starts_after_crash_of: Option<ProducerIndex>,
    /// How many input records there are from the start, for an application that processes input without polling a partition.
    pub inputs: u8,
}

impl Workload {
    /// Whether the application runs the usual consume-transform-produce loop: it continues from its own position after a commit,
    /// and rewinds to the committed offset after an abort. A rebalance causes an abort, because the group rejects the old generation.
    #[doc(hidden)]
    pub fn keeps_position(&self) -> bool {
        let [Item::FetchOffset, body @ .., Item::FetchOffset] = &self.items[..] else {
            return false;
        };
        self.has_input() && body.contains(&Item::CommitOffset) && !body.contains(&Item::FetchOffset)
    }

    /// The script up to EndTxn, which excludes the rewind after an abort.
    #[doc(hidden)]
    pub fn steps(&self) -> &[Item] {
        &self.items[..self.items.len() - usize::from(self.keeps_position())]
    }

    /// Whether the application consumes input without refetching the committed offset, so that it continues from its
    /// own position whatever the outcome of its transactions.
    pub(crate) fn reads_on(&self) -> bool {
        self.inputs > 0 && !self.items.contains(&Item::FetchOffset)
    }

    /// Whether its records stand for input records, which S6 then compares across transactions.
    #[doc(hidden)]
    pub fn processes_input(&self) -> bool {
        self.has_input() && self.transactional_id.is_some()
    }

    /// The partition that the application polls for its input.
    pub fn polled_partition(&self) -> Option<PartitionIndex> {
        self.items.iter().find_map(|item| match item {
            Item::Poll(partition) => Some(*partition),
            Item::Send(_) | Item::FetchOffset | Item::CommitOffset => None,
        })
    }

    fn has_input(&self) -> bool {
        self.inputs > 0 || self.polled_partition().is_some()
    }

    /// Whether the input ends before `position`. A partition can always grow.
    pub(crate) fn has_no_input_at(&self, position: Payload) -> bool {
        position.0 >= self.inputs && self.polled_partition().is_none()
    }

    /// Whether the script sends a record or an offset.
    pub(crate) fn writes(&self) -> bool {
        self.items.iter().any(|it| it.is_write())
    }

    /// Whether the script sends a record.
    pub(crate) fn has_output(&self) -> bool {
        self.items.iter().any(|it| matches!(it, Item::Send(_)))
    }

    /// Whether the application can run a whole transaction without waiting for the producer's sender thread.
    pub(crate) fn may_race_with_sender(&self) -> bool {
        let only_sends = self.items.iter().all(|it| matches!(it, Item::Send(_)));
        self.transactional_id.is_some() && !self.two_phase && only_sends
    }

    /// How many records a transaction sends to `partition`.
    #[doc(hidden)]
    pub fn sends_to(&self, partition: PartitionIndex) -> usize {
        let sends = self.items.iter().filter(|it| **it == Item::Send(partition));
        sends.count()
    }
}

/// Why these applications may skip or repeat input whatever the broker does. Exactly-once processing needs each transaction to
/// start from the committed offset and to commit the next one.
pub fn misuse_of_offsets(workloads: &[Workload]) -> Option<&'static str> {
    let has_input = workloads.iter().any(Workload::processes_input);
    workloads.iter().filter(|_| has_input).find_map(|it| {
        let commits = it.items.contains(&Item::CommitOffset);
        let last_fetch = it.steps().iter().rposition(|it| *it == Item::FetchOffset);
        match (it.processes_input(), commits, last_fetch) {
            (false, false, _) | (true, true, Some(0)) => None,
            (false, true, _) => {
                Some("a producer commits an offset for input that it does not process")
            }
            (true, false, _) => {
                Some("the application does not commit its offset in the transaction")
            }
            (true, true, None) => {
                Some("the application does not rewind to the committed offset after an abort")
            }
            (true, true, Some(_)) => {
                Some("the application fetches the committed offset within a transaction")
            }
        }
    })
}
