//! A batch that has the sequence numbers of a written one.

use fencepost::batch::{Compression, NewRecord, Rewrite};
use fencepost::types::Timestamp;
use fencepost_storage::compression::KafkaCodecs;
use itertools::iproduct;

use super::*;

const ID: &str = "payments";

/// Where the first batch is when the second arrives.
#[derive(Clone, Copy, Debug)]
enum Original {
    InMemory,
    Evicted,
    BeforeRestart,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Idempotent,
    Tv1,
    Tv2,
}

/// A batch with two values, the second of which is `delay` ms newer.
fn request(
    (producer, kind): (ProducerId, Kind),
    values: [&str; 2],
    delay: i64,
    codec: Compression,
) -> ProduceRequest {
    let mut batch = transactional(producer.0, 0);
    batch.is_transactional = kind != Kind::Idempotent;
    batch.records.clear();
    for (value, delay) in values.into_iter().zip([0, delay]) {
        let time = Timestamp::from_millis(BEGIN.as_millis() + delay);
        let value = Some(value.to_owned().into());
        batch.records.push(NewRecord::new(time, None, value));
    }
    let plain = batch.write().unwrap();
    let batch = Rewrite::of(&plain)
        .codec(codec)
        .write(&KafkaCodecs::for_log());
    produce("t", 0, &batch.unwrap()).with_transactional_id(Some(name(ID)))
}

#[test]
fn a_duplicate_must_have_the_same_records() {
    let kinds = [Kind::Idempotent, Kind::Tv1, Kind::Tv2];
    let originals = [
        Original::InMemory,
        Original::Evicted,
        Original::BeforeRestart,
    ];
    let codecs = [Compression::None, Compression::Gzip, Compression::Zstd];
    for (kind, original, codec) in iproduct!(kinds, originals, codecs) {
        println!("{kind:?} {original:?} {codec:?}");
        let mut broker = evicting(Options::default());
        broker.create_topic("t", 1);
        broker.produce("t", "earlier");
        let producer = (broker.init_producer(ID), kind);
        if kind == Kind::Tv1 {
            broker.succeed(3, &add_partition(ID, producer.0, "t", 0));
        }
        let version = if kind == Kind::Tv2 { 12 } else { 9 };
        broker.succeed(version, &request(producer, ["a", "first"], 0, codec));
        match original {
            Original::InMemory => {}
            Original::Evicted => broker.checkpoint(),
            Original::BeforeRestart => {
                broker.checkpoint();
                broker.restart();
            }
        }
        let other = request(producer, ["a", "second"], 0, codec);
        broker.expect(version, &other, Some(UnknownProducerId));
        // A client may set the timestamps of a retry again.
        for delay in [0, 7] {
            let response =
                broker.succeed(version, &request(producer, ["a", "first"], delay, codec));
            assert_eq!(response.responses[0].partition_responses[0].base_offset, 1);
        }
    }
}
