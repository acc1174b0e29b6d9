//! The single broker or the cluster under an application.

use std::net::SocketAddr;

use fencepost_tests::cluster::Cluster;
use fencepost_tests::serve::{self, Serve};

const SETTINGS: [&str; 3] = [
    "log.cleaner.backoff.ms=500",
    "group.initial.rebalance.delay.ms=0",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
];

pub(crate) enum Brokers {
    Single(Serve),
    Cluster(Cluster),
}

impl Brokers {
    pub(crate) fn single() -> Self {
        let arguments = SETTINGS.map(|setting| ["--set", setting]).concat();
        Self::Single(serve::restartable(&arguments))
    }

    pub(crate) fn cluster() -> Self {
        Self::Cluster(Cluster::start(3, &SETTINGS))
    }

    pub(crate) fn bootstrap(&self) -> String {
        match self {
            Self::Single(broker) => broker.address().to_string(),
            Self::Cluster(cluster) => cluster.bootstrap(),
        }
    }

    pub(crate) fn leader(&self) -> SocketAddr {
        match self {
            Self::Single(broker) => broker.address(),
            Self::Cluster(cluster) => cluster.leader_address(),
        }
    }

    /// Sends SIGKILL to the leader, and brings it back. In a cluster it also loses its disk.
    pub(crate) fn crash_leader(&mut self) {
        match self {
            Self::Single(broker) => {
                broker.kill().expect("the broker is running");
                broker.restart().expect("the broker recovers");
            }
            Self::Cluster(cluster) => {
                let leader = cluster.leader();
                cluster.join(leader);
                cluster.add(leader);
            }
        }
    }
}
