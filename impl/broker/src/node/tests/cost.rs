//! No request of any API takes the node down, by its size or by its values.
//!
//! `FENCEPOST_COST_CASES` sets the number of large requests for each API, and `FENCEPOST_COST_API` selects one API.

use std::collections::BTreeMap;
use std::env;
use std::process::Command;
use std::thread;
use std::time::Instant;

use bytes::Bytes;
use fencepost_storage::{Config, Random, SimDisk};
use itertools::Itertools;
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, AlterConfigsRequest, AlterUserScramCredentialsRequest, ApiKey,
    DeleteAclsRequest, FindCoordinatorRequest, GroupId, MetadataRequest, OffsetCommitRequest,
};

use super::generate::{KNOWN, Template};
use super::secured::{ADMIN, ALICE, BOB, allow, configs, credential, filter, secured, session};
use super::support::{CLOCK, NOW, frame, in_memory, open};
use crate::metrics::error_codes;
use crate::node::{ConnectionId, Event, Node, Reply, Request};
use crate::protocol::apis::{APIS, Api, QUORUM_APIS};
use crate::protocol::limits::{MAX_ELEMENTS, MAX_STRING_BYTES, max_resources};
use crate::protocol::producer::{init_producer_id, topic_name, transactional_id};
use crate::security::authorization::acl::Operation::{Alter, Describe, Read};
use crate::security::authorization::acl::ResourceType::{self, Topic};
use crate::security::authorization::table::permissions;
use crate::security::session::ANONYMOUS;
use crate::state::topology::Cluster;

/// The data segment limit of each of the two processes that serve the largest requests.
const MEMORY_KIB: usize = 768 << 10;
/// Its CPU time limit for each case per API. Linear handlers need a small fraction of it, and a quadratic one exceeds it.
const CPU_SECONDS: usize = if cfg!(debug_assertions) { 400 } else { 40 };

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

fn commit(group: &str, partitions: i32) -> Bytes {
    let partitions = (0..partitions).map(|it| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(it)
            .with_committed_metadata(Some("m".repeat(200).into()))
    });
    let topic = OffsetCommitRequestTopic::default()
        .with_name(topic_name(KNOWN))
        .with_partitions(partitions.collect());
    frame(
        8,
        &OffsetCommitRequest::default()
            .with_group_id(GroupId(group.to_owned().into()))
            .with_topics(vec![topic]),
    )
}

/// Adds a topic, a group with an offset for each of its partitions, and a transaction that includes them all.
fn populate(mut node: Node, partitions: i32) -> Node {
    node.topic_admin()
        .create(KNOWN, partitions, Config::new())
        .unwrap();
    node.router().run();
    let mut succeeds = |key, version, frame| {
        let response = serve(&mut node, frame).unwrap().unwrap();
        error_codes(key, version, &response)
            .iter()
            .all(|it| *it == 0)
    };
    assert!(succeeds(8, 8, commit(KNOWN, partitions)));
    // The first attempt may only fetch a block of producer IDs.
    assert!((0..2).any(|_| succeeds(22, 4, frame(4, &init_producer_id(KNOWN, None, 60_000)))));
    let topic = AddPartitionsToTxnTopic::default()
        .with_name(topic_name(KNOWN))
        .with_partitions((0..partitions).collect());
    let add = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(transactional_id(KNOWN))
        .with_v3_and_below_topics(vec![topic]);
    assert!(succeeds(24, 3, frame(3, &add)));
    node
}

/// Only the member of a cluster serves the quorum APIs.
fn make_member(node: &mut Node) {
    node.state.config.topology.cluster = Some(Cluster {
        status_time: fencepost::types::Timestamp::from_millis(0),
        name: String::new(),
        status: Default::default(),
        brokers: Default::default(),
    });
}

fn fixture_for(api: &Api, partitions: i32) -> Node {
    let mut node = fixture(partitions);
    if api.needs_cluster() {
        make_member(&mut node);
    }
    node
}

