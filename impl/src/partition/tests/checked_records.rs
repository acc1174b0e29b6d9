//! Validation of plain and compressed records against a topic's configs.

use proptest::prelude::*;

use super::*;
use crate::batch::mirrored::{compressed, mirrored};
use crate::batch::{Compression, no_codecs};
use crate::error_code::ErrorCode::{
    CorruptMessage, InvalidProducerEpoch, InvalidRecord, InvalidTimestamp, MessageTooLarge,
};

const NOW: Timestamp = Timestamp::from_millis(1_000_000_000);

fn at(timestamps: &[i64]) -> RecordBatch {
    let record = |millis: &i64| {
        let key = Some(Bytes::from_static(b"k"));
        NewRecord::new(Timestamp::from_millis(*millis), key, None)
    };
    let batch = NewBatch {
        records: timestamps.iter().map(record).collect(),
        ..Data::plain(1, 0, 0).batch()
    };
    batch.write().unwrap()
}

/// Checks the batch both uncompressed and compressed.
fn check(batch: &RecordBatch, rules: &RecordRules) -> Result<CheckedRecords, RecordsRefused> {
    let check = |batch: &RecordBatch| {
        CheckedRecords::check(batch.bytes().clone(), 9, rules, &mirrored, NOW)
    };
    let plain = check(batch);
    let packed = check(&compressed(batch));
    assert_eq!(packed.map(drop), plain.clone().map(drop));
    plain
}

fn rejected(code: ErrorCode) -> Result<(), RecordsRefused> {
    Err(RecordsRefused::With(code))
}

#[test]
fn out_of_range_timestamps_return_invalid_timestamp() {
    let rules = RecordRules {
        timestamp_before_max_ms: 500,
        ..RecordRules::default()
    };
    let offsets_from_now = |offsets: &[i64]| {
        let times: Vec<i64> = offsets.iter().map(|it| NOW.as_millis() + it).collect();
        check(&at(&times), &rules).map(drop)
    };
    assert_eq!(offsets_from_now(&[-500, 3_600_000]), Ok(()));
    assert_eq!(offsets_from_now(&[0, -501]), rejected(InvalidTimestamp));
    assert_eq!(
        offsets_from_now(&[3_600_001, 0]),
        rejected(InvalidTimestamp)
    );
    assert_eq!(check(&at(&[-1]), &rules).map(drop), Ok(()), "none given");
}

#[test]
fn the_topic_config_determines_the_timestamp_type() {
    let by_log = RecordRules {
        timestamp_type: TimestampType::LogAppendTime,
        ..RecordRules::default()
    };
    let checked = check(&at(&[5, 7]), &by_log).unwrap();
    let read = RecordBatch::parse(checked.batch().bytes().clone()).unwrap();
    assert_eq!(&read, checked.batch(), "the checksum covers the time");
    let times = read.records().unwrap().map(|it| it.unwrap().timestamp);
    assert!(times.eq([NOW, NOW]));
    // A producer may not set LogAppendTime itself.
    let again = check(&read, &RecordRules::default());
    assert_eq!(again.map(drop), rejected(InvalidTimestamp));
    // Nor is its maximum timestamp trusted.
    let lies = at(&[5, 7]).with_max_timestamp(Timestamp::from_millis(i64::MAX), false);
    let checked = check(&lies, &RecordRules::default()).unwrap();
    assert_eq!(checked.batch(), &at(&[5, 7]));
}

#[test]
fn a_compacted_topic_needs_keys() {
    let rules = RecordRules {
        is_compacted: true,
        ..RecordRules::default()
    };
    let keyless = Data::plain(1, 0, 0).batch().write().unwrap();
    assert_eq!(check(&keyless, &rules).map(drop), rejected(InvalidRecord));
    assert!(check(&keyless, &RecordRules::default()).is_ok());
    assert!(check(&at(&[NOW.as_millis()]), &rules).is_ok());
}

