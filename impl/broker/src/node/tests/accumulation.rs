//! State that many small requests accumulate is limited, and existing clients keep working at the limit.

use std::time::Duration;

use fencepost::batch::{BatchProducer, NewBatch};
use fencepost::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Sequence, TopicPartition, TransactionResult,
};
use fencepost_storage::{Config, SimDisk};
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteGroupsRequest,
    DeleteTopicsRequest, GroupId, JoinGroupRequest, OffsetCommitRequest,
};

use super::secured::{ADMIN, ALICE, allow, configs, credential, join, produce, secured, text};
use super::support::{CLOCK, batch, frame, in_memory, open, response};
use crate::node::{Clock, ConnectionId, Event, Node};
use crate::protocol::producer::{add_partitions_to_txn, end_txn, init_producer_id, topic_name};
use crate::security::authorization::acl::{Operation, ResourceType};
use crate::state::budget::{Pool, measure};

const LIMIT: usize = 1 << 20;
const COORDINATOR_NOT_AVAILABLE: i16 = 15;
const POLICY_VIOLATION: i16 = 44;

/// Sends the request of the client with this number, and returns its error code.
type Client = fn(&mut Node, usize) -> i16;

fn limited(mut node: Node) -> Node {
    node.state.config.max_client_state_bytes = LIMIT;
    node.topic_admin().create("t", 100, Config::new()).unwrap();
    // Also fetches the first block of producer IDs.
    init(&mut node, 0);
    node
}

fn fixture() -> Node {
    let mut config = secured();
    config.group.initial_rebalance_delay_ms = 0;
    limited(in_memory(config))
}

/// Adds clients until one gets `error`, and returns its number.
#[track_caller]
fn fill(node: &mut Node, client: Client, error: i16) -> usize {
    let rejected = (0..10_000)
        .map(|it| (it, client(node, it)))
        .find(|(_, code)| *code != 0);
    assert_eq!(rejected.map(|it| it.1), Some(error));
    rejected.unwrap().0
}

fn commit_request(group: usize, partition: i32) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition::default()
        .with_partition_index(partition)
        .with_committed_metadata(Some("m".repeat(4000).into()));
    let topic = OffsetCommitRequestTopic::default()
        .with_name(topic_name("t"))
        .with_partitions(vec![partition]);
    OffsetCommitRequest::default()
        .with_group_id(GroupId(group.to_string().into()))
        .with_topics(vec![topic])
}

fn commit(node: &mut Node, group: usize) -> i16 {
    node.codes(ADMIN, 8, &commit_request(group, 0))[0]
}

fn init(node: &mut Node, id: usize) -> i16 {
    node.call(ADMIN, 4, &init_producer_id(&id.to_string(), None, 60_000))
        .error_code
}

fn join_classic(node: &mut Node, version: i16, group: usize) -> i16 {
    let protocol = JoinGroupRequestProtocol::default().with_name(text("p"));
    let request = JoinGroupRequest::default()
        .with_group_id(GroupId(group.to_string().into()))
        .with_session_timeout_ms(10_000)
        .with_protocol_type(text("c"))
        .with_protocols(vec![protocol]);
    match node.call(ADMIN, version, &request).error_code {
        // MEMBER_ID_REQUIRED leaves a pending member.
        79 => 0,
        code => code,
    }
}

fn join_consumer(node: &mut Node, group: usize, member: usize) -> i16 {
    let request = join(&group.to_string(), &member.to_string())
        .with_subscribed_topic_names(Some(vec![topic_name("t")]));
    node.call(ADMIN, 1, &request).error_code
}

fn produce_as(node: &mut Node, id: usize) -> i16 {
    let producer = Some(BatchProducer {
        producer_id: ProducerId::new(id as i64),
        producer_epoch: ProducerEpoch::ZERO,
        base_sequence: Some(Sequence::ZERO),
    });
    let batch = NewBatch {
        producer,
        ..batch("v")
    }
    .write()
    .unwrap();
    node.codes(ADMIN, 9, &produce("t", batch.bytes()))[0]
}

const CLIENTS: [(&str, Pool, Client); 7] = [
    ("offsets", Pool::Groups, commit),
    ("classic groups", Pool::Groups, |node, it| {
        join_classic(node, 0, it)
    }),
    ("pending members", Pool::Groups, |node, _| {
        join_classic(node, 5, 0)
    }),
    ("consumer groups", Pool::Groups, |node, it| {
        join_consumer(node, it, 0)
    }),
    ("consumer members", Pool::Groups, |node, it| {
        join_consumer(node, it % 10, it)
    }),
    ("transactional IDs", Pool::Transactions, init),
    ("producers", Pool::Producers, produce_as),
];

#[test]
fn each_kind_of_client_state_stops_growing_at_the_limit() {
    for (kind, pool, client) in CLIENTS {
        let mut node = fixture();
        fill(&mut node, client, POLICY_VIOLATION);
        let used = measure(pool, &node.state.coordinator, &node.state.replicas);
        assert!(
            (LIMIT * 7 / 10..LIMIT * 11 / 10).contains(&used),
            "{kind}: {used}"
        );
    }
}

#[test]
fn the_measured_usage_follows_growth_long_before_the_limit() {
    for (kind, pool, client) in CLIENTS {
        let mut node = fixture();
        let used = |node: &Node| measure(pool, &node.state.coordinator, &node.state.replicas);
        for number in 0.. {
            if client(&mut node, number) != 0 || used(&node) > LIMIT / 2 {
                break;
            }
        }
        let measured = node.state.budget.measured()[pool as usize];
        assert!(measured > LIMIT * 3 / 8, "{kind}: {measured}");
    }
}

