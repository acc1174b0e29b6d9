//! Published authorization bugs of other brokers, and behaviour that the differential test cannot compare.

use std::sync::Arc;

use super::*;
use crate::metrics::{Measured, Metrics};
use crate::security::authorization::acl::Operation::{All, ClusterAction, Describe, Read, Write};
use crate::security::authorization::acl::Permission;
use crate::security::authorization::acl::ResourceType::{Cluster, Group, Topic};
use crate::security::session::Session;

const TOPIC_DENIED: Option<ResponseError> = Some(TopicAuthorizationFailed);
const TRANSACTION_DENIED: Option<ResponseError> = Some(TransactionalIdAuthorizationFailed);

fn secured(configure: fn(&mut NodeConfig)) -> Fixture {
    let mut broker = Fixture::in_memory(|config| {
        config.enable_authorizer(ADMIN);
        configure(config);
    });
    broker.login(ADMIN).create_topic("t", 1);
    broker
}

#[test]
fn no_acl_grants_a_backup() {
    use crate::protocol::backup::{API_KEY, Request, Response, Step};
    use fencepost_cluster::Wire;

    let mut broker = Fixture::new(|config| config.enable_authorizer(ADMIN));
    broker.grant([
        permit(ALICE, All, Cluster, "kafka-cluster"),
        permit(ALICE, All, Topic, "*"),
    ]);
    for request in [
        Request::Locate,
        Request::Begin(true),
        Request::Release,
        Request::Complete(1, 1),
        Request::Transfer(Step::Read),
    ] {
        for principal in [ALICE, ADMIN] {
            let frame = [&API_KEY.to_be_bytes()[..], &[0; 8], &request.encode()].concat();
            let response = broker.login(principal).exchange(frame.into()).unwrap();
            let response = Response::decode(response.slice(4..)).unwrap();
            assert_eq!(
                matches!(response, Response::Failed(_)),
                principal == ALICE,
                "{request:?}: {response:?}"
            );
        }
    }
}

#[test]
fn cve_2018_17196_a_transactional_batch_needs_its_transactional_id() {
    // Without verification, only authorization stands between the batch and the log.
    let mut broker = secured(|config| config.partition.verification = false);
    broker.grant([
        permit(ALICE, Write, Topic, "t"),
        permit(ALICE, Write, ResourceType::TransactionalId, "own"),
    ]);
    let [plain, transactional] =
        [batch("1"), transactional(7, 0)].map(|batch| batch.write().unwrap().bytes().clone());
    let request = |id: Option<&str>, entries: &[&[u8]]| {
        let topics = entries
            .iter()
            .flat_map(|entry| produce_bytes("t", 0, entry.to_vec().into()).topic_data);
        message!(ProduceRequest {
            acks: -1,
            transactional_id: id.map(name),
            topic_data: topics.collect()
        })
    };
    let before = broker.login(ALICE).node.state.store.position();
    for id in [None, Some("other")] {
        for entries in [[&plain[..], &transactional], [&transactional, &plain]] {
            let errors = broker.call(9, &request(id, &entries)).errors();
            assert_eq!(errors, [TransactionalIdAuthorizationFailed; 2]);
        }
        let concatenated = [&plain[..], &transactional].concat();
        broker.expect(9, &request(id, &[&concatenated]), Some(InvalidRecord));
    }
    assert_eq!(broker.node.state.store.position(), before);
    broker.succeed(9, &request(Some("own"), &[&transactional]));
}

#[test]
fn cve_2018_1288_a_replica_fetch_needs_cluster_action() {
    let mut broker = secured(|_| {});
    broker.grant([
        permit(ALICE, Read, Topic, "t"),
        permit(BOB, ClusterAction, Cluster, "kafka-cluster"),
    ]);
    let by_name = |replica: i32| fetch("t", 0..1, 0).with_replica_id(replica.into());
    let mut by_id = fetch("", 0..1, 0);
    by_id.replica_state.replica_id = 2.into();
    by_id.topics[0].topic_id = broker.call(12, &metadata("t")).topics[0].topic_id;
    for (version, request) in [(12, by_name(2)), (15, by_id)] {
        broker.login(ALICE).expect(version, &request, TOPIC_DENIED);
        broker.login(BOB).succeed(version, &request);
    }
    broker.expect(12, &by_name(-2), TOPIC_DENIED);
}

#[test]
fn cve_2024_27309_deleting_one_acl_keeps_the_others_of_its_resource() {
    let mut broker = secured(|_| {});
    let deny = |principal| {
        permit(principal, Read, Topic, "t").with_permission_type(Permission::Deny as i8)
    };
    broker.grant([permit("User:*", Read, Topic, "t"), deny(ALICE), deny(BOB)]);
    broker.revoke(ALICE, "t");
    assert!(broker.may_read(ALICE) && !broker.may_read(BOB));
}

#[test]
fn kafka_14435_any_acl_on_a_resource_ends_allow_everyone() {
    let mut broker = secured(NodeConfig::allow_everyone_without_acl);
    broker.grant([permit(BOB, Describe, Topic, "t")]);
    assert!(!broker.may_read(ALICE));
    broker.revoke(BOB, "t");
    assert!(broker.may_read(ALICE));
}

