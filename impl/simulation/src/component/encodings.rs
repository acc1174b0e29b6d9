//! The encodings that other programs write: damaged batches, the variants of compression frames, and older record versions.

use std::fmt::Debug;
use std::io::Read;

use bytes::Bytes;
use fencepost::batch::{BatchError, Codecs, Compression, HEADER_LEN, RecordBatch, ScanEnd, scan};
use fencepost::records::RecordError;
use fencepost::records::group_metadata::{GroupMetadataKey, GroupMetadataValue};
use fencepost::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use fencepost::records::transaction_log::{
    TransactionLogKey, TransactionLogValue, TransactionLogValueVersion,
};
use fencepost_storage::Random;
use fencepost_storage::compression::KafkaCodecs;

use super::batches::{decode, edited, encode, random_records};
use crate::swarm::pick;

pub(super) fn check(random: &mut Random) {
    for _ in 0..10 {
        check_parsers(random);
    }
    check_scan(random);
    (0..4).for_each(|_| check_lz4(random));
    check_snappy();
    check_state_records(random.below(5) as u8);
}

/// The streaming parser and the one for slices are separate code, and must accept the same records.
fn check_parsers(random: &mut Random) {
    let valid = encode(0, random_records(random, 0), Compression::None);
    let kept = valid
        .retain(|it| it.value.is_some())
        .expect("a valid batch");
    assert!(
        decode(&kept)
            .into_iter()
            .eq(decode(&valid).into_iter().filter(|it| it.1.value.is_some()))
    );
    for _ in 0..30 {
        let length = (valid.bytes().len() - HEADER_LEN) as u64;
        let [anywhere, near] = [length, 7].map(|it| random.below(it));
        let at = HEADER_LEN + pick(random, &[anywhere, near, length - 1 - near]) as usize;
        let batch = edited(&valid, |it| match random.chance(10) {
            true => it[HEADER_LEN - 1] = 1 + random.below(3) as u8,
            false => it[at] = pick(random, &[0, 1, 2, 3, 0x80, it[at].wrapping_add(2)]),
        });
        let mut streamed = Vec::new();
        let result = batch.visit_keys(&KafkaCodecs::for_log(), |it, key| {
            streamed.push(
                it.offset
                    .map(|offset| (offset, it.timestamp, key.map(Vec::from), it.has_value)),
            )
        });
        let records = batch.records().expect("it is uncompressed");
        let sliced: Option<Vec<_>> = records
            .map(|it| {
                it.ok().map(|it| {
                    (
                        it.offset,
                        it.timestamp,
                        it.key.map(Vec::from),
                        it.value.is_some(),
                    )
                })
            })
            .collect();
        assert_eq!(
            result.ok().and(streamed.into_iter().collect()),
            sliced,
            "{:?}",
            batch.bytes()
        );
    }
}

/// Damage is a torn tail only if no valid batch follows it.
fn check_scan(random: &mut Random) {
    const MAGIC_AT: usize = 16;
    let batches = [0, 3, 6].map(|it| encode(it, random_records(random, 0), Compression::None));
    let bytes = batches.each_ref().map(|it| &it.bytes()[..]);
    assert_eq!(scan(bytes.concat().into()).end, ScanEnd::Clean);
    assert_eq!(scan([bytes[1], bytes[0]].concat().into()).batches.len(), 1);
    let (mut all, victim) = (bytes.concat(), random.below(3) as usize);
    let start = bytes[..victim].concat().len();
    all[start + MAGIC_AT] = 1;
    // A message of an older format may be shorter than a batch header.
    assert_eq!(
        RecordBatch::parse(all[start..][..30].to_vec().into()),
        Err(BatchError::Magic(1))
    );
    let (scanned, end) = (
        scan(all.into()),
        if victim == 2 {
            ScanEnd::TornTail
        } else {
            ScanEnd::Damaged
        },
    );
    assert_eq!(
        (scanned.valid_bytes, scanned.end),
        (start, end(BatchError::Magic(1)))
    );
}

fn decompress(codec: Compression, input: &[u8]) -> Option<Vec<u8>> {
    let mut output = Vec::new();
    KafkaCodecs::for_request()
        .decoder(codec, input)
        .ok()?
        .read_to_end(&mut output)
        .ok()?;
    Some(output)
}

