//! Java clients through kills, pauses and network partitions, checked by the history checker.

use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use fencepost_tests::cluster::Cluster;
use fencepost_tests::cpu;
use fencepost_tests::crashes::Load;
use fencepost_tests::program::program;
use fencepost_tests::setup::skip;

use crate::cluster::support::transfer_leader;
use Fault::*;

/// Per producer and wait. At most one can have been acknowledged before the fault.
pub(crate) const TRANSACTIONS: usize = 8;
/// Longer than an election.
pub(crate) const OUTAGE: Duration = Duration::from_secs(3);

/// Except for [`KillAll`] and [`IsolateAll`], a fault affects the largest minority.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    KillLeader,
    IsolateLeader,
    PauseLeader,
    KillFollowers,
    /// The leader's messages arrive, but it receives none.
    DeafenLeader,
    KillAll,
    /// The leader receives messages, but its own do not arrive.
    MuteLeader,
    /// Some followers reach the others, but not the leader.
    PartialPartition,
    IsolateAll,
    WipeLeader,
}

pub(crate) const FAULTS: [Fault; 10] = [
    KillLeader,
    IsolateLeader,
    PauseLeader,
    KillFollowers,
    DeafenLeader,
    KillAll,
    MuteLeader,
    PartialPartition,
    IsolateAll,
    WipeLeader,
];

impl Fault {
    /// Injects the fault into these shards at once, repairs it, and waits until the cluster and the load have recovered.
    pub(crate) fn run(self, cluster: &mut Cluster, load: &mut Load, shards: &[usize]) {
        let leaders: Vec<_> = shards.iter().map(|it| cluster.leader_of(*it)).collect();
        load.record_fault(&format!("{self:?}"));
        let mut all = Vec::new();
        for (shard, leader) in shards.iter().zip(leaders) {
            let victims = self.victims(cluster.nodes_of(*shard), leader);
            println!("{self:?} {victims:?}");
            self.inject(cluster, &victims, leader);
            all.extend(victims);
        }
        self.last(load);
        self.repair(cluster, &all);
        cluster.await_replicas();
        load.await_transactions(TRANSACTIONS);
    }

    fn victims(self, mut nodes: Vec<i32>, leader: i32) -> Vec<i32> {
        nodes.sort_by_key(|it| *it != leader);
        let minority = nodes.len() / 2;
        match self {
            KillLeader | IsolateLeader | PauseLeader | DeafenLeader | MuteLeader | WipeLeader => {
                nodes[..minority].to_vec()
            }
            KillFollowers | PartialPartition => nodes[1..=minority].to_vec(),
            KillAll | IsolateAll => nodes,
        }
    }

    fn inject(self, cluster: &mut Cluster, victims: &[i32], leader: i32) {
        let (nodes, network) = (cluster.nodes(), cluster.network.clone());
        for &victim in victims {
            match self {
                KillLeader | KillFollowers | KillAll => cluster.process(victim).kill().unwrap(),
                PauseLeader => cluster.process(victim).pause().unwrap(),
                WipeLeader => cluster.destroy(victim),
                IsolateLeader => network.isolate(victims),
                IsolateAll => network.isolate(&[victim]),
                DeafenLeader => nodes.iter().for_each(|it| network.cut(*it, victim)),
                MuteLeader => nodes.iter().for_each(|it| network.cut(victim, *it)),
                PartialPartition => {
                    network.cut(leader, victim);
                    network.cut(victim, leader);
                }
            }
        }
    }

    /// Requires progress during the fault wherever that is possible.
    fn last(self, load: &Load) {
        match self {
            KillAll => {}
            // Clients wait for a paused broker until their 30 s request timeout.
            PauseLeader | IsolateAll => sleep(OUTAGE),
            PartialPartition => {
                sleep(OUTAGE);
                load.await_transactions(TRANSACTIONS);
            }
            KillLeader | KillFollowers | IsolateLeader | DeafenLeader | MuteLeader | WipeLeader => {
                load.await_transactions(TRANSACTIONS)
            }
        }
    }

    fn repair(self, cluster: &mut Cluster, victims: &[i32]) {
        for &victim in victims {
            match self {
                KillLeader | KillFollowers | KillAll => cluster.process(victim).restart().unwrap(),
                PauseLeader => cluster.process(victim).resume().unwrap(),
                WipeLeader => {
                    cluster.join(victim);
                    cluster.add(victim);
                }
                IsolateLeader | IsolateAll | DeafenLeader | MuteLeader | PartialPartition => {
                    cluster.network.heal()
                }
            }
        }
    }
}

