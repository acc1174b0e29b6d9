//! Kafka's error codes after each fault that exempts a producer from S7 (`spec/src/system/rejection.rs`).

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fencepost_client::TransactionResult::{Abort, Commit};
use fencepost_client::{
    Batch, Connection, InitProducerId, Producer, TopicPartition, TransactionLogValue,
    transaction_log_key,
};

use super::client::{Client, ok};
use super::node::TRANSACTION_LOG;
use super::proxy::Traffic::{Markers, VerificationRequests};
use super::wait::{TIMEOUT, wait_until};

/// An experiment's name and body.
pub(super) type Exemption = (&'static str, fn(Client<'_>));

/// Each runs under TV1 and TV2.
pub(super) const EXEMPTIONS: &[Exemption] = &[
    ("s7_timeout", timeout),
    ("s7_rotation", rotation),
    ("s7_deleted_topic", deleted_topic),
    ("s7_skipped_batch", skipped_batch),
    ("s7_operator_marker", operator_marker),
    ("s7_expiry", expiry),
];

const EPOCH: &str = "INVALID_PRODUCER_EPOCH";
const FENCED: &str = "PRODUCER_FENCED";
const MAPPING: &str = "INVALID_PRODUCER_ID_MAPPING";
const SEQUENCE: &str = "OUT_OF_ORDER_SEQUENCE_NUMBER";
const STATE: &str = "INVALID_TXN_STATE";
const TRANSACTION_TIMEOUT_MS: i32 = 5000;

fn assert_coordinator_errors(p: &mut Client<'_>, tv1: &str, tv2_commit_and_abort: [&str; 2]) {
    if p.is_tv2 {
        assert_eq!([p.end(Commit), p.end(Abort)], tv2_commit_and_abort);
    } else {
        assert_eq!(
            [
                p.add_partition(),
                p.add_offsets(),
                p.end(Commit),
                p.end(Abort)
            ],
            [tv1; 4]
        );
    }
}

/// Lets a transaction time out, then writes to its partition, to another partition and to a group.
fn writes_after_timeout(p: &mut Client<'_>) -> [String; 3] {
    p.timeout_ms = TRANSACTION_TIMEOUT_MS;
    p.open_transaction();
    p.kafka.skip(Duration::from_secs(6));
    p.wait_for_state("CompleteAbort");
    let elsewhere = Client {
        partition: Client::new(p.kafka, p.is_tv2).partition,
        ..p.clone()
    };
    [p.produce(1), elsewhere.produce(0), p.commit_offset(1)]
}

