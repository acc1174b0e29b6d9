//! What a fetch must know of a batch, even if the batch goes from its file to the socket unread.

use crate::batch::RecordBatch;
use crate::types::{Offset, ProducerId};

/// A batch's end, and its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outline {
    pub(super) last_offset: Offset,
    /// `None` unless the batch has transactional records or a marker.
    pub(super) producer_id: Option<ProducerId>,
}

impl Outline {
    /// The outline of a batch.
    #[must_use]
    pub fn of(batch: &RecordBatch) -> Self {
        // Compaction can leave an empty batch, at which KafkaJS takes no aborted transaction from its list.
        let has_records = batch.header().is_transactional && batch.header().record_count > 0;
        Self {
            last_offset: batch.last_offset(),
            producer_id: match batch.producer() {
                Some(producer) if has_records => Some(producer.producer_id),
                Some(_) | None => None,
            },
        }
    }

    /// The offset after the batch's last record.
    #[must_use]
    pub fn next_offset(&self) -> Offset {
        Offset::new(self.last_offset.get() + 1)
    }
}
