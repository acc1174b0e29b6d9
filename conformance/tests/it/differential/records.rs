//! Record batches as JSON values, so that their fields are varied and compared like those of a message.

use std::io::Write;

use bytes::{Buf, BufMut};
use fencepost::batch::{Codecs, Compression};
use fencepost_broker::protocol::compression::decompress;
use fencepost_storage::compression::KafkaCodecs;
use serde_json::{Value, json};

use crate::differential::value::{bytes_of, get_varint, int, items, put_varint, take, text_of};

pub(super) const TRANSACTIONAL: i64 = 0x10;
pub(super) const CONTROL: i64 = 0x20;

/// By their number in a batch's attributes.
pub(super) const CODECS: [Compression; 5] = [
    Compression::None,
    Compression::Gzip,
    Compression::Snappy,
    Compression::Lz4,
    Compression::Zstd,
];

/// The header fields that follow the CRC, with their sizes.
const HEADER: [(&str, usize); 8] = [
    ("Attributes", 2),
    ("LastOffsetDelta", 4),
    ("BaseTimestamp", 8),
    ("MaxTimestamp", 8),
    ("ProducerId", 8),
    ("ProducerEpoch", 2),
    ("BaseSequence", 4),
    ("RecordCount", 4),
];

pub(super) fn encode(batches: &Value) -> Vec<u8> {
    let mut out = Vec::new();
    for batch in items(batches) {
        let mut body = Vec::new();
        for (name, size) in HEADER {
            let max = i64::MAX >> (64 - 8 * size);
            body.put_int(int(&batch[name]).clamp(!max, max), size);
        }
        let plain: Vec<u8> = items(&batch["Entries"])
            .iter()
            .flat_map(encode_record)
            .collect();
        body.extend(compress(codec(batch), &plain));
        out.put_i64(int(&batch["BaseOffset"]));
        out.put_i32(body.len() as i32 + 9);
        out.put_i32(-1);
        out.put_i8(2);
        out.put_u32(crc32c::crc32c(&body) ^ u32::from(batch["CrcIsValid"] == false));
        out.extend(body);
    }
    out
}

/// Uses the broker's encoders, so Kafka checks them too.
fn compress(codec: Compression, plain: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut encoder = KafkaCodecs::for_log()
        .encoder(codec, &mut out)
        .expect("a codec");
    encoder
        .write_all(plain)
        .and_then(|()| encoder.finish())
        .expect("compression into memory");
    out
}

fn encode_record(record: &Value) -> Vec<u8> {
    let mut body = vec![0];
    put_signed(&mut body, int(&record["TimestampDelta"]));
    put_signed(
        &mut body,
        int(&record["OffsetDelta"]).clamp(i32::MIN.into(), i32::MAX.into()),
    );
    put_pair(&mut body, record);
    let headers = items(&record["Headers"]);
    put_signed(&mut body, headers.len() as i64);
    headers.iter().for_each(|it| put_pair(&mut body, it));
    let mut out = Vec::new();
    put_signed(&mut out, body.len() as i64);
    [out, body].concat()
}

/// Leaves out a truncated last batch, as consumers do.
pub(super) fn decode(mut log: &[u8]) -> Value {
    let mut batches = Vec::new();
    while log.len() >= 12 {
        let (base_offset, length) = (log.get_i64(), log.get_u32() as usize);
        let Some(mut bytes) = log.split_off(..length) else {
            break;
        };
        let mut batch = json!({
            "BaseOffset": base_offset, "LeaderEpoch": bytes.get_i32(), "Magic": bytes.get_i8(),
            "CrcIsValid": bytes.get_u32() == crc32c::crc32c(bytes),
        });
        for (name, size) in HEADER {
            batch[name] = bytes.get_int(size).into();
        }
        let plain = decompress(codec(&batch), bytes).unwrap_or_default();
        let mut plain = &plain[..];
        let records = std::iter::from_fn(|| {
            plain
                .has_remaining()
                .then(|| decode_record(&batch, &mut plain))
        });
        batch["Entries"] = records.collect();
        batches.push(batch);
    }
    batches.into()
}

fn decode_record(batch: &Value, bytes: &mut &[u8]) -> Value {
    let (_length, _attributes) = (get_signed(bytes), bytes.get_i8());
    let timestamp = int(&batch["BaseTimestamp"]).wrapping_add(get_signed(bytes));
    let offset = int(&batch["BaseOffset"]) + get_signed(bytes);
    let mut record = get_pair(bytes);
    record["Timestamp"] = timestamp.into();
    record["Offset"] = offset.into();
    record["Headers"] = (0..get_signed(bytes)).map(|_| get_pair(bytes)).collect();
    if int(&batch["Attributes"]) & CONTROL != 0 {
        let mut marker = &bytes_of(record["Value"].as_str().expect("a marker"))[..];
        record["Value"] =
            json!({"Version": marker.get_i16(), "CoordinatorEpoch": marker.get_i32()});
    }
    record
}

fn codec(batch: &Value) -> Compression {
    let known = CODECS.get(int(&batch["Attributes"]) as usize & 7);
    known.copied().unwrap_or(Compression::None)
}

fn put_pair(out: &mut Vec<u8>, pair: &Value) {
    for name in ["Key", "Value"] {
        let bytes = pair[name].as_str().map(bytes_of);
        put_signed(out, bytes.as_ref().map_or(-1, |it| it.len() as i64));
        out.extend(bytes.unwrap_or_default());
    }
}

fn get_pair(bytes: &mut &[u8]) -> Value {
    let mut next = || {
        usize::try_from(get_signed(bytes))
            .ok()
            .map(|it| text_of(take(bytes, it)))
    };
    json!({"Key": next(), "Value": next()})
}

fn put_signed(out: &mut Vec<u8>, value: i64) {
    put_varint(out, (value << 1 ^ value >> 63) as u64);
}

fn get_signed(bytes: &mut &[u8]) -> i64 {
    let zigzag = get_varint(bytes);
    (zigzag >> 1) as i64 ^ -((zigzag & 1) as i64)
}
