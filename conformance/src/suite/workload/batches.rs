//! Compresses and decompresses the workload's record batches.

use std::fmt;
use std::io::{self, Read, Write};
use std::ops::Range;
use std::time::SystemTime;

use bytes::{Buf, Bytes};
use fencepost::batch::{Codecs, Compression};
use fencepost_client::{self as wire, BatchView, ControlRecord, WireError};
use fencepost_storage::Random;
use fencepost_storage::compression::KafkaCodecs;

/// In the order of their numbers in a batch's attributes.
pub(super) const CODECS: [Compression; 5] = {
    use Compression::{Gzip, Lz4, None, Snappy, Zstd};
    [None, Gzip, Snappy, Lz4, Zstd]
};
/// Every record has these headers, as in applications that trace their requests.
static HEADERS: [(Bytes, Option<Bytes>); 2] = [
    (Bytes::from_static(b"trace"), Some(Bytes::from_static(b"1"))),
    (Bytes::from_static(b"empty"), None),
];
/// One record in this many is large.
const LARGE_EVERY: u64 = 64;
const LARGE_BYTES: usize = 40 << 10;

/// The size of a batch's header, and the positions of its fields.
const HEADER: usize = 61;
/// The length counts the bytes after it.
const LENGTH: Range<usize> = 8..12;
const LEADER_EPOCH: Range<usize> = 12..16;
/// The CRC covers the bytes after it.
const CRC: Range<usize> = 17..21;
/// The low byte of the attributes, and two of its fields.
const ATTRIBUTES: usize = 22;
const CODEC: u8 = 0x07;
const CONTROL: u8 = 0x20;
/// The position of the type in a control record's key, and its value for an abort.
const MARKER_TYPE: Range<usize> = 2..4;
const ABORT: &[u8] = &[0, 0];

/// A batch with a record for each value.
#[derive(Clone)]
pub(super) struct Batch {
    pub producer: wire::Producer,
    pub sequence: i32,
    pub values: Range<u64>,
    pub codec: Compression,
    /// A retry keeps it, as in real clients that have several batches in flight.
    pub created: SystemTime,
}

impl Batch {
    /// Describes the epoch and the sequence numbers, on which a broker's sequence check depends.
    pub(super) fn numbering(&self) -> String {
        let epoch = self.producer.epoch;
        let count = self.values.end - self.values.start;
        format!(
            "(epoch {epoch}, sequence {}, record count {count})",
            self.sequence
        )
    }

    pub(super) fn encode(&self, partition: usize, transactional: bool) -> io::Result<Bytes> {
        let record = |value| (key(partition, value), Some(format!("{value}").into()));
        let batch = wire::Batch {
            producer: self.producer,
            base_sequence: self.sequence,
            transactional,
            records: self.values.clone().map(record).collect(),
        };
        let plain = batch.encode_with_headers(self.created, &HEADERS);
        let mut records = Vec::new();
        let mut encoder = KafkaCodecs::for_log().encoder(self.codec, &mut records)?;
        encoder.write_all(&plain[HEADER..])?;
        encoder.finish()?;
        let attributes = plain[ATTRIBUTES] | self.codec as u8;
        let mut batch = rewrite(&plain, attributes, &records);
        // The broker assigns the leader epoch. Kafka's producer sends -1, and most others send 0.
        if self.values.start.is_multiple_of(2) {
            batch[LEADER_EPOCH].fill(0);
        }
        Ok(batch.into())
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let codec = ["plain", "gzip", "snappy", "lz4", "zstd"][self.codec as usize];
        write!(
            f,
            "of {codec} {}-{}",
            self.values.start,
            self.values.end - 1
        )
    }
}

/// A record's key repeats its partition and value, so that a misplaced or altered record is recognized. Some have padding that does
/// not compress, because brokers often treat large batches and responses differently.
pub(super) fn key(partition: usize, value: u64) -> Option<Bytes> {
    let mut key = format!("{partition}/{value}").into_bytes();
    if value % LARGE_EVERY == LARGE_EVERY - 1 {
        let mut random = Random::new(value);
        key.resize_with(LARGE_BYTES, || random.number() as u8);
    }
    Some(key.into())
}

/// The complete batches of a Fetch response.
pub(super) fn decode(mut log: Bytes) -> Result<Vec<BatchView>, WireError> {
    let mut batches = Vec::new();
    while log.len() >= HEADER {
        let size = (&log[LENGTH]).get_u32() as usize + LENGTH.end;
        // The byte limit of a Fetch may cut off the last batch.
        if !(HEADER..=log.len()).contains(&size) {
            break;
        }
        let batch = log.split_to(size);
        let is_control = batch[ATTRIBUTES] & CONTROL != 0;
        // librdkafka reads only a marker's key, so only data batches must have a valid CRC.
        if !is_control {
            wire::read_batch_headers(&batch)?;
        }
        let codec = CODECS.get(usize::from(batch[ATTRIBUTES] & CODEC));
        let codec = *codec.ok_or_else(|| WireError::Malformed("unknown codec".to_owned()))?;
        let codecs = KafkaCodecs::for_log();
        let mut records = Vec::new();
        codecs
            .decoder(codec, &batch[HEADER..])?
            .read_to_end(&mut records)?;
        // The shared reader handles no compression, and would require a whole control record. It gets a plain data batch.
        let plain = rewrite(&batch, batch[ATTRIBUTES] & !(CODEC | CONTROL), &records);
        for mut view in wire::read_batches(&plain.into())? {
            if is_control {
                let key = view.records.drain(..).find_map(|record| record.key);
                view.control = key.map(|key| ControlRecord {
                    committed: key.get(MARKER_TYPE) != Some(ABORT),
                    coordinator_epoch: -1,
                });
            }
            batches.push(view);
        }
    }
    Ok(batches)
}

/// Copies a batch with other attributes and records, and corrects its length and CRC.
fn rewrite(batch: &[u8], attributes: u8, records: &[u8]) -> Vec<u8> {
    let mut batch = [&batch[..HEADER], records].concat();
    let length = (batch.len() - LENGTH.end) as u32;
    batch[LENGTH].copy_from_slice(&length.to_be_bytes());
    batch[ATTRIBUTES] = attributes;
    let crc = crc32c::crc32c(&batch[CRC.end..]);
    batch[CRC].copy_from_slice(&crc.to_be_bytes());
    batch
}
