//! Published authorization bugs of other brokers, and behaviour that the differential test cannot compare.

use fencepost::batch::{BatchProducer, NewBatch};
use fencepost::types::{ProducerEpoch, ProducerId, Sequence};
use kafka_protocol::messages::fetch_request::ReplicaState;
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, ApiKey, ConsumerGroupDescribeRequest, EndTxnRequest, FetchRequest,
    FindCoordinatorRequest, GroupId, MetadataRequest, ProduceRequest,
};

use super::secured::{ADMIN, ALICE, BOB, allow, fetch, join, produce, secured, session, text};
use super::support::{NOW, batch, frame, in_memory, response};
use crate::metrics::{Measured, Metrics};
use crate::node::{Node, Unchecked};
use crate::protocol::producer::{init_producer_id, topic_name, transactional_id};
use crate::security::authorization::acl::Operation::{All, ClusterAction, Describe, Read, Write};
use crate::security::authorization::acl::Permission;
use crate::security::authorization::acl::ResourceType::{Cluster, Group, Topic, TransactionalId};

const TOPIC_DENIED: i16 = 29;
const GROUP_DENIED: i16 = 30;
const TRANSACTION_DENIED: i16 = 53;

fn node() -> Node {
    let mut node = in_memory(secured());
    node.create("t");
    node
}

#[test]
fn cve_2018_17196_a_transactional_batch_needs_its_transactional_id() {
    // Without verification, only authorization stands between the batch and the log.
    let mut config = secured();
    config.partition.verification = false;
    let mut node = in_memory(config);
    node.create("t");
    node.grant([
        allow(ALICE, Write, Topic, "t"),
        allow(ALICE, Write, TransactionalId, "own"),
    ]);
    let producer = BatchProducer {
        producer_id: ProducerId::new(7),
        producer_epoch: ProducerEpoch::new(0),
        base_sequence: Sequence::from_wire(0),
    };
    let transactional = NewBatch {
        producer: Some(producer),
        is_transactional: true,
        ..batch("1")
    };
    let [plain, transactional] =
        [batch("1"), transactional].map(|it| it.write().unwrap().bytes().clone());
    let request = |id: Option<&str>, entries: &[&[u8]]| {
        let data = entries.iter().flat_map(|it| produce("t", it).topic_data);
        produce("t", &[])
            .with_transactional_id(id.map(transactional_id))
            .with_topic_data(data.collect())
    };
    let before = node.state.store.position();
    for id in [None, Some("other")] {
        for entries in [[&plain[..], &transactional], [&transactional, &plain]] {
            assert_eq!(
                node.codes(ALICE, 9, &request(id, &entries)),
                [TRANSACTION_DENIED; 2]
            );
        }
        let concatenated = [&plain[..], &transactional].concat();
        assert_eq!(node.codes(ALICE, 9, &request(id, &[&concatenated])), [87]);
    }
    assert_eq!(node.state.store.position(), before);
    assert_eq!(
        node.codes(ALICE, 9, &request(Some("own"), &[&transactional])),
        [0]
    );
}

#[test]
fn cve_2018_1288_a_replica_fetch_needs_cluster_action() {
    let mut node = node();
    node.grant([
        allow(ALICE, Read, Topic, "t"),
        allow(BOB, ClusterAction, Cluster, "kafka-cluster"),
    ]);
    let mut tagged =
        fetch("").with_replica_state(ReplicaState::default().with_replica_id(2.into()));
    tagged.topics[0].topic_id = node.state.replicas.topics.topic("t").unwrap().id;
    for (version, request) in [(12, fetch("t").with_replica_id(2.into())), (15, tagged)] {
        assert_eq!(node.codes(ALICE, version, &request), [TOPIC_DENIED]);
        assert_eq!(node.codes(BOB, version, &request), [0]);
    }
    assert_eq!(
        node.codes(BOB, 12, &fetch("t").with_replica_id((-2).into())),
        [TOPIC_DENIED]
    );
}

#[test]
fn cve_2024_27309_deleting_one_acl_keeps_the_others_of_its_resource() {
    let mut node = node();
    let deny =
        |principal| allow(principal, Read, Topic, "t").with_permission_type(Permission::Deny as i8);
    node.grant([allow("User:*", Read, Topic, "t"), deny(ALICE), deny(BOB)]);
    node.revoke(ALICE, "t");
    assert_eq!(node.codes(ALICE, 12, &fetch("t")), [0]);
    assert_eq!(node.codes(BOB, 12, &fetch("t")), [TOPIC_DENIED]);
}

#[test]
fn kafka_14435_any_acl_on_a_resource_ends_allow_everyone() {
    let mut config = secured();
    config.authorizer.allows_without_acl = true;
    let mut node = in_memory(config);
    node.create("t");
    node.grant([allow(BOB, Describe, Topic, "t")]);
    assert_eq!(node.codes(ALICE, 12, &fetch("t")), [TOPIC_DENIED]);
    node.revoke(BOB, "t");
    assert_eq!(node.codes(ALICE, 12, &fetch("t")), [0]);
}

