//! Audits the transactions in any broker's partition log, without the coordinator.
//!
//! A marker is missing if a producer continues at a later epoch while its earlier transaction is still open. Each transaction has
//! its own epoch under TV2 (KIP-890), and each producer session under TV1.

mod comparison;
mod coverage;
mod finding;
mod live;
mod producer;
mod segments;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use fencepost::batch::{BatchError, BatchProducer, ControlRecord, RecordBatch};
use fencepost::types::{Offset, ProducerId, Sequence, Timestamp, TransactionResult};

#[doc(hidden)]
pub use comparison::{Conflict, Outcomes, compare};
pub use coverage::{BLIND_SPOTS, Coverage};
pub use finding::{Decision, Finding, Flaw, Written};
pub(crate) use live::audit_live;
pub use live::{LiveError, read_live};
use producer::{Data, Position, Producer};
pub use segments::{SegmentError, read_partition};

/// What an audit needs of a batch. `explain` builds it from a line of `kafka-dump-log.sh`.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchSummary {
    pub first_offset: Offset,
    pub last_offset: Offset,
    pub written_at: Timestamp,
    pub is_log_append_time: bool,
    pub producer: Option<BatchProducer>,
    pub content: Content,
}

#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    Data {
        last_sequence: Option<Sequence>,
        is_transactional: bool,
    },
    /// A dump without records omits the result.
    Marker(Option<TransactionResult>),
    /// Another control batch, or a marker that compaction has emptied.
    Other,
}

/// Reads the log of a partition from any offset on, batch by batch.
#[derive(Clone, Debug, Default)]
pub struct LogAudit {
    producers: BTreeMap<ProducerId, Producer>,
    found: Vec<Finding>,
    ended: u64,
    coverage: Coverage,
    /// Batches before this offset are context: only what later ones reveal is reported.
    window_start: i64,
    unread_gaps: u64,
    follows_unread: bool,
    outcomes: Outcomes,
}

impl LogAudit {
    pub(crate) fn of_window(window_start: i64) -> Self {
        Self {
            window_start,
            ..Self::default()
        }
    }

    /// Whether a batch in the window may depend on batches before those that were read.
    pub(crate) fn lacks_context(&self) -> bool {
        self.producers.values().any(Producer::lacks_context)
    }

    /// A gap before the next batch may be a part of the log that was not read, such as a segment that was not copied.
    #[doc(hidden)]
    pub fn may_skip(&mut self) {
        self.follows_unread = true;
    }

    /// The next batch.
    ///
    /// # Errors
    /// If a marker is malformed.
    pub fn take(&mut self, batch: &RecordBatch) -> Result<(), BatchError> {
        let header = batch.header();
        let content = if !header.is_control {
            Content::Data {
                last_sequence: batch.last_sequence(),
                is_transactional: header.is_transactional,
            }
        } else if batch.producer().is_some()
            && let Some(ControlRecord::EndTxn(marker)) = batch.control_record()?
        {
            Content::Marker(Some(marker.result))
        } else {
            Content::Other
        };
        self.take_summary(&BatchSummary {
            first_offset: batch.base_offset(),
            last_offset: batch.last_offset(),
            written_at: header.max_timestamp,
            is_log_append_time: batch.has_append_time(),
            producer: batch.producer(),
            content,
        });
        Ok(())
    }

    #[doc(hidden)]
    pub fn take_summary(&mut self, batch: &BatchSummary) {
        let missing_before = self.coverage.missing_offsets;
        let is_in_order = self.coverage.advance(batch.first_offset, batch.last_offset);
        let follows_gap = self.coverage.missing_offsets > missing_before;
        self.unread_gaps += u64::from(std::mem::take(&mut self.follows_unread) && follows_gap);
        let Some(by) = batch.producer.filter(|_| is_in_order) else {
            return;
        };
        let position = Position {
            missing_offsets: self.coverage.missing_offsets,
            unread_gaps: self.unread_gaps,
            is_context: batch.last_offset.get() < self.window_start,
        };
        let known = self.producers.entry(by.producer_id);
        let producer = known.or_insert_with(|| Producer::new(by.producer_epoch, position));
        let written = Written {
            producer_id: by.producer_id,
            producer_epoch: by.producer_epoch,
            first_offset: batch.first_offset,
            last_offset: batch.last_offset,
            written_at: batch.written_at,
        };
        let (found, ended) = match batch.content {
            Content::Data {
                last_sequence,
                is_transactional,
            } => {
                self.outcomes.records(&written);
                let data = Data {
                    written,
                    sequences: by.base_sequence.zip(last_sequence).map(Into::into),
                    is_transactional,
                    is_log_append_time: batch.is_log_append_time,
                };
                (Vec::from_iter(producer.writes(data, position)), 0)
            }
            Content::Marker(result) => {
                let decided = producer.decided_at(position);
                self.outcomes.marker(&written, result, decided, position);
                let ended = producer.open().len() as u64;
                (producer.ends(written, result, position), ended)
            }
            Content::Other => return,
        };
        if !position.is_context {
            self.found.extend(found);
            self.ended += ended;
        }
    }

    /// The leader has returned no batch for the log's last offsets.
    pub(crate) fn lacks_tail(&mut self, offsets: u64) {
        self.coverage.missing_offsets += offsets;
    }

    /// How much of the log has been audited.
    #[must_use]
    pub const fn coverage(&self) -> Coverage {
        self.coverage
    }

    /// How many transactions have been decided.
    #[must_use]
    pub const fn ended(&self) -> u64 {
        self.ended
    }

    /// The transactions that may still get their marker.
    pub fn open(&self) -> impl Iterator<Item = Written> {
        let last = |producer: &Producer| producer.open().last();
        self.producers.values().filter_map(last)
    }

    /// What [`compare`] needs of this log.
    #[doc(hidden)]
    #[must_use]
    pub fn outcomes(&self) -> Outcomes {
        let mut outcomes = self.outcomes.clone();
        outcomes.open = self.open().collect();
        outcomes
    }

    /// The findings that need no other partition, in log order.
    #[must_use]
    pub fn findings(&self) -> Vec<Finding> {
        let mut found = self.found.clone();
        found.extend(self.producers.values().flat_map(Producer::unmarked));
        found.sort_by_key(|it| it.written.first_offset);
        found
    }
}
