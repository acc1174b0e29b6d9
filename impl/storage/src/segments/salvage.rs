//! Replaces a missing or corrupt segment with what remains of it.

use std::io;
use std::ops::Range;

use fencepost::batch::{EndTxnMarker, NewBatch};
use fencepost::types::{CoordinatorEpoch, Offset, ProducerEpoch, Timestamp, TransactionResult};

use super::files::{LogFiles, is_unusable};
use super::limits::SegmentLimits;
use super::stored_log::StoredLog;
use super::writer::SegmentWriter;

impl LogFiles<'_> {
    /// Rewrites a segment of `original` as compaction would, with its leading intact batches, and puts it into `log`. Returns the lost offsets.
    pub(crate) fn salvage(
        &self,
        original: &StoredLog,
        number: usize,
        log: &mut StoredLog,
        limits: SegmentLimits,
    ) -> io::Result<Range<Offset>> {
        let old = &original.segments[number];
        let end = old.end;
        let aborted = match self.aborted_in(original, number) {
            // Nothing shows which of the earlier transactions it has aborted, so their records must not be read either.
            Err(error) if is_unusable(&error) => {
                let lost = log.start..end;
                log.delete_below(end);
                return Ok(lost);
            }
            aborted => aborted?,
        };
        let mut writer = SegmentWriter::new(self.clone(), limits, Vec::new(), true);
        writer.roll(old.base)?;
        let mut intact_below = old.base;
        let scanned = self.scan_while(old, 0, original.start, |batch| {
            intact_below = batch.next_offset();
            writer.push(&batch).map(|()| true)
        });
        scanned.map(drop).or_else(|error| {
            if is_unusable(&error) {
                Ok(())
            } else {
                Err(error)
            }
        })?;
        for transaction in aborted.iter() {
            // Without its marker, a consumer would skip all later records of an aborted transaction's producer.
            if transaction.last_offset >= intact_below {
                let abort = EndTxnMarker {
                    result: TransactionResult::Abort,
                    coordinator_epoch: CoordinatorEpoch::new(0),
                };
                let mut marker = NewBatch::end_txn_marker(
                    transaction.producer_id,
                    ProducerEpoch::new(0),
                    abort,
                    Timestamp::from_millis(old.max_timestamp),
                );
                (marker.base_offset, marker.leader_epoch) = (
                    transaction.last_offset,
                    log.epoch_at(transaction.last_offset),
                );
                writer.push(&marker.write().map_err(io::Error::other)?)?;
            }
            writer.push_aborted(*transaction)?;
        }
        let number = log
            .segments
            .partition_point(|segment| segment.base < old.base);
        log.segments[number] = writer.finish()?.remove(0);
        log.segments[number].end = end;
        self.sync_names()?;
        Ok(intact_below..end)
    }
}
