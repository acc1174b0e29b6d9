//! What producers know about their transactions, from which of their requests were acknowledged.
//!
//! Nothing here depends on an error code or on epoch arithmetic. A broker may reject any request, and abort any open transaction.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_spec::message::Message;
use fencepost_spec::types::TransactionResult::{self, Abort, Commit};
use fencepost_spec::types::{Identity, PartitionIndex, TransactionVersion, TransactionalId};

use crate::oracle::OFFSETS;

/// A transactional ID, with a producer ID and epoch.
type Producer = (TransactionalId, Identity);

/// What a producer knows about a write's outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Open,
    Committed,
    Aborted,
    /// The producer was replaced before it sent EndTxn.
    Fenced,
    /// An offset from an earlier generation of the group (KIP-447).
    StaleGeneration,
    /// It arrived after its transaction ended. Without an epoch bump, the next commit may include it.
    Late,
    /// EndTxn failed, so either outcome is possible until a retry succeeds.
    InDoubt(TransactionResult),
    Unknown,
}

impl Fate {
    /// Why consumers must not see such a write.
    pub(super) const fn objection(self) -> Option<&'static str> {
        match self {
            Self::Open => Some("its transaction is still open"),
            Self::Aborted => Some("its transaction was aborted"),
            Self::Fenced => Some("its producer was fenced before it could commit"),
            Self::StaleGeneration => Some("its consumer's generation had ended"),
            Self::Late => Some("it arrived after its transaction had ended"),
            Self::Committed | Self::InDoubt(_) | Self::Unknown => None,
        }
    }
}

/// A record, or an offset if the partition is [`OFFSETS`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    /// Its position in the history.
    pub step: usize,
    pub partition: PartitionIndex,
    pub value: i64,
    /// A record's producer and sequence number, which its retries share.
    pub batch: Option<(Identity, i32)>,
    pub is_acknowledged: bool,
}

/// Writes with a common fate. A write outside any transaction has its own.
#[derive(Debug)]
pub(super) struct Transaction {
    pub producer: Option<Producer>,
    pub fate: Fate,
    pub writes: Vec<Write>,
    /// The last step at which its producer tried to end it.
    pub ended: Option<usize>,
    partitions: BTreeSet<PartitionIndex>,
}

impl Transaction {
    pub(super) fn acknowledged(&self) -> impl Iterator<Item = &Write> {
        self.writes.iter().filter(|write| write.is_acknowledged)
    }
}

/// What the acknowledgement of a request means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Acceptance {
    Valid,
    /// No correct client sends the request, so the broker owes nothing afterwards.
    Waives,
    BreaksFencing(&'static str),
}

/// Why a client has received a producer ID and epoch. In the examples, `(P,1)` is producer ID P at epoch 1.
enum Issue {
    /// `InitProducerId -> (P,0)`, then `InitProducerId -> (P,1)`: the second instance fences the first.
    NewInstance,
    /// `InitProducerId -> (P,0)` twice: neither instance fences the other.
    Reused,
    /// `InitProducerId (P,0) -> (P,1)`, or the same by EndTxn v5: this instance continues.
    Bump { instance: usize },
    /// A bump of `(P,0)` after a new instance has received `(P,1)`. The instance remains a zombie, whatever it now holds.
    ZombieBump { instance: usize },
    /// `InitProducerId (P,0) -> (P,1)` twice, because the first response was lost.
    Retry,
    /// A bump of `(P,5)`, which no client has received.
    Unassigned,
}

/// How a batch relates to the acknowledged ones of the same producer ID, epoch and partition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sequence {
    /// Sequence 0, then 1. Offsets have no sequence, and are always new.
    New,
    /// Sequence 0, then 0 again.
    RetryInTransaction,
    /// Sequence 0, EndTxn, then 0 again.
    RetryAfterEnd,
    /// Sequence 3, then 1, which was never acknowledged.
    Backwards,
}

#[derive(Debug, Default)]
pub(super) struct Transactions {
    pub all: Vec<Transaction>,
    /// IDs for which the broker may have a transaction open.
    pub unfinished: BTreeSet<TransactionalId>,
    /// The group's latest generation.
    pub generation: u8,
    /// The instance that received each producer ID and epoch, as the step at which it started.
    instances: BTreeMap<Producer, usize>,
    /// What the latest instance of each ID holds.
    latest: BTreeMap<TransactionalId, Identity>,
}