/// Every request is authorized, and allowed.
fn fixture(partitions: i32) -> Node {
    let mut config = secured();
    config.authorizer.allows_without_acl = true;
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

/// Templates whose small requests behave differently, those that append or amplify the most first.
fn distinct_templates(api: &'static Api) -> impl Iterator<Item = Template> {
    let mut found = BTreeMap::new();
    let mut node = fixture_for(api, 16);
    for template in (0..5000).map(|seed| Template::new(api, seed)) {
        let request = template.frame(3).0;
        if request == template.frame(2).0 {
            continue;
        }
        let before = node.state.store.position();
        let request_bytes = request.len();
        let Ok(response) = serve(&mut node, request) else {
            continue;
        };
        let response = response.unwrap_or_default();
        let appends = node.state.store.position().0 - before.0;
        if appends > 0 {
            node = fixture_for(api, 16);
        }
        let amplification = (response.len() / request_bytes).checked_ilog2();
        let codes = error_codes(api.key as i16, template.version, &response)
            .into_iter()
            .unique()
            .collect_vec();
        found
            .entry((
                appends,
                amplification,
                codes == [0],
                template.array,
                codes,
                request_bytes > 1000,
            ))
            .or_insert(template);
    }
    found.into_values().rev()
}

/// Generated requests are hardly ever valid for these APIs.
fn serve_the_largest_metadata_changes() {
    let mut node = fixture(1);
    let names = (0..max_resources(ApiKey::CreateAcls))
        .map(|it| format!("{it:x>500}"))
        .collect_vec();
    node.grant(names.iter().map(|it| allow(ALICE, Read, Topic, it)));
    let exact = names[..10_000]
        .iter()
        .map(|it| filter(Some(ALICE), Some(it)))
        .collect();
    for (filters, code) in [
        (vec![filter(None, None); names.len()], 42),
        (vec![filter(None, Some("absent")); names.len()], 42),
        (exact, 0),
    ] {
        let results = node
            .call(
                ADMIN,
                3,
                &DeleteAclsRequest::default().with_filters(filters),
            )
            .filter_results;
        assert!(results.iter().all(|it| it.error_code == code));
    }
    let users = names.iter().map(|it| credential(it)).collect();
    node.call(
        ADMIN,
        0,
        &AlterUserScramCredentialsRequest::default().with_upsertions(users),
    );
    let groups = names
        .iter()
        .map(|it| configs(32, it, &[("consumer.session.timeout.ms", "50000")]))
        .collect();
    node.call(
        ADMIN,
        2,
        &AlterConfigsRequest::default().with_resources(groups),
    );
    let image = &node.state.metadata;
    assert_eq!(
        [
            image.authorizer().acls().len() + 10_000,
            image.users().len(),
            image.configs().len()
        ],
        [names.len(); 3]
    );
}

/// So many that a cost per topic which grows with the number of topics exceeds the CPU limit.
fn create_topics_automatically() {
    const TOPICS: usize = 50_000;
    let mut node = fixture(1);
    for names in &(0..TOPICS).chunks(10_000) {
        let topics = names
            .map(|it| MetadataRequestTopic::default().with_name(Some(topic_name(&it.to_string()))));
        node.call(
            ADMIN,
            9,
            &MetadataRequest::default().with_topics(Some(topics.collect())),
        );
    }
    assert_eq!(node.state.replicas.topics.user_partitions(), TOPICS + 1);
}

#[test]
fn describing_the_quorum_does_not_allow_changing_it() {
    let mut node = in_memory(secured());
    node.grant(
        [(ALICE, Describe), (BOB, Alter)]
            .map(|(it, operation)| allow(it, operation, ResourceType::Cluster, "kafka-cluster")),
    );
    make_member(&mut node);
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
    make_member(&mut node);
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

/// Runs one half of the next test in a process with resource limits, and returns its log.
fn run_limited(half: usize, cases: usize) -> String {
    let limited = format!(
        "ulimit -d {MEMORY_KIB}; ulimit -t {}; exec \"$0\" \"$@\"",
        CPU_SECONDS * cases
    );
    let output = Command::new("sh")
        .args(["-c", &limited])
        .arg(env::current_exe().unwrap())
        .args(["the_largest_requests_fit_in_bounded_memory", "--nocapture"])
        .env("FENCEPOST_COST_HALF", half.to_string())
        .output()
        .unwrap();
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    println!("{log}");
    assert!(output.status.success(), "{}", output.status);
    log
}

#[test]
fn the_largest_requests_fit_in_bounded_memory() {
    let cases = env::var("FENCEPOST_COST_CASES").map_or(3, |it| it.parse().unwrap());
    let Ok(half) = env::var("FENCEPOST_COST_HALF").map(|it| it.parse().unwrap()) else {
        let halves = [0, 1].map(|half| thread::spawn(move || run_limited(half, cases)));
        let logs = halves.map(|it| it.join()).map(Result::unwrap);
        assert!(logs.concat().contains("bytes"));
        return;
    };
    match half {
        0 => serve_the_largest_metadata_changes(),
        _ => create_topics_automatically(),
    }
    let only = env::var("FENCEPOST_COST_API").ok();
    let apis = APIS.iter().chain(QUORUM_APIS).skip(half).step_by(2);
    for api in apis.filter(|it| {
        only.as_ref()
            .is_none_or(|name| *name == format!("{:?}", it.key))
    }) {
        for template in distinct_templates(api).take(cases) {
            let (mut node, request) = (fixture_for(api, 1000), template.largest());
            eprint!("{template}: {} bytes, ", request.len());
            node.grant((0..10_000).map(|it| {
                allow(ALICE, Read, Topic, &format!("name-{it}-"))
                    .with_resource_pattern_type(3 + (it % 2) as i8)
            }));
            let began = Instant::now();
            let response = serve(&mut node, request).map(|it| it.unwrap_or_default().len());
            eprintln!("{} ms, {response:?}", began.elapsed().as_millis());
            assert_serving(&mut node);
        }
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
