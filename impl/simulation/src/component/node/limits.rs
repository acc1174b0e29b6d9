//! The limits of docs/guides/run-the-broker.md and impl/broker/README.md, each at its last accepted and its first rejected value.

use fencepost_broker::test_support::{Client, ErrorCodes, Fixture, first_error};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use crate::requests::*;

// The documented estimates, plus the names: IDs have three characters here, and topics one.
const OFFSET: usize = 400 + 3 + 1;
const TRANSACTIONAL_ID: usize = 512 + 2 * 3;
const ADDED_PARTITION: usize = 320 + 1;
const PRODUCER: usize = 320;
/// Usage is measured again after this long, and is then exact.
const RECHECK_MS: i64 = 1000;

fn limited(bytes: usize) -> Fixture {
    let mut broker = Fixture::new(|it| it.set_limits(100, bytes));
    broker.create_topic("t", 30);
    broker
}

fn id(number: usize) -> String {
    format!("{number:03}")
}

/// Returns how many requests succeed before the first rejection, which must have this error and write nothing.
#[track_caller]
fn fill<R: Request<Response: ErrorCodes>>(
    broker: &mut Fixture,
    version: i16,
    error: ResponseError,
    request: impl Fn(usize) -> R,
) -> usize {
    for count in 0..100 {
        broker.skip(RECHECK_MS);
        let writes = broker.journal_writes;
        if let Some(actual) = first_error(&broker.call(version, &request(count))) {
            assert_eq!((actual, broker.journal_writes), (error, writes));
            return count;
        }
    }
    panic!("the limit is not enforced");
}

pub(in crate::component) fn check_client_state(random: &mut Random) {
    let (count, shortfall) = (5 + random.below(10) as usize, random.below(2) as usize);
    check_offsets(count * OFFSET - shortfall);
    check_transactions(2 * TRANSACTIONAL_ID + count * ADDED_PARTITION - shortfall);
    check_producers(count * PRODUCER - shortfall);
    check_members(
        60_000 + random.below(20_000) as usize,
        random.below(3000) as usize,
    );
}

fn check_offsets(limit: usize) {
    let broker = &mut limited(limit);
    let groups = fill(broker, 8, PolicyViolation, |it| {
        commit_offset(&id(it), "t", 0)
    });
    assert_eq!(groups, limit / 4 * 3 / OFFSET);
    let more = fill(broker, 8, PolicyViolation, |it| {
        commit_offset("000", "t", 1 + it as i32)
    });
    assert_eq!(groups + more, limit / OFFSET);
    broker.expect(
        5,
        &commit_txn_offset("x", 0.into(), "000", "t"),
        Some(PolicyViolation),
    );
    let mut overwrite = commit_offset("000", "t", 0);
    broker.config.set_limits(100, limit - OFFSET);
    broker.restart();
    broker.succeed(8, &overwrite);
    overwrite.topics[0].partitions[0].committed_metadata = Some(name("m"));
    broker.expect(8, &overwrite, Some(PolicyViolation));
    broker.succeed(2, &delete_group("000"));
    let freed = fill(broker, 8, PolicyViolation, |it| {
        commit_offset("001", "t", 1 + it as i32)
    });
    assert_eq!(freed, more);
    broker.expect(8, &commit_offset("new", "t", 0), Some(PolicyViolation));
    for group in 1..groups {
        broker.succeed(2, &delete_group(&id(group)));
    }
    broker.skip(RECHECK_MS);
    broker.succeed(8, &commit_offset("new", "t", 0));
}

fn check_transactions(limit: usize) {
    let broker = &mut limited(limit);
    let [producer, _] = ["one", "two"].map(|it| broker.succeed(4, &init_producer(it)).producer_id);
    let added = fill(broker, 3, CoordinatorNotAvailable, |it| {
        add_partition("one", producer, "t", it as i32)
    });
    assert_eq!(added, (limit - 2 * TRANSACTIONAL_ID) / ADDED_PARTITION);
    broker.expect(
        3,
        &add_offsets("one", producer, "g"),
        Some(CoordinatorNotAvailable),
    );
    // Verification adds nothing.
    broker.succeed(
        9,
        &produce("t", 0, &first_batch(Some(producer.0), true))
            .with_transactional_id(Some(name("one"))),
    );
    broker.succeed(4, &init_producer("two"));
    broker.succeed(3, &abort("one", producer));
    let ids = fill(broker, 4, PolicyViolation, |it| init_producer(&id(it)));
    assert_eq!(2 + ids, limit / 4 * 3 / TRANSACTIONAL_ID);
    let producers = fill(broker, 1, PolicyViolation, |it| {
        abort_marker(100 + it as i64, "t")
    });
    assert_eq!(added + producers, limit / PRODUCER);
    restart_above_limit(broker);
    broker.succeed(4, &init_producer("two"));
    broker.expect(4, &init_producer("new"), Some(PolicyViolation));
    check_commit(limit);
}

/// Recovery ignores the limit, and the clients that it finds keep working.
fn restart_above_limit(broker: &mut Fixture) {
    broker.config.set_limits(100, 1);
    broker.restart();
}

/// A transaction was charged for its markers when it added their partitions, so it can always end.
fn check_commit(limit: usize) {
    let broker = &mut limited(limit);
    let producer = broker.succeed(4, &init_producer("one")).producer_id;
    let added = fill(broker, 3, CoordinatorNotAvailable, |partition| {
        add_partition("one", producer, "t", partition as i32)
    });
    restart_above_limit(broker);
    broker.succeed(3, &abort("one", producer).with_committed(true));
    let fetched = broker.succeed(12, &fetch("t", 0..added as i32, 0));
    let partitions = &fetched.responses[0].partitions;
    assert!(
        partitions
            .iter()
            .all(|partition| partition.high_watermark == 1)
    );
}

