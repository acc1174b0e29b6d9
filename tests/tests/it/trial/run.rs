//! Runs applications on a cluster, and injects each fault once all of them have recovered from the previous one.

use std::sync::atomic::Ordering::SeqCst;
use std::thread::{self, sleep};
use std::time::Duration;

use fencepost_conformance::suite::wire::Connection;
use fencepost_tests::clients::Client;
use fencepost_tests::cluster::{Cluster, TIMEOUT, eventually};

use super::application::Application;
use super::ledger::{PARTITIONS, read_committed};
use super::outcome::Outcome;

/// For [`Fault::Idle`].
pub(super) const SHORT_IDLE_TIME: &str = "connections.max.idle.ms=3000";
const IDLE_PERIOD: Duration = Duration::from_secs(5);
/// An application that is this many commits ahead waits for the others, and leaves them the CPU.
const MAX_LEAD: u64 = 10;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Topology {
    OneNode,
    ThreeNodes,
    /// Of three nodes each.
    TwoShards,
}

impl Topology {
    pub(super) fn start(self, settings: &[&str]) -> Cluster {
        let partitions = format!("num.partitions={PARTITIONS}");
        let settings = [&[partitions.as_str()], settings].concat();
        match self {
            Self::OneNode => Cluster::start(1, &settings),
            Self::ThreeNodes => Cluster::start(3, &settings),
            Self::TwoShards => {
                let mut cluster = Cluster::new(6, &settings);
                cluster.found_shards(&[&[1, 2, 3], &[4, 5, 6]]);
                cluster
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Fault {
    /// The applications only continue.
    None,
    /// The applications pause until the brokers have closed their connections.
    Idle,
    /// `kill -9` of a leader. If another node can take over, it stays down until every application has committed again.
    Kill,
    Transfer,
    RollingRestart,
}

/// The clients must be installed. One may be listed several times.
pub(super) fn run(
    clients: &[&'static Client],
    topology: Topology,
    settings: &[&str],
    faults: &[Fault],
) -> Vec<Outcome> {
    let mut cluster = topology.start(settings);
    let bootstrap = cluster.bootstrap();
    drive(&mut cluster, &bootstrap, &applications(clients), faults)
}

pub(super) fn applications(clients: &[&'static Client]) -> Vec<Application> {
    let numbered = clients.iter().enumerate();
    Vec::from_iter(numbered.map(|(number, client)| Application::new(client, number)))
}

/// Returns an outcome for each application. They reach the cluster through `bootstrap`.
pub(super) fn drive(
    cluster: &mut Cluster,
    bootstrap: &str,
    applications: &[Application],
    faults: &[Fault],
) -> Vec<Outcome> {
    for application in applications {
        let leader = cluster.leader_address();
        eventually(|| Ok(Connection::open(leader, TIMEOUT)?.ask_for_topic(&application.name)?));
    }
    let ledgers = thread::scope(|scope| {
        let threads = applications
            .iter()
            .map(|it| scope.spawn(|| it.run(bootstrap)));
        let threads = Vec::from_iter(threads);
        let running = Running(applications);
        running.await_commits();
        for (number, fault) in faults.iter().enumerate() {
            let shard = number % cluster.shard_count();
            println!("{fault:?} in shard {shard}");
            running.inject(*fault, cluster, shard);
            cluster.await_replicas();
            running.await_commits();
        }
        drop(running);
        Vec::from_iter(threads.into_iter().map(|it| it.join().unwrap()))
    });
    let brokers = Vec::from_iter(
        cluster
            .nodes()
            .into_iter()
            .map(|it| cluster.addresses(it).client),
    );
    let outcomes = applications
        .iter()
        .zip(ledgers)
        .map(|(application, ledger)| {
            let polled = read_committed(
                &brokers,
                &application.name,
                application.lifetime.partitions(),
            );
            Outcome::new(application, &ledger, polled)
        });
    outcomes.collect()
}

/// Stops the applications when dropped, so that a panic ends the run.
struct Running<'a>(&'a [Application]);

impl Running<'_> {
    fn inject(&self, fault: Fault, cluster: &mut Cluster, shard: usize) {
        let leader = cluster.leader_of(shard);
        let mut followers = cluster.nodes_of(shard);
        followers.retain(|node| *node != leader);
        match (fault, fastrand::choice(followers)) {
            (Fault::Idle, _) => {
                self.0.iter().for_each(|it| it.pause_at(0));
                sleep(IDLE_PERIOD);
            }
            (Fault::Kill, follower) => {
                cluster.process(leader).kill().unwrap();
                if follower.is_some() {
                    self.await_commits();
                }
                cluster.process(leader).restart().unwrap();
            }
            (Fault::None, _) | (Fault::Transfer, None) => {}
            (Fault::Transfer, Some(follower)) => {
                eventually(|| cluster.admin(&["transfer-leader", &follower.to_string()]));
            }
            (Fault::RollingRestart, _) => {
                for node in cluster.nodes() {
                    cluster.process(node).stop().unwrap();
                    cluster.process(node).restart().unwrap();
                    cluster.await_replicas();
                }
            }
        }
    }

    /// Waits until every application has committed a transaction that it began after this call.
    fn await_commits(&self) {
        let goals = Vec::from_iter(self.0.iter().map(|it| (it, it.commits() + 2)));
        for (application, goal) in &goals {
            application.pause_at(goal + MAX_LEAD);
        }
        eventually(
            || match goals.iter().find(|(it, goal)| it.commits() < *goal) {
                Some((it, _)) => Err(format!("{} does not commit", it.client.name).into()),
                None => Ok(()),
            },
        );
        self.0.iter().for_each(Application::resume);
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0
            .iter()
            .for_each(|it| it.is_stopped.store(true, SeqCst));
    }
}
