//! Audits the transactions in any broker's partition log, without the coordinator.
//!
//! A marker is missing if a producer continues at a later epoch while its earlier transaction is still open. Each transaction has
//! its own epoch under TV2 (KIP-890), and each producer session under TV1.

mod live;
mod segments;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use fencepost::batch::{BatchError, ControlRecord, RecordBatch};
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TransactionResult};

pub use live::{LiveError, read_live};
pub use segments::{SegmentError, read_partition};

/// A producer's in-flight limit, and so the window in which duplicates can occur.
const UNDER_WAY: usize = 5;

/// Batches of one producer at one epoch, in offsets of the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The producer ID.
    pub producer_id: ProducerId,
    /// The producer epoch.
    pub producer_epoch: ProducerEpoch,
    /// The first record's offset.
    pub first_offset: Offset,
    /// The last record's offset.
    pub last_offset: Offset,
    /// The last batch's maximum timestamp.
    pub written_at: Timestamp,
}

/// A marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Its offset.
    pub offset: Offset,
    /// Commit or abort.
    pub result: TransactionResult,
}

/// An anomaly in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Flaw {
    /// The transaction has no marker (KAFKA-20734), so it takes the outcome of its producer's next one, if any.
    Unmarked(Option<Decision>),
    /// A fenced write: the producer already had a later epoch, or its transaction had ended (KIP-98, KIP-890).
    Late,
    /// The same batch is in the log twice, first at this offset (KIP-98).
    Repeated(Offset),
}

impl Flaw {
    /// Its short name.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Unmarked(_) => "no-marker",
            Self::Late => "late",
            Self::Repeated(_) => "repeated",
        }
    }

    /// The violated rule and its consequence.
    #[must_use]
    pub const fn rule(&self) -> &'static str {
        match self {
            Self::Unmarked(_) => {
                "A transaction without a marker takes the outcome of its producer's next transaction, whatever was acknowledged. \
                 Apache Kafka 4.4.0 drops the marker for a partition that has no leader, for example after a crash (KAFKA-20734)."
            }
            Self::Late => {
                "The broker must reject a batch with a stale producer epoch. Such records join the producer's next transaction, \
                 or hang."
            }
            Self::Repeated(_) => {
                "The broker must deduplicate a retried batch. Consumers receive these records twice."
            }
        }
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unmarked(None) => out.write_str("a transaction without a marker, still open"),
            Self::Unmarked(Some(Decision { offset, result })) => {
                let says = match result {
                    TransactionResult::Commit => "COMMIT",
                    TransactionResult::Abort => "ABORT",
                };
                write!(
                    out,
                    "a transaction without a marker; the next marker, at offset {offset}, is {says}"
                )
            }
            Self::Late => out.write_str("written with a stale producer epoch"),
            Self::Repeated(offset) => write!(out, "a duplicate of the batch at offset {offset}"),
        }
    }
}

/// An anomaly and the affected records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The records.
    pub written: Written,
    /// The anomaly.
    pub flaw: Flaw,
}

/// Reads the log of a partition from any offset on, batch by batch.
#[derive(Clone, Debug, Default)]
pub struct LogAudit {
    producers: BTreeMap<ProducerId, Producer>,
    found: Vec<Finding>,
    ended: u64,
}

#[derive(Clone, Debug)]
struct Producer {
    epoch: ProducerEpoch,
    /// Transactions without a marker, in log order. A correct log has at most one.
    open: Vec<Written>,
    /// The sequence ranges and offsets of its last batches at this epoch.
    last: VecDeque<([Sequence; 2], Offset)>,
}

impl LogAudit {
    /// The next batch.
    ///
    /// # Errors
    /// If a marker is malformed.
    pub fn take(&mut self, batch: &RecordBatch) -> Result<(), BatchError> {
        let Some(by) = batch.producer() else {
            return Ok(());
        };
        let known = self.producers.entry(by.producer_id);
        let producer = known.or_insert_with(|| Producer::at(by.producer_epoch));
        let written = Written {
            producer_id: by.producer_id,
            producer_epoch: by.producer_epoch,
            first_offset: batch.base_offset(),
            last_offset: batch.last_offset(),
            written_at: batch.header().max_timestamp,
        };
        if !batch.header().is_control {
            let sequences = by.base_sequence.zip(batch.last_sequence());
            let flaw = producer.writes(written, sequences, batch.header().is_transactional);
            self.found
                .extend(flaw.map(|flaw| Finding { written, flaw }));
        } else if let Some(ControlRecord::EndTxn(marker)) = batch.control_record()? {
            let decision = Decision {
                offset: batch.base_offset(),
                result: marker.result,
            };
            producer.reaches(by.producer_epoch);
            self.ended += producer.open.len() as u64;
            // The marker belongs to the last transaction.
            producer.open.pop();
            let others = producer.open.drain(..);
            self.found.extend(others.map(|written| Finding {
                written,
                flaw: Flaw::Unmarked(Some(decision)),
            }));
        }
        Ok(())
    }

    /// How many transactions have been decided.
    #[must_use]
    pub const fn ended(&self) -> u64 {
        self.ended
    }

    /// The transactions that may still get their marker.
    pub fn open(&self) -> impl Iterator<Item = Written> {
        let last = |producer: &Producer| producer.open.last().copied();
        self.producers.values().filter_map(last)
    }

    /// The findings, in log order.
    #[must_use]
    pub fn findings(&self) -> Vec<Finding> {
        let mut found = self.found.clone();
        for producer in self.producers.values() {
            let passed = producer.open.iter().rev().skip(1);
            found.extend(passed.map(|written| Finding {
                written: *written,
                flaw: Flaw::Unmarked(None),
            }));
        }
        found.sort_by_key(|it| it.written.first_offset);
        found
    }
}

impl Producer {
    const fn at(epoch: ProducerEpoch) -> Self {
        Self {
            epoch,
            open: Vec::new(),
            last: VecDeque::new(),
        }
    }

    /// Sequences restart in each epoch.
    fn reaches(&mut self, epoch: ProducerEpoch) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.last.clear();
        }
    }

    fn writes(
        &mut self,
        written: Written,
        sequences: Option<(Sequence, Sequence)>,
        is_transactional: bool,
    ) -> Option<Flaw> {
        let mut flaw = (written.producer_epoch < self.epoch).then_some(Flaw::Late);
        self.reaches(written.producer_epoch);
        if let Some((first, last)) = sequences.filter(|_| flaw.is_none()) {
            let again = self.last.iter().find(|(known, _)| *known == [first, last]);
            flaw = again.map(|(_, offset)| Flaw::Repeated(*offset));
            self.last.push_back(([first, last], written.first_offset));
            if self.last.len() > UNDER_WAY {
                self.last.pop_front();
            }
        }
        if is_transactional {
            match self.open.last_mut() {
                Some(open) if open.producer_epoch == written.producer_epoch => {
                    open.last_offset = written.last_offset;
                    open.written_at = open.written_at.max(written.written_at);
                }
                _ => self.open.push(written),
            }
        }
        flaw
    }
}
