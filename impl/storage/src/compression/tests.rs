//! The codecs against Kafka's verdicts, and the streaming record parser against the in-memory one.

use ::lz4::liblz4::BlockChecksum;
use ::lz4::{BlockMode, EncoderBuilder};
use Compression::{Gzip, Lz4, Snappy, Zstd};
use bytes::Bytes;
use fencepost::batch::{
    HEADER_LEN, NewBatch, NewHeader, NewRecord, RecordBatch, Rewrite, StreamError,
};
use fencepost::types::{Offset, Timestamp};

use super::*;
use crate::Random;

pub(crate) const CODECS: [Compression; 4] = [Gzip, Snappy, Lz4, Zstd];

pub(crate) fn recompressed(batch: &RecordBatch, codec: Compression) -> RecordBatch {
    Rewrite::of(batch)
        .codec(codec)
        .write(&KafkaCodecs::for_log())
        .unwrap()
}

/// The header of `batch` in front of arbitrary bytes, with a valid CRC.
pub(crate) fn with_payload(batch: &RecordBatch, codec: Compression, payload: &[u8]) -> RecordBatch {
    let mut bytes = [&batch.bytes()[..HEADER_LEN], payload].concat();
    let length = bytes.len() as u32 - 12;
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    bytes[22] = bytes[22] & !7 | codec as u8;
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    RecordBatch::parse(bytes.into()).unwrap()
}

fn compress_at(levels: Levels, codec: Compression, plain: &[u8]) -> Vec<u8> {
    let (mut codecs, mut out) = (KafkaCodecs::for_log(), Vec::new());
    codecs.set_levels(levels);
    let mut encoder = codecs.encoder(codec, &mut out).unwrap();
    encoder.write_all(plain).unwrap();
    encoder.finish().unwrap();
    out
}

fn compress(codec: Compression, plain: &[u8]) -> Vec<u8> {
    compress_at(Levels::default(), codec, plain)
}

fn validate(batch: &RecordBatch, codecs: &KafkaCodecs) -> Result<(), StreamError> {
    batch.visit_records(codecs, usize::MAX, |_| ())
}

fn random_batch(random: &mut Random, max_field: u64) -> RecordBatch {
    let field = |random: &mut Random| {
        let bytes: Bytes = (0..random.below(max_field))
            .map(|_| b'a' + random.below(3) as u8)
            .collect();
        random.chance(80).then_some(bytes)
    };
    let records = (0..=random.below(8)).map(|_| NewRecord {
        timestamp: Timestamp::from_millis(random.below(1 << 40) as i64),
        key: field(random),
        value: field(random),
        headers: (0..random.below(3))
            .map(|_| NewHeader {
                key: "h".into(),
                value: field(random),
            })
            .collect(),
    });
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: records.collect(),
    };
    batch.write().unwrap()
}

fn mutate(random: &mut Random, bytes: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    let at = random.below(bytes.len() as u64) as usize;
    match random.below(6) {
        0 => bytes.truncate(at),
        1 => bytes.insert(at + 1, random.number() as u8),
        2 => bytes.extend_from_within(at..),
        _ => bytes[at] ^= 1 << random.below(8),
    }
    bytes
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Accepted,
    Rejected,
    /// Rejected in a request, but present in logs of earlier releases.
    StoredOnly,
}

