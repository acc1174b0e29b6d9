//! Runs the checks of `fencepost txn audit` on dumped batches, so that both commands report the same anomalies.

use super::lines::number;
use fencepost::batch::BatchProducer;
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TransactionResult};
use fencepost_admin::audit::{BatchSummary, Content, Coverage, Finding, LogAudit, Outcomes};
use std::collections::BTreeSet;

/// The result for one partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Audited {
    pub partition: String,
    pub findings: Vec<Finding>,
    pub coverage: Coverage,
    pub outcomes: Outcomes,
}

/// The dumped batches of one directory.
#[derive(Default)]
pub(super) struct Batches {
    all: Vec<BatchSummary>,
    /// The index at which the current file begins.
    file_start: usize,
    /// Whether the offsets within some file do not ascend.
    is_disordered: bool,
    /// The highest offset that is followed by a batch whose line is missing or malformed.
    skipped_after: Option<Offset>,
}

impl Batches {
    pub(super) fn begin_file(&mut self) {
        self.file_start = self.all.len();
    }

    /// Adds the batch with these fields, or the record if the dump shows no batches.
    pub(super) fn push(
        &mut self,
        fields: &str,
        offset: i64,
        is_transactional: bool,
        is_control: bool,
    ) -> Option<()> {
        let field = |names: &[&str]| names.iter().find_map(|name| number(fields, name));
        let sequence = |name| Sequence::from_wire(field(&[name, "sequence:"])?.try_into().ok()?);
        let producer = || {
            Some(BatchProducer {
                producer_id: ProducerId::from_wire(field(&["producerId:"])?)?,
                producer_epoch: ProducerEpoch::from_wire(
                    field(&["producerEpoch:"])?.try_into().ok()?,
                )?,
                base_sequence: sequence("baseSequence:"),
            })
        };
        let batch = BatchSummary {
            first_offset: Offset::from_wire(offset)?,
            last_offset: Offset::from_wire(field(&["lastOffset:"]).unwrap_or(offset))?,
            written_at: Timestamp::from_millis(
                field(&["CreateTime:", "LogAppendTime:"]).unwrap_or(-1),
            ),
            is_log_append_time: fields.contains("LogAppendTime:"),
            producer: producer(),
            content: match (is_control, is_transactional) {
                (true, true) => Content::Marker(None),
                (true, false) => Content::Other,
                (false, _) => Content::Data {
                    last_sequence: sequence("lastSequence:"),
                    is_transactional,
                },
            },
        };
        let previous = self.all[self.file_start..].last();
        self.is_disordered |= previous.is_some_and(|it| it.last_offset >= batch.first_offset);
        self.all.push(batch);
        Some(())
    }

    pub(super) fn skip(&mut self) {
        let previous = self.all.last().map(|it| it.last_offset);
        self.skipped_after = self.skipped_after.max(previous);
    }

    /// The highest offset after which the dump omits a batch.
    pub(super) fn last_gap(&self) -> Option<i64> {
        let starts = BTreeSet::from_iter(self.all.iter().map(|it| it.first_offset.get()));
        let ends = self.all.iter().map(|it| it.last_offset.get());
        let gaps = ends.filter(|end| Some(end) < starts.last() && !starts.contains(&(end + 1)));
        gaps.chain(self.skipped_after.map(Offset::get)).max()
    }

    /// Gives the last batch its result, if it is the marker at this offset.
    pub(super) fn decide(&mut self, offset: i64, commits: bool) {
        let result = if commits {
            TransactionResult::Commit
        } else {
            TransactionResult::Abort
        };
        match self.all.last_mut() {
            Some(last) if last.first_offset.get() == offset => {
                last.content = Content::Marker(Some(result));
            }
            Some(last) if last.last_offset.get() < offset => self.skip(),
            _ => {}
        }
    }

    /// `None` if there are no batches.
    pub(super) fn audit(&self, partition: &str) -> Option<Audited> {
        let mut all = self.all.clone();
        // Files may be dumped in any order, and more than once.
        if !self.is_disordered {
            all.sort_by_key(|it| (it.first_offset, it.content == Content::Marker(None)));
            all.dedup_by_key(|it| (it.first_offset, it.producer));
        }
        let mut audit = LogAudit::default();
        for batch in &all {
            // Lines of a dump may have been filtered out anywhere.
            audit.may_skip();
            audit.take_summary(batch);
        }
        (!all.is_empty()).then(|| Audited {
            partition: partition.to_owned(),
            findings: audit.findings(),
            coverage: audit.coverage(),
            outcomes: audit.outcomes(),
        })
    }
}
