//! The Produce rules and response fields that the broker implements, outside the state machines.

use std::io::Write;

use fencepost::batch::{HEADER_LEN, NewRecord, scan};
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{self, CoordinatorEpoch, ProducerEpoch, RequestId, TransactionResult};

use super::*;
use crate::state::queue::Work;

/// A node with the topic `t`, and a function that makes the requests of an idempotent producer from their sequences.
fn idempotent(config: (&str, &str)) -> (Fixture, impl Fn(i32) -> ProduceRequest + use<>) {
    let mut broker = Fixture::in_memory(|_| {});
    broker.succeed(7, &create_configured_topic("t", 1, &[config]));
    let init = init_producer("").with_transactional_id(None);
    // Producer IDs are allocated on first use, so the first request must be retried, as in Kafka.
    broker.expect(4, &init, Some(CoordinatorLoadInProgress));
    let id = broker.succeed(4, &init).producer_id.0;
    (broker, move |sequence| {
        let mut batch = batch("v");
        batch.producer = Some(batch_producer(id, 0, sequence));
        produce("t", 0, &batch.write().unwrap())
    })
}

#[test]
fn produce_returns_the_log_start_offset_also_for_a_duplicate() {
    let (mut broker, request) = idempotent(("cleanup.policy", "delete"));
    for (sequence, start) in [(0, 0), (1, 0), (2, 0), (3, 2), (3, 2), (1, 2)] {
        broker.succeed(2, &delete_records("t", start));
        let result = &broker.succeed(9, &request(sequence)).responses[0].partition_responses[0];
        assert_eq!(
            (result.base_offset, result.log_start_offset),
            (sequence.into(), start)
        );
        assert_eq!(result.log_append_time_ms, -1, "the producer's time stays");
    }
}

#[test]
fn a_duplicate_returns_the_original_log_append_time() {
    let (mut broker, request) = idempotent(("message.timestamp.type", "LogAppendTime"));
    for _ in 0..2 {
        broker.skip(7);
        let result = &broker.succeed(9, &request(0)).responses[0].partition_responses[0];
        assert_eq!(result.log_append_time_ms, BEGIN.as_millis() + 7);
    }
}

#[test]
fn compressed_records_are_validated_before_the_append() {
    // Byte positions in a batch. The checksum covers everything from the attributes on.
    const CHECKSUM: usize = 17;
    const ATTRIBUTES: usize = 21;
    let mut broker = with_topic(1);
    let plain = batch("value, value, value, value").write().unwrap();
    let (header, records) = plain.bytes().split_at(HEADER_LEN);
    let mut gzip = flate2::write::GzEncoder::new(header.to_vec(), Default::default());
    gzip.write_all(records).unwrap();
    let mut whole = gzip.finish().unwrap();
    let length = whole.len() as u32 - 12;
    whole[8..12].copy_from_slice(&length.to_be_bytes());
    whole[ATTRIBUTES + 1] |= 1;
    let mut corrupt = whole.clone();
    *corrupt.last_mut().unwrap() ^= 1;
    for (mut batch, error) in [(corrupt, Some(InvalidRecord)), (whole.clone(), None)] {
        // The checksum is valid in both cases: only decompression detects the corruption.
        let checksum = crc32c::crc32c(&batch[ATTRIBUTES..]).to_be_bytes();
        batch[CHECKSUM..ATTRIBUTES].copy_from_slice(&checksum);
        broker.expect(9, &produce_bytes("t", 0, batch.into()), error);
    }
    let stored = broker.call(12, &fetch("t", 0..1, 0)).responses[0].partitions[0]
        .records
        .take();
    let [stored] = <[_; 1]>::try_from(scan(stored.unwrap()).batches).unwrap();
    assert_eq!(stored.bytes()[HEADER_LEN..], whole[HEADER_LEN..]);
}

/// Produce v3 and later support only record format v2, and Kafka 4 stores no other.
#[test]
fn a_truncated_batch_or_an_old_record_format_is_an_invalid_record() {
    const MAGIC: usize = 16;
    let mut broker = with_topic(1);
    let whole = batch("value").write().unwrap().bytes().to_vec();
    let mut old = whole.clone();
    old[MAGIC] = 1;
    for invalid in [&whole[..whole.len() - 1], &whole[..20], &old] {
        let request = produce_bytes("t", 0, invalid.to_vec().into());
        broker.expect(9, &request, Some(InvalidRecord));
    }
    broker.succeed(9, &produce_bytes("t", 0, whole.into()));
}

