//! A TV1 batch that has the sequence numbers of a batch in the open transaction.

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

/// A batch with two values, the second of which is `delay` ms newer.
fn request(
    producer: ProducerId,
    values: [&str; 2],
    delay: i64,
    codec: Compression,
) -> ProduceRequest {
    let mut batch = transactional(producer.0, 0);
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

/// A broker whose producer has ended a transaction without a batch, and has begun the next.
fn after_empty_transaction(is_committed: bool) -> (Fixture, ProducerId) {
    let mut broker = Fixture::new(|config| {
        config.held_bytes = 0;
        config.connection_fence = false;
    });
    broker.create_topic("t", 1);
    let producer = broker.init_producer(ID);
    broker.succeed(3, &add_partition(ID, producer, "t", 0));
    broker.succeed(3, &abort(ID, producer).with_committed(is_committed));
    broker.succeed(3, &add_partition(ID, producer, "t", 0));
    (broker, producer)
}

#[test]
fn after_an_abort_a_duplicate_must_have_the_same_records() {
    let originals = [
        Original::InMemory,
        Original::Evicted,
        Original::BeforeRestart,
    ];
    let codecs = [Compression::None, Compression::Gzip, Compression::Zstd];
    for (original, codec) in iproduct!(originals, codecs) {
        println!("{original:?} {codec:?}");
        let (mut broker, producer) = after_empty_transaction(false);
        broker.succeed(9, &request(producer, ["a", "aborted"], 0, codec));
        match original {
            Original::InMemory => {}
            Original::Evicted => broker.checkpoint(),
            Original::BeforeRestart => {
                broker.checkpoint();
                broker.restart();
            }
        }
        let other = request(producer, ["a", "new"], 0, codec);
        broker.expect(9, &other, Some(UnknownProducerId));
        // A client may set the timestamps of a retry again.
        for delay in [0, 7] {
            let response = broker.succeed(9, &request(producer, ["a", "aborted"], delay, codec));
            assert_eq!(response.responses[0].partition_responses[0].base_offset, 1);
        }
    }
}

/// A batch with one record, which the application has produced `delay` ms after the beginning.
fn single(producer: ProducerId, sequence: i32, delay: i64) -> ProduceRequest {
    let mut batch = transactional(producer.0, 0);
    batch.producer = Some(batch_producer(producer.0, 0, sequence));
    let time = Timestamp::from_millis(BEGIN.as_millis() + delay);
    batch.records = vec![NewRecord::new(time, None, Some("same".into()))];
    produce("t", 0, &batch.write().unwrap()).with_transactional_id(Some(name(ID)))
}

#[test]
fn after_an_abort_a_duplicate_that_has_a_successor_must_have_the_same_timestamp() {
    for (is_committed, error) in [(false, Some(UnknownProducerId)), (true, None)] {
        let (mut broker, producer) = after_empty_transaction(is_committed);
        broker.succeed(9, &single(producer, 0, 0));
        broker.succeed(9, &single(producer, 0, 7));
        broker.succeed(9, &single(producer, 1, 0));
        broker.succeed(9, &single(producer, 0, 0));
        broker.expect(9, &single(producer, 0, 7), error);
    }
}

#[test]
fn after_a_commit_the_sequence_numbers_suffice_as_in_kafka() {
    let (mut broker, producer) = after_empty_transaction(true);
    for value in ["first", "second"] {
        let response = broker.succeed(9, &request(producer, ["a", value], 0, Compression::None));
        assert_eq!(response.responses[0].partition_responses[0].base_offset, 1);
    }
}