impl Transactions {
    /// Applies a request, given its final response and the producer ID and epoch in it.
    pub(super) fn apply(
        &mut self,
        step: usize,
        request: &Message,
        is_acknowledged: bool,
        issued: Option<Identity>,
    ) -> Acceptance {
        let write = |partition, value: u8, batch| Write {
            step,
            partition,
            value: value.into(),
            batch,
            is_acknowledged,
        };
        match *request {
            Message::InitProducerId(init) if !init.keep_prepared_txn => {
                match init.transactional_id.zip(issued) {
                    Some(new) => self.issue(step, init.expected, new),
                    None => Acceptance::Valid,
                }
            }
            Message::AddPartitionsToTxn(add) | Message::AddOffsetsToTxn(add) => self.add(
                (add.transactional_id, add.identity),
                add.partition,
                is_acknowledged,
            ),
            Message::VerifyPartition(verify) if verify.verify_only => Acceptance::Valid,
            Message::Produce(produce) => match produce.transactional_id {
                Some(id) => {
                    let batch = Some((produce.identity, produce.sequence.0));
                    let write = write(produce.partition, produce.payload.0, batch);
                    self.write((id, produce.identity), write, produce.version)
                }
                None => {
                    let mut transactional = self.instances.keys().map(|key| key.1.producer_id);
                    waives_if(transactional.any(|id| id == produce.identity.producer_id))
                }
            },
            Message::TxnOffsetCommit(commit) => {
                let write = write(OFFSETS, commit.offset.0, None);
                let generation = commit.member.map(|member| member.generation.0);
                if generation.is_some_and(|sent| sent < self.generation) {
                    self.unfinished.insert(commit.transactional_id);
                    self.write_alone(write, Fate::StaleGeneration);
                    return Acceptance::Valid;
                }
                self.write(
                    (commit.transactional_id, commit.identity),
                    write,
                    commit.version,
                )
            }
            Message::EndTxn(end) => {
                let id = end.transactional_id;
                let sender = (id, end.identity);
                let is_zombie = self
                    .open(sender)
                    .is_some_and(|txn| txn.fate == Fate::Fenced);
                let acceptance = self.end(step, sender, end.result, is_acknowledged);
                if is_zombie && issued.as_ref() == self.latest.get(&id) {
                    return Acceptance::BreaksFencing(
                        "a fenced producer received its successor's epoch",
                    );
                }
                if let Some(issued) = issued {
                    self.issue(step, Some(end.identity), (id, issued));
                }
                acceptance
            }
            // Requests between brokers, and the recovery of a prepared transaction.
            _ => Acceptance::Waives,
        }
    }

    /// The writes to a partition, each with its transaction.
    pub(super) fn writes(
        &self,
        partition: PartitionIndex,
    ) -> impl Iterator<Item = (&Transaction, &Write)> {
        let all = self.all.iter();
        all.flat_map(|txn| txn.writes.iter().map(move |write| (txn, write)))
            .filter(move |(_, write)| write.partition == partition)
    }

    pub(super) fn write_alone(&mut self, write: Write, fate: Fate) {
        self.all.push(Transaction {
            producer: None,
            fate,
            writes: vec![write],
            ended: Some(write.step),
            partitions: BTreeSet::new(),
        });
    }

    /// The fate of what this producer writes now, or `None` if no client received its ID and epoch.
    pub(super) fn standing(&self, producer @ (id, identity): Producer) -> Option<Fate> {
        let latest = *self.latest.get(&id)?;
        let is_replaced = self.instances.get(&producer)? != self.instances.get(&(id, latest))?;
        if is_replaced {
            return Some(Fate::Fenced);
        }
        // An instance that has bumped its epoch has given up the transaction of the older one.
        Some(if identity == latest {
            Fate::Open
        } else {
            Fate::Aborted
        })
    }

    fn classify_issue(&self, previous: Option<Identity>, new @ (id, _): Producer) -> Issue {
        let is_known = self.instances.contains_key(&new);
        let Some(previous) = previous else {
            return if is_known {
                Issue::Reused
            } else {
                Issue::NewInstance
            };
        };
        let Some(&instance) = self.instances.get(&(id, previous)) else {
            return Issue::Unassigned;
        };
        if is_known {
            Issue::Retry
        } else if self.standing((id, previous)) == Some(Fate::Fenced) {
            Issue::ZombieBump { instance }
        } else {
            Issue::Bump { instance }
        }
    }

    /// The holder of `previous`, or else a new instance, receives a producer ID and epoch.
    fn issue(&mut self, step: usize, previous: Option<Identity>, new: Producer) -> Acceptance {
        match self.classify_issue(previous, new) {
            Issue::NewInstance => {
                // The fenced instance does not know that its transaction has ended.
                if let Some(txn) = self.replace_latest(new, step) {
                    txn.fate = Fate::Fenced;
                }
            }
            Issue::Bump { instance } => {
                if let Some(txn) = self.replace_latest(new, instance) {
                    (txn.fate, txn.ended) = (Fate::Aborted, Some(step));
                }
            }
            Issue::ZombieBump { instance } => {
                self.instances.insert(new, instance);
            }
            Issue::Retry => {}
            Issue::Reused => {
                return Acceptance::BreaksFencing(
                    "two instances received the same producer ID and epoch",
                );
            }
            Issue::Unassigned => return Acceptance::Waives,
        }
        Acceptance::Valid
    }

    /// Returns the open transaction of the replaced epoch, which the broker has now aborted.
    fn replace_latest(
        &mut self,
        new @ (id, identity): Producer,
        instance: usize,
    ) -> Option<&mut Transaction> {
        self.instances.insert(new, instance);
        self.unfinished.remove(&id);
        let replaced = self.latest.insert(id, identity)?;
        self.open((id, replaced))
    }

