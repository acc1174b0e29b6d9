//! Records with headers and unordered timestamps pass through every codec unchanged, and ListOffsets agrees with a linear search.

use fencepost::batch::{Compression, NewRecord, RecordBatch, scan};
use fencepost_broker::test_support::{Client, Fixture};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::{
    InvalidRecord, InvalidTimestamp, KafkaStorageError, OutOfOrderSequenceNumber,
};
use kafka_protocol::messages::DescribeLogDirsRequest;

use crate::component::batches::{CODECS, decode, edited, encode, random_records};
use crate::requests::*;
use crate::swarm::pick;

const TOPIC: ConfigResource<'_> = (TOPIC_CONFIG, "t");
/// The values of `compression.type`, in the order of `CODECS`.
const COMPRESSION_TYPES: [&str; 6] = ["uncompressed", "gzip", "snappy", "lz4", "zstd", "producer"];

pub(in crate::component) fn check(random: &mut Random) {
    let broker = &mut Fixture::new(|it| it.held_bytes = pick(random, &[0, 1000]));
    broker.create_topic("t", 1);
    let target = random.below(8).min(5) as usize;
    broker.succeed(
        1,
        &set_config(TOPIC, "compression.type", COMPRESSION_TYPES[target]),
    );
    broker.succeed(
        1,
        &set_config(TOPIC, "index.interval.bytes", pick(random, &["0", "500"])),
    );
    let (mut log, mut bytes) = (Vec::new(), 0);
    for _ in 0..6 {
        let (end, time) = (
            log.len() as i64,
            BEGIN.as_millis() - random.below(30) as i64,
        );
        let (mut records, codec) = (random_records(random, time), pick(random, &CODECS));
        if random.chance(3) {
            // Longer than a block of Snappy or LZ4.
            records[0].value = Some(vec![7; 66_000].into());
        }
        let mut batch = encode(0, records.clone(), codec);
        if random.chance(30) {
            // Some clients send a wrong maximum timestamp, which Kafka corrects.
            let wrong = pick(random, &[-1, time + 50]).to_be_bytes();
            batch = edited(&batch, |it| it[35..43].copy_from_slice(&wrong));
        }
        broker.succeed(9, &produce("t", 0, &batch));
        if random.chance(40) {
            broker.checkpoint();
        }
        let stored = fetch_batch(broker, end);
        assert_eq!(
            stored.header().compression,
            *CODECS.get(target).unwrap_or(&codec)
        );
        assert_eq!(
            Some(stored.header().max_timestamp),
            records.iter().map(|it| it.timestamp).max()
        );
        log.extend((end..).zip(records));
        assert_eq!(decode(&stored), log[end as usize..]);
        bytes += stored.bytes().len() as i64;
    }
    let directory = &broker
        .call(4, &DescribeLogDirsRequest::default().with_topics(None))
        .results[0];
    let described = directory.topics.iter().find(|it| it.name.as_str() == "t");
    assert_eq!(
        described.map(|it| it.partitions[0].partition_size),
        Some(bytes)
    );
    for start in 0..=log.len() {
        broker.succeed(2, &delete_records("t", start as i64));
        if random.chance(15) {
            broker.checkpoint();
        }
        check_lookups(
            broker,
            &log[start..],
            BEGIN.as_millis() - 30 + random.below(50) as i64,
        );
    }
    check_duplicates(broker, random);
    check_validation(broker, random);
}

fn fetch_batch(broker: &mut Fixture, offset: i64) -> RecordBatch {
    let records = broker.call(12, &fetch("t", 0..1, offset)).responses[0].partitions[0]
        .records
        .take();
    scan(records.unwrap_or_default()).batches.remove(0)
}

fn check_lookups(broker: &mut Fixture, log: &[(i64, NewRecord)], time: i64) {
    const MAX_TIMESTAMP: i64 = -3;
    let times = log
        .iter()
        .map(|(offset, it)| (*offset, it.timestamp.as_millis()));
    let latest = times.clone().map(|it| it.1).max().unwrap_or(0);
    for (query, time) in [(time, time), (0, 0), (MAX_TIMESTAMP, latest)] {
        let found = &broker.call(7, &list_offsets("t", query)).topics[0].partitions[0];
        let expected = times.clone().find(|it| it.1 >= time).unwrap_or((-1, -1));
        assert_eq!(
            (found.offset, found.timestamp),
            expected,
            "ListOffsets for {query}"
        );
    }
}

/// Exactly the last five batches of a producer are recognized as duplicates.
fn check_duplicates(broker: &mut Fixture, random: &mut Random) {
    const BASE_SEQUENCE_END: usize = 56;
    broker.create_topic("d", 1);
    let request = |sequence| {
        produce(
            "d",
            0,
            &edited(&first_batch(Some(7), false), |it| {
                it[BASE_SEQUENCE_END] = sequence
            }),
        )
    };
    let count = 5 + random.below(3) as u8;
    for sequence in 0..count {
        broker.succeed(9, &request(sequence));
    }
    for sequence in 0..count {
        let error = (sequence + 5 < count).then_some(OutOfOrderSequenceNumber);
        let response = broker.expect(9, &request(sequence), error);
        assert_eq!(
            response.responses[0].partition_responses[0].base_offset,
            error.map_or(sequence.into(), |_| -1)
        );
    }
}

/// A rejection names the invalid records (KIP-467), and LogAppendTime replaces any timestamp.
fn check_validation(broker: &mut Fixture, random: &mut Random) {
    for (key, value) in [
        ("message.timestamp.before.max.ms", "7"),
        ("message.timestamp.after.max.ms", "7"),
        ("cleanup.policy", "compact"),
    ] {
        broker.succeed(1, &set_config(TOPIC, key, value));
    }
    let codec = pick(random, &[Compression::None, Compression::Snappy]);
    for _ in 0..4 {
        let mut records = random_records(random, BEGIN.as_millis() - 10);
        records[0].key.take_if(|_| random.chance(20));
        let is_untimely =
            |it: &NewRecord| it.key.is_some() && it.timestamp.millis_since(BEGIN).abs() > 7;
        let invalid = (0..)
            .zip(&records)
            .filter(|(_, it)| it.key.is_none() || is_untimely(it));
        let invalid = Vec::from_iter(invalid.map(|it| it.0));
        let error = if records.iter().any(is_untimely) {
            InvalidTimestamp
        } else {
            InvalidRecord
        };
        let response = broker.expect(
            9,
            &produce("t", 0, &encode(0, records, codec)),
            invalid.first().map(|_| error),
        );
        let errors = &response.responses[0].partition_responses[0].record_errors;
        assert_eq!(
            Vec::from_iter(errors.iter().map(|it| it.batch_index)),
            invalid
        );
    }
    broker.succeed(
        1,
        &set_config(TOPIC, "message.timestamp.type", "LogAppendTime"),
    );
    let request = produce("t", 0, &encode(0, random_records(random, 0), codec));
    // The operator gets one warning for each change of the disk's state.
    for (is_low, warnings) in [(true, 1), (true, 0), (false, 1)] {
        broker.node.low_on_space(is_low);
        assert_eq!(broker.node.take_problems().len(), warnings);
        broker.expect(9, &request, is_low.then_some(KafkaStorageError));
    }
    let appended = &broker.succeed(9, &request).responses[0].partition_responses[0];
    assert_eq!(appended.log_append_time_ms, BEGIN.as_millis());
    assert_eq!(
        fetch_batch(broker, appended.base_offset)
            .header()
            .max_timestamp,
        BEGIN
    );
}
