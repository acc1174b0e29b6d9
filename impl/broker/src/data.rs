//! Opens a broker's data, and starts the threads that serve it: from memory, as a single node or as a cluster member.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use fencepost_cluster::{Identity, Replica};
use fencepost_storage::replica::{FollowerState, ReplicaStore};
use fencepost_storage::{
    Background, Disk, MetadataImage, OpenError, Options, RealDisk, Recovered, RecoveredPartition,
    Storage,
};
use thiserror::Error;
use tracing::{info, warn};

use crate::cluster::{Member, engine_config};
use crate::metrics::Measured;
use crate::node::{Node, NodeConfig, StartError, Unwatched};
use crate::security::tls;
use crate::server::replication::{self, PeerListener, PeerSecurity};
use crate::server::{Threads, Wiring, start_single};
use crate::settings::Settings;

/// Why a broker does not start.
#[derive(Debug, Error)]
pub enum BrokerError {
    /// The data directory cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// Recovery from the data directory failed.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The settings are inconsistent, the address cannot be bound, or a thread cannot be spawned.
    #[error("{0}")]
    Io(#[from] io::Error),
}

pub(crate) enum Data {
    InMemory,
    Single(Box<SingleNode>),
    Member(Box<ClusterMember>),
}

impl Data {
    pub(crate) fn open(settings: &Settings, is_member: bool) -> Result<Self, BrokerError> {
        let Some(directory) = &settings.data_dir else {
            return Ok(Self::InMemory);
        };
        let disk = match settings.is_scratch {
            true => RealDisk::scratch(directory),
            false => RealDisk::new(directory),
        };
        let disk = Arc::new(disk.map_err(|source| OpenError::Io {
            path: directory.display().to_string(),
            source,
        })?);
        Ok(match is_member {
            true => Self::Member(Box::new(ClusterMember::open(disk, settings)?)),
            false => Self::Single(Box::new(SingleNode::open(disk, settings)?)),
        })
    }

    pub(crate) fn metadata(&self) -> Option<&MetadataImage> {
        match self {
            Self::InMemory => None,
            Self::Single(it) => Some(&it.recovered.metadata),
            Self::Member(it) => Some(&it.committed.metadata),
        }
    }

    pub(crate) fn take_torn(&mut self) -> Option<String> {
        match self {
            Self::Single(it) => it.recovered.torn.take(),
            Self::InMemory | Self::Member(_) => None,
        }
    }

    pub(crate) fn start(self, config: NodeConfig, wiring: Wiring) -> Result<Threads, BrokerError> {
        match self {
            Self::InMemory => {
                let node = Node::new(config, wiring.clock(), Box::new(Unwatched));
                Ok(start_single(wiring, node, None)?)
            }
            Self::Single(it) => it.start(config, wiring),
            Self::Member(it) => it.start(config, wiring),
        }
    }
}

pub(crate) struct SingleNode {
    storage: Storage,
    recovered: Recovered,
    began: Instant,
}

impl SingleNode {
    fn open(disk: Arc<dyn Disk>, settings: &Settings) -> Result<Self, OpenError> {
        let began = Instant::now();
        let (mut storage, recovered) =
            Storage::open_with_defaults(disk, options(settings), settings.storage_defaults())?;
        configure(&mut storage.background, settings);
        Ok(Self {
            storage,
            recovered,
            began,
        })
    }

    fn start(self, config: NodeConfig, wiring: Wiring) -> Result<Threads, BrokerError> {
        let Self {
            storage,
            recovered,
            began,
        } = self;
        let records: i64 = recovered.partitions.values().map(records).sum();
        let directory = storage.reader.directory();
        let node = Node::open(
            config,
            wiring.clock(),
            Box::new(Unwatched),
            (storage.journal, storage.reader),
            recovered,
        )?;
        let found = Measured::of(node.state());
        info!(
            directory = %directory.trim_end_matches('/'),
            topics = found.topics,
            partitions = found.partitions,
            records,
            open_transactions = found.open_transactions().count,
            took = ?began.elapsed(),
            "data directory opened"
        );
        Ok(start_single(
            wiring,
            node,
            Some((storage.writer, storage.background)),
        )?)
    }
}

pub(crate) struct ClusterMember {
    engine: fencepost_cluster::Config,
    replica: Replica,
    store: ReplicaStore,
    committed: FollowerState,
    peers: PeerListener,
}

impl ClusterMember {
    fn open(disk: Arc<dyn Disk>, settings: &Settings) -> io::Result<Self> {
        let mut engine = engine_config(disk.random());
        settings.cluster.apply(&mut engine);
        let (mut replica, mut store, committed) =
            fencepost_cluster::open(disk, options(settings), settings.storage_defaults(), engine)?;
        configure(store.background(), settings);
        let voters = replica.voters()?;
        if let Ok(controllers) = fencepost_cluster::parse_members(&settings.cluster.controllers) {
            replica.identity.sharding.controllers = controllers;
        }
        let identity = &replica.identity;
        settings
            .cluster
            .check(identity.id.node, voters)
            .map_err(io::Error::other)?;
        for conflict in settings.quorum.conflicts(identity) {
            warn!("{conflict}");
        }
        let (address, peers) = listen_for_peers(settings, identity)?;
        info!(
            cluster = identity.cluster,
            node = identity.id.node,
            shard = identity.sharding.shard,
            address,
            "listening for peers"
        );
        Ok(Self {
            engine,
            replica,
            store,
            committed,
            peers,
        })
    }

    fn start(self, config: NodeConfig, wiring: Wiring) -> Result<Threads, BrokerError> {
        let member = Member::new(
            config,
            &self.replica.identity,
            self.engine,
            self.committed,
            wiring.clock(),
        )?;
        Ok(replication::start(
            wiring,
            member,
            self.replica,
            self.store,
            self.peers,
        )?)
    }
}

/// Returns the listener with its address.
fn listen_for_peers(
    settings: &Settings,
    identity: &Identity,
) -> io::Result<(String, PeerListener)> {
    let follows_kafka = settings.quorum.lists(identity.id.node, &identity.address);
    let address = Some(settings.cluster.listen.clone())
        .filter(|it| !it.is_empty())
        .or_else(|| {
            settings
                .listeners
                .controller_address()
                .filter(|_| follows_kafka)
        })
        .unwrap_or_else(|| identity.address.clone());
    let is_secured = settings.listeners.secures_clients() || settings.authorizer.is_enabled;
    let security = match tls::for_peers(settings, &identity.address).map_err(io::Error::other)? {
        Some(tls) => PeerSecurity::Tls(tls),
        // Kafka's examples have no security at all. Their peer port then grants no more than their client port.
        None if follows_kafka && !is_secured => PeerSecurity::Plaintext,
        // A peer has full access, so any other local user could bypass authentication and ACLs.
        None if is_secured => PeerSecurity::OwnUser,
        None => PeerSecurity::Loopback,
    };
    let listener = PeerListener::bind(&address, security)?;
    Ok((address, listener))
}

fn options(settings: &Settings) -> Options {
    Options {
        fsync: settings.fsync,
        producer_expiration_ms: settings.partition.producer_id_expiration_ms,
        ..Options::default()
    }
}

fn configure(storage: &mut Background, settings: &Settings) {
    storage.set_dedupe_buffer_bytes(settings.dedupe_buffer_bytes);
    storage.set_cleaner_io_limit(settings.cleaner_io_limit);
    storage.set_producer_expiry_interval(settings.producer_expiration_check);
}

/// How many records a log has.
fn records(log: &RecoveredPartition) -> i64 {
    log.log_end_offset.get() - log.log_start_offset.get()
}