    fn last(&mut self, producer: Producer) -> Option<&mut Transaction> {
        let mut all = self.all.iter_mut();
        all.rfind(|txn| txn.producer == Some(producer))
    }

    fn open(&mut self, producer: Producer) -> Option<&mut Transaction> {
        self.last(producer).filter(|txn| txn.ended.is_none())
    }

    fn add(&mut self, producer: Producer, partition: PartitionIndex, is_added: bool) -> Acceptance {
        let Some(fate) = self.standing(producer) else {
            return Acceptance::Waives;
        };
        self.unfinished.insert(producer.0);
        if let Some(txn) = self.open(producer) {
            if is_added {
                txn.partitions.insert(partition);
            }
        } else if is_added && fate != Fate::Aborted {
            self.all.push(Transaction {
                producer: Some(producer),
                fate,
                writes: Vec::new(),
                ended: None,
                partitions: [partition].into(),
            });
        }
        Acceptance::Valid
    }

    fn classify_sequence(&self, write: &Write) -> Sequence {
        let Some((identity, sequence)) = write.batch else {
            return Sequence::New;
        };
        let mut found = Sequence::New;
        for (txn, earlier) in self.writes(write.partition) {
            let Some((earlier_identity, earlier_sequence)) = earlier.batch else {
                continue;
            };
            if !earlier.is_acknowledged || earlier_identity != identity {
                continue;
            }
            if earlier_sequence == sequence {
                return match txn.ended {
                    None => Sequence::RetryInTransaction,
                    Some(_) => Sequence::RetryAfterEnd,
                };
            }
            if earlier_sequence > sequence {
                found = Sequence::Backwards;
            }
        }
        found
    }

    fn write(
        &mut self,
        producer: Producer,
        write: Write,
        version: TransactionVersion,
    ) -> Acceptance {
        self.add(
            producer,
            write.partition,
            version == TransactionVersion::Tv2,
        );
        let sequence = self.classify_sequence(&write);
        let standing = self.standing(producer);
        let last = self.last(producer);
        let Some(txn) = last.filter(|txn| txn.partitions.contains(&write.partition)) else {
            // No client writes to a partition that it has not added.
            self.write_alone(write, Fate::Unknown);
            return Acceptance::Waives;
        };
        if txn.ended.is_none() {
            txn.writes.push(write);
            return match sequence {
                Sequence::New | Sequence::RetryInTransaction => Acceptance::Valid,
                Sequence::RetryAfterEnd | Sequence::Backwards => Acceptance::Waives,
            };
        }
        // The write has arrived after its transaction's EndTxn.
        let is_aborted = txn.fate.objection().is_some();
        let (fate, acceptance) = match (sequence, standing) {
            // A delayed retry only has to be deduplicated.
            (Sequence::RetryInTransaction | Sequence::RetryAfterEnd, _) => {
                (Fate::Unknown, Acceptance::Valid)
            }
            // A client waits for its writes before it commits, but not before it aborts.
            (_, Some(Fate::Open)) if is_aborted => (Fate::Late, Acceptance::Valid),
            (_, Some(fate)) if is_aborted => (fate, Acceptance::Valid),
            (Sequence::New | Sequence::Backwards, _) => (Fate::Unknown, Acceptance::Waives),
        };
        self.write_alone(write, fate);
        acceptance
    }

    fn end(
        &mut self,
        step: usize,
        producer: Producer,
        result: TransactionResult,
        is_acknowledged: bool,
    ) -> Acceptance {
        let standing = self.standing(producer);
        // Under TV1, this commit may include the writes that arrived after the previous abort.
        for txn in &mut self.all {
            if (txn.fate, result) == (Fate::Late, Commit) {
                txn.fate = Fate::Unknown;
            }
        }
        if is_acknowledged && standing == Some(Fate::Open) && self.open(producer).is_some() {
            self.unfinished.remove(&producer.0);
        }
        let Some(txn) = self.last(producer) else {
            return waives_if(standing.is_none());
        };
        if txn.fate == Fate::Open || txn.fate == Fate::InDoubt(result) {
            txn.ended = Some(step);
            txn.fate = match (is_acknowledged, result) {
                (true, Commit) => Fate::Committed,
                (true, Abort) => Fate::Aborted,
                (false, _) => Fate::InDoubt(result),
            };
        } else if let Fate::InDoubt(_) = txn.fate {
            // A commit failed and an abort followed, or the reverse. Either may have been applied.
            txn.fate = Fate::Unknown;
        } else if is_acknowledged && txn.ended.is_none() {
            // A zombie ends its transaction. Acknowledging an abort is harmless, and so is committing nothing.
            txn.ended = Some(step);
            if result == Commit && txn.acknowledged().next().is_some() {
                // If the writes now appear, only fencing is at fault.
                txn.fate = Fate::Unknown;
                return Acceptance::BreaksFencing("a fenced producer's commit was acknowledged");
            }
        }
        Acceptance::Valid
    }
}

const fn waives_if(is_invalid: bool) -> Acceptance {
    if is_invalid {
        Acceptance::Waives
    } else {
        Acceptance::Valid
    }
}
