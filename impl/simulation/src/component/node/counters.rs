//! Sequence numbers and producer epochs cross their limits, with checkpoints and restarts at any point. Some batches together
//! exceed the fixed buffers of storage, and some timestamps are the lowest and the highest possible.

use fencepost::batch::{BatchProducer, NewRecord};
use fencepost::types::Timestamp;
use fencepost_broker::test_support::{Client, Fixture, first_error};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::{NotEnoughReplicas, OutOfOrderSequenceNumber};
use kafka_protocol::messages::ProduceRequest;

use crate::requests::*;
use crate::swarm::pick;

const SEQUENCES: i64 = 1 << 31;
const LAST_EPOCH: i16 = i16::MAX - 1;

pub(in crate::component) fn check(random: &mut Random) {
    // A producer expires by the timestamp of its last batch.
    let broker = &mut Fixture::new(|config| config.partition.producer_id_expiration_ms = i64::MAX);
    broker.options.producer_expiration_ms = i64::MAX;
    // The backlog is limited to a few journal files.
    broker.options.journal_file_bytes = 4 << 20;
    broker.restart();
    let unlimited = i64::MAX.to_string();
    let configs = [
        ("message.timestamp.after.max.ms", &*unlimited),
        ("retention.ms", "-1"),
    ];
    broker.succeed(4, &create_configured_topic("t", 1, &configs));
    // Only InitProducerId raises an epoch, so reaching the last one takes a while.
    match random.chance(15) {
        true => exhaust_epochs(broker, random),
        false => wrap_sequences(broker, random),
    }
}

fn wrap_sequences(broker: &mut Fixture, random: &mut Random) {
    let producer = pick(random, &[0, 1 << 32, i64::MAX]);
    let epoch = pick(random, &[0, LAST_EPOCH]);
    // The first batch of a producer may have any sequence number, once it is retried.
    broker.succeed(9, &produce_value("t", 0, "first"));
    let first = SEQUENCES - 1 - random.below(8) as i64;
    let bytes = pick(random, &[1, 1, 1, 1, 250_000]);
    let at =
        |offset: i64| batch_producer(producer, epoch, ((first + offset - 1) % SEQUENCES) as i32);
    let mut written = Vec::new();
    let mut end = 1;
    for _ in 0..12 {
        let count = 1 + random.below(4) as usize;
        written.push((
            write(at(end), false, vec![record(bytes, random); count]),
            end,
        ));
        if let [(first, _)] = &written[..] {
            broker.expect(9, first, Some(NotEnoughReplicas));
        }
        end += count as i64;
        // The new batch, then a duplicate of any that the partition must remember.
        for back in [0, random.below(written.len().min(5) as u64) as usize] {
            let (request, offset) = &written[written.len() - 1 - back];
            let response = broker.succeed(9, request);
            assert_eq!(
                response.responses[0].partition_responses[0].base_offset,
                *offset
            );
            disturb(broker, random);
        }
        let gap = write(at(end + 1), false, vec![record(1, random)]);
        broker.expect(9, &gap, Some(OutOfOrderSequenceNumber));
    }
    assert_stable_end(broker, end);
}

fn exhaust_epochs(broker: &mut Fixture, random: &mut Random) {
    let init = init_producer("id");
    let mut id = broker.succeed(4, &init).producer_id;
    let mut epoch = LAST_EPOCH - random.below(3) as i16;
    for _ in 0..epoch {
        broker.succeed(4, &init);
    }
    for transactions in 1..=4 {
        let batch = write(
            batch_producer(id.0, epoch, 0),
            true,
            vec![record(1, random)],
        );
        broker.succeed(12, &batch);
        disturb(broker, random);
        let end = abort("id", id)
            .with_producer_epoch(epoch)
            .with_committed(random.chance(50));
        let next = broker.succeed(5, &end);
        disturb(broker, random);
        assert_eq!(broker.succeed(5, &end), next, "a retry at epoch {epoch}");
        assert!(
            first_error(&broker.call(12, &batch)).is_some(),
            "a late batch of epoch {epoch} is accepted"
        );
        let expected = if epoch == LAST_EPOCH {
            (false, 0)
        } else {
            (true, epoch + 1)
        };
        assert_eq!((next.producer_id == id, next.producer_epoch), expected);
        assert_stable_end(broker, 2 * transactions);
        id = next.producer_id;
        epoch = next.producer_epoch;
    }
}

fn record(bytes: usize, random: &mut Random) -> NewRecord {
    let timestamp = pick(
        random,
        &[0, crate::event_queue::BEGIN.as_millis(), i64::MAX],
    );
    NewRecord::new(
        Timestamp::from_millis(timestamp),
        None,
        Some(vec![0; bytes].into()),
    )
}

fn write(
    producer: BatchProducer,
    is_transactional: bool,
    records: Vec<NewRecord>,
) -> ProduceRequest {
    let mut batch = new_batch(0, records);
    batch.producer = Some(producer);
    batch.is_transactional = is_transactional;
    produce("t", 0, &batch.write().expect("the records fit"))
        .with_transactional_id(is_transactional.then(|| name("id")))
}

fn disturb(broker: &mut Fixture, random: &mut Random) {
    if random.chance(20) {
        broker.checkpoint();
    }
    if random.chance(25) {
        broker.restart();
    }
}

fn assert_stable_end(broker: &mut Fixture, end: i64) {
    let response = broker.succeed(12, &fetch("t", 0..1, 0));
    let log = &response.responses[0].partitions[0];
    assert_eq!((log.last_stable_offset, log.high_watermark), (end, end));
}
