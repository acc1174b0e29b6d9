//! The fetch session cache (KIP-227), and the byte limits of a response (KIP-74).

use std::collections::BTreeMap;

use fencepost::batch::{Compression, NewRecord, scan};
use fencepost_broker::node::Event;
use fencepost_broker::test_support::{Client, Fixture};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;

use crate::component::batches::encode;
use crate::requests::*;
use crate::swarm::pick;

const PARTITIONS: i32 = 4;
const MIN_EVICTION_MS: i64 = 120_000;

#[derive(Clone, Copy, Debug)]
struct Session {
    partitions: i32,
    epoch: i32,
    created: i64,
    used: i64,
}

pub(in crate::component) fn check(random: &mut Random) {
    let broker = &mut Fixture::new(|it| {
        it.fetch_session_slots = 1 + random.below(2) as usize;
        it.held_bytes = pick(random, &[0, 1 << 20]);
    });
    broker.create_topic("t", PARTITIONS);
    check_cache(broker, random);
    check_bytes(broker, random);
    check_divergence(broker);
    check_eviction(random);
    check_held_read(random);
}

/// A worker holds its read of an aborted batch across other work. No consumer may get that batch without its abort.
fn check_held_read(random: &mut Random) {
    let broker = &mut Fixture::new(|it| it.held_bytes = 0);
    let create = create_configured_topic("t", 1, &[("cleanup.policy", "compact,delete")]);
    broker.succeed(4, &create);
    let producer = broker.succeed(4, &init_producer("x")).producer_id;
    let mut batch = batch(&"v".repeat(1500));
    batch.records[0].key = Some("key".into());
    let plain = produce("t", 0, &batch.write().expect("the record fits"));
    (batch.producer, batch.is_transactional) = (Some(batch_producer(producer.0, 0, 0)), true);
    let write = produce("t", 0, &batch.write().expect("the record fits"));
    broker.succeed(12, &write.with_transactional_id(Some(name("x"))));
    broker.succeed(5, &abort("x", producer));
    (0..2).for_each(|_| drop(broker.succeed(9, &plain)));
    broker.checkpoint();

    broker.holds_jobs = true;
    let connection = broker.send(12, &fetch("t", 0..1, 0).with_isolation_level(1));
    let read = broker.node.take_jobs().remove(0).run();
    broker.holds_jobs = false;
    match random.below(4) {
        0 => drop(broker.succeed(2, &delete_records("t", 2))),
        1 => {
            broker.succeed(5, &delete_topic("t"));
            broker.succeed(4, &create);
        }
        _ => broker
            .background()
            .compact_while(BEGIN, |_| true)
            .expect("the disk works"),
    }
    broker.checkpoint();
    broker.step(Event::Done(read));
    broker.run_for(1000);
    let mut response = broker
        .receive::<FetchRequest>(12, connection)
        .expect("the fetch ends");
    let log = response.responses[0].partitions.remove(0);
    let batches = scan(log.records.unwrap_or_default()).batches;
    let has_record = batches
        .iter()
        .any(|it| it.base_offset().get() == 0 && it.header().record_count > 0);
    assert!(
        !has_record || log.aborted_transactions.is_some_and(|it| !it.is_empty()),
        "a held read exposes an aborted record"
    );
}

fn check_cache(broker: &mut Fixture, random: &mut Random) {
    let mut sessions = BTreeMap::<i32, Session>::new();
    for _ in 0..60 {
        broker.skip(pick(random, &[0, 0, 1, MIN_EVICTION_MS / 2]));
        let now = broker.elapsed_ms();
        let chosen = sessions.iter_mut().nth(random.below(3) as usize);
        if let Some((&id, session)) = chosen {
            let mut request = incremental_fetch(id, session.epoch);
            broker.expect(13, &request, Some(FetchSessionTopicIdError));
            if random.chance(15) {
                session.partitions -= 1;
                let forgotten = message!(fetch_request::ForgottenTopic {
                    topic: name("t"),
                    partitions: vec![session.partitions]
                });
                request.forgotten_topics_data.push(forgotten);
            } else if random.chance(5) {
                (request.session_epoch, session.partitions) = (-1, 0);
            }
            let response = broker.succeed(12, &request);
            assert_eq!(response.responses, []);
            assert_eq!(
                response.session_id,
                if session.partitions > 0 { id } else { 0 }
            );
            (session.epoch, session.used) = (session.epoch + 1, now);
            sessions.retain(|_, it| it.partitions > 0);
            continue;
        }
        let partitions = 1 + random.below(PARTITIONS as u64) as i32;
        let is_evictable = |it: &Session| {
            now - it.used > MIN_EVICTION_MS
                || it.used - it.created > MIN_EVICTION_MS && it.partitions < partitions
        };
        let is_full = sessions.len() == broker.config.fetch_session_slots;
        let id = broker
            .call(12, &fetch("t", 0..partitions, 0).with_session_epoch(0))
            .session_id;
        assert_eq!(
            id != 0,
            !is_full || sessions.values().any(is_evictable),
            "{sessions:?} at {now}"
        );
        // A wrong epoch shows whether a session exists, without using it.
        let is_gone = |id: &i32, _: &mut _| {
            broker
                .call(12, &incremental_fetch(*id, i32::MAX))
                .error_code
                == FetchSessionIdNotFound.code()
        };
        let evicted = Vec::from_iter(sessions.extract_if(.., is_gone).map(|it| it.1));
        assert!(
            evicted.len() == usize::from(is_full && id != 0) && evicted.iter().all(is_evictable),
            "{evicted:?} at {now}"
        );
        if id != 0 {
            sessions.insert(
                id,
                Session {
                    partitions,
                    epoch: 1,
                    created: now,
                    used: now,
                },
            );
        }
    }
}

