//! Log truncation.

use std::io;

use fencepost::partition::ProducerStates;
use fencepost::types::Offset;

use super::files::LogFiles;
use super::segment::Segment;
use super::stored_log::StoredLog;

impl LogFiles<'_> {
    /// The log without the batches that end after `to`. Their bytes stay in the files until something is written over
    /// them.
    pub(crate) fn cut(
        &self,
        log: &StoredLog,
        to: Offset,
    ) -> io::Result<(StoredLog, ProducerStates)> {
        let mut cut = log.clone();
        cut.end = to;
        // A log whose files were removed starts at its end.
        cut.start = cut.start.min(to);
        cut.compacted_to = cut.compacted_to.min(to);
        cut.epochs.retain(|(_, start)| *start < to);
        cut.segments.retain(|segment| segment.base < to);
        let Some(last) = cut.segments.pop() else {
            // The first segment's snapshot covers the deleted records before it.
            let producers = match log.segments.is_empty() {
                true => ProducerStates::default(),
                false => self.producers_before(log, 0)?,
            };
            return Ok((cut, producers));
        };
        let number = cut.segments.len();
        let mut kept = Segment::new(last.base);
        let mut producers = self.producers_before(log, number)?;
        self.scan_while(&last, 0, Offset::ZERO, |batch| {
            if batch.next_offset() > to {
                return Ok(false);
            }
            kept.push(&batch, u64::MAX);
            producers.apply(&batch).map_err(io::Error::other)?;
            Ok(true)
        })?;
        self.truncate_indexes(&last, &mut kept);
        let aborted = self.aborted_in(log, number)?;
        kept.set_txn_index(&aborted.of_segment(Offset::ZERO, to).to_bytes());
        kept.end = to;
        cut.segments.push(kept);
        Ok((cut, producers))
    }
}
