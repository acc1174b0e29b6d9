//! Runs the checks of `fencepost txn audit` on dumped batches, so that both commands report the same anomalies.

use super::lines::number;
use fencepost::batch::BatchProducer;
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TransactionResult};
use fencepost_admin::audit::{BatchSummary, Content, Coverage, Finding, LogAudit, Outcomes};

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

    /// Gives the last batch its result, if it is the marker at this offset.
    pub(super) fn decide(&mut self, offset: i64, commits: bool) {
        let result = if commits {
            TransactionResult::Commit
        } else {
            TransactionResult::Abort
        };
        if let Some(last) = self
            .all
            .last_mut()
            .filter(|it| it.first_offset.get() == offset)
        {
            last.content = Content::Marker(Some(result));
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
