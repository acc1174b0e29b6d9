//! The single broker or the cluster under an application.

use fencepost_conformance::suite::wire::Endpoint;
use fencepost_tests::cluster::Cluster;
use fencepost_tests::serve::{self, Serve};

pub(crate) const SETTINGS: [&str; 3] = [
    "log.cleaner.backoff.ms=500",
    "group.initial.rebalance.delay.ms=0",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
];

pub(crate) enum Brokers {
    Single(Serve),
    /// One process with a SASL_SSL listener.
    Secured {
        process: Serve,
        endpoint: Endpoint,
        environment: Vec<(&'static str, String)>,
    },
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
            Self::Secured { endpoint, .. } => endpoint.to_string(),
            Self::Cluster(cluster) => cluster.bootstrap(),
        }
    }

    /// The variables that give a test program its credentials.
    pub(crate) fn environment(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Secured { environment, .. } => environment.clone(),
            Self::Single(_) | Self::Cluster(_) => Vec::new(),
        }
    }

    pub(crate) fn leader(&self) -> Endpoint {
        match self {
            Self::Single(broker) => broker.address().into(),
            Self::Secured { endpoint, .. } => endpoint.clone(),
            Self::Cluster(cluster) => cluster.leader_address().into(),
        }
    }

    /// Sends SIGKILL to each shard's leader, and brings it back. In a cluster it also loses its disk.
    pub(crate) fn crash_leader(&mut self) {
        match self {
            Self::Single(broker)
            | Self::Secured {
                process: broker, ..
            } => {
                broker.kill().expect("the broker is running");
                broker.restart().expect("the broker recovers");
            }
            Self::Cluster(cluster) => {
                for shard in 0..cluster.shard_count() {
                    let leader = cluster.leader_of(shard);
                    cluster.join(leader);
                    cluster.add(leader);
                }
            }
        }
    }
}