/// The error of a TV2 commit after a timeout. Fencepost's lets the producer abort and continue (KAFKA-20785).
fn late_commit_error(p: &Client<'_>) -> &'static str {
    if p.kafka.is_kafka() {
        return STATE;
    }
    "TRANSACTION_ABORTABLE"
}

fn timeout(mut p: Client<'_>) {
    assert_eq!(writes_after_timeout(&mut p), [EPOCH; 3]);
    let tv2_errors = [late_commit_error(&p), "NONE"];
    assert_coordinator_errors(&mut p, FENCED, tv2_errors);
}

fn rotation(mut p: Client<'_>) {
    ok(p.init());
    seed_epoch(&mut p, i16::MAX - 2);
    let writes = writes_after_timeout(&mut p);
    let mut other_version = Client {
        is_tv2: !p.is_tv2,
        ..p.clone()
    };
    // Only a TV2 cluster rotates the producer ID. A TV1 cluster leaves it at epoch 32767.
    let (write_error, tv1_error) = if p.is_tv2 {
        (MAPPING, MAPPING)
    } else {
        (EPOCH, FENCED)
    };
    let tv2_errors = [late_commit_error(&p), "NONE"];
    assert_coordinator_errors(&mut p, tv1_error, tv2_errors);
    // Kafka takes an EndTxn v5 after a TV1 fence for a retry, as in `zombie_abort`.
    let v5_errors = if p.kafka.is_kafka() {
        [STATE, "NONE"]
    } else {
        [FENCED; 2]
    };
    assert_coordinator_errors(&mut other_version, tv1_error, v5_errors);
    assert_eq!(writes, [EPOCH, write_error, write_error]);
}

/// Bumps the epoch up to `epoch`. On Kafka it is quicker to write the record that would result, and have a coordinator load it.
pub(super) fn seed_epoch(p: &mut Client<'_>, epoch: i16) {
    if !p.kafka.is_kafka() {
        let mut coordinator = p.kafka.coordinator();
        while p.producer.epoch < epoch {
            let response = coordinator
                .init_producer_id(5, InitProducerId::plain(&p.id))
                .unwrap();
            ok(response.error.to_string());
            p.producer = response.producer;
        }
        return;
    }
    p.producer.epoch = epoch;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let empty = TransactionLogValue {
        version: 1,
        producer: p.producer,
        timeout_ms: p.timeout_ms,
        status: 0,
        partitions: None,
        last_update_timestamp: now.as_millis() as i64,
        start_timestamp: -1,
        tags: Vec::new(),
    };
    let batch = Batch {
        producer: Producer::NONE,
        base_sequence: -1,
        transactional: false,
        records: vec![(Some(transaction_log_key(&p.id)), Some(empty.encode()))],
    };
    let mut admin = Connection::open_as("__admin_client", p.kafka.address(1), TIMEOUT).unwrap();
    let log = TopicPartition::new(TRANSACTION_LOG, 0);
    ok(admin
        .produce(11, None, &log, &batch)
        .unwrap()
        .error
        .to_string());
    p.kafka.fail_over_to(2);
}

fn deleted_topic(mut p: Client<'_>) {
    const UNKNOWN: &str = "UNKNOWN_TOPIC_OR_PARTITION";
    p.open_transaction();
    p.kafka.delete_topic(&p.partition);
    assert_eq!([p.produce(1), p.commit_offset(1)], [UNKNOWN; 2]);
    p.complete(Abort);
    if !p.is_tv2 {
        assert_eq!(p.add_partition(), UNKNOWN);
    }
}

fn skipped_batch(mut p: Client<'_>) {
    p.open_transaction();
    assert_eq!(p.produce(2), SEQUENCE);
}

/// The operator aborts the previous epoch's transaction while the next first batch awaits verification.
fn operator_marker(mut p: Client<'_>) {
    p.open_transaction();
    // TV2's marker has the new epoch, and an operator's marker of that epoch would leave the guard alone.
    let markers = p.is_tv2.then(|| p.kafka.proxy.delay(Markers));
    ok(p.end(Abort));
    if !p.is_tv2 {
        ok(p.init());
        p.begin();
    }
    let error = p.produce_during(VerificationRequests, || {
        ok(p.abort_as_operator());
        drop(markers);
        wait_until("the coordinator's marker", || p.state() != "PrepareAbort");
    });
    assert_eq!(error, STATE);
}

/// P's transactional ID expires. Another producer keeps its ID, but its state on the partition expires.
fn expiry(mut p: Client<'_>) {
    ok(p.init());
    let mut other = Client::new(p.kafka, p.is_tv2);
    other.open_transaction();
    other.complete(Commit);
    // An ID with an open transaction does not expire.
    ok(if p.is_tv2 {
        other.commit_offset(1)
    } else {
        other.add_partition()
    });

    p.kafka.skip(Duration::from_secs(41));
    p.wait_for_state("TRANSACTIONAL_ID_NOT_FOUND");
    if p.kafka.is_kafka() {
        assert_eq!([p.produce(0), p.commit_offset(1)], [MAPPING; 2]);
        assert_coordinator_errors(&mut p, MAPPING, [MAPPING; 2]);
    } else {
        // Fencepost retains the ID, so that its idle producer can continue.
        p.begin();
        ok(p.produce(0));
        p.complete(Commit);
    }

    wait_until("the producer state to expire", || {
        p.kafka
            .leader()
            .describe_producers(&other.partition)
            .unwrap()
            .1
            .is_empty()
    });
    // The second batch overtakes the first. TV2 rejects it; TV1 accepts it and then rejects the first.
    if !p.is_tv2 {
        ok(other.produce(2));
    }
    assert_eq!(other.produce(1), SEQUENCE);
}