#[test]
fn kafka_18813_consumer_groups_reveal_no_unauthorized_topic() {
    let mut broker = secured(|_| {});
    broker.create_topic("top-secret", 1);
    broker.grant([
        permit("User:*", All, Group, "g"),
        permit(ALICE, Describe, Topic, "t"),
    ]);
    let join =
        |member| join_consumer("g", member, "").with_subscribed_topic_names(Some(Vec::new()));
    broker.login(ALICE);
    broker.expect(1, &join_consumer("g", "a", "top-secret"), TOPIC_DENIED);
    let joined = broker.call(1, &join("a").with_subscribed_topic_regex(Some(name("t.*"))));
    assert_eq!(joined.assignment.unwrap().topic_partitions.len(), 1);
    broker.login(BOB);
    broker.expect(1, &describe_consumer("g"), TOPIC_DENIED);

    // The regex follows its subscriber's ACLs, whichever member sends a heartbeat.
    let targets = |broker: &mut Fixture| {
        [ADMIN, BOB].map(|other| {
            broker.login(other).succeed(1, &join("b"));
            let group = &broker.login(ADMIN).call(1, &describe_consumer("g")).groups[0];
            group.members[0].target_assignment.topic_partitions.len()
        })
    };
    assert_eq!(targets(&mut broker), [1, 1]);
    broker.grant([permit(ALICE, Describe, Topic, "top-secret")]);
    assert_eq!(targets(&mut broker), [2, 2]);
    broker.revoke(ALICE, "t");
    assert_eq!(targets(&mut broker), [1, 1]);
}

#[test]
fn redpanda_5370_and_14969_coordinator_requests_are_authorized() {
    let mut broker = secured(|_| {});
    let producer = broker.init_producer("p");
    let find = |kind| {
        message!(FindCoordinatorRequest {
            key_type: kind,
            key: name("p")
        })
    };
    broker.succeed(3, &add_offsets("p", producer, "g"));
    broker.login(ALICE);
    broker.expect(3, &find(0), Some(GroupAuthorizationFailed));
    broker.expect(3, &find(1), TRANSACTION_DENIED);
    broker.expect(4, &init_producer("p"), TRANSACTION_DENIED);
    broker.expect(3, &add_offsets("p", producer, "g"), TRANSACTION_DENIED);
    broker.expect(3, &abort("p", producer), TRANSACTION_DENIED);
    // The transaction is neither fenced nor aborted.
    let commit = abort("p", producer).with_committed(true);
    broker.login(ADMIN).succeed(3, &commit);
}

#[test]
fn a_fetch_session_carries_no_permission() {
    let mut broker = secured(|_| {});
    broker.grant([permit(ALICE, Read, Topic, "t")]);
    let full = fetch("t", 0..1, 0).with_session_epoch(0);
    let id = broker.login(ALICE).call(12, &full).session_id;
    let next = |epoch| incremental_fetch(id, epoch);
    broker.login(BOB).expect(12, &next(1), TOPIC_DENIED);
    broker.login(ALICE).succeed(12, &next(2));
    broker.revoke(ALICE, "t");
    broker.login(ALICE).expect(12, &next(3), TOPIC_DENIED);
}

#[test]
fn an_unauthorized_batch_is_not_opened_and_the_latest_acls_decide() {
    let mut broker = secured(|_| {});
    let checks = broker.node.checks();
    let mut alice = Session::anonymous();
    Arc::make_mut(&mut alice).principal = ALICE.to_owned();
    for is_allowed_at_first in [false, true] {
        let request = frame(9, &produce_value("t", 0, "1"));
        let queued = checks.check(Unchecked::read_in(request, &alice).unwrap(), BEGIN);
        let is_opened = queued.writes.as_ref().unwrap().records[0].is_some();
        assert_eq!(is_opened, is_allowed_at_first);
        match is_allowed_at_first {
            true => broker.revoke(ALICE, "t"),
            false => broker.grant([permit(ALICE, Write, Topic, "t")]),
        }
        let connection = broker.submit(queued);
        let response = broker.receive::<ProduceRequest>(9, connection).unwrap();
        assert_eq!(
            first_error(&response),
            TOPIC_DENIED.filter(|_| is_allowed_at_first)
        );
    }
}

#[test]
fn denials_are_counted_but_filtered_listings_are_not() {
    let mut broker = secured(|_| {});
    assert_eq!(broker.login(ALICE).call(12, &all_metadata()).topics, []);
    let metrics = Metrics::new(None);
    for count in 1..=2 {
        assert!(!broker.may_read(ALICE));
        let measured = Measured::of(broker.node.state());
        assert_eq!(measured.denials, [(ApiKey::Fetch as i16, count)].into());
        let text = metrics.text(&measured, 0).unwrap();
        let line = format!("fencepost_authorization_denials_total{{request=\"Fetch\"}} {count}\n");
        assert!(text.contains(&line), "{text}");
    }
}
