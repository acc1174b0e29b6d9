//! The client trial: real clients commit and abort through faults. `docs/reference/compatibility.md` describes it.

mod application;
mod coverage;
mod ledger;
mod monitor;
mod outcome;
mod recorder;
mod run;

use std::time::Duration;

use fencepost_tests::clients::{CLIENTS, Client, KAFKA_GO, Missing, PLATFORMATIC, SARAMA};
use fencepost_tests::cluster::Cluster;
use fencepost_tests::cpu;
use fencepost_tests::program::root;
use fencepost_tests::setup::skip;

use crate::cluster::support::SLOW_ELECTIONS;
use application::Lifetime;
pub(crate) use ledger::{PARTITIONS, read_committed};
use outcome::{Outcome, assert_safe, assert_unharmed, report, resumable, table};
use run::Fault::{self, Idle, Kill, RollingRestart, Transfer};
use run::Topology::{OneNode, ThreeNodes, TwoShards};
use run::{SHORT_IDLE_TIME, applications, drive, run};

const TV1: [&str; 1] = ["transaction.version=1"];

/// The installed clients whose names begin with one of these.
pub(crate) fn installed(names: &[&str]) -> Vec<&'static Client> {
    let mut clients = Vec::from_iter(CLIENTS.iter().chain([&SARAMA, &KAFKA_GO, &PLATFORMATIC]));
    clients.retain(|client| names.iter().any(|name| client.name.starts_with(name)));
    clients.retain(|client| {
        let result = client.install();
        result
            .map_err(|Missing(what)| skip(client.name, &what))
            .is_ok()
    });
    clients
}

/// `count` at full scale, which `FENCEPOST_SCALE` gives as a percentage.
fn scaled(count: usize) -> usize {
    let percent = std::env::var("FENCEPOST_SCALE").map_or(100, |it| it.parse().unwrap());
    (count * percent).div_ceil(100)
}

/// The clients whose names begin with an element of `TRIAL_CLIENTS`, or all.
fn selected() -> Vec<&'static Client> {
    let names = std::env::var("TRIAL_CLIENTS").unwrap_or_default();
    installed(&Vec::from_iter(names.split(',')))
}

#[test]
fn three_clients_lose_nothing_and_resume_while_a_leader_is_down() {
    let _cores = cpu::reserve(2);
    let clients = installed(&["confluent-kafka", "aiokafka", "franz-go"]);
    let outcomes = run(
        &clients,
        ThreeNodes,
        &TV1,
        &[Kill, Transfer, Transfer, Kill],
    );
    report("three nodes", &outcomes);
    assert_safe(&outcomes);
    for outcome in outcomes {
        // A client that waits for the dead leader to leave Metadata stalls for over a minute.
        let stall = outcome.longest_stall;
        assert!(stall < Duration::from_secs(50), "{}", outcome.client);
    }
}

/// The connection fence rejects many of its requests, because they alternate between connections.
#[test]
fn a_client_with_a_connection_pool_has_no_error_on_a_healthy_network() {
    let _cores = cpu::reserve(1);
    let outcomes = run(&installed(&["kafka-go"]), OneNode, &[], &[Fault::None; 15]);
    report("pool", &outcomes);
    assert_unharmed(&outcomes);
}

#[test]
#[ignore = "nightly"]
fn librdkafka_loses_nothing_in_200_leader_kills() {
    let _cores = cpu::reserve(2);
    let clients = installed(&["confluent-kafka"]).repeat(6);
    let outcomes = run(&clients, ThreeNodes, &[], &vec![Kill; scaled(200)]);
    report("leader kills", &outcomes);
    assert_safe(&outcomes);
}