/// A frame with random optional fields and at most one defect. A valid one has exactly one right descriptor checksum.
fn check_lz4(random: &mut Random) {
    const XXH32_OF_ABC: u32 = 0x32d1_53ff;
    let [has_block_checksum, has_size, has_content_checksum] = [(); 3].map(|()| random.chance(50));
    let flags = 0x60
        | u8::from(has_block_checksum) << 4
        | u8::from(has_size) << 3
        | u8::from(has_content_checksum) << 2;
    let mut header = vec![0x04, 0x22, 0x4d, 0x18, flags, pick(random, &[0x40, 0x70])];
    header.extend(3_u64.to_le_bytes().iter().filter(|_| has_size));
    let mut body = pick(
        random,
        &[&b"\x03\0\0\x80abc"[..], b"\x04\0\0\0\x30abc"][..2 - usize::from(has_block_checksum)],
    )
    .to_vec();
    body.extend(
        XXH32_OF_ABC
            .to_le_bytes()
            .iter()
            .filter(|_| has_block_checksum),
    );
    body.extend([0; 4]);
    body.extend(
        XXH32_OF_ABC
            .to_le_bytes()
            .iter()
            .filter(|_| has_content_checksum),
    );
    let valid = (header.clone(), body.clone());
    match random.below(9) {
        0 => header[0] = 0,
        // A reserved bit, or linked blocks.
        1 => header[4] ^= pick(random, &[0x02, 0x20]),
        2 => header[5] = 0x30,
        3 => body.truncate(body.len() - 1),
        4 if has_block_checksum => body[5] = 0,
        _ => {}
    }
    let decoded = Vec::from_iter(
        (0..=255)
            .filter_map(|it| decompress(Compression::Lz4, &[&header[..], &[it], &body].concat())),
    );
    assert_eq!(
        decoded,
        ((header, body) == valid).then_some(b"abc").as_slice(),
        "{valid:?}"
    );
}

/// librdkafka writes one raw block, and Java the xerial format, whose streams may be concatenated.
fn check_snappy() {
    let raw = b"\x03\x08abc";
    let framed = [&b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01\0\0\0\x05"[..], raw].concat();
    for (input, copies) in [
        (&raw[..], Some(1)),
        (&framed.repeat(2), Some(2)),
        (&framed[..framed.len() - 1], None),
    ] {
        assert_eq!(
            decompress(Compression::Snappy, input),
            copies.map(|it| b"abc".repeat(it))
        );
    }
}

/// The fields are those of Kafka's schemas for `__consumer_offsets` and `__transaction_state`.
fn check_state_records(version: u8) {
    let since = |first, field: &'static [u8]| if version >= first { field } else { &[] };
    let (text, one): (&[u8], &[u8]) = if version == 4 {
        (b"\x02a", &[2])
    } else {
        (b"\0\x01a", &[0, 0, 0, 1])
    };
    let (int, long, tags): (&[u8], &[u8], _) = (&[1; 4], &[2; 8], since(4, &[0]));
    let (expiry, topic_id) = (
        if version == 1 { long } else { &[] },
        since(4, b"\x01\0\x10sixteen byte ID."),
    );
    round_trip(
        &[
            &[0, version],
            long,
            since(3, int),
            text,
            long,
            expiry,
            topic_id,
        ],
        OffsetCommitValue::decode,
        |it| it.encode(version.into()),
    );
    let group = [text, int, text, text, since(2, long)].concat();
    let member = [
        text,
        since(3, text),
        text,
        text,
        since(1, &[3; 4]),
        int,
        one,
        b"s",
        one,
        b"a",
        tags,
    ]
    .concat();
    round_trip(
        &[&[0, version], &group, one, &member, tags],
        GroupMetadataValue::decode,
        |it| it.encode(version.into()),
    );
    let partitions = [one, text, one, int, tags].concat();
    let layout = if version == 4 {
        TransactionLogValueVersion::V1
    } else {
        TransactionLogValueVersion::V0
    };
    round_trip(
        &[
            &[0, version / 4],
            long,
            &[0, 5],
            int,
            &[1],
            &partitions,
            long,
            long,
            tags,
        ],
        TransactionLogValue::decode,
        |it| it.encode(layout),
    );
    round_trip(
        &[b"\0\0\0\x01x"],
        TransactionLogKey::decode,
        TransactionLogKey::encode,
    );
    round_trip(
        &[b"\0\x01\0\x01g\0\x01t", int],
        OffsetCommitKey::decode,
        OffsetCommitKey::encode,
    );
    round_trip(
        &[b"\0\x02\0\x01g"],
        GroupMetadataKey::decode,
        GroupMetadataKey::encode,
    );
}

/// Also requires the rejection of a missing byte, an extra one and an unknown version.
#[track_caller]
fn round_trip<T: Debug>(
    fields: &[&[u8]],
    decode: fn(&[u8]) -> Result<T, RecordError>,
    encode: impl Fn(&T) -> Result<Bytes, RecordError>,
) {
    let bytes = fields.concat();
    assert_eq!(
        decode(&bytes).and_then(|it| encode(&it)),
        Ok(bytes.clone().into())
    );
    for invalid in [
        [&bytes[..bytes.len() - 1], &[]],
        [&bytes, &[0]],
        [&[1], &bytes[1..]],
    ] {
        decode(&invalid.concat()).expect_err("the record is invalid");
    }
}
