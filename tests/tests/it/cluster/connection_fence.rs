//! The connection fence on real nodes. To a broker, a late request is one that arrives on a connection that has been silent.

use std::time::Duration;

use fencepost_conformance::suite::wire::TransactionResult::{self, Abort, Commit};
use fencepost_conformance::suite::wire::{
    Batch, Connection, ErrorCode, GroupMember, InitProducerId, Producer, TopicPartition,
    TxnOffsetCommit,
};
use fencepost_tests::cluster::{Cluster, eventually};
use fencepost_tests::cpu;

use crate::cluster::support::{
    SLOW_ELECTIONS, TOPIC, committed, expect, followers, http_get, transfer_leader,
};

const ID: &str = "payments";
const SERVED: Option<ErrorCode> = Some(ErrorCode::NONE);
const CLOSED: Option<ErrorCode> = None;
/// COORDINATOR_LOAD_IN_PROGRESS.
const REJECTED: Option<ErrorCode> = Some(ErrorCode(14));
/// NOT_ENOUGH_REPLICAS.
const WRITE_REJECTED: Option<ErrorCode> = Some(ErrorCode(19));
const NOT_LEADER: Option<ErrorCode> = Some(ErrorCode(6));
const PRODUCER_FENCED: Option<ErrorCode> = Some(ErrorCode(90));

/// One connection of a TV1 producer.
struct Client {
    connection: Connection,
    producer: Producer,
}

impl Client {
    fn connect(cluster: &Cluster, node: i32, producer: Producer) -> Self {
        let address = cluster.addresses(node).client;
        let connection = eventually(|| {
            let mut connection = Connection::open(address, Duration::from_secs(30))?;
            connection.ask_for_topic(TOPIC)?;
            Ok(connection)
        });
        Self {
            connection,
            producer,
        }
    }

    fn init(cluster: &Cluster, node: i32) -> Self {
        eventually(|| {
            let mut client = Self::connect(cluster, node, Producer::NONE);
            let response = client
                .connection
                .init_producer_id(4, InitProducerId::plain(ID))?;
            client.producer = response.producer;
            expect(response.error, ErrorCode::NONE).map(|()| client)
        })
    }

    fn begin(&mut self) -> Option<ErrorCode> {
        let partitions = [TopicPartition::new(TOPIC, 0)];
        let response = self
            .connection
            .add_partitions_to_txn(3, ID, self.producer, &partitions);
        Some(response.ok()?[0].1)
    }

    fn write(&mut self, sequence: i32, value: &str) -> Option<ErrorCode> {
        let batch = Batch::transactional(self.producer, sequence, value);
        let partition = TopicPartition::new(TOPIC, 0);
        let response = self.connection.produce(9, Some(ID), &partition, &batch);
        Some(response.ok()?.error)
    }

    fn add_offsets(&mut self) -> Option<ErrorCode> {
        self.connection
            .add_offsets_to_txn(3, ID, self.producer, ID)
            .ok()
    }

    fn commit_offset(&mut self, offset: i64) -> Option<ErrorCode> {
        let commit = TxnOffsetCommit {
            transactional_id: ID,
            producer: self.producer,
            group_id: ID,
            member: GroupMember::unknown(),
            partition: TopicPartition::new(TOPIC, 0),
            offset,
        };
        self.connection.txn_offset_commit(3, &commit).ok()
    }

    fn end(&mut self, result: TransactionResult) -> Option<ErrorCode> {
        let response = self.connection.end_txn(3, ID, self.producer, result);
        Some(response.ok()?.error)
    }
}

