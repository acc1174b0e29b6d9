//! The counterexamples of the replicas model. Broker 2 leads, and the proxy holds back broker 1's fetches until it leaves the ISR.
//! On Fencepost, a follower of shard 0 lags instead.

use bytes::Bytes;
use fencepost_client::TransactionResult::{Abort, Commit};
use fencepost_client::{
    Batch, BatchView, Connection, ErrorCode, IsolationLevel, Producer, TopicPartition,
    transaction_log_key,
};

use super::client::{Client, ok};
use super::experiment::{Experiment, experiments};
use super::node::{FOLLOWER, TRANSACTION_LOG};
use super::proxy::{Delay, Traffic};
use super::testbed::Testbed;
use super::wait::{wait_for, wait_until};

/// Shortens the waits, which take days by default.
pub(super) const PROPERTIES: &[(&str, &str)] = &[
    ("replica.lag.time.max.ms", "4000"),
    ("transactional.id.expiration.ms", "10000"),
    ("log.cleaner.backoff.ms", "200"),
    ("log.cleaner.delete.retention.ms", "100"),
    ("log.cleaner.min.cleanable.ratio", "0"),
    ("log.cleaner.dedupe.buffer.size", "4194304"),
    // Only Fencepost has this setting. It retains expired transactional IDs in a quarter of these bytes.
    ("max.client.state.bytes", "131072"),
];

pub(super) const EXPERIMENTS: &[Experiment] = experiments! {
    compacted_marker, TV 2: "read_committed returns [committed]" => "read_committed returns [aborted committed]";
    compacted_tombstone, TV 2: "INVALID_PRODUCER_ID_MAPPING, records aborted" => "NONE, records aborted";
    unclean_election, TV 2: "CompleteCommit, log [data COMMIT], LSO 2" => "CompleteCommit, log [data], LSO 0";
};

const SEGMENT_BYTES: usize = 1 << 20;

/// KAFKA-20716.
fn unclean_election(mut p: Client<'_>, fault: bool) -> String {
    let kafka = p.kafka;
    let leader = kafka.replicate(&p.partition);
    p.leader = leader;
    kafka.set_topic_config(&p.id, "unclean.leader.election.enable", "true");
    p.open_transaction();
    let replication = fault.then(|| stop_replication(kafka));
    p.complete(Commit);
    kafka.stop(leader);
    drop(replication);
    p.leader = 1;
    kafka.wait_for_leader_at(&p.partition, 1);
    let outcome = p.outcome();
    kafka.restart(leader);
    kafka.delete_topic(&p.partition);
    outcome
}

fn compacted_marker(mut p: Client<'_>, fault: bool) -> String {
    let kafka = p.kafka;
    p.leader = kafka.replicate(&p.partition);
    kafka.set_topic_config(&p.id, "cleanup.policy", "compact");
    kafka.set_topic_config(&p.id, "segment.bytes", &SEGMENT_BYTES.to_string());
    ok(p.init());
    ok(p.produce_batch(&keyed(p.producer, "aborted", 1)));
    let replication = fault.then(|| stop_replication(kafka));
    p.complete(Abort);
    ok(p.produce_batch(&keyed(p.producer, "committed", 1)));
    p.complete(Commit);
    // The cleaner makes a pass whenever a segment has been rolled.
    wait_until("the compaction of the abort marker", || {
        let filler = keyed(Producer::NONE, "filler", SEGMENT_BYTES * 2 / 3);
        let response = kafka
            .connect(p.leader)
            .produce(12, None, &p.partition, &filler);
        assert_eq!(response.unwrap().error, ErrorCode::NONE);
        let (log, _) = read(
            kafka.connect(p.leader),
            &p.partition,
            IsolationLevel::ReadUncommitted,
        );
        log.iter().all(|it| it.base_offset > 1)
    });
    println!("  leader: has compacted the aborted record and its marker");
    drop(replication);
    kafka.promote_follower(&p.id);
    kafka.wait_for_leader_at(&p.partition, 1);
    let (log, aborted) = read(
        kafka.connect(1),
        &p.partition,
        IsolationLevel::ReadCommitted,
    );
    // Each transaction has one batch.
    let is_visible =
        |it: &&BatchView| it.transactional && !aborted.contains(&(it.producer.id, it.base_offset));
    let records = log.iter().filter(is_visible).flat_map(|it| &it.records);
    let keys = records.filter_map(|it| Some(String::from_utf8_lossy(it.key.as_ref()?)));
    format!(
        "read_committed returns [{}]",
        Vec::from_iter(keys).join(" ")
    )
}

