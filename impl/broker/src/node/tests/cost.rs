//! No request of any API takes the node down, by its size or by its values. `tests/largest_requests` limits its memory and CPU time.

use bytes::Bytes;
use fencepost_storage::{Config, Random, SimDisk};
use itertools::Itertools;
use kafka_protocol::messages::{ApiKey, FindCoordinatorRequest, MetadataRequest};

use super::generate::Template;
use super::known::{self, KNOWN, commit};
use super::secured::{ALICE, BOB, allow, secured, session};
use super::support::{CLOCK, NOW, frame, in_memory, open};
use crate::metrics::error_codes;
use crate::node::{ConnectionId, Event, Node, Reply, Request};
use crate::protocol::apis::{APIS, Api, QUORUM_APIS};
use crate::protocol::limits::{MAX_ELEMENTS, MAX_STRING_BYTES};
use crate::security::authorization::acl::Operation::{Alter, Describe};
use crate::security::authorization::acl::ResourceType;
use crate::security::authorization::table::permissions;
use crate::security::session::ANONYMOUS;

/// Serves a request on a new connection. `Ok(None)` if it has no response yet, and the logged reason if the connection is closed.
fn serve(node: &mut Node, request: impl Into<Request>) -> Result<Option<Bytes>, String> {
    let connection = ConnectionId(node.state.pending.token());
    let request = request.into();
    let mut outgoing = node.step(
        Event::Request {
            connection,
            request,
        },
        CLOCK,
    );
    for job in node.take_jobs() {
        outgoing.extend(node.step(Event::Done(job.run()), CLOCK));
    }
    let result = match outgoing
        .into_iter()
        .find(|it| it.connection == connection)
        .map(|it| it.reply)
    {
        Some(Reply::Frame(frame)) => Ok(Some(frame)),
        Some(Reply::Close) => Err(node
            .state
            .connections
            .close_reason(connection)
            .unwrap()
            .to_string()),
        Some(Reply::Nothing) | None => Ok(None),
    };
    node.step(Event::Closed { connection }, CLOCK);
    result
}

fn populate(mut node: Node, partitions: i32) -> Node {
    known::populate(partitions, |key, version, frame| {
        let response = serve(&mut node, frame).unwrap().unwrap();
        error_codes(key, version, &response)
    });
    node
}

/// Every request is authorized, and allowed.
fn fixture(partitions: i32) -> Node {
    let mut config = secured();
    config.allow_everyone_without_acl();
    config.coordinator.offsets_partitions = 1;
    config.coordinator.transaction_log_partitions = 1;
    config.group.initial_rebalance_delay_ms = 0;
    populate(in_memory(config), partitions)
}

fn assert_serving(node: &mut Node) {
    assert!(matches!(
        serve(node, frame(9, &MetadataRequest::default())),
        Ok(Some(_))
    ));
}

#[test]
fn describing_the_quorum_does_not_allow_changing_it() {
    let mut node = in_memory(secured());
    node.grant(
        [(ALICE, Describe), (BOB, Alter)]
            .map(|(it, operation)| allow(it, operation, ResourceType::Cluster, "kafka-cluster")),
    );
    node.state.config.join_empty_cluster();
    let describe = Api::find(ApiKey::DescribeQuorum as i16, 0);
    for api in QUORUM_APIS.iter().chain(describe) {
        let denied = [ALICE, BOB].map(|principal| {
            let before = node.state.config.denials.counts();
            for template in (0..200).map(|seed| Template::new(api, seed)) {
                let _ = serve(
                    &mut node,
                    Request::new(template.frame(2).0, session(principal)),
                );
            }
            node.state.config.denials.counts() != before
        });
        assert_eq!(
            denied,
            [api.key != ApiKey::DescribeQuorum, false],
            "{:?}",
            api.key
        );
    }
}

