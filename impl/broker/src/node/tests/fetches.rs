//! When a waiting fetch completes, what it costs, and what its session remembers (KIP-227).

use std::cell::Cell;

use fencepost::batch::scan;

use super::*;
use crate::node::ConnectionId;

/// The size of a batch of one record with a one-byte value.
pub(super) const BATCH: usize = 69;

thread_local! {
    static READS: Cell<usize> = const { Cell::new(0) };
}

/// The number of batches in each partition of a response.
pub(super) fn batch_counts(response: &FetchResponse) -> Vec<usize> {
    let partitions = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions);
    let records = partitions.map(|partition| partition.records.clone().unwrap_or_default());
    records.map(|records| scan(records).batches.len()).collect()
}

fn waiting(request: FetchRequest, min_bytes: i32) -> FetchRequest {
    request.with_min_bytes(min_bytes).with_max_wait_ms(60_000)
}

fn completed(broker: &mut Fixture, connection: ConnectionId) -> Option<Vec<usize>> {
    let response = broker.receive::<FetchRequest>(12, connection);
    response.as_ref().map(batch_counts)
}

#[test]
fn a_backlog_satisfies_min_bytes_at_the_partition_limit() {
    let mut broker = with_topic(1);
    broker.produce("t", "1");
    let mut request = waiting(fetch("t", 0..1, 0), 100);
    request.topics[0].partitions[0].partition_max_bytes = 100;
    let connection = broker.send(12, &request);
    assert_eq!(completed(&mut broker, connection), None);
    broker.produce("t", "2");
    let response = broker.receive::<FetchRequest>(12, connection).unwrap();
    let records = &response.responses[0].partitions[0].records;
    assert_eq!(records.as_ref().unwrap().len(), BATCH);
}

#[test]
fn a_fetch_does_not_wait_for_more_than_fits_and_only_its_first_batch_may_be_larger() {
    let mut broker = with_topic(3);
    for partition in 0..3 {
        broker.succeed(9, &produce_value("t", partition, "1"));
    }
    for (max_bytes, expected) in [(1, [1, 0, 0]), (BATCH, [1, 0, 0]), (2 * BATCH, [1, 1, 0])] {
        let request = waiting(fetch("t", 0..3, 0), 1 << 20).with_max_bytes(max_bytes as i32);
        assert_eq!(batch_counts(&broker.call(12, &request)), expected);
    }
}

#[test]
fn a_long_poll_completes_as_soon_as_min_bytes_is_visible() {
    let mut broker = with_topic(1);
    let producer = broker.init_producer("id");
    let [uncommitted, committed] = [0, 1].map(|level| {
        let request = waiting(fetch("t", 0..1, 0), BATCH as i32 + 1);
        broker.send(12, &request.with_isolation_level(level))
    });
    for (sequence, expected) in [(0, None), (1, Some(vec![2]))] {
        let mut batch = transactional(producer.0, 0);
        batch.producer = Some(batch_producer(producer.0, 0, sequence));
        let request = produce("t", 0, &batch.write().unwrap());
        broker.succeed(12, &request.with_transactional_id(Some(name("id"))));
        assert_eq!(completed(&mut broker, uncommitted), expected);
        assert_eq!(completed(&mut broker, committed), None);
    }
    broker.succeed(5, &abort("id", producer).with_committed(true));
    assert_eq!(completed(&mut broker, committed), Some(vec![3]));
}

/// Starts an incremental fetch over 1,000 idle partitions, and counts the partition reads from then on.
fn long_poll() -> (Fixture, ConnectionId) {
    let mut broker = Fixture::in_memory(|config| {
        config.tamper.gives = |fetched| {
            READS.set(READS.get() + 1);
            fetched
        }
    });
    broker.create_topic("t", 1000);
    let full = fetch("t", 0..1000, 0).with_session_epoch(0);
    let session = broker.call(12, &full).session_id;
    broker.succeed(12, &incremental_fetch(session, 1));
    READS.set(0);
    let connection = broker.send(12, &waiting(incremental_fetch(session, 2), 1));
    assert_eq!(completed(&mut broker, connection), None);
    (broker, connection)
}

#[test]
fn a_long_poll_reads_only_the_partitions_that_changed() {
    let (mut broker, connection) = long_poll();
    broker.succeed(9, &produce_value("t", 777, "1"));
    let response = broker.receive::<FetchRequest>(12, connection).unwrap();
    assert_eq!(response.responses[0].partitions[0].partition_index, 777);
    assert_eq!(READS.get(), 1);
}

#[test]
fn deleting_a_topic_completes_a_long_poll() {
    let (mut broker, connection) = long_poll();
    broker.succeed(5, &delete_topic("t"));
    let response = broker.receive::<FetchRequest>(12, connection).unwrap();
    assert_eq!(response.errors(), [UnknownTopicOrPartition; 1000]);
}

#[test]
fn a_fetch_session_keeps_its_partitions_across_requests() {
    let mut broker = Fixture::in_memory(|_| {});
    let mut full = fetch("", 0..1, 0).with_session_epoch(0);
    let id = broker.create_topic("t", 1);
    full.topics[0].topic_id = id;
    let first = broker.succeed(13, &full);
    assert!(first.session_id > 0);
    assert_eq!(batch_counts(&first), [0]);
    let next = |epoch| incremental_fetch(first.session_id, epoch);
    assert_eq!(broker.succeed(13, &next(1)).responses, []);
    broker.produce("t", "1");
    let second = broker.succeed(13, &next(2));
    assert_eq!(second.responses[0].topic_id, id);
    assert_eq!(batch_counts(&second), [1]);
    let unknown = incremental_fetch(first.session_id ^ 1, 3);
    for (version, request, error) in [
        (13, next(2), InvalidFetchSessionEpoch),
        (13, unknown, FetchSessionIdNotFound),
        (12, next(3), FetchSessionTopicIdError),
    ] {
        let rejected = broker.call(version, &request);
        assert_eq!(
            (rejected.error_code, rejected.session_id),
            (error.code(), 0)
        );
    }

    // The session still refers to the deleted topic.
    let gone = delete_topics_request::DeleteTopicState::default().with_name(Some(name("t")));
    broker.succeed(6, &DeleteTopicsRequest::default().with_topics(vec![gone]));
    let response = broker.expect(13, &next(3), Some(UnknownTopicOrPartition));
    assert_eq!(batch_counts(&response), [0]);
    broker.create_topic("t", 1);
    let response = broker.expect(13, &next(4), Some(InconsistentTopicId));
    assert_eq!(batch_counts(&response), [0]);

    // Forgetting the last partition closes the session.
    let forgotten = message!(fetch_request::ForgottenTopic {
        topic_id: id,
        partitions: vec![0]
    });
    let last = next(5).with_forgotten_topics_data(vec![forgotten]);
    assert_eq!(broker.call(13, &last).session_id, 0);
    broker.expect(13, &next(6), Some(FetchSessionIdNotFound));
}
