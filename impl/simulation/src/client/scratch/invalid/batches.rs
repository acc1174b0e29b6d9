//! Produce requests: a random valid batch in a random codec and version, and then each defect of it.

use fencepost::batch::{Compression, NewBatch, NewRecord, RecordBatch};
use fencepost::types::Offset;
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::ProduceRequest;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use uuid::Uuid;

use super::super::caller::{Caller, topic_name};
use super::super::writer;
use super::{MAX_MESSAGE_BYTES, MAX_TIME_DIFFERENCE_MS, TOPIC, expect};
use crate::client::records::convert;
use crate::monitor::WRONG_RESPONSE;
use crate::reference::OFFSETS_TOPIC;

// The positions of header fields, or of their last bytes.
const LENGTH: usize = 8;
const MAGIC: usize = 16;
const CRC: usize = 17;
const ATTRIBUTES: usize = 22;
const LAST_OFFSET_DELTA: usize = 26;
const PRODUCER_ID: usize = 43;
const RECORD_COUNT: usize = 60;
/// In the first record of an uncompressed batch.
const OFFSET_DELTA: usize = 64;

/// The differential test checks which of the two Kafka returns.
const MALFORMED: &[ResponseError] = &[CorruptMessage, InvalidRecord];

/// An edit of a valid batch, after which its length and checksum are made right.
type Edit = fn(&mut Vec<u8>);

const EDITS: &[(Edit, &[ResponseError])] = &[
    (|it| it[MAGIC] = 1, MALFORMED),
    (|it| it[MAGIC] = 3, MALFORMED),
    (|it| it[ATTRIBUTES] |= 0x07, MALFORMED),
    (|it| it[ATTRIBUTES] |= 0x08, &[InvalidTimestamp]),
    (|it| it[ATTRIBUTES] |= 0x20, &[InvalidRecord]),
    (|it| it[LAST_OFFSET_DELTA] += 1, MALFORMED),
    (|it| it[LAST_OFFSET_DELTA - 3] = 0xff, MALFORMED),
    (|it| it[RECORD_COUNT] += 1, MALFORMED),
    (|it| it[RECORD_COUNT] = 0, MALFORMED),
    (|it| it[RECORD_COUNT - 3] = 0xff, MALFORMED),
    (
        |it| {
            [LAST_OFFSET_DELTA, RECORD_COUNT]
                .into_iter()
                .for_each(|at| it[at] += 1)
        },
        MALFORMED,
    ),
    (
        |it| {
            [LAST_OFFSET_DELTA, RECORD_COUNT]
                .into_iter()
                .for_each(|at| it[at] -= 1)
        },
        MALFORMED,
    ),
    (
        |it| it.truncate(RECORD_COUNT + 1 + (it.len() - RECORD_COUNT) / 3),
        MALFORMED,
    ),
    (|it| it.truncate(RECORD_COUNT), MALFORMED),
    (|it| it[RECORD_COUNT + 1..].fill(0xee), MALFORMED),
    (
        |it| it[PRODUCER_ID..][..8].fill(0),
        &[InvalidProducerEpoch, InvalidRecord],
    ),
    // A transactional batch, in a request without a transactional ID.
    (
        |it| {
            it[ATTRIBUTES] |= 0x10;
            it[PRODUCER_ID..RECORD_COUNT - 3].fill(0);
        },
        &[TransactionalIdAuthorizationFailed],
    ),
];

fn edited(batch: &[u8], edit: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = batch.to_vec();
    edit(&mut bytes);
    let length = (bytes.len() - LENGTH - 4) as u32;
    bytes[LENGTH..][..4].copy_from_slice(&length.to_be_bytes());
    let crc = crc32c::crc32c(&bytes[CRC + 4..]);
    bytes[CRC..][..4].copy_from_slice(&crc.to_be_bytes());
    bytes
}

fn batch(records: Vec<NewRecord>) -> RecordBatch {
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records,
    };
    batch.write().expect("the records fit into a batch")
}