/// All batches have one size, and a partition's are all in memory or all in one segment, so no read is short.
fn check_bytes(broker: &mut Fixture, random: &mut Random) {
    let batch = first_batch(None, false);
    let size = batch.bytes().len();
    let counts = [(); PARTITIONS as usize].map(|()| random.below(4) as usize);
    for (partition, count) in (0..).zip(counts) {
        for _ in 0..count {
            broker.succeed(9, &produce("t", partition, &batch));
        }
    }
    broker.checkpoint();
    for _ in 0..20 {
        let limits = [4, 10, 16]
            .map(|most| (1 + random.below(most) as usize) * size - random.below(2) as usize);
        let [of_partition, of_response, of_node] = limits;
        let mut request = fetch("t", 0..PARTITIONS, 0).with_max_bytes(of_response as i32);
        for partition in &mut request.topics[0].partitions {
            partition.partition_max_bytes = of_partition as i32;
        }
        broker.node.limit_fetches(of_node);
        let (response, mut total) = (broker.call(12, &request), 0);
        for (index, count) in counts.into_iter().enumerate() {
            let space = of_response
                .min(of_node)
                .saturating_sub(total)
                .min(of_partition);
            let expected = (space / size).max(usize::from(total == 0)).min(count) * size;
            let records = response.responses[0].partitions[index].records.as_ref();
            assert_eq!(
                records.map_or(0, |it| it.len()),
                expected,
                "partition {index} of {counts:?} within {limits:?}"
            );
            // The partial batch that Kafka would send counts too, except after batches from a segment.
            let is_from_segment = broker.config.held_bytes == 0 && expected > 0;
            total += if is_from_segment {
                expected
            } else {
                space.min(count * size).max(expected)
            };
        }
    }
}

/// KIP-320: a consumer that is past the end of its last epoch learns so at once, however long it would wait.
fn check_divergence(broker: &mut Fixture) {
    let request = produce("t", 0, &first_batch(None, false));
    let end = broker.succeed(9, &request).responses[0].partition_responses[0].base_offset + 1;
    broker.restart();
    broker.succeed(9, &request);
    for (offset, expected) in [(end, -1), (end + 1, end)] {
        let mut request = fetch("t", 0..1, offset)
            .with_min_bytes(1)
            .with_max_wait_ms(500);
        request.topics[0].partitions[0].last_fetched_epoch = 0;
        let response = broker.succeed(12, &request);
        assert_eq!(
            response.responses[0].partitions[0]
                .diverging_epoch
                .end_offset,
            expected
        );
    }
}

/// The newest batches that fit stay in memory, so fetching them needs no job.
fn check_eviction(random: &mut Random) {
    const BATCH_BYTES: usize = 5000;
    let held = random.below(4) as usize;
    let broker = &mut Fixture::new(|it| it.held_bytes = held * BATCH_BYTES + BATCH_BYTES / 2);
    let record = NewRecord::new(broker.clock.now, None, Some(vec![0; BATCH_BYTES].into()));
    let batch = encode(0, vec![record], Compression::None);
    for (topic, count) in [("t", 3), ("deleted", 1)] {
        broker.create_topic(topic, 1);
        for _ in 0..count {
            broker.succeed(9, &produce(topic, 0, &batch));
        }
    }
    broker.succeed(5, &delete_topic("deleted"));
    broker.checkpoint();
    broker.holds_jobs = true;
    for offset in 0..3 {
        broker.send(12, &fetch("t", 0..1, offset as i64));
        assert_eq!(
            broker.node.take_jobs().is_empty(),
            offset + held >= 3,
            "offset {offset} with {held} held"
        );
    }
}
