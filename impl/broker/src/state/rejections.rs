//! Why a leader rejects valid writes, for `cluster status`, `/readyz` and the metrics.

use fencepost_storage::{Config, Reader};

use super::store::Store;
use super::topics::{Topics, is_internal};
use super::topology::Topology;
use crate::metadata_log::image::Image;
use crate::settings::cluster::check_min_isr;
use crate::settings::describe::MIN_ISR;
use crate::settings::dynamic::Scope;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rejection {
    DiskSpace,
    Backlog,
    UnwritablePartition,
    MinIsr,
    Recovery,
}

impl Rejection {
    pub(crate) const ALL: [Self; 5] = [
        Self::DiskSpace,
        Self::Backlog,
        Self::UnwritablePartition,
        Self::MinIsr,
        Self::Recovery,
    ];

    /// Those that apply now.
    pub(crate) fn current(
        store: &Store,
        topics: &Topics,
        topology: &Topology,
        image: &Image,
    ) -> Vec<Self> {
        let applies = |rejection: &Self| match rejection {
            Self::DiskSpace => store.lacks_space(),
            Self::Backlog => store.reader().is_some_and(Reader::is_far_behind),
            Self::UnwritablePartition => store
                .reader()
                .is_some_and(|reader| reader.stuck_partitions() > 0),
            Self::MinIsr => topics.iter().any(|(name, topic)| {
                !is_internal(name)
                    && lacks_replicas(&topic.config, topology, image)
                    && topics.shards_of(topic).contains(&topics.shard)
            }),
            Self::Recovery => !topics.losses.is_empty(),
        };
        Self::ALL
            .into_iter()
            .filter(|rejection| topics.is_leader && applies(rejection))
            .collect()
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::DiskSpace => "disk_space",
            Self::Backlog => "backlog",
            Self::UnwritablePartition => "unwritable_partition",
            Self::MinIsr => "min_insync_replicas",
            Self::Recovery => "recovery",
        }
    }

    pub(crate) fn message(self) -> &'static str {
        match self {
            Self::DiskSpace => {
                "writes are rejected until the leader and a majority of the voters have free disk space"
            }
            Self::Backlog => {
                "writes are rejected until the leader's segments have caught up with its journal"
            }
            Self::UnwritablePartition => {
                "writes are rejected for a partition whose files cannot be written; see the leader's log"
            }
            Self::MinIsr => {
                "writes with acks=all are rejected for topics whose min.insync.replicas needs more voters"
            }
            Self::Recovery => {
                "writes are rejected for recovered partitions until every shard knows their end offsets"
            }
        }
    }
}

/// No request can put `min.insync.replicas` above the majority, but a restore or a recovery leaves one voter.
pub(crate) fn lacks_replicas(topic: &Config, topology: &Topology, image: &Image) -> bool {
    let Some(cluster) = &topology.cluster else {
        return false;
    };
    let defaults =
        [Scope::Broker(topology.node), Scope::Cluster].map(|scope| image.configs().get(&scope));
    let mut layers = [topic].into_iter().chain(defaults.into_iter().flatten());
    let voters = cluster
        .status
        .replicas
        .iter()
        .filter(|replica| replica.is_voter);
    let required = layers.find_map(|layer| layer.get(MIN_ISR)?.parse().ok());
    required.is_some_and(|required| check_min_isr(MIN_ISR, required, voters.count()).is_err())
}