#[test]
fn an_oversized_batch_returns_message_too_large() {
    let batch = at(&[0]);
    let rules = |max_message_bytes| RecordRules {
        max_message_bytes,
        ..RecordRules::default()
    };
    let size = batch.bytes().len();
    assert!(check(&batch, &rules(size)).is_ok());
    let larger = check(&batch, &rules(size - 1)).map(drop);
    assert_eq!(larger, rejected(MessageTooLarge));
}

#[test]
fn malformed_client_batches_are_rejected() {
    let check = |bytes: Bytes, version| {
        let rules = RecordRules::default();
        CheckedRecords::check(bytes, version, &rules, &no_codecs, NOW).map(drop)
    };
    assert_eq!(check(Bytes::new(), 9), rejected(InvalidRecord));
    let good = at(&[0]).bytes().to_vec();
    let patched = |at: usize, byte: u8| {
        let mut bytes = good.clone();
        bytes[at] = byte;
        bytes
    };
    assert_eq!(check(patched(60, 9).into(), 9), rejected(CorruptMessage));
    // An older format, whose messages may be shorter than this one's header.
    let old = patched(16, 1);
    assert_eq!(check(old.clone().into(), 9), rejected(InvalidRecord));
    assert_eq!(check(old[..30].to_vec().into(), 9), rejected(InvalidRecord));
    let twice = [&good[..], &good[..]].concat();
    assert_eq!(check(twice.into(), 9), rejected(InvalidRecord));
    let with_crc = |mut bytes: Vec<u8>| {
        let crc = crc32c::crc32c(&bytes[21..]);
        bytes[17..21].copy_from_slice(&crc.to_be_bytes());
        Bytes::from(bytes)
    };
    let mut without_epoch = good.clone();
    without_epoch[51..53].copy_from_slice(&[0xff, 0xff]);
    let response = check(with_crc(without_epoch), 12);
    assert_eq!(response, rejected(InvalidProducerEpoch));
    let zstd = with_crc(patched(22, 4));
    assert_eq!(check(zstd.clone(), 6), Err(RecordsRefused::CompressionType));
    assert_eq!(check(zstd, 7), rejected(InvalidRecord), "no codec");
}

#[test]
fn a_nonzero_base_offset_returns_invalid_record() {
    let batch = NewBatch {
        base_offset: Offset::new(1),
        ..Data::plain(1, 0, 0).batch()
    };
    let records = batch.write().unwrap().bytes().clone();
    assert_eq!(Leader::tv1().rejection(records), Some(InvalidRecord));
}

proptest! {
    #[test]
    fn hostile_records_from_a_codec_never_panic(plain in proptest::collection::vec(any::<u8>(), 0..80)) {
        let codec = |_: Compression, _: &[u8]| Some(Bytes::from(plain.clone()));
        let packed = compressed(&at(&[0])).bytes().clone();
        let rules = RecordRules::default();
        let _ = CheckedRecords::check(packed, 9, &rules, &codec, NOW);
    }
}

#[test]
fn record_errors_identify_the_invalid_records() {
    let rules = RecordRules {
        is_compacted: true,
        timestamp_after_max_ms: 10,
        ..RecordRules::default()
    };
    let now = NOW.as_millis();
    let mut batch = NewBatch {
        records: Vec::new(),
        ..Data::plain(1, 0, 0).batch()
    };
    for (has_key, time) in [
        (true, now),
        (false, now),
        (true, now + 11),
        (false, now + 11),
    ] {
        let key = has_key.then(|| Bytes::from_static(b"k"));
        let record = NewRecord::new(Timestamp::from_millis(time), key, None);
        batch.records.push(record);
    }
    let batch = batch.write().unwrap();
    let expected = [
        (1, InvalidRecord),
        (2, InvalidTimestamp),
        (3, InvalidRecord),
    ];
    for batch in [&batch, &compressed(&batch)] {
        let named = rejected_records(batch.bytes().clone(), &rules, &mirrored, NOW);
        assert_eq!(named, expected);
    }
    let cut = batch.bytes().slice(1..);
    assert!(rejected_records(cut, &rules, &mirrored, NOW).is_empty());
}
