//! No request of any API takes the node down, by its size or by its values. `tests/largest_requests` limits its memory and CPU time.

use bytes::Bytes;
use fencepost_storage::Random;

use super::generate::Template;
use super::known::{KNOWN, commit, populate};
use super::*;
use crate::protocol::apis::{APIS, Api, QUORUM_APIS};
use crate::security::authorization::acl::Operation::{Alter, Describe};
use crate::security::authorization::table::permissions;
use fencepost_codec::limits::{MAX_ELEMENTS, MAX_STRING_BYTES};

/// Serves a request, and returns the logged reason if that closes its connection.
fn close_reason(broker: &mut Fixture, frame: Bytes) -> Option<String> {
    let connection = broker.send_frame(frame);
    let reason = broker.node.state.connections.close_reason(connection);
    let reason = reason.map(ToString::to_string);
    let reply = broker.close(connection).map(|response| response.reply);
    assert_eq!(reply == Some(crate::node::Reply::Close), reason.is_some());
    reason
}

fn populated(partitions: i32) -> Fixture {
    let mut broker = Fixture::in_memory(|config| config.enable_authorizer(ADMIN));
    populate(broker.login(ADMIN), partitions);
    broker
}

fn assert_serving(broker: &mut Fixture) {
    broker.succeed(9, &MetadataRequest::default());
}

/// Sends generated requests of an API, calls `check` after each, and returns whether any was denied.
fn is_denied(
    broker: &mut Fixture,
    api: &'static Api,
    check: impl Fn(&mut Fixture, Template),
) -> bool {
    let before = broker.node.state.config.denials.counts();
    for template in (0..200).map(|seed| Template::new(api, seed)) {
        broker.serve(template.frame(2).0);
        check(broker, template);
    }
    broker.node.state.config.denials.counts() != before
}

#[test]
fn describing_the_quorum_does_not_allow_changing_it() {
    let mut broker = populated(1);
    for (user, operation) in [(ALICE, Describe), (BOB, Alter)] {
        broker.grant([permit(
            user,
            operation,
            ResourceType::Cluster,
            "kafka-cluster",
        )]);
    }
    broker.node.state.config.join_empty_cluster();
    let describe = Api::find(ApiKey::DescribeQuorum as i16, 0);
    for api in QUORUM_APIS.iter().chain(describe) {
        let denied = [ALICE, BOB].map(|user| is_denied(broker.login(user), api, |_, _| {}));
        let changes = api.key != ApiKey::DescribeQuorum;
        assert_eq!(denied, [changes, false], "{:?}", api.key);
    }
}

/// New APIs are covered without being named here.
#[test]
fn a_principal_without_acls_can_change_nothing() {
    let mut broker = populated(4);
    broker.node.state.config.join_empty_cluster();
    let before = broker.node.state.store.position();
    for api in APIS.iter().chain(QUORUM_APIS) {
        let is_denied = is_denied(broker.login(ALICE), api, |broker, template| {
            assert_eq!(broker.node.state.store.position(), before, "{template}");
            assert!(broker.node.take_commands().is_empty(), "{template}");
        });
        let never_denies = permissions(api.key).is_empty()
            || matches!(api.key, ApiKey::ListGroups | ApiKey::ListTransactions);
        assert_eq!(is_denied, !never_denies, "{:?}", api.key);
    }
}

fn find(keys: impl Iterator<Item = String>) -> FindCoordinatorRequest {
    FindCoordinatorRequest::default().with_coordinator_keys(keys.map(Into::into).collect())
}

#[test]
fn a_request_or_response_past_a_limit_closes_only_its_connection() {
    let repeated = |bytes, count| frame(4, &find(std::iter::repeat_n("x".repeat(bytes), count)));
    let tags = (0..10_001).map(|tag| (tag, Bytes::new()));
    let tagged = FindCoordinatorRequest::default().with_unknown_tagged_fields(tags.collect());
    let commit = commit(&"g".repeat(MAX_STRING_BYTES), 2000);
    let join = Template::new(Api::find(11, 0).unwrap(), 0);
    let unsupported = Bytes::from_static(b"\0\x1a\0\x63\0\0\0\0\0\0\0");
    let many = find((0..9000).map(|key| key.to_string()));
    let mut broker = populated(1);
    // Each coordinator in a response repeats the host.
    broker.node.state.config.advertised.0 = "h".repeat(30_000);
    for (request, reason) in [
        (repeated(0, MAX_ELEMENTS + 1), "250000 array elements"),
        (repeated(MAX_STRING_BYTES + 1, 1), "32767 bytes in a string"),
        (frame(4, &tagged), "10000 tagged fields"),
        (frame(8, &commit), "bytes of names"),
        (join.frame(101).0, "100 top-level entries"),
        (unsupported, "unsupported API or version"),
        (frame(4, &many), "268435456 bytes in its response"),
    ] {
        let logged = close_reason(&mut broker, request).unwrap();
        assert!(logged.contains(reason), "{logged}");
        assert_serving(&mut broker);
    }
}

#[test]
fn the_partition_limit_names_its_setting() {
    let mut broker = populated(6);
    broker.node.state.config.max_partitions = 10;
    let rejected = &broker.call(7, &create_topic("more", 5)).topics[0];
    assert!(
        rejected
            .error_message
            .as_ref()
            .unwrap()
            .contains("max.partitions")
    );
    broker.succeed(3, &create_partitions(KNOWN, 10));
}

#[test]
fn the_node_restarts_after_requests_with_boundary_values() {
    for seed in 0..50 {
        let mut random = Random::new(seed);
        let mut broker = Fixture::on(SimDisk::new(seed), Options::default(), |_| {});
        populate(&mut broker, 4);
        broker.node.state.config.max_partitions = 100;
        for _ in 0..1500 {
            let api = &APIS[random.below(APIS.len() as u64) as usize];
            let template = Template::new(api, random.number());
            let request = template.frame(random.below(4) as usize).0;
            let closed = close_reason(&mut broker, request).unwrap_or_default();
            assert!(
                !closed.contains("cannot be encoded"),
                "{template}: {closed}"
            );
        }
        if seed % 2 == 0 {
            broker.checkpoint();
        }
        broker.restart();
        assert_eq!(broker.node.take_problems(), [""; 0], "seed {seed}");
        assert_serving(&mut broker);
    }
}
