//! Kafka mixes up which of two clients supports TRANSACTION_ABORTABLE (KIP-1050).
//!
//! A leader verifies several clients' transactions in one request, and maps all errors by the first client's version. A
//! client's error code therefore depends on which other clients write at the same time.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use fencepost_client::{GroupMember, InitProducerId, TopicPartition, TxnOffsetCommit};
use fencepost_harness::kafka_server::KafkaConfig;

use crate::cluster::{Permit, started};
use crate::facts::Facts;

const GROUP: &str = "group";
const TIMEOUT: Duration = Duration::from_secs(30);

/// The errors that a client of this version gets outside a transaction, until they are `enough` or the timeout expires.
fn collect_errors(
    facts: &Facts,
    partition: &TopicPartition,
    (version, id): (i16, &str),
    mut enough: impl FnMut(&BTreeSet<String>) -> bool,
) -> BTreeSet<String> {
    let mut wire = facts.connect();
    let plain = InitProducerId::plain(id);
    let producer = wire
        .init_producer_id(4, plain)
        .expect("a response")
        .producer;
    let commit = TxnOffsetCommit {
        transactional_id: id,
        producer,
        group_id: GROUP,
        member: GroupMember::unknown(),
        partition: partition.clone(),
        offset: 1,
    };
    let end = Instant::now() + TIMEOUT;
    let mut errors = BTreeSet::new();
    while !enough(&errors) && Instant::now() < end {
        let error = wire.txn_offset_commit(version, &commit);
        errors.insert(error.expect("a response").to_string());
    }
    errors
}

#[test]
fn transaction_abortable_depends_on_a_concurrent_clients_version() {
    const OLD: &str = "INVALID_TXN_STATE";
    const NEW: &str = "TRANSACTION_ABORTABLE";
    let _permit = Permit::wait();
    let Some(mut facts) = started(Facts::start(&KafkaConfig::one_node(2))) else {
        return;
    };
    let partition = &facts.new_partition();
    facts.await_group(GROUP);
    let facts = &facts;
    for (version, right) in [(3, OLD), (4, NEW)] {
        let errors = collect_errors(facts, partition, (version, "alone"), |it| !it.is_empty());
        assert_eq!(errors, BTreeSet::from([right.to_owned()]));
    }
    let clients = [(3, "a", NEW), (3, "b", NEW), (4, "c", OLD), (4, "d", OLD)];
    // A client keeps sending after it got the wrong error, or the others would have no concurrent request.
    let misled = &AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for (version, id, wrong) in clients {
            scope.spawn(move || {
                let mut is_misled = false;
                let errors = collect_errors(facts, partition, (version, id), |errors| {
                    if !is_misled && errors.contains(wrong) {
                        is_misled = true;
                        misled.fetch_add(1, Ordering::Relaxed);
                    }
                    misled.load(Ordering::Relaxed) == clients.len()
                });
                assert!(errors.contains(wrong), "version {version}: {errors:?}");
            });
        }
    });
}
