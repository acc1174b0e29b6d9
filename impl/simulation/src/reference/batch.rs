//! Batches and their decoded records.

use std::cell::OnceCell;

use fencepost::batch::{Compression, ControlRecord, RecordBatch, Rewrite};
use fencepost::types::{LeaderEpoch, Sequence, TransactionResult};
use fencepost_storage::compression::KafkaCodecs;

/// A producer ID and epoch.
pub(crate) type Producer = (i64, i16);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
}

/// A batch that is decompressed when its records are first needed.
#[derive(Debug)]
pub(crate) struct Batch {
    pub raw: RecordBatch,
    records: OnceCell<Vec<Record>>,
}

impl Batch {
    pub(crate) fn new(raw: RecordBatch) -> Self {
        let records = OnceCell::new();
        Self { raw, records }
    }

    pub(crate) fn base(&self) -> i64 {
        self.raw.base_offset().get()
    }

    pub(crate) fn next(&self) -> i64 {
        self.raw.next_offset().get()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.raw.bytes().len()
    }

    pub(crate) fn max_timestamp(&self) -> i64 {
        self.raw.header().max_timestamp.as_millis()
    }

    pub(crate) fn leader_epoch(&self) -> i32 {
        LeaderEpoch::to_wire(self.raw.header().leader_epoch)
    }

    pub(crate) fn producer(&self) -> Option<Producer> {
        let producer = self.raw.producer()?;
        Some((producer.producer_id.get(), producer.producer_epoch.get()))
    }

    /// The first sequence number, and the one after the last.
    pub(crate) fn sequences(&self) -> (i64, i64) {
        let first = Sequence::to_wire(self.raw.producer().and_then(|it| it.base_sequence)).into();
        (first, first + self.next() - self.base())
    }

    /// For a marker, whether it commits.
    pub(crate) fn marker(&self) -> Option<bool> {
        match self.raw.control_record() {
            Ok(Some(ControlRecord::EndTxn(it))) => Some(it.result == TransactionResult::Commit),
            Ok(_) | Err(_) => None,
        }
    }

    /// # Panics
    /// If the batch cannot be decoded.
    pub(crate) fn records(&self) -> &[Record] {
        self.records.get_or_init(|| {
            let rewrite = Rewrite::of(&self.raw).codec(Compression::None);
            let plain = rewrite
                .write(&KafkaCodecs::for_log())
                .expect("a batch can be decompressed");
            let records = plain
                .records()
                .expect("the batch is uncompressed")
                .map(|record| {
                    let record = record.expect("a record can be decoded");
                    Record {
                        offset: record.offset.get(),
                        timestamp: record.timestamp.as_millis(),
                        key: record.key.map(<[u8]>::to_vec),
                        value: record.value.map(<[u8]>::to_vec),
                    }
                });
            records.collect()
        })
    }

    /// Whether the producer fields and the number of offsets are equal.
    pub(crate) fn has_identity_of(&self, other: &Self) -> bool {
        let identity = |it: &Self| {
            let header = it.raw.header();
            (
                header.producer,
                header.is_transactional,
                header.is_control,
                header.last_offset_delta,
            )
        };
        identity(self) == identity(other)
    }

    /// Whether this is what a broker may make of `sent`: it may recompress it, and set the timestamps to the time of the append.
    pub(crate) fn is_appended_form_of(&self, sent: &Self) -> bool {
        const CRC_AT: usize = 17;
        let is_same = |(own, sent): (&Record, &Record)| {
            (&own.key, &own.value, own.offset - self.base())
                == (&sent.key, &sent.value, sent.offset)
                && (own.timestamp == sent.timestamp || self.raw.has_append_time())
        };
        self.has_identity_of(sent)
            && (self.raw.bytes()[CRC_AT..] == sent.raw.bytes()[CRC_AT..]
                || self.records().len() == sent.records().len()
                    && self.records().iter().zip(sent.records()).all(is_same))
    }
}
