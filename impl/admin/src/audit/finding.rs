//! The anomalies that an audit reports.

use std::fmt;

use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TransactionResult};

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
    /// The next marker, at this offset, is more than one epoch later, so it probably belongs to a later transaction.
    SuspectMarker(Offset),
    /// The batch does not start at this expected sequence, and compaction cannot explain the difference.
    OutOfSequence(Sequence),
    /// The marker at this offset aborts records of a transaction that is committed elsewhere.
    Split(Offset),
    /// The records are aborted, and the producer's next batch, at this offset, is a COMMIT marker (KIP-664).
    Overridden(Offset),
    /// The transaction is open, although its producer has a later epoch in another partition.
    Hanging,
}

impl Flaw {
    /// Its short name.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Unmarked(_) => "no-marker",
            Self::Late => "late",
            Self::Repeated(_) => "repeated",
            Self::SuspectMarker(_) => "suspect-marker",
            Self::OutOfSequence(_) => "out-of-sequence",
            Self::Split(_) => "split",
            Self::Overridden(_) => "overridden",
            Self::Hanging => "hanging",
        }
    }

    /// Whether a log without data loss can have this anomaly too.
    #[must_use]
    pub const fn is_inconclusive(&self) -> bool {
        matches!(self, Self::SuspectMarker(_))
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
            Self::SuspectMarker(_) => {
                "A marker is at most one epoch after its records. Either their own marker is lost (KAFKA-20734), or the coordinator \
                 bumped the epoch twice for an abort, which is harmless (KAFKA-19367). The log cannot show which."
            }
            Self::OutOfSequence(_) => {
                "A producer's sequence numbers are consecutive within an epoch. A batch is lost, repeated or reordered, unless the \
                 producer's state had expired."
            }
            Self::Split(_) | Self::Overridden(_) => {
                "A transaction has one outcome in all its partitions. Consumers never receive the aborted part of this commit. \
                 An operator's abort (KIP-664) or a partition restored from a backup can cause this."
            }
            Self::Hanging => {
                "A transaction without a marker blocks read_committed consumers. It may be a commit: see `fencepost txn hanging`."
            }
        }
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unmarked(None) => out.write_str("a transaction without a marker, still open"),
            Self::Unmarked(Some(Decision { offset, result })) => {
                let description = match result {
                    TransactionResult::Commit => "COMMIT",
                    TransactionResult::Abort => "ABORT",
                };
                write!(
                    out,
                    "a transaction without a marker; the next marker, at offset {offset}, is {description}"
                )
            }
            Self::Late => out.write_str("written with a stale producer epoch"),
            Self::Repeated(offset) => write!(out, "a duplicate of the batch at offset {offset}"),
            Self::SuspectMarker(offset) => write!(
                out,
                "possibly a transaction without a marker; the next marker, at offset {offset}, skips an epoch"
            ),
            Self::OutOfSequence(expected) => {
                write!(out, "does not start at the expected sequence, {expected}")
            }
            Self::Split(offset) => write!(
                out,
                "a split transaction, aborted at offset {offset} but committed"
            ),
            Self::Overridden(offset) => write!(
                out,
                "an overridden commit, aborted before its COMMIT marker at offset {offset}"
            ),
            Self::Hanging => {
                out.write_str("a hanging transaction, whose producer has a later epoch")
            }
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
    /// Why a correct broker may have written the batches that were read.
    pub doubt: Option<&'static str>,
}

impl Finding {
    /// Whether a log without data loss can look the same.
    #[must_use]
    pub const fn is_inconclusive(&self) -> bool {
        self.doubt.is_some() || self.flaw.is_inconclusive()
    }

    /// Adds the doubt, if there is one, to a description of the anomaly.
    #[must_use]
    pub fn qualified(&self, description: String) -> String {
        match self.doubt {
            Some(caveat) => format!("possibly {description}, unless {caveat}"),
            None => description,
        }
    }
}