/// Framings of an uncompressed batch. Kafka 4.4.0's `LogValidator` accepts exactly those marked `Accepted`.
pub(crate) fn framings(batch: &RecordBatch) -> Vec<(String, RecordBatch, Verdict)> {
    use Verdict::{Accepted, Rejected, StoredOnly};
    let plain = &batch.bytes()[HEADER_LEN..];
    let (head, tail) = plain.split_at(plain.len() / 2);
    let whole = |codec| compress(codec, plain);
    let halves = |codec| [compress(codec, head), compress(codec, tail)].concat();
    let padded = |codec, count| [whole(codec), vec![7; count]].concat();
    let cut = |bytes: Vec<u8>, count: usize| bytes[..bytes.len() - count].to_vec();
    let flip = |mut bytes: Vec<u8>, at: isize| {
        let at = at.rem_euclid(bytes.len() as isize) as usize;
        bytes[at] ^= 1;
        bytes
    };
    let lz4 = |mode| {
        let mut builder = EncoderBuilder::new();
        builder
            .block_mode(mode)
            .block_checksum(BlockChecksum::BlockChecksumEnabled)
            .content_size(plain.len() as u64);
        let mut encoder = builder.build(Vec::new()).unwrap();
        encoder.write_all(plain).unwrap();
        encoder.finish().0
    };
    let summed_lz4 = || lz4(BlockMode::Independent);
    let summed_zstd = || {
        let mut encoder = ::zstd::Encoder::new(Vec::new(), 1).unwrap();
        encoder.include_checksum(true).unwrap();
        encoder.write_all(plain).unwrap();
        encoder.finish().unwrap()
    };
    let raw_snappy = snap::raw::Encoder::new().compress_vec(plain).unwrap();
    let skippable = [vec![0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 9], whole(Zstd)].concat();
    let mut cases = vec![
        (Gzip, "two members", halves(Gzip), Accepted),
        (Gzip, "trailing bytes", padded(Gzip, 30), Accepted),
        (Gzip, "wrong checksum", flip(whole(Gzip), -5), Rejected),
        (Snappy, "raw block", raw_snappy, Accepted),
        (Snappy, "two streams", halves(Snappy), Accepted),
        (Snappy, "partial length", padded(Snappy, 3), Accepted),
        (Snappy, "trailing bytes", padded(Snappy, 9), Rejected),
        (Snappy, "version 0", flip(whole(Snappy), 11), Accepted),
        (Lz4, "optional fields", summed_lz4(), Accepted),
        (Lz4, "wrong content sum", flip(summed_lz4(), -1), Accepted),
        (Lz4, "wrong block sum", flip(summed_lz4(), -9), Rejected),
        (Lz4, "wrong header sum", flip(whole(Lz4), 6), Rejected),
        (Lz4, "no content sum", cut(summed_lz4(), 4), Rejected),
        (Lz4, "trailing bytes", padded(Lz4, 9), Accepted),
        (Lz4, "two frames", halves(Lz4), Rejected),
        (Lz4, "linked blocks", lz4(BlockMode::Linked), StoredOnly),
        (Lz4, "no end mark", cut(whole(Lz4), 4), StoredOnly),
        (Zstd, "two frames", halves(Zstd), Accepted),
        (Zstd, "skippable frame", skippable, Accepted),
        (Zstd, "checksum", summed_zstd(), Accepted),
        (Zstd, "wrong checksum", flip(summed_zstd(), -1), StoredOnly),
        (Zstd, "trailing bytes", padded(Zstd, 9), StoredOnly),
    ];
    for codec in CODECS {
        cases.push((codec, "our encoder", whole(codec), Accepted));
        cases.push((codec, "truncated", cut(whole(codec), 6), Rejected));
        cases.push((codec, "empty", Vec::new(), Rejected));
        cases.push((
            codec,
            "extra records",
            compress(codec, &plain.repeat(2)),
            Rejected,
        ));
    }
    let cases = cases.into_iter().map(|(codec, name, payload, verdict)| {
        (
            format!("{codec:?}, {name}"),
            with_payload(batch, codec, &payload),
            verdict,
        )
    });
    cases.collect()
}

#[test]
fn framings_are_accepted_and_rejected_as_in_kafka() {
    for max_field in [30, 60_000] {
        let plain = random_batch(&mut Random::new(1), max_field);
        for (name, batch, verdict) in framings(&plain) {
            let produced = validate(&batch, &KafkaCodecs::for_request());
            assert_eq!(
                produced.is_ok(),
                verdict == Verdict::Accepted,
                "{name}: {produced:?}"
            );
            let stored = validate(&batch, &KafkaCodecs::for_log());
            assert_eq!(
                stored.is_ok(),
                verdict != Verdict::Rejected,
                "{name}: {stored:?}"
            );
            assert!(
                stored.is_err() || recompressed(&batch, Compression::None) == plain,
                "{name}"
            );
        }
    }
}

#[test]
fn a_rewrite_preserves_the_retained_records() {
    for seed in 0..200 {
        let random = &mut Random::new(seed);
        let plain = random_batch(random, if seed % 10 == 0 { 40_000 } else { 200 });
        let [from, to] = [(); 2].map(|()| CODECS[random.below(4) as usize]);
        let retained: Vec<bool> = plain
            .records()
            .unwrap()
            .map(|_| random.chance(60))
            .collect();
        let (source, horizon) = (
            recompressed(&plain, from),
            Timestamp::from_millis(seed as i64),
        );
        let rewrite = Rewrite::of(&source)
            .codec(to)
            .retain(&retained)
            .delete_horizon(horizon);
        let rewritten = rewrite.write(&KafkaCodecs::for_log()).unwrap();
        validate(&rewritten, &KafkaCodecs::for_request()).unwrap();
        assert_eq!(rewritten.delete_horizon(), Some(horizon));
        let expected = plain
            .records()
            .unwrap()
            .zip(&retained)
            .filter(|(_, kept)| **kept);
        let found = recompressed(&rewritten, Compression::None);
        assert!(
            found
                .records()
                .unwrap()
                .eq(expected.map(|(record, _)| record)),
            "seed {seed}"
        );
    }
}