fn request(caller: &Caller, version: i16, name: &str, batch: &[u8]) -> ProduceRequest {
    let data = PartitionProduceData::default().with_records(Some(batch.to_vec().into()));
    let topic = TopicProduceData::default().with_partition_data(vec![data]);
    let topic = match version {
        ..13 => topic.with_name(topic_name(name)),
        _ => topic.with_topic_id(caller.topic_id(name)),
    };
    ProduceRequest::default()
        .with_acks(-1)
        .with_timeout_ms(30_000)
        .with_topic_data(vec![topic])
}

pub(super) async fn run(caller: &mut Caller) {
    use Compression::{Gzip, Lz4, Snappy, Zstd};
    let now = caller.context.time_of_day();
    let record = |key: Option<&str>, age: i64, bytes: usize| {
        let value = vec![7; bytes].into();
        NewRecord::new(
            now.plus_millis(-age),
            key.map(|it| it.to_owned().into()),
            Some(value),
        )
    };
    let codec = caller.pick(&[
        Compression::None,
        Compression::None,
        Gzip,
        Lz4,
        Snappy,
        Zstd,
    ]);
    let version = caller.version::<ProduceRequest>(if codec == Zstd { 7.. } else { 3.. });
    let records = vec![record(Some("key"), 0, 20); caller.pick(&[2, 3, 5])];
    let encoded = |records| convert(&batch(records), codec).bytes().to_vec();
    let valid = encoded(records.clone());
    let sized = |bytes: usize| {
        let with = |value| batch(vec![record(Some("key"), 0, value)]);
        with(300 + bytes - with(300).bytes().len()).bytes().to_vec()
    };
    for batch in [&valid, &sized(MAX_MESSAGE_BYTES)] {
        let request = request(caller, version, TOPIC, batch);
        if !writer::send(caller, version, &request).await {
            caller.violate(WRONG_RESPONSE, format!("{request:?} is rejected"));
        }
    }

    let mut defects = Vec::from_iter(
        EDITS
            .iter()
            .map(|(edit, errors)| (edited(&valid, edit), *errors)),
    );
    let at = caller.context.below(records.len() as u64) as usize;
    for (invalid, errors) in [
        (record(None, 0, 20), &[InvalidRecord][..]),
        (
            record(Some("key"), 2 * MAX_TIME_DIFFERENCE_MS, 20),
            &[InvalidTimestamp],
        ),
        (
            record(Some("key"), -2 * MAX_TIME_DIFFERENCE_MS, 20),
            &[InvalidTimestamp],
        ),
    ] {
        let mut records = records.clone();
        records[at] = invalid;
        defects.push((encoded(records), errors));
    }
    let mut flipped = valid.clone();
    flipped[CRC + caller.context.below((valid.len() - CRC) as u64) as usize] ^= 0x40;
    let plain = batch(records.clone()).bytes().clone();
    let misnumbered = RecordBatch::parse(edited(&plain, |it| it[OFFSET_DELTA] = 2).into());
    let misnumbered = convert(&misnumbered.expect("the header is valid"), Lz4);
    defects.extend([
        (flipped, MALFORMED),
        (Vec::new(), MALFORMED),
        (valid[..valid.len() - 1].to_vec(), MALFORMED),
        (valid.repeat(2), MALFORMED),
        (edited(&plain, |it| it.push(0)), MALFORMED),
        (edited(&plain, |it| it[OFFSET_DELTA] = 40), MALFORMED),
        (misnumbered.bytes().to_vec(), MALFORMED),
        (sized(MAX_MESSAGE_BYTES + 1), &[MessageTooLarge]),
    ]);
    for (batch, errors) in defects {
        expect(
            caller,
            version,
            request(caller, version, TOPIC, &batch),
            errors,
        )
        .await;
    }

    let zstd = convert(&batch(records), Zstd);
    let mut nameless = request(caller, 13, TOPIC, &valid);
    nameless.topic_data[0].topic_id = Uuid::nil();
    for (version, request, error) in [
        (
            6,
            request(caller, 6, TOPIC, zstd.bytes()),
            UnsupportedCompressionType,
        ),
        (
            version,
            request(caller, version, TOPIC, &valid).with_acks(2),
            InvalidRequiredAcks,
        ),
        (
            12,
            request(caller, 12, OFFSETS_TOPIC, &valid),
            InvalidTopicException,
        ),
        (13, nameless, UnknownTopicId),
    ] {
        expect(caller, version, request, &[error]).await;
    }
}