#[test]
fn existing_clients_keep_working_and_the_node_restarts_above_the_limit() {
    let disk = SimDisk::new(1);
    let (node, mut writer, background) = open(&disk);
    let mut node = limited(node);
    let clients: [Client; 3] = [commit, init, produce_as];
    let rejected = clients.map(|it| fill(&mut node, it, POLICY_VIOLATION));
    assert_eq!(node.codes(ADMIN, 8, &commit_request(0, 1)), [0]);
    writer.write(&[node.take_group().unwrap()]).unwrap();
    drop((node, writer, background));

    let (mut node, ..) = open(&disk);
    node.state.config.max_client_state_bytes = LIMIT / 2;
    for (client, rejected) in clients.into_iter().zip(rejected) {
        assert_eq!(
            [rejected - 1, rejected].map(|it| client(&mut node, it)),
            [0, POLICY_VIOLATION]
        );
    }
}

#[test]
fn deleting_groups_admits_new_ones_after_a_second() {
    let mut node = limited(open(&SimDisk::new(1)).0);
    let rejected = fill(&mut node, commit, POLICY_VIOLATION);
    let groups = (0..20).map(|it| GroupId(it.to_string().into())).collect();
    node.call(
        ADMIN,
        2,
        &DeleteGroupsRequest::default().with_groups_names(groups),
    );
    let event = Event::Request {
        connection: ConnectionId(1),
        request: frame(8, &commit_request(rejected, 0)).into(),
    };
    let later = Clock {
        now: CLOCK.now.plus_millis(1000),
        elapsed: Duration::from_secs(1),
    };
    let response = response::<OffsetCommitRequest>(8, node.step(event, later));
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}

#[test]
fn deleting_several_topics_removes_their_offsets_in_one_pass() {
    let mut node = fixture();
    for name in ["a", "b", "c"] {
        node.create(name);
        node.router().run();
        let mut request = commit_request(0, 0);
        request.topics[0].name = topic_name(name);
        assert_eq!(node.codes(ADMIN, 8, &request), [0]);
    }
    let before = node.state.store.position().0;
    node.call(
        ADMIN,
        5,
        &DeleteTopicsRequest::default().with_topic_names(["a", "c"].map(topic_name).into()),
    );
    assert_eq!(
        node.state.store.position().0 - before,
        3,
        "two deletions and one batch of tombstones"
    );
    let left = node
        .state
        .replicas
        .groups
        .iter()
        .flat_map(|it| it.offsets().iter());
    assert!(left.map(|(key, _)| key.partition.topic.as_str()).eq(["b"]));
}

#[test]
fn open_transactions_are_limited_and_can_always_commit() {
    fn producer(id: usize) -> ProducerIdAndEpoch {
        ProducerIdAndEpoch {
            producer_id: ProducerId::new(id as i64),
            producer_epoch: ProducerEpoch::ZERO,
        }
    }
    let mut node = fixture();
    (0..100).for_each(|id| assert_eq!(init(&mut node, id), 0));
    let add_all: Client = |node, id| {
        let partitions: Vec<_> = (0..100).map(|it| TopicPartition::new("t", it)).collect();
        let request = add_partitions_to_txn(&id.to_string(), producer(id), &partitions);
        node.call(ADMIN, 3, &request).results_by_topic_v3_and_below[0].results_by_partition[0]
            .partition_error_code
    };
    assert!(fill(&mut node, add_all, COORDINATOR_NOT_AVAILABLE) > 20);
    node.state.config.max_client_state_bytes = 1;
    assert_eq!(
        node.codes(
            ADMIN,
            3,
            &end_txn("0", producer(0), TransactionResult::Commit)
        ),
        [0]
    );
    let partitions = &node.state.replicas.topics.topic("t").unwrap().partitions;
    assert!(partitions.iter().all(|it| it.log().end_offset().get() == 1));
}

#[test]
fn each_kind_of_metadata_is_limited_to_64_mib() {
    fn name(number: usize) -> String {
        number.to_string() + &"0".repeat(32_000)
    }
    fn alter(node: &mut Node, kind: i8, name: &str, pair: (&str, &str)) -> i16 {
        let request =
            AlterConfigsRequest::default().with_resources(vec![configs(kind, name, &[pair])]);
        node.call(ADMIN, 2, &request).responses[0].error_code
    }
    let acl: Client = |node, it| {
        let acl = allow(ALICE, Operation::Read, ResourceType::Topic, &name(it));
        node.call(
            ADMIN,
            3,
            &CreateAclsRequest::default().with_creations(vec![acl]),
        )
        .results[0]
            .error_code
    };
    let user: Client = |node, it| {
        let request = AlterUserScramCredentialsRequest::default()
            .with_upsertions(vec![credential(&name(it))]);
        node.call(ADMIN, 0, &request).results[0].error_code
    };
    let group: Client = |node, it| {
        alter(
            node,
            32,
            &name(it),
            ("consumer.session.timeout.ms", "50000"),
        )
    };
    let topic: Client = |node, it| {
        let _ = node.topic_admin().create(&it.to_string(), 1, Config::new());
        alter(
            node,
            2,
            &it.to_string(),
            (
                "leader.replication.throttled.replicas",
                &format!("0:{}", name(0)),
            ),
        )
    };
    let mut node = fixture();
    for client in [acl, user, group, topic] {
        assert!((2050..2100).contains(&fill(&mut node, client, POLICY_VIOLATION)));
        assert_eq!(client(&mut node, 0), 0, "an existing entry can be replaced");
    }
    node.revoke(ALICE, &name(2000));
    node.delete("2000");
    assert_eq!([acl, topic].map(|client| client(&mut node, 3000)), [0, 0]);
}