#[test]
fn only_connections_that_may_have_a_late_request_are_retired() {
    let cluster = Cluster::start(1, &[SLOW_ELECTIONS]);
    let node = cluster.leader();
    let mut first = Client::init(&cluster, node);
    let producer = first.producer;
    let connect = || Client::connect(&cluster, node, producer);

    // A pool retries its abort on the older connection. The connection for records needs one retry.
    let (mut records, mut newer) = (connect(), connect());
    assert_eq!(
        [first.begin(), first.end(Abort), first.begin()],
        [SERVED; 3]
    );
    assert_eq!(
        [records.write(0, "debit"), records.write(0, "debit")],
        [WRITE_REJECTED, SERVED]
    );
    // A request with a wrong epoch does not reset the fence.
    let mut confused = connect();
    confused.producer.epoch += 1;
    assert_eq!(confused.end(Abort), PRODUCER_FENCED);
    assert_eq!(newer.end(Abort), REJECTED);
    assert_eq!(first.end(Commit), SERVED);

    // The producer abandons a write with its connection, and aborts on a new one.
    assert_eq!(first.begin(), SERVED);
    let mut second = connect();
    assert_eq!([second.end(Abort), second.begin()], [SERVED; 2]);
    assert_eq!(first.write(1, "abandoned"), WRITE_REJECTED);
    assert_eq!(second.write(1, "credit"), SERVED);

    // A late offset does not replace a newer one, even within a transaction.
    let mut stalled = connect();
    assert_eq!([second.add_offsets(), second.commit_offset(2)], [SERVED; 2]);
    assert_eq!(stalled.commit_offset(1), REJECTED);

    // As in Flink, another process commits. The next epoch may use a connection that this one has retired.
    assert_eq!(connect().end(Commit), SERVED);
    second.producer = Client::init(&cluster, node).producer;
    assert_eq!(
        [second.begin(), records.end(Commit)],
        [SERVED, PRODUCER_FENCED]
    );

    assert_eq!(committed(&cluster), ["debit", "credit"]);
    eventually(|| {
        let metrics = http_get(&cluster, node, "/metrics")?;
        expect(
            metrics.contains("fencepost_fenced_connections_total 4\n"),
            true,
        )
    });
}

#[test]
fn a_late_abort_is_neither_forwarded_nor_served_when_its_node_leads_again() {
    let _cores = cpu::reserve(1);
    let cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let first = cluster.leader();
    let second = followers(&cluster, first)[0];
    let mut stalled = Client::init(&cluster, first);
    let producer = stalled.producer;
    let retry = |node, request: fn(&mut Client) -> Option<ErrorCode>| {
        eventually(|| {
            expect(
                request(&mut Client::connect(&cluster, node, producer)),
                SERVED,
            )
        });
    };
    assert_eq!(stalled.begin(), SERVED);
    // Unlike KafkaJS, this client sends ApiVersions on each connection, and is not disconnected at the election.
    let mut retired = Client::connect(&cluster, first, producer);
    retired.connection.api_versions().unwrap();

    transfer_leader(&cluster, second);
    retry(second, |client| client.end(Abort));
    retry(second, Client::begin);
    retry(second, |client| client.write(0, "debit"));
    let redirected = Client::connect(&cluster, first, producer).end(Abort);
    assert_ne!(redirected, SERVED);

    transfer_leader(&cluster, first);
    retry(first, |client| client.write(1, "credit"));
    assert!(stalled.connection.brokers().is_err());
    assert!(retired.connection.brokers().is_ok());
    assert_eq!([stalled.end(Abort), retired.end(Abort)], [CLOSED, REJECTED]);
    // A client that still has the connection retries there.
    assert_eq!(
        [retired.end(Commit), retired.end(Commit)],
        [REJECTED, SERVED]
    );
    assert_eq!(committed(&cluster), ["debit", "credit"]);
}

#[test]
fn no_batch_overtakes_one_that_a_follower_has_rejected() {
    let _cores = cpu::reserve(1);
    let cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let first = cluster.leader();
    let second = followers(&cluster, first)[0];
    let mut leader = Client::init(&cluster, first);
    let mut follower = Client::connect(&cluster, second, leader.producer);
    follower.connection.api_versions().unwrap();
    assert_eq!(leader.begin(), SERVED);

    assert_eq!(follower.write(0, "debit"), NOT_LEADER);
    assert_eq!(leader.write(1, "credit"), WRITE_REJECTED);
    transfer_leader(&cluster, second);
    eventually(|| expect(follower.write(1, "credit"), WRITE_REJECTED));
    assert_eq!(follower.write(1, "credit"), WRITE_REJECTED);

    eventually(|| expect(follower.write(0, "debit"), SERVED));
    assert_eq!(follower.write(1, "credit"), SERVED);
    eventually(|| expect(follower.end(Commit), SERVED));
    assert_eq!(committed(&cluster), ["debit", "credit"]);
}
