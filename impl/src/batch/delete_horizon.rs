//! The delete horizon (KIP-534): the time after which compaction may remove a batch's tombstones or marker.
//!
//! The first compaction pass sets it. It replaces the base timestamp, so the records' deltas are re-encoded.

use super::error::BatchError;
use super::header::{CRC_COVERS_FROM, DELETE_HORIZON_BIT};
use super::open::{DecodeOnly, no_codecs};
use super::record_batch::RecordBatch;
use super::rewrite::Rewrite;
use crate::types::Timestamp;

impl RecordBatch {
    /// The delete horizon, if compaction has set one.
    #[must_use]
    pub fn delete_horizon(&self) -> Option<Timestamp> {
        let is_set = self.bytes()[CRC_COVERS_FROM + 1] & DELETE_HORIZON_BIT != 0;
        is_set.then_some(self.header().base_timestamp)
    }

    /// Returns the batch with this horizon. Record timestamps are preserved.
    ///
    /// # Errors
    /// [`BatchError::Compressed`], or the error of a malformed record.
    pub fn with_delete_horizon(&self, horizon: Timestamp) -> Result<Self, BatchError> {
        self.check_records()?;
        let rewrite = Rewrite::of(self).delete_horizon(horizon);
        rewrite
            .write(&DecodeOnly(&no_codecs))
            .map_err(|it| it.batch_error())
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;

    use crate::batch::mirrored::compressed;
    use crate::batch::{BatchError, NewBatch, NewHeader, NewRecord, RecordBatch};
    use crate::types::{Offset, Timestamp};

    fn batch(times: &[i64]) -> RecordBatch {
        let record = |(number, time): (usize, &i64)| NewRecord {
            headers: vec![NewHeader {
                key: "h".into(),
                value: None,
            }],
            ..NewRecord::new(
                Timestamp::from_millis(*time),
                Some(Bytes::from(vec![b'k'; number * 30])),
                (number % 2 == 0).then(|| "v".into()),
            )
        };
        NewBatch {
            base_offset: Offset::new(10),
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records: times.iter().enumerate().map(record).collect(),
        }
        .write()
        .unwrap()
    }

    proptest! {
        #[test]
        fn setting_the_delete_horizon_preserves_the_records(
            times in prop::collection::vec(prop_oneof![Just(-1), 0..i64::MAX / 4], 1..5),
            horizons in prop::collection::vec(0..i64::MAX / 4, 1..3),
            is_append_time: bool,
        ) {
            let latest = Timestamp::from_millis(*times.iter().max().unwrap());
            let before = batch(&times).with_max_timestamp(latest, is_append_time);
            prop_assert_eq!(before.delete_horizon(), None);
            let mut after = before.clone();
            for horizon in horizons.into_iter().map(Timestamp::from_millis) {
                after = after.with_delete_horizon(horizon).unwrap();
                prop_assert_eq!(after.delete_horizon(), Some(horizon));
            }
            let records = |it: &RecordBatch| format!("{:?}", it.records().unwrap().collect::<Vec<_>>());
            prop_assert_eq!(records(&after), records(&before));
            prop_assert_eq!(after.header().max_timestamp, before.header().max_timestamp);
            prop_assert_eq!(after.has_append_time(), is_append_time);
            // A second compaction pass.
            let left = after.retain(|record| record.offset.get() > 10).unwrap();
            prop_assert_eq!(left.delete_horizon(), after.delete_horizon());
        }
    }

    #[test]
    fn setting_the_delete_horizon_rejects_a_compressed_batch() {
        let batch = compressed(&batch(&[1, 2]));
        let rejected = batch.with_delete_horizon(Timestamp::from_millis(5));
        assert_eq!(rejected, Err(BatchError::Compressed));
    }
}