#[test]
fn the_streaming_parser_agrees_with_the_in_memory_parser() {
    let mut valid = 0;
    for seed in 0..5000 {
        let random = &mut Random::new(seed);
        let batch = random_batch(random, 6);
        let records = mutate(random, &batch.bytes()[HEADER_LEN..]);
        let plain = with_payload(&batch, Compression::None, &records);
        let expected = plain.records().unwrap().map(|record| {
            record.ok().map(|it| {
                (
                    it.offset,
                    it.timestamp,
                    it.key.map(<[u8]>::to_vec),
                    it.value.is_some(),
                )
            })
        });
        let expected: Option<Vec<_>> = expected.collect();
        // Tiny blocks make fields span the reader's buffers.
        let blocks = records.chunks(1 + random.below(9) as usize);
        let payload: Vec<u8> = blocks.flat_map(|it| compress(Snappy, it)).collect();
        for batch in [&plain, &with_payload(&batch, Snappy, &payload)] {
            let mut found = Vec::new();
            let result =
                batch.visit_keys(&KafkaCodecs::for_request(), |it, key| {
                    found.push(it.offset.map(|offset| {
                        (offset, it.timestamp, key.map(<[u8]>::to_vec), it.has_value)
                    }));
                });
            assert_eq!(
                result.ok().and_then(|()| found.into_iter().collect()),
                expected,
                "seed {seed}"
            );
        }
        valid += usize::from(expected.is_some());
    }
    assert!((500..4500).contains(&valid), "{valid}");
}

#[test]
fn whatever_produce_accepts_compaction_can_read() {
    let mut accepted = 0;
    for seed in 0..150 {
        let random = &mut Random::new(seed);
        for (name, batch, _) in framings(&random_batch(random, 30)) {
            let payload = &batch.bytes()[HEADER_LEN..];
            if payload.is_empty() {
                continue;
            }
            let batch = with_payload(&batch, batch.header().compression, &mutate(random, payload));
            let produced = validate(&batch, &KafkaCodecs::for_request());
            let stored = validate(&batch, &KafkaCodecs::for_log());
            let outcome = format!("seed {seed}, {name}: {produced:?}, {stored:?}");
            assert!(produced.is_err() || stored.is_ok(), "{outcome}");
            assert!(!outcome.contains("panicked"), "{outcome}");
            accepted += usize::from(produced.is_ok());
        }
    }
    assert!(accepted > 100, "{accepted}");
}

#[test]
fn decompression_stops_at_the_batch_and_request_limits() {
    let mebibyte = compress(Zstd, &vec![0; 1 << 20]);
    let codecs = KafkaCodecs::for_request();
    let decode = |count| {
        let input = mebibyte.repeat(count);
        let copied = codecs
            .decoder(Zstd, &input)
            .and_then(|mut it| io::copy(&mut it, &mut io::sink()));
        copied.map_err(|it| it.to_string())
    };
    assert_eq!(decode(256), Ok(MAX_BATCH_BYTES));
    assert!(decode(100_000).unwrap_err().contains("256 MiB"));
    assert_eq!(decode(256), Ok(MAX_BATCH_BYTES));
    assert!(decode(256).unwrap_err().contains("1024 MiB"));
    assert!(decode(1).unwrap_err().contains("1024 MiB"));
}

#[test]
fn a_declared_snappy_length_is_checked_before_allocation() {
    let batch = with_payload(
        &random_batch(&mut Random::new(1), 9),
        Snappy,
        &[0xff, 0xff, 0xff, 0x7f, 0],
    );
    let error = validate(&batch, &KafkaCodecs::for_request()).unwrap_err();
    assert!(error.to_string().contains("5 bytes declares"), "{error}");
}

#[test]
fn higher_levels_compress_better() {
    let batch = random_batch(&mut Random::new(1), 2000);
    let low = Levels {
        gzip: 1,
        lz4: 9,
        zstd: -5,
    };
    let high = Levels {
        gzip: 9,
        lz4: 17,
        zstd: 22,
    };
    for codec in [Gzip, Lz4, Zstd] {
        let [low, high] =
            [low, high].map(|it| compress_at(it, codec, &batch.bytes()[HEADER_LEN..]));
        assert!(high.len() < low.len(), "{codec:?}");
        validate(
            &with_payload(&batch, codec, &high),
            &KafkaCodecs::for_request(),
        )
        .unwrap();
    }
}