#[test]
fn a_rejected_batch_lists_its_record_errors_from_version_8() {
    let (mut broker, _) = idempotent(("cleanup.policy", "compact"));
    let records =
        [Some("a"), None, Some("b")].map(|key| NewRecord::new(BEGIN, key.map(Into::into), None));
    let request = produce("t", 0, &new_batch(0, records.into()).write().unwrap());
    for (version, expected) in [(7, vec![]), (10, vec![1])] {
        let response = broker.expect(version, &request, Some(InvalidRecord));
        let errors = &response.responses[0].partition_responses[0].record_errors;
        assert!(errors.iter().map(|error| error.batch_index).eq(expected));
    }
}

/// A client may pipeline Produce behind CreateTopics, so validation can run before the topic exists.
#[test]
fn records_are_revalidated_if_the_topic_is_created_after_validation() {
    let mut broker = Fixture::new(|_| {});
    let unchecked = Unchecked::read(frame(9, &produce_value("t", 0, "1"))).unwrap();
    let checked = broker.node.checks().check(unchecked, BEGIN);
    broker.create_topic("t", 1);
    broker.holds_jobs = true;
    let connection = broker.submit(checked);
    for job in broker.node.take_jobs() {
        assert!(!job.takes_disk());
        broker.step(Event::Done(job.run()));
    }
    let response = broker.receive::<ProduceRequest>(9, connection).unwrap();
    assert_eq!(response.responses[0].partition_responses[0].base_offset, 0);
}

#[test]
fn add_partitions_to_txn_from_a_client_rejects_internal_topics() {
    let mut broker = with_topic(1);
    let request = add_partition("id", broker.init_producer("id"), OFFSETS_TOPIC, 0);
    broker.expect(3, &request, Some(TopicAuthorizationFailed));
}

/// The error of a Produce v12 at epoch 1 if a marker arrives while the coordinator adds its partition.
fn error_after_marker(marker_epoch: i16) -> Option<ResponseError> {
    let mut broker = Fixture::in_memory(|_| {});
    broker.create_topic("t", 1);
    let [_, producer] = [(); 2].map(|()| broker.init_producer("id").0);
    broker.operate(FaultCommand::HoldLog);
    let request = produce("t", 0, &transactional(producer, 1).write().unwrap());
    let connection = broker.send(12, &request.with_transactional_id(Some(name("id"))));
    assert_eq!(broker.receive::<ProduceRequest>(12, connection), None);
    let marker = WriteTxnMarker {
        request: RequestId(u64::MAX),
        producer_id: types::ProducerId::new(producer),
        producer_epoch: ProducerEpoch::new(marker_epoch),
        result: TransactionResult::Abort,
        coordinator_epoch: CoordinatorEpoch::new(0),
        transaction_version: types::TransactionVersion::V2,
    };
    let work = Work::marker(TopicPartition::new("t", 0), marker);
    broker.node.router().run_with(work);
    broker.operate(FaultCommand::LetGo);
    first_error(&broker.receive::<ProduceRequest>(12, connection).unwrap())
}

#[test]
fn an_earlier_marker_fails_no_write_but_a_later_one_fences_it() {
    assert_eq!(error_after_marker(0), None);
    assert_eq!(error_after_marker(2), Some(InvalidProducerEpoch));
}

/// @platformatic/kafka claims producer ID 0 and epoch 0 in its first InitProducerId.
#[test]
fn only_producer_zero_may_claim_an_unknown_transactional_id() {
    let mut broker = Fixture::in_memory(|_| {});
    let first = broker.init_producer("first");
    assert_ne!(first.0, 0, "its claim would pass for a placeholder");
    let claim = |id, producer: i64, epoch| {
        let request = init_producer(id).with_producer_id(producer.into());
        request.with_producer_epoch(epoch)
    };
    broker.expect(4, &claim("new", first.0, 0), Some(ProducerFenced));
    broker.expect(4, &claim("new", 0, 1), Some(ProducerFenced));
    broker.expect(4, &claim("first", 0, 0), Some(ProducerFenced));
    broker.succeed(4, &claim("new", 0, 0));
}
