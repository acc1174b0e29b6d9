//! The client trial: real clients commit and abort through faults. `docs/reference/compatibility.md` has the results.

mod application;
mod ledger;
mod run;

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_simulation::history::Property::{self, AbortedRead, Duplicate, UnseenMessage};
use fencepost_tests::clients::{CLIENTS, Client, Missing, PLATFORMATIC, SARAMA};
use fencepost_tests::cpu;
use fencepost_tests::setup::skip;

use crate::cluster::support::SLOW_ELECTIONS;
pub(crate) use ledger::read_committed;
use run::Fault::{Idle, Kill, RollingRestart, Transfer};
use run::Topology::{OneNode, ThreeNodes, TwoShards};
use run::{Outcome, SHORT_IDLE_TIME, run};

const NO_FENCE: &str = "transaction.connection.fence.enable=false";
const FIXES_UNDER_TV1: [&str; 2] = [
    "transaction.protocol.fixes.enable=true",
    "transaction.version=1",
];

/// The installed clients whose names begin with one of these.
pub(crate) fn installed(names: &[&str]) -> Vec<&'static Client> {
    let mut clients = Vec::from_iter(CLIENTS.iter().chain([&SARAMA, &PLATFORMATIC]));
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

fn report(run: &str, outcomes: &[Outcome]) {
    for Outcome {
        client,
        commits,
        ledger,
        violations,
    } in outcomes
    {
        let (name, errors, stall) = (client.name, ledger.fatal_errors, ledger.longest_stall);
        println!(
            "{run}: {name}: {commits} commits, {errors} fatal errors, longest stall {stall:.1?}"
        );
        violations.iter().for_each(|it| println!("  {it}"));
    }
}

fn assert_safe(outcomes: &[Outcome]) {
    for outcome in outcomes {
        // KafkaJS can repeat a record under a new sequence number, which no broker can detect.
        let may_duplicate = outcome.client.name.starts_with("kafkajs");
        let mut violations = outcome.violations.iter();
        let violation = violations.find(|it| !(may_duplicate && it.property == Duplicate));
        assert_eq!(violation, None, "{}", outcome.client.name);
    }
}

#[test]
fn three_clients_lose_nothing_and_resume_while_a_leader_is_down() {
    let _cores = cpu::reserve(2);
    let clients = installed(&["confluent-kafka", "aiokafka", "franz-go"]);
    let outcomes = run(
        &clients,
        ThreeNodes,
        &FIXES_UNDER_TV1,
        &[Kill, Transfer, Transfer, Kill],
    );
    report("three nodes", &outcomes);
    assert_safe(&outcomes);
    for outcome in outcomes {
        // A client that waits for the dead leader to leave Metadata stalls for over a minute.
        let stall = outcome.ledger.longest_stall;
        assert!(stall < Duration::from_secs(50), "{}", outcome.client.name);
    }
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

/// aiokafka dies if it is disconnected during FindCoordinator. The report shows how often the connection fence causes that.
#[test]
#[ignore = "nightly"]
fn aiokafka_loses_nothing_in_60_leadership_transfers() {
    let _cores = cpu::reserve(2);
    let clients = installed(&["aiokafka"]).repeat(4);
    let outcomes = run(
        &clients,
        ThreeNodes,
        &[SLOW_ELECTIONS],
        &vec![Transfer; scaled(60)],
    );
    report("transfers", &outcomes);
    assert_safe(&outcomes);
}

/// Prints the manual's table. `TRIAL_CLIENTS` may list the beginnings of the clients' names.
#[test]
#[ignore = "nightly"]
fn every_client_loses_nothing_through_faults() {
    let _cores = cpu::reserve(3);
    let names = std::env::var("TRIAL_CLIENTS").unwrap_or_default();
    let clients = installed(&Vec::from_iter(names.split(',')));
    let idle = run(
        &clients,
        ThreeNodes,
        &[SHORT_IDLE_TIME],
        &vec![Idle; scaled(10)],
    );
    report("idle", &idle);
    // Five faults, so that each kind alternates between two shards.
    let faults = [Transfer, Kill, Transfer, Transfer, RollingRestart].repeat(scaled(4));
    let [mut fenced, mut unfenced] = [Vec::new(), Vec::new()];
    for topology in [OneNode, ThreeNodes, TwoShards] {
        for protocol in [&[][..], &FIXES_UNDER_TV1] {
            for (fence, all) in [(&[][..], &mut fenced), (&[NO_FENCE], &mut unfenced)] {
                let settings = [protocol, fence].concat();
                let outcomes = run(&clients, topology, &settings, &faults);
                report(&format!("{topology:?} {settings:?}"), &outcomes);
                all.extend(outcomes);
            }
        }
    }
    println!("{}", table(&clients, [&idle, &fenced, &unfenced]));
    assert_safe(&idle);
    assert_safe(&fenced);
}

/// A row for each client, from the runs without a fault, with the fence and without it.
fn table(clients: &[&Client], runs: [&[Outcome]; 3]) -> String {
    let mut table = String::from(
        "| Client | Commits | Lost records | Aborted reads | Duplicates | Fatal errors: idle / fence on / fence off | Longest stall: fence on / off (s) |\n\
         |---|--:|--:|--:|--:|--:|--:|\n",
    );
    for client in clients {
        let own =
            runs.map(|run| Vec::from_iter(run.iter().filter(|it| it.client.name == client.name)));
        let mut counts = BTreeMap::<Property, usize>::new();
        for violation in own.iter().flatten().flat_map(|it| &it.violations) {
            *counts.entry(violation.property).or_default() += 1;
        }
        let [lost, aborted, duplicates] =
            [UnseenMessage, AbortedRead, Duplicate].map(|it| counts.remove(&it).unwrap_or(0));
        let commits: u64 = own.iter().flatten().map(|it| it.commits).sum();
        let fatal = own.each_ref().map(|run| {
            run.iter()
                .map(|it| it.ledger.fatal_errors)
                .sum::<usize>()
                .to_string()
        });
        let [_, on, off] = own.map(|run| {
            let longest = run.iter().map(|it| it.ledger.longest_stall).max();
            longest.unwrap_or_default().as_secs_f64()
        });
        let (name, fatal) = (client.name, fatal.join(" / "));
        table += &format!(
            "| {name} | {commits} | {lost} | {aborted} | {duplicates} | {fatal} | {on:.0} / {off:.0} |\n"
        );
    }
    table
}