/// Short-lived producers on three nodes with default settings, through this many leader changes. Every fifth is a `kill -9`.
fn run_short_lived(clients: &[&'static Client], leader_changes: usize) -> Vec<Outcome> {
    let mut applications = applications(clients);
    for application in &mut applications {
        application.lifetime = Lifetime::Short;
    }
    let faults = [Transfer, Transfer, Transfer, Transfer, Kill]
        .into_iter()
        .cycle();
    let faults = Vec::from_iter(faults.take(leader_changes));
    let partitions = format!("num.partitions={}", Lifetime::Short.partitions());
    let mut cluster = Cluster::start(3, &[&partitions]);
    let bootstrap = cluster.bootstrap();
    let outcomes = drive(&mut cluster, &bootstrap, &applications, &faults);
    report("short-lived producers", &outcomes);
    outcomes
}

#[test]
fn short_lived_producers_lose_nothing_while_the_leader_moves() {
    let _cores = cpu::reserve(2);
    assert_safe(&run_short_lived(
        &installed(&["confluent-kafka"]).repeat(2),
        4,
    ));
}

#[test]
#[ignore = "nightly"]
fn new_librdkafka_producers_lose_nothing_in_200_leader_changes() {
    let _cores = cpu::reserve(2);
    let clients = installed(&["confluent-kafka"]).repeat(4);
    assert_safe(&run_short_lived(&clients, scaled(200)));
}

#[test]
#[ignore = "nightly"]
fn short_lived_producers_of_every_client_lose_nothing() {
    let _cores = cpu::reserve(3);
    assert_safe(&run_short_lived(&selected(), scaled(20)));
}

/// A disconnect at an election can be fatal for both.
#[test]
#[ignore = "nightly"]
fn aiokafka_and_franz_go_survive_60_leadership_transfers() {
    let _cores = cpu::reserve(2);
    let clients = installed(&["aiokafka", "franz-go"]).repeat(3);
    let mut applications = applications(&clients);
    // franz-go refreshes its metadata at most every 5 s. A call can wait for two refreshes, which is the usual deadline.
    for application in &mut applications {
        application.call_deadline = Duration::from_secs(20);
    }
    let mut cluster = ThreeNodes.start(&[SLOW_ELECTIONS, "transaction.version=1"]);
    let bootstrap = cluster.bootstrap();
    let faults = vec![Transfer; scaled(60)];
    let outcomes = drive(&mut cluster, &bootstrap, &applications, &faults);
    report("transfers", &outcomes);
    assert_unharmed(&outcomes);
}

/// Prints a table of each client's results.
#[test]
#[ignore = "nightly"]
fn every_client_loses_nothing_through_faults() {
    let _cores = cpu::reserve(3);
    let clients = selected();
    let mut healthy = Vec::new();
    for topology in [ThreeNodes, TwoShards] {
        let faults = [Idle, Fault::None, Fault::None].repeat(scaled(10));
        healthy.extend(resumable(&format!("{topology:?}-healthy"), || {
            run(&clients, topology, &[SHORT_IDLE_TIME], &faults)
        }));
    }
    // Five faults, so that each kind alternates between two shards.
    let faults = [Transfer, Kill, Transfer, Transfer, RollingRestart].repeat(scaled(4));
    let [mut fenced, mut unfenced] = [Vec::new(), Vec::new()];
    for topology in [OneNode, ThreeNodes, TwoShards] {
        for (protocol, settings) in [("default", &[][..]), ("tv1", &TV1)] {
            for (fence, all) in [(true, &mut fenced), (false, &mut unfenced)] {
                let name = format!("{topology:?}-{protocol}-fence-{fence}");
                let fence = format!("transaction.connection.fence.enable={fence}");
                let settings = [settings, &[&fence]].concat();
                all.extend(resumable(&name, || {
                    run(&clients, topology, &settings, &faults)
                }));
            }
        }
    }
    println!("{}", table(&clients, [&healthy, &fenced, &unfenced]));
    assert_unharmed(&healthy);
    assert_safe(&fenced);
}

/// Prints the first three columns of the manual's table of clients. A run may miss a violation that the manual lists.
#[test]
#[ignore = "nightly"]
fn the_manual_lists_each_assumption_that_a_client_violates() {
    let _cores = cpu::reserve(3);
    let mut clients = selected();
    // The test program is its producer.
    clients.retain(|it| it.name != KAFKA_GO.name);
    let mut applications = applications(&clients);
    for application in &mut applications {
        // Behind the proxy, a batch takes longer to be sent and retried.
        application.max_pause_ms = 300;
    }
    let faults = [[Fault::None; 25].as_slice(), &[Kill]]
        .concat()
        .repeat(scaled(4));
    let mut cluster = OneNode.start(&[]);
    let (outcomes, events) = recorder::record(cluster.leader_address(), |proxy| {
        drive(&mut cluster, proxy, &applications, &faults)
    });
    report("lost responses", &outcomes);

    let page = std::fs::read_to_string(root().join("docs/reference/compatibility.md")).unwrap();
    let mut outdated = Vec::new();
    for application in &applications {
        let findings = monitor::check(&events, &application.name);
        let [version, theorems] = findings.cells();
        let start = format!("| {} | {version} |", application.client.name);
        println!("{start} {theorems} | {findings:?}");
        let row = page.lines().find(|line| line.starts_with(&start));
        if !row.is_some_and(|row| {
            findings
                .violated
                .keys()
                .all(|it| row.contains(&format!("`{it}`")))
        }) {
            outdated.push(start);
        }
    }
    assert_safe(&outcomes);
    assert_eq!(outdated, [""; 0]);
}