fn check_producers(limit: usize) {
    let broker = &mut limited(limit);
    let write = |producer: usize| produce("t", 0, &first_batch(Some(100 + producer as i64), false));
    // No time passes, so only the charges can cause a measurement.
    let accepted = (0..20).filter(|it| first_error(&broker.call(9, &write(*it))).is_none());
    assert_eq!(accepted.count(), limit / PRODUCER);
    broker.succeed(9, &write(0));
    broker.succeed(9, &produce("t", 0, &first_batch(None, false)));
    let producer = broker.succeed(4, &init_producer("x")).producer_id;
    broker.expect(
        3,
        &add_partition("x", producer, "t", 0),
        Some(CoordinatorNotAvailable),
    );
    restart_above_limit(broker);
    broker.succeed(9, &write(0));
    broker.expect(9, &write(20), Some(PolicyViolation));
}

/// The overhead of a member's names and assignment is not documented, so it is only bounded.
fn check_members(limit: usize, padding: usize) {
    let range =
        |bytes: usize| limit / 4 * 3 / (bytes + padding + 600)..=limit / 4 * 3 / (bytes + padding);
    let metadata = vec![0; padding].into();
    let count = fill(&mut limited(limit), 3, PolicyViolation, |it| {
        join_classic(&id(it), &["range"], &metadata)
    });
    assert!(
        range(4096 + 768).contains(&count),
        "{count} classic groups in {limit} bytes"
    );
    let broker = &mut limited(limit);
    let join = |it| {
        join_consumer(&id(it), "m", "absent").with_rack_id(Some(name(&"r".repeat(1 + padding))))
    };
    let count = fill(broker, 1, PolicyViolation, join);
    assert!(
        range(16_384 + 2048).contains(&count),
        "{count} consumer groups in {limit} bytes"
    );
    restart_above_limit(broker);
    let epoch = broker.succeed(1, &describe_consumer("000")).groups[0].members[0].member_epoch;
    let plain = consumer_heartbeat("000", "m", epoch);
    broker.succeed(1, &plain);
    broker.succeed(1, &join(0).with_member_epoch(-1));
}

pub(in crate::component) fn check_requests(random: &mut Random) {
    let broker = &mut Fixture::new(|it| it.set_limits(6, usize::MAX));
    check_partitions(broker, random);
    let excess = random.below(2) as usize;
    check_repeats(broker, 8 + excess);
    let mut request = upsert_credential("user");
    let credential = &mut request.upsertions[0];
    match random.below(5) {
        0 => credential.salt = vec![1; 1024 + excess].into(),
        1 => credential.salted_password = vec![1; 1024 + excess].into(),
        2 => credential.salted_password = vec![1; 1 - excess].into(),
        3 => credential.name = name(&"u"[excess..]),
        _ => credential.iterations = 4096 - excess as i32,
    }
    broker.expect(0, &request, (excess > 0).then_some(UnacceptableCredential));
    let request = metadata(&"n".repeat(249 + excess)).with_allow_auto_topic_creation(false);
    broker.expect(
        9,
        &request,
        Some([UnknownTopicOrPartition, InvalidTopicException][excess]),
    );
}

fn check_partitions(broker: &mut Fixture, random: &mut Random) {
    let mut counts = [0; 3];
    for _ in 0..16 {
        let (topic, added) = (random.below(3) as usize, 1 + random.below(3) as i32);
        let error = (counts.iter().sum::<i32>() + added > 6).then_some(PolicyViolation);
        let validates = random.chance(20);
        if counts[topic] == 0 {
            broker.expect(
                4,
                &create_topic(&id(topic), added).with_validate_only(validates),
                error,
            );
        } else {
            broker.expect(
                3,
                &create_partitions(&id(topic), counts[topic] + added).with_validate_only(validates),
                error,
            );
        }
        if error.is_none() && !validates {
            counts[topic] += added;
        }
        if counts[topic] > 0 && random.chance(30) {
            broker.succeed(5, &delete_topic(&id(topic)));
            counts[topic] = 0;
        }
        if random.chance(5) {
            broker.restart();
        }
    }
}

fn check_repeats(broker: &mut Fixture, count: usize) {
    macro_rules! repeat {
        ($version:expr, $request:expr, $($list:tt)+) => {
            let mut request = $request;
            let first = request.$($list)+.pop().unwrap_or_default();
            request.$($list)+ = vec![first; count];
            assert_eq!(broker.closes_connection($version, &request), count > 8, "{request:?}");
        };
    }
    repeat!(5, describe_classic("g"), groups);
    repeat!(1, describe_consumer("g"), group_ids);
    repeat!(0, describe_transaction("x"), transactional_ids);
    repeat!(0, describe_producers("t"), topics);
    repeat!(4, describe_config((TOPIC_CONFIG, "t"), "key"), resources);
    repeat!(8, OffsetFetchRequest::default(), groups);
    repeat!(4, AddPartitionsToTxnRequest::default(), transactions);
    repeat!(
        7,
        fetch_offset("g", "t"),
        topics.get_or_insert_default()[0].partition_indexes
    );
    let directories = DescribeLogDirsRequest::default().with_topics(Some(vec![Default::default()]));
    repeat!(4, directories, topics.get_or_insert_default()[0].partitions);
}
