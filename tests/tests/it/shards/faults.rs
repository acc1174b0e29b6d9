//! Java clients on six brokers through kills, pauses, wiped disks and network partitions, checked by the history checker.
//!
//! Every transaction writes to both shards, and each shard coordinates one of the two producers.

use std::thread::sleep;

use fencepost_tests::cluster::Cluster;
use fencepost_tests::cpu;
use fencepost_tests::crashes::Load;
use fencepost_tests::setup::java;

use super::support::{SIX_BROKERS, client, start};
use crate::applications::brokers::{Brokers, SETTINGS};
use crate::applications::harness::Input;
use crate::applications::survives_kills;
use crate::cluster::faults::{
    FAULTS, Fault, OUTAGE, TRANSACTIONS, assert_exactly_once, start_load,
};

#[derive(Clone, Copy, Debug)]
enum Round {
    Within(Fault, &'static [usize]),
    /// Holds back what these shards send to the other one. Both keep their leaders.
    Mute(&'static [usize]),
    /// The same, and both leaders hand over before the old messages arrive.
    MuteAndTransfer(&'static [usize]),
    RestartFollowers,
}

impl Round {
    fn run(self, cluster: &mut Cluster, load: &mut Load) {
        let senders = match self {
            Self::Within(fault, shards) => return fault.run(cluster, load, shards),
            Self::RestartFollowers => return restart_followers(cluster, load),
            Self::Mute(senders) | Self::MuteAndTransfer(senders) => senders,
        };
        println!("{self:?}");
        load.record_fault(&format!("{self:?}"));
        let leaders = [0, 1].map(|it| cluster.leader_of(it));
        for shard in senders {
            for from in SIX_BROKERS[*shard] {
                SIX_BROKERS[1 - shard]
                    .iter()
                    .for_each(|to| cluster.network.cut(*from, *to));
            }
        }
        sleep(OUTAGE);
        if matches!(self, Self::MuteAndTransfer(_)) {
            for leader in leaders {
                cluster.process(leader).stop().unwrap();
                cluster.process(leader).restart().unwrap();
            }
        }
        cluster.network.heal();
        cluster.await_replicas();
        load.await_transactions(TRANSACTIONS);
    }
}

fn restart_followers(cluster: &mut Cluster, load: &Load) {
    let leaders = [0, 1].map(|shard| cluster.leader_of(shard));
    for node in cluster.nodes() {
        if !leaders.contains(&node) {
            cluster.process(node).stop().unwrap();
            cluster.process(node).restart().unwrap();
            cluster.await_replicas();
        }
    }
    load.await_transactions(TRANSACTIONS);
}

fn survives(rounds: &[Round], settings: &[&str]) {
    let _cores = cpu::reserve(1);
    let mut cluster = start(&SIX_BROKERS, settings);
    let Some(mut load) = start_load(&cluster) else {
        return;
    };
    for round in rounds {
        round.run(&mut cluster, &mut load);
    }
    assert_exactly_once(&cluster, load, rounds.len());
    client(&cluster, 4).expect(0, "hanging");
}

/// Each fault in shard 1, in shard 0 and in both.
fn fifty_rounds() -> Vec<Round> {
    let rounds = [&[1][..], &[0], &[0, 1]].into_iter().flat_map(|shards| {
        let within = FAULTS.map(|it| Round::Within(it, shards));
        [Round::Mute(shards), Round::MuteAndTransfer(shards)]
            .into_iter()
            .chain(within)
    });
    rounds.cycle().take(50).collect()
}

#[test]
fn six_brokers_survive_a_fault_in_each_shard() {
    survives(
        &[
            Round::Within(Fault::WipeLeader, &[1]),
            Round::Within(Fault::IsolateLeader, &[0]),
        ],
        &[],
    );
}

/// Java's producer queries only brokers that it is connected to, and the restarts leave it none but the two leaders.
#[test]
#[ignore = "nightly"]
fn a_producer_that_is_connected_only_to_two_isolated_leaders_finds_their_successors() {
    let round = [
        Round::RestartFollowers,
        Round::Within(Fault::IsolateLeader, &[0, 1]),
    ];
    survives(&round.repeat(4), &[]);
}

#[test]
#[ignore = "nightly"]
fn six_brokers_survive_fifty_faults_under_tv2() {
    survives(&fifty_rounds(), &[]);
}

/// Without journal retention, a replaced member gets a snapshot.
#[test]
#[ignore = "nightly"]
fn six_brokers_survive_fifty_faults_under_tv1() {
    survives(
        &fifty_rounds(),
        &["transaction.version=1", "cluster.journal.retention.bytes=0"],
    );
}

#[test]
#[ignore = "nightly"]
fn streams_counts_exactly_once_while_leaders_lose_their_disks() {
    let brokers = Brokers::Cluster(start(&SIX_BROKERS, &SETTINGS));
    survives_kills(
        brokers,
        "streams",
        java("streams", "StreamsCount"),
        &["zstd"],
        Input::Topic,
    );
}
