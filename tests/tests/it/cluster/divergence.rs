//! Kafka's replicas can lose a marker, to compaction or to an unclean election. The same steps leave no trace here.

use std::fs;
use std::net::SocketAddr;

use fencepost_conformance::suite::wire::{
    Batch, BatchView, Connection, ErrorCode, InitProducerId, IsolationLevel, Producer,
    TopicPartition, TopicSpec, TransactionResult,
};
use fencepost_tests::cluster::{Attempt, Cluster, TIMEOUT, eventually};

use crate::cluster::recovery::lose_writes;
use crate::cluster::support::{
    SLOW_ELECTIONS, TOPIC, expect, followers, log, metric, transfer_leader,
};

const ID: &str = "writer";

#[test]
fn a_follower_that_catches_up_from_the_journal_hides_compacted_aborts() {
    assert!(!compact_during_outage(1 << 30, 0.0));
}

/// The leader purges its journal some time after the follower stops responding, so the outage grows until it has.
#[test]
fn a_follower_that_catches_up_from_a_snapshot_hides_compacted_aborts() {
    let mut outages = [6.0, 15.0, 60.0].into_iter();
    assert!(outages.any(|seconds| compact_during_outage(0, seconds)));
}

/// Compacts an abort marker that an offline follower lacks, and checks what that follower serves once it leads. Returns whether
/// it needed a snapshot.
fn compact_during_outage(journal_retention_bytes: u64, outage_seconds: f64) -> bool {
    let retention = format!("cluster.journal.retention.bytes={journal_retention_bytes}");
    let settings = [SLOW_ELECTIONS, "log.cleaner.backoff.ms=100", &retention];
    let mut cluster = Cluster::start(3, &settings);
    let leader = create_compacted_topic(&cluster);
    let producer = begin(leader, "aborted");
    let follower = followers(&cluster, cluster.leader())[0];
    cluster.await_replicas();
    cluster.process(follower).kill().unwrap();

    let producer = end(leader, producer, TransactionResult::Abort);
    eventually(|| write(leader, producer, "committed"));
    end(leader, producer, TransactionResult::Commit);
    eventually(|| {
        write(leader, Producer::NONE, "filler")?;
        expect(log(&cluster, TOPIC, 0)[0].base_offset, 2)
    });
    let silence = format!("replica_silence_seconds{{node=\"{follower}\"}}");
    eventually(|| {
        let seconds = metric(&cluster, cluster.leader(), &silence)?;
        expect(seconds >= outage_seconds, true)
    });

    cluster.process(follower).restart().unwrap();
    cluster.await_replicas();
    transfer_leader(&cluster, follower);
    assert_eq!(eventually(|| read_committed(&cluster)), ["committed"]);
    let files = fs::read_dir(cluster.process(follower).data()).unwrap();
    let mut names = files.map(|it| it.unwrap().file_name());
    names.any(|it| it.to_string_lossy().starts_with("snapshot-"))
}

/// `cluster recover` is the only unclean election. The transaction log loses the commit together with its marker, so the
/// coordinator still owns the transaction and aborts it (compare KAFKA-20716).
#[test]
fn recovery_without_a_marker_leaves_no_hanging_transaction() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let leader = create_compacted_topic(&cluster);
    let producer = begin(leader, "lost");
    lose_writes(&mut cluster, || {
        end(leader, producer, TransactionResult::Commit);
    });
    assert_eq!(eventually(|| read_committed(&cluster)), [""; 0]);
    let log = log(&cluster, TOPIC, 0);
    let markers = Vec::from_iter(log.iter().map(|it| it.control.map(|it| it.committed)));
    assert_eq!(markers, [None, Some(false)]);
}

/// Returns the leader's address.
fn create_compacted_topic(cluster: &Cluster) -> SocketAddr {
    let configs = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1048576"),
        ("delete.retention.ms", "0"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    let topic = TopicSpec {
        configs: configs.map(|(k, v)| (k.to_owned(), v.to_owned())).into(),
        ..TopicSpec::one_partition(TOPIC)
    };
    eventually(|| {
        let leader = cluster.leader_address();
        let error = Connection::open(leader, TIMEOUT)?.create_topic(&topic)?;
        expect(error, ErrorCode::NONE).map(|()| leader)
    })
}

fn begin(leader: SocketAddr, key: &'static str) -> Producer {
    let producer = eventually(|| {
        let mut connection = Connection::open(leader, TIMEOUT)?;
        let response = connection.init_producer_id(5, InitProducerId::plain(ID))?;
        expect(response.error, ErrorCode::NONE).map(|()| response.producer)
    });
    eventually(|| write(leader, producer, key));
    producer
}

/// Writes a transaction's only record or, without a producer, most of a segment.
fn write(leader: SocketAddr, producer: Producer, key: &'static str) -> Attempt {
    let transactional = producer != Producer::NONE;
    let value = vec![0; if transactional { 1 } else { 700_000 }];
    let batch = Batch {
        producer,
        base_sequence: if transactional { 0 } else { -1 },
        transactional,
        records: vec![(Some(key.into()), Some(value.into()))],
    };
    let (id, partition) = (transactional.then_some(ID), TopicPartition::new(TOPIC, 0));
    let response = Connection::open(leader, TIMEOUT)?.produce(12, id, &partition, &batch)?;
    expect(response.error, ErrorCode::NONE)
}

fn end(leader: SocketAddr, producer: Producer, result: TransactionResult) -> Producer {
    eventually(|| {
        let response = Connection::open(leader, TIMEOUT)?.end_txn(5, ID, producer, result)?;
        expect(response.error, ErrorCode::NONE).map(|()| response.producer)
    })
}

/// The keys of the transactional records that a read_committed consumer receives. Fails while a transaction is open.
fn read_committed(cluster: &Cluster) -> Attempt<Vec<String>> {
    let mut connection = Connection::open(cluster.leader_address(), TIMEOUT)?;
    let (partition, mut next, mut keys) = (TopicPartition::new(TOPIC, 0), 0, Vec::new());
    loop {
        let response = connection.fetch(&partition, next, IsolationLevel::ReadCommitted)?;
        expect(response.error, ErrorCode::NONE)?;
        expect(response.last_stable_offset, response.high_watermark)?;
        let Some(last) = response.batches.last() else {
            return Ok(keys);
        };
        next = last.last_offset + 1;
        let aborted = response.aborted.unwrap_or_default();
        let is_visible = |it: &&BatchView| {
            it.transactional && !aborted.contains(&(it.producer.id, it.base_offset))
        };
        let records = response.batches.iter().filter(is_visible);
        let found = records.flat_map(|it| &it.records).flat_map(|it| &it.key);
        keys.extend(found.map(|it| String::from_utf8_lossy(it).into_owned()));
    }
}