fn start(nodes: i32, settings: &[&str]) -> Option<(Cluster, Load)> {
    let cluster = Cluster::start(nodes, settings);
    start_load(&cluster).map(|load| (cluster, load))
}

/// `None` if the test is skipped.
pub(crate) fn start_load(cluster: &Cluster) -> Option<Load> {
    Load::start(&cluster.bootstrap())
        .map_err(|it| skip("the cluster under load", &it.0))
        .ok()
}

pub(crate) fn assert_exactly_once(cluster: &Cluster, load: Load, rounds: usize) {
    assert_history(load, || cluster.leader_address(), rounds);
}

pub(crate) fn assert_history(load: Load, leader: impl FnOnce() -> SocketAddr, rounds: usize) {
    let failures = load.failures();
    let report = load.finish(leader).unwrap();
    println!(
        "{rounds} rounds: {} transactions committed, {failures} failed",
        report.committed()
    );
    assert!(
        report.violations.is_empty(),
        "{:?}: {:#?}",
        report.saved,
        report.violations
    );
    assert!(report.unmarked.is_empty(), "{:?}", report.unmarked);
    assert!(report.committed() >= rounds * TRANSACTIONS);
}

fn survives(nodes: i32, rounds: usize, settings: &[&str]) {
    let Some((mut cluster, mut load)) = start(nodes, settings) else {
        return;
    };
    for fault in FAULTS.into_iter().cycle().take(rounds) {
        fault.run(&mut cluster, &mut load, &[0]);
    }
    assert_exactly_once(&cluster, load, rounds);
}

#[test]
fn three_nodes_survive_each_fault() {
    let _cores = cpu::reserve(1);
    survives(3, FAULTS.len(), &[]);
}

#[test]
#[ignore = "nightly"]
fn three_nodes_survive_fifty_faults() {
    survives(3, 50, &[]);
}

#[test]
#[ignore = "nightly"]
fn five_nodes_survive_fifty_faults_under_tv1() {
    survives(5, 50, &["transaction.version=1"]);
}

#[test]
fn no_transaction_fails_in_a_rolling_restart_or_when_the_leader_loses_its_disk() {
    let _cores = cpu::reserve(1);
    let Some((mut cluster, load)) = start(3, &[]) else {
        return;
    };
    for node in cluster.nodes() {
        cluster.process(node).stop().unwrap();
        load.await_transactions(TRANSACTIONS);
        cluster.process(node).restart().unwrap();
        cluster.await_replicas();
    }
    cluster.destroy(cluster.leader());
    load.await_transactions(TRANSACTIONS);
    assert_eq!(load.failures(), 0);
    assert_exactly_once(&cluster, load, 4);
}

/// Upgrades nodes 1 to 3 under load, and adds node 4 with the earlier release, which ends as the leader. Node 5 is unused.
///
/// `.ci/nightly upgrade` builds that release, and names its binary in `FENCEPOST_PREVIOUS`. The cluster's program is a link to it.
pub(crate) fn upgrade_all_but_one(links: &Path) -> (Cluster, Load) {
    let previous = std::env::var_os("FENCEPOST_PREVIOUS").expect("FENCEPOST_PREVIOUS is set");
    let link = links.join("fencepost");
    symlink(previous, &link).unwrap();
    // Without retention, node 4 may need a snapshot from the new release.
    let mut cluster = Cluster::new(5, &["cluster.journal.retention.bytes=0"]);
    cluster.program.clone_from(&link);
    cluster.found(&[1, 2, 3]);
    cluster.await_replicas();
    let load = Load::start(&cluster.bootstrap()).unwrap();
    load.await_transactions(TRANSACTIONS);
    for node in 1..=3 {
        cluster.process(node).stop().unwrap();
        load.await_transactions(TRANSACTIONS);
        with_link(&link, program(), || {
            cluster.process(node).restart().unwrap()
        });
        cluster.await_replicas();
        // Each version leads the other.
        transfer_leader(&cluster, node);
        load.await_transactions(TRANSACTIONS);
        if node == 1 {
            cluster.join(4);
            cluster.add(4);
        }
    }
    transfer_leader(&cluster, 4);
    load.await_transactions(TRANSACTIONS);
    (cluster, load)
}

/// Points a symbolic link to `target` during `action`.
pub(crate) fn with_link(link: &Path, target: &Path, action: impl FnOnce()) {
    let point_to = |target: &Path| {
        fs::remove_file(link)
            .and_then(|()| symlink(target, link))
            .unwrap()
    };
    let before = fs::read_link(link).unwrap();
    point_to(target);
    action();
    point_to(&before);
}
