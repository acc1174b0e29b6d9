//! What real clients send, compared with what the conformance suite sends. `unmatched.txt` lists the differences.

#[path = "../../../../conformance/tests/shared/traffic.rs"]
mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use fencepost_conformance::suite::{Level, Options, assess};
use fencepost_tests::clients::{
    CLIENTS, Client, Outcome, Row, SARAMA, STEPS, concurrently, unexpected,
};
use fencepost_tests::cluster::Cluster;
use fencepost_tests::cpu;

use super::application::Lifetime;
use super::outcome::assert_safe;
use super::run::{Fault, applications, drive};
use super::selected;

/// Longer than the pauses between the records of a short-lived producer.
const RESPONSE_DELAY: Duration = Duration::from_millis(10);

fn start_broker() -> Cluster {
    let partitions = format!("num.partitions={}", Lifetime::Short.partitions());
    let timeouts = "transaction.abort.timed.out.transaction.cleanup.interval.ms=200";
    Cluster::start(1, &[&partitions, timeouts])
}

/// The features of a client's traffic in the trial, through a broker's crash, and in its steps, which also have consumers.
fn sent_by(client: &'static Client) -> BTreeSet<String> {
    let mut cluster = start_broker();
    let sent = traffic::record(cluster.leader_address(), RESPONSE_DELAY, |proxy| {
        run_steps(client, proxy);
        let mut applications = applications(&[client, client]);
        applications[1].lifetime = Lifetime::Short;
        let bootstrap = proxy.to_string();
        assert_safe(&drive(
            &mut cluster,
            &bootstrap,
            &applications,
            &[Fault::Kill],
        ));
    });
    sent.features
}

fn run_steps(client: &'static Client, broker: SocketAddr) {
    if CLIENTS.iter().any(|other| other.name == client.name) {
        let row = Row {
            client: client.name,
            outcomes: client.run(broker, &STEPS).unwrap(),
        };
        assert_eq!(unexpected(&[row], &[]), [""; 0]);
    } else if client.name == SARAMA.name {
        let outcomes = client.run(broker, &["transform"]).unwrap();
        assert_eq!(outcomes, [Outcome::Passed]);
    }
}

fn sent_by_suite() -> BTreeSet<String> {
    let cluster = start_broker();
    let options = Options {
        level: Some(Level::Full),
        ..Options::default()
    };
    let sent = traffic::record(cluster.leader_address(), RESPONSE_DELAY, |proxy| {
        let found = assess(&proxy.into(), &options, 8, |_| {}).expect("a broker");
        assert!(found.report.ok, "{}", found.text(false));
    });
    sent.features
}

#[test]
#[ignore = "nightly"]
fn the_suite_sends_what_real_clients_send() {
    let _cores = cpu::reserve(2);
    let mut covered = sent_by_suite();
    let listed = traffic::entries(include_str!("unmatched.txt"));
    let outdated = Vec::from_iter(listed.intersection(&covered).cloned());
    covered.extend(listed);
    let mut unmatched = BTreeMap::<_, Vec<_>>::new();
    for (client, sent) in concurrently(&selected(), 2, |it| (it.name, sent_by(it))) {
        assert!(sent.contains("EndTxn.committed=true"), "{client}");
        for feature in sent.difference(&covered) {
            unmatched.entry(feature.clone()).or_default().push(client);
        }
    }
    assert!(
        unmatched.is_empty() && outdated.is_empty(),
        "neither sent by the suite nor listed: {unmatched:#?}\nlisted, but sent by the suite: {outdated:#?}"
    );
}
