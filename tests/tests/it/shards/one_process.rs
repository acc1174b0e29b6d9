//! Clients, frameworks and the conformance suite on `serve --shards 2`.

use std::collections::BTreeSet;
use std::fs;

use fencepost_conformance::suite::wire::{ClientConfig, Connection, CoordinatorKey, Endpoint};
use fencepost_tests::clients::{CLIENTS, Row, STEPS, markdown, unexpected};
use fencepost_tests::cluster::TIMEOUT;
use fencepost_tests::cpu;
use fencepost_tests::crashes::Load;
use fencepost_tests::port::free_addresses;
use fencepost_tests::program::program;
use fencepost_tests::serve::Serve;
use fencepost_tests::setup::{java, skip};
use tempfile::{NamedTempFile, TempDir};

use crate::applications::brokers::Brokers;
use crate::applications::harness::Input;
use crate::applications::survives_kills;
use crate::cluster::clients::{SETTINGS, assert_conforms};
use crate::cluster::security::{
    PASSWORD, allow_bob, client_settings, properties, set_bobs_password, store,
};
use crate::cluster::support::SLOW_ELECTIONS;
use crate::txn::fixture::Fixture;

/// Topics, groups, the cluster and transactional IDs.
const ALL_RESOURCES: [(i8, &str); 4] = [(2, "*"), (3, "*"), (4, "kafka-cluster"), (5, "*")];

fn serve(settings: &[&str]) -> Serve {
    let mut arguments = vec!["--shards", "2", "--orders"];
    arguments.extend(settings.iter().flat_map(|it| ["--set", it]));
    Serve::start_at(
        program(),
        &arguments,
        TempDir::new().unwrap(),
        free_addresses(2),
    )
    .unwrap()
}

fn endpoint(process: &Serve, user: &str) -> Endpoint {
    let config = ClientConfig::parse(properties(user).as_bytes()).unwrap();
    Endpoint::new("127.0.0.1", process.address().port(), &config)
}

/// SASL_SSL with the user `bob`, who is no super user: shard 1 serves him only with the credentials and ACLs that it has copied.
fn serve_secured(settings: &[&str]) -> Serve {
    let security = client_settings();
    let security: Vec<_> = security.iter().map(String::as_str).collect();
    let process = serve(&[&security, settings].concat());
    let mut admin = Connection::connect(&endpoint(&process, "admin"), TIMEOUT).unwrap();
    set_bobs_password(&mut admin, PASSWORD).unwrap();
    for (kind, name) in ALL_RESOURCES {
        allow_bob(&mut admin, kind, name).unwrap();
    }
    process
}

fn secured_brokers() -> Brokers {
    let process = serve_secured(&SETTINGS);
    Brokers::Secured {
        endpoint: endpoint(&process, "bob"),
        environment: vec![
            ("TEST_SASL_MECHANISM", "SCRAM-SHA-256".to_owned()),
            ("TEST_SASL_USERNAME", "bob".to_owned()),
            ("TEST_SASL_PASSWORD", PASSWORD.to_owned()),
            ("TEST_SSL_CA", store("ca.pem")),
        ],
        process,
    }
}

#[test]
fn java_producers_commit_across_shards_with_coordinators_on_both() {
    let _cores = cpu::reserve(1);
    let process = serve(&[SLOW_ELECTIONS]);
    let load = match Load::start(&process.address().to_string()) {
        Ok(load) => load,
        Err(missing) => return skip("Java producers on shards", &missing.0),
    };
    load.await_transactions(20);
    assert_eq!(load.failures(), 0);
    let report = load.finish(|| process.address()).unwrap();
    assert!(report.violations.is_empty(), "{:#?}", report.violations);
    assert!(report.unmarked.is_empty() && report.committed() >= 30);

    let client = Fixture(process.address());
    let mut connection = client.connect();
    let topic = connection.list_topics().unwrap().pop().unwrap();
    let leaders = connection.leaders(&topic).unwrap().1;
    assert_eq!(
        BTreeSet::from_iter(leaders.iter().map(|it| it.leader)),
        [1, 2].into()
    );
    for (node, id) in [(1, "b"), (2, "a")] {
        let (_, listed) = client
            .broker(node)
            .unwrap()
            .list_transactions(&[], &[], -1)
            .unwrap();
        assert_eq!(
            Vec::from_iter(listed.iter().map(|it| &it.transactional_id)),
            [id]
        );
        let group = connection.find_coordinator(CoordinatorKey::Group(id));
        assert_eq!(group.unwrap().node_id, node);
    }
}

#[test]
#[ignore = "nightly"]
fn the_conformance_suite_passes() {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, properties("bob")).unwrap();
    let config = format!("--command-config={}", file.path().display());
    for version in ["2", "1"] {
        let process = serve_secured(&[SETTINGS[0], &format!("transaction.version={version}")]);
        for cases in ["--level=full", "--level=admin", "--walk=20000"] {
            assert_conforms(
                process.address(),
                &[cases, "--transaction-version", version, &config],
            );
        }
    }
}

#[test]
#[ignore = "nightly"]
fn every_client_passes_every_step() {
    let brokers = secured_brokers();
    let environment = brokers.environment();
    let environment: Vec<_> = environment
        .iter()
        .map(|(name, it)| (*name, it.as_str()))
        .collect();
    let rows = CLIENTS.each_ref().map(|client| Row {
        client: client.name,
        outcomes: client
            .run_with(&brokers.bootstrap(), &environment, &STEPS)
            .unwrap(),
    });
    println!("{}", markdown(&rows));
    assert_eq!(unexpected(&rows, &[]), [""; 0]);
}

#[test]
#[ignore = "nightly"]
fn streams_counts_exactly_once() {
    let command = java("streams", "StreamsCount");
    survives_kills(
        secured_brokers(),
        "streams",
        command,
        &["zstd"],
        Input::Topic,
    );
}

#[test]
#[ignore = "nightly"]
fn connect_copies_a_file_exactly_once() {
    let command = java("connect", "ConnectFile");
    survives_kills(secured_brokers(), "connect", command, &["1"], Input::File);
}

#[test]
#[ignore = "nightly"]
fn flink_counts_exactly_once() {
    for naming in ["INCREMENTING", "POOLING"] {
        let command = java("flink", "FlinkCount");
        survives_kills(secured_brokers(), "flink", command, &[naming], Input::Topic);
    }
}