#[test]
fn kafka_18813_consumer_groups_reveal_no_unauthorized_topic() {
    let mut node = node();
    node.create("top-secret");
    node.grant([
        allow("User:*", All, Group, "g"),
        allow(ALICE, Describe, Topic, "t"),
    ]);
    let by_name = join("g", "a").with_subscribed_topic_names(Some(vec![topic_name("top-secret")]));
    assert_eq!(node.codes(ALICE, 1, &by_name), [TOPIC_DENIED]);
    let joined = node.call(
        ALICE,
        1,
        &join("g", "a").with_subscribed_topic_regex(Some(text("t.*"))),
    );
    assert_eq!(joined.assignment.unwrap().topic_partitions.len(), 1);
    let describe = ConsumerGroupDescribeRequest::default().with_group_ids(vec![GroupId(text("g"))]);
    assert_eq!(
        node.call(BOB, 1, &describe).groups[0].error_code,
        TOPIC_DENIED
    );

    // The regex follows its subscriber's ACLs, whichever member sends a heartbeat.
    let targets = |node: &mut Node| {
        [ADMIN, BOB].map(|other| {
            assert_eq!(node.codes(other, 1, &join("g", "b")), [0]);
            node.call(ADMIN, 1, &describe).groups[0].members[0]
                .target_assignment
                .topic_partitions
                .len()
        })
    };
    assert_eq!(targets(&mut node), [1, 1]);
    node.grant([allow(ALICE, Describe, Topic, "top-secret")]);
    assert_eq!(targets(&mut node), [2, 2]);
    node.revoke(ALICE, "t");
    assert_eq!(targets(&mut node), [1, 1]);
}

#[test]
fn redpanda_5370_and_14969_coordinator_requests_are_authorized() {
    let mut node = node();
    let (init, id) = (init_producer_id("p", None, 60_000), transactional_id("p"));
    assert!((0..2).any(|_| node.codes(ADMIN, 4, &init) == [0]));
    let add = AddOffsetsToTxnRequest::default()
        .with_transactional_id(id.clone())
        .with_group_id(GroupId(text("g")));
    let end = EndTxnRequest::default().with_transactional_id(id);
    let find = |kind| {
        FindCoordinatorRequest::default()
            .with_key_type(kind)
            .with_key(text("p"))
    };
    assert_eq!(node.codes(ADMIN, 3, &add), [0]);
    assert_eq!(node.codes(ALICE, 3, &find(0)), [GROUP_DENIED]);
    assert_eq!(node.codes(ALICE, 3, &find(1)), [TRANSACTION_DENIED]);
    assert_eq!(node.codes(ALICE, 4, &init), [TRANSACTION_DENIED]);
    assert_eq!(node.codes(ALICE, 3, &add), [TRANSACTION_DENIED]);
    assert_eq!(node.codes(ALICE, 3, &end), [TRANSACTION_DENIED]);
    assert_eq!(
        node.codes(ADMIN, 3, &end.with_committed(true)),
        [0],
        "neither fenced nor aborted"
    );
}

#[test]
fn a_fetch_session_carries_no_permission() {
    let mut node = node();
    node.grant([allow(ALICE, Read, Topic, "t")]);
    let id = node
        .call(ALICE, 12, &fetch("t").with_session_epoch(0))
        .session_id;
    let next = |epoch| {
        FetchRequest::default()
            .with_session_id(id)
            .with_session_epoch(epoch)
    };
    assert_eq!(node.codes(BOB, 12, &next(1)), [TOPIC_DENIED]);
    assert_eq!(node.codes(ALICE, 12, &next(2)), [0]);
    node.revoke(ALICE, "t");
    assert_eq!(node.codes(ALICE, 12, &next(3)), [TOPIC_DENIED]);
}

#[test]
fn an_unauthorized_batch_is_not_opened_and_the_latest_acls_decide() {
    let mut node = node();
    let (checks, request) = (
        node.checks(),
        frame(9, &produce("t", batch("1").write().unwrap().bytes())),
    );
    let check = |is_opened| {
        let checked = checks.check(
            Unchecked::read_in(request.clone(), &session(ALICE)).unwrap(),
            NOW,
        );
        assert_eq!(
            checked.writes.as_ref().unwrap().records[0].is_some(),
            is_opened
        );
        checked
    };
    let code = |outgoing| {
        response::<ProduceRequest>(9, outgoing).responses[0].partition_responses[0].error_code
    };
    let queued = check(false);
    node.grant([allow(ALICE, Write, Topic, "t")]);
    assert_eq!(code(node.run(queued)), 0);
    let queued = check(true);
    node.revoke(ALICE, "t");
    assert_eq!(code(node.run(queued)), TOPIC_DENIED);
}

#[test]
fn denials_are_counted_but_filtered_listings_are_not() {
    let mut node = node();
    assert_eq!(
        node.call(ALICE, 12, &MetadataRequest::default().with_topics(None))
            .topics,
        []
    );
    let metrics = Metrics::new(None);
    for count in 1..=2 {
        node.call(ALICE, 12, &fetch("t"));
        let measured = Measured::of(node.state());
        assert_eq!(measured.denials, [(ApiKey::Fetch as i16, count)].into());
        let text = metrics.text(&measured, 0).unwrap();
        assert!(
            text.contains(&format!(
                "fencepost_authorization_denials_total{{request=\"Fetch\"}} {count}\n"
            )),
            "{text}"
        );
    }
}