/// New APIs are covered without being named here.
#[test]
fn a_principal_without_acls_can_change_nothing() {
    let mut config = secured();
    config.authorizer.super_users.insert(ANONYMOUS.to_owned());
    let mut node = populate(in_memory(config), 4);
    node.state.config.join_empty_cluster();
    let before = node.state.store.position();
    for api in APIS.iter().chain(QUORUM_APIS) {
        let denials = node.state.config.denials.counts();
        for template in (0..200).map(|seed| Template::new(api, seed)) {
            let _ = serve(&mut node, Request::new(template.frame(2).0, session(ALICE)));
            assert_eq!(node.state.store.position(), before, "{template}");
            assert!(node.take_commands().is_empty(), "{template}");
        }
        let never_denies = permissions(api.key).is_empty()
            || matches!(api.key, ApiKey::ListGroups | ApiKey::ListTransactions);
        assert_eq!(
            node.state.config.denials.counts() == denials,
            never_denies,
            "{:?}",
            api.key
        );
    }
}

#[test]
fn a_request_past_a_limit_closes_only_its_connection() {
    let find = |keys: Vec<String>| {
        FindCoordinatorRequest::default()
            .with_coordinator_keys(keys.into_iter().map_into().collect())
    };
    let tagged = find(Vec::new())
        .with_unknown_tagged_fields((0..10_001).map(|tag| (tag, Bytes::new())).collect());
    let mut node = fixture(1);
    for (request, reason) in [
        (
            frame(4, &find(vec![String::new(); MAX_ELEMENTS + 1])),
            "250000 array elements",
        ),
        (
            frame(4, &find(vec!["x".repeat(MAX_STRING_BYTES + 1)])),
            "32767 bytes in a string",
        ),
        (frame(4, &tagged), "10000 tagged fields"),
        (
            commit(&"g".repeat(MAX_STRING_BYTES), 2000),
            "bytes of names",
        ),
        (
            Template::new(Api::find(11, 0).unwrap(), 0).frame(101).0,
            "100 top-level entries",
        ),
        (
            Bytes::from_static(b"\0\x1a\0\x63\0\0\0\0\0\0\0"),
            "unsupported API or version",
        ),
    ] {
        let logged = serve(&mut node, request).unwrap_err();
        assert!(logged.contains(reason), "{logged}");
        assert_serving(&mut node);
    }
}

#[test]
fn a_response_past_the_limit_closes_only_its_connection() {
    let mut node = fixture(1);
    // Each coordinator in the response repeats the host.
    node.state.config.advertised.0 = "h".repeat(30_000);
    let keys = (0..9000).map(|it| it.to_string().into()).collect();
    let request = FindCoordinatorRequest::default().with_coordinator_keys(keys);
    let logged = serve(&mut node, frame(4, &request)).map(drop).unwrap_err();
    assert!(
        logged.contains("268435456 bytes in its response"),
        "{logged}"
    );
    assert_serving(&mut node);
}

#[test]
fn partitions_are_limited_in_total() {
    let mut node = fixture(6);
    node.state.config.max_partitions = 10;
    let mut admin = node.topic_admin();
    let rejected = admin.create("more", 5, Config::new()).unwrap_err();
    assert!(rejected.message.contains("max.partitions"), "{rejected:?}");
    assert!(admin.grow(KNOWN, 11, None, false).is_err());
    admin.grow(KNOWN, 10, None, false).unwrap();
    admin.delete(KNOWN).unwrap();
    admin.create("more", 10, Config::new()).unwrap();
}

#[test]
fn the_node_restarts_after_requests_with_boundary_values() {
    for seed in 0..50 {
        let (disk, mut random) = (SimDisk::new(seed), Random::new(seed));
        let (node, mut writer, mut background) = open(&disk);
        let mut node = populate(node, 4);
        node.state.config.max_partitions = 100;
        for _ in 0..1500 {
            let template = Template::new(
                &APIS[random.below(APIS.len() as u64) as usize],
                random.number(),
            );
            let closed = serve(&mut node, template.frame(random.below(4) as usize).0)
                .err()
                .unwrap_or_default();
            assert!(
                !closed.contains("cannot be encoded"),
                "{template}: {closed}"
            );
        }
        writer.write(&[node.take_group().unwrap()]).unwrap();
        if seed % 2 == 0 {
            background.checkpoint(NOW).unwrap();
        }
        drop((node, writer, background));
        let (mut node, ..) = open(&disk);
        assert_eq!(node.take_problems(), [""; 0], "seed {seed}");
        assert_serving(&mut node);
    }
}