fn compacted_tombstone(mut p: Client<'_>, fault: bool) -> String {
    let kafka = p.kafka;
    let log = TopicPartition::new(TRANSACTION_LOG, 0);
    kafka.prepare_takeover();
    kafka.set_topic_config(TRANSACTION_LOG, "segment.ms", "200");
    p.open_transaction();
    let replication = fault.then(|| stop_replication(kafka));
    p.successor();
    let unrelated = |id: String| Client {
        name: 'R',
        id,
        producer: Producer::NONE,
        ..p.clone()
    };
    // Fencepost writes a tombstone only when it needs the memory. This ID expires next, and takes all of it.
    if kafka.is_cluster() {
        ok(unrelated("x".repeat(16 << 10)).init());
    }
    p.wait_for_state("TRANSACTIONAL_ID_NOT_FOUND");
    let mut filler = unrelated("filler".to_owned());
    wait_until("the compaction of the tombstone", || {
        ok(filler.init());
        // Fencepost serves this topic from memory. The filler shows that a checkpoint has written the earlier records.
        if let Some(nodes) = kafka.cluster() {
            let is_stored = |id| nodes.has_stored(&transaction_log_key(id));
            return is_stored(&filler.id) && !is_stored(&p.id);
        }
        let (batches, _) = read(kafka.coordinator(), &log, IsolationLevel::ReadUncommitted);
        let records = batches.iter().flat_map(|it| &it.records);
        let mut keys = records.filter_map(|it| it.key.as_ref());
        !keys.any(|key| key.ends_with(p.id.as_bytes()))
    });
    println!("  leader: has compacted every record of the transactional ID");
    drop(replication);
    kafka.promote_follower(TRANSACTION_LOG);
    let error = p.end(Commit);
    let marker = p.fetch().batches.iter().find_map(|it| it.control);
    match marker
        .expect("Q's InitProducerId has ended the transaction")
        .committed
    {
        true => format!("{error}, records committed"),
        false => format!("{error}, records aborted"),
    }
}

/// Returns once the follower has no fetch left at the leader.
fn stop_replication(kafka: &Testbed) -> Delay {
    let follower = if kafka.is_cluster() { FOLLOWER } else { 1 };
    let delay = kafka.proxy.delay_at(Traffic::Replication, follower);
    delay.wait();
    delay
}

/// A batch of one record, which is transactional if it has a producer.
fn keyed(producer: Producer, key: &'static str, value_bytes: usize) -> Batch {
    let transactional = producer != Producer::NONE;
    Batch {
        producer,
        base_sequence: if transactional { 0 } else { -1 },
        transactional,
        records: vec![(Some(key.into()), Some(Bytes::from(vec![0; value_bytes])))],
    }
}

/// Every batch that a consumer can fetch, and the aborted transactions that the responses list.
fn read(
    mut connection: Connection,
    partition: &TopicPartition,
    isolation: IsolationLevel,
) -> (Vec<BatchView>, Vec<(i64, i64)>) {
    let (mut batches, mut aborted) = (Vec::<BatchView>::new(), Vec::new());
    loop {
        let next = batches.last().map_or(0, |it| it.last_offset + 1);
        let response = wait_for("a Fetch response", || {
            let response = connection.fetch(partition, next, isolation).unwrap();
            (response.error == ErrorCode::NONE).then_some(response)
        });
        if response.batches.is_empty() {
            return (batches, aborted);
        }
        batches.extend(response.batches);
        aborted.extend(response.aborted.into_iter().flatten());
    }
}
