//! Transactional workloads, and what a client observes in one sample.

use std::time::Duration;

use serde::Deserialize;

use super::layout::Layout;
use crate::args::{BrokerLoad, ClientArg, LoadArg};

/// The prefix of every topic and transactional ID, which `Commits.java` also uses.
pub(super) const PREFIX: &str = "commits-";
/// A topic has at least this many partitions, so that single-partition transactions are spread out.
pub(super) const MIN_PARTITIONS: u16 = 10;

/// Where a transaction's partitions are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Locality {
    /// Its coordinator leads all of them.
    Local,
    /// Its coordinator leads none of them.
    CrossShard,
}

/// The client workload.
#[derive(Clone, Copy, Debug)]
pub(super) struct Workload {
    pub load: LoadArg,
    pub client: ClientArg,
    pub producers: u16,
    /// Partitions per transaction.
    pub partitions: u16,
    /// Offered transactions per second over all producers; `None` to commit back to back.
    pub rate: Option<u16>,
    /// `None` takes partitions wherever they are.
    pub placement: Option<(Layout, Locality)>,
}

impl Workload {
    /// The workloads of a `--load`; none if it is not measured in interleaved samples.
    pub(super) fn all(load: LoadArg, args: &BrokerLoad) -> Vec<Self> {
        use LoadArg::*;
        let first = Self {
            load,
            client: ClientArg::Java,
            producers: args.producers()[0],
            partitions: args.partitions()[0],
            rate: (load == Visible).then(|| args.rate()),
            placement: None,
        };
        let with_partitions = |&partitions| {
            args.producers().iter().map(move |&producers| Self {
                client: args.client(),
                producers,
                partitions,
                ..first
            })
        };
        match load {
            Commits | Security | Cluster => {
                args.partitions().iter().flat_map(with_partitions).collect()
            }
            Bulk | Transform | Visible => vec![first],
            Records | Neighbours | Ids | Idle | Restart | Partitions | Floor | Backlog => {
                Vec::new()
            }
        }
    }

    /// Back-to-back commits of the light client.
    pub(super) fn sharded(
        layout: Layout,
        locality: Locality,
        producers: u16,
        partitions: u16,
    ) -> Self {
        Self {
            load: LoadArg::Commits,
            client: ClientArg::Light,
            producers,
            partitions,
            rate: None,
            placement: Some((layout, locality)),
        }
    }

    /// Each workload of `commits`, local and across shards.
    pub(super) fn all_sharded(layout: Layout, args: &BrokerLoad) -> Vec<Self> {
        let placed = |it: Self| {
            let localities = [Locality::Local, Locality::CrossShard]
                .into_iter()
                .take(layout.shards);
            localities
                .map(move |locality| Self::sharded(layout, locality, it.producers, it.partitions))
        };
        Self::all(LoadArg::Commits, args)
            .into_iter()
            .flat_map(placed)
            .collect()
    }

    /// Its name in reports.
    pub(super) fn name(&self) -> String {
        match self.placement {
            None => self.load.name(),
            Some((_, Locality::Local)) => "local".to_owned(),
            Some((_, Locality::CrossShard)) => "cross-shard".to_owned(),
        }
    }

    /// The name of the output topic, and its number of partitions.
    pub(super) fn topic(&self) -> (String, u16) {
        // Any of Kafka's brokers may be the coordinator, and must then lead enough partitions.
        let leaders = self
            .placement
            .map_or(1, |(layout, _)| layout.nodes() as u16);
        let partitions = (self.partitions * leaders).max(MIN_PARTITIONS.next_multiple_of(leaders));
        (
            format!("{PREFIX}{}-{partitions}", self.load.name()),
            partitions,
        )
    }
}

/// The phases of a sample, which begin once the clients are connected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timing {
    pub ramp_up: Duration,
    pub measured: Duration,
}

/// The client-side results of the measured phase.
#[derive(Debug, Deserialize)]
pub(super) struct Observed {
    pub commits: u64,
    /// Transactions that did not commit, whatever the reason.
    pub failed: u64,
    pub seconds: f64,
    pub p50_ms: Option<f64>,
    pub p99_ms: Option<f64>,
    /// Kafka's log flushes, which only the Java client can count.
    pub flushes: Option<u64>,
}

impl Observed {
    /// Commits per second.
    pub(super) fn rate(&self) -> f64 {
        self.commits as f64 / self.seconds
    }
}
