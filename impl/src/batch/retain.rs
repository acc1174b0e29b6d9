//! Removes records from a batch, for compaction.

use super::error::BatchError;
use super::open::{DecodeOnly, no_codecs};
use super::record::Record;
use super::record_batch::RecordBatch;
use super::rewrite::Rewrite;

impl RecordBatch {
    /// The batch with only the records that `keep` selects, at their original offsets. Even an empty result keeps its
    /// offset range, producer and sequences, so that consumers advance and producer state is preserved.
    ///
    /// # Errors
    /// [`BatchError::Compressed`], or the error of a malformed record.
    pub fn retain(&self, mut keep: impl FnMut(&Record<'_>) -> bool) -> Result<Self, BatchError> {
        let retained = self.records()?.map(|record| record.map(|it| keep(&it)));
        let retained = retained.collect::<Result<Vec<_>, _>>()?;
        if !retained.contains(&false) {
            return Ok(self.clone());
        }
        let rewrite = Rewrite::of(self).retain(&retained);
        rewrite
            .write(&DecodeOnly(&no_codecs))
            .map_err(|it| it.batch_error())
    }
}

#[cfg(test)]
mod tests {
    use crate::batch::{BatchProducer, NewBatch, NewRecord, RecordBatch};
    use crate::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
    use bytes::Bytes;

    fn batch() -> RecordBatch {
        let record = |time: i64| {
            let value = Bytes::from(vec![b'v'; time as usize * 40]);
            NewRecord::new(
                Timestamp::from_millis(time),
                Some(Bytes::from("k")),
                Some(value),
            )
        };
        NewBatch {
            base_offset: Offset::new(10),
            leader_epoch: None,
            producer: Some(BatchProducer {
                producer_id: ProducerId::new(1),
                producer_epoch: ProducerEpoch::ZERO,
                base_sequence: Some(Sequence::new(5)),
            }),
            is_transactional: true,
            is_control: false,
            records: [1, 2, 9, 3].map(record).into(),
        }
        .write()
        .unwrap()
    }

    #[test]
    fn retained_records_keep_their_offsets() {
        let batch = batch();
        let kept = batch.retain(|record| record.offset.get() % 2 == 1).unwrap();
        let offsets = kept.records().unwrap().map(|it| it.unwrap().offset.get());
        assert_eq!(offsets.collect::<Vec<_>>(), [11, 13]);
        assert_eq!(kept.header().max_timestamp, Timestamp::from_millis(3));
        let rest = |it: &RecordBatch| (it.next_offset(), it.last_sequence(), it.producer());
        assert_eq!(rest(&kept), rest(&batch));
        let old: Vec<_> = batch.records().unwrap().map(Result::unwrap).collect();
        let new: Vec<_> = kept.records().unwrap().map(Result::unwrap).collect();
        assert_eq!(new, [old[1].clone(), old[3].clone()]);
    }

    #[test]
    fn retain_can_keep_no_record_or_all_records() {
        let batch = batch();
        let empty = batch.retain(|_| false).unwrap();
        assert_eq!(empty.records().unwrap().count(), 0);
        assert_eq!(empty.next_offset(), batch.next_offset());
        assert_eq!(empty.last_sequence(), batch.last_sequence());
        assert_eq!(batch.retain(|_| true).unwrap(), batch);
    }
}
