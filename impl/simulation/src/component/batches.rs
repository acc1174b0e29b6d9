//! Random record batches, and their decoding by the codec crate, which shares no code with the broker's.

use bytes::Bytes;
use fencepost::batch::Compression::{self, Gzip, Lz4, Snappy, Zstd};
use fencepost::batch::{NewHeader, NewRecord, RecordBatch};
use fencepost::types::Timestamp;
use fencepost_storage::Random;
use kafka_protocol::records::RecordBatchDecoder;

use crate::client::records::convert;
pub(super) use crate::requests::new_batch;
use crate::swarm::pick;

pub(super) const CODECS: [Compression; 5] = [Compression::None, Gzip, Snappy, Lz4, Zstd];

/// Null, empty, or of a length on either side of the first varint boundary.
fn field(random: &mut Random) -> Option<Bytes> {
    let length = pick(random, &[0, 1, 63, 64, 200]);
    random
        .chance(75)
        .then(|| vec![random.number() as u8; length].into())
}

/// Up to three records with one of six keys, and with unordered timestamps in the 20 ms from `time`.
pub(super) fn random_records(random: &mut Random, time: i64) -> Vec<NewRecord> {
    Vec::from_iter((0..=random.below(3)).map(|_| NewRecord {
        timestamp: Timestamp::from_millis(time + random.below(20) as i64),
        key: Some(random.below(6).to_string().into()),
        value: field(random),
        headers: Vec::from_iter((0..random.below(3)).map(|it| NewHeader {
            key: "h".repeat(it as usize).into(),
            value: field(random),
        })),
    }))
}

pub(super) fn encode(offset: i64, records: Vec<NewRecord>, codec: Compression) -> RecordBatch {
    convert(
        &new_batch(offset, records).write().expect("the records fit"),
        codec,
    )
}

/// The records with their offsets.
pub(super) fn decode(batch: &RecordBatch) -> Vec<(i64, NewRecord)> {
    let mut bytes = convert(batch, Compression::None).bytes().clone();
    let decoded = RecordBatchDecoder::decode(&mut bytes).expect("a valid batch");
    Vec::from_iter(decoded.records.into_iter().map(|it| {
        let mut record = NewRecord::new(Timestamp::from_millis(it.timestamp), it.key, it.value);
        for (key, value) in it.headers {
            record.headers.push(NewHeader {
                key: key.into_bytes(),
                value,
            });
        }
        (it.offset, record)
    }))
}

/// Changes bytes in place, and corrects the checksum.
pub(super) fn edited(batch: &RecordBatch, edit: impl FnOnce(&mut [u8])) -> RecordBatch {
    let mut bytes = batch.bytes().to_vec();
    edit(&mut bytes);
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    RecordBatch::parse(bytes.into()).expect("the header is valid")
}
