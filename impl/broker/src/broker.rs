//! A broker: its data directory, its node and its server, started and stopped together.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencepost::types::TransactionVersion;
use fencepost_storage::{MetadataImage, OpenError, Options, RealDisk, RecoveredPartition, Storage};
use thiserror::Error;
use tracing::{info, warn};

use crate::metrics::{Listener, Measured, Metrics};
use crate::node::{Node, NodeConfig, StartError, Unwatched};
use crate::server::{Server, ServerConfig};
use crate::settings::{KEYS, Settings};
use crate::state::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

/// Why a broker does not start.
#[derive(Debug, Error)]
pub enum BrokerError {
    /// The data directory cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// What the data directory holds cannot be gone on with.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The address cannot be listened on, or no thread can be had.
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// A running broker; it stops when it is dropped.
#[derive(Debug)]
pub struct Broker {
    server: Server,
    torn: Option<String>,
    metrics: Option<SocketAddr>,
}

impl Broker {
    /// Opens the data directory, where one is set, and serves.
    ///
    /// # Errors
    /// [`BrokerError`].
    pub fn start(settings: &Settings) -> Result<Self, BrokerError> {
        check_advertised(settings)?;
        let passed_over: Vec<_> = settings.passed_over().collect();
        if !passed_over.is_empty() {
            let names = passed_over.join(", ");
            warn!("Kafka's settings that change nothing here: {names}");
        }
        if let Some((host, port)) = &settings.advertised {
            info!("clients are told to connect to {host}, port {port}");
        }
        let server = server(settings);
        let journal = settings.data_dir.as_ref().map(|it| it.join("journal"));
        let listener = settings.metrics.map(Listener::bind).transpose()?;
        let metrics = listener.as_ref().map(Listener::address).transpose()?;
        let measured = listener.map(|it| (it, Metrics::new(journal)));
        if let Some(address) = metrics {
            info!(%address, "metrics at /metrics");
        }
        let Some(directory) = &settings.data_dir else {
            let server = Server::start_measured(server, None, measured, |address, clock| {
                let config = node(settings, address);
                Ok::<_, BrokerError>(Node::new(config, clock, Box::new(Unwatched)))
            })?;
            return Ok(Self {
                server,
                torn: None,
                metrics,
            });
        };
        let began = Instant::now();
        let disk = match settings.is_scratch {
            true => RealDisk::scratch(directory),
            false => RealDisk::new(directory),
        };
        let disk = disk.map_err(|source| OpenError::Io {
            path: directory.display().to_string(),
            source,
        })?;
        let (storage, mut recovered) = Storage::open(Arc::new(disk), options(settings))?;
        let settings = &as_found(settings, &recovered.metadata);
        let torn = recovered.torn.take();
        if let Some(torn) = &torn {
            warn!("{torn}");
        }
        let ends = (storage.journal, storage.reader);
        let disk = (storage.writer, storage.background);
        let server = Server::start_measured(server, Some(disk), measured, |address, clock| {
            let config = node(settings, address);
            let records: i64 = recovered.partitions.values().map(records).sum();
            let opened = Node::open(config, clock, Box::new(Unwatched), ends, recovered)?;
            let found = Measured::of(opened.state());
            info!(
                directory = %directory.display(),
                topics = found.topics,
                partitions = found.partitions,
                records,
                open_transactions = found.open_transactions().count,
                took = ?began.elapsed(),
                "data directory opened"
            );
            Ok::<_, BrokerError>(opened)
        })?;
        Ok(Self {
            server,
            torn,
            metrics,
        })
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Where it tells its metrics, if it does.
    #[must_use]
    pub fn metrics(&self) -> Option<SocketAddr> {
        self.metrics
    }

    /// What was found unfinished at the end of the journal, as a sentence: a write that nobody was told of.
    #[must_use]
    pub fn torn(&self) -> Option<&str> {
        self.torn.as_deref()
    }

    /// Stops the broker when the process is told to end.
    ///
    /// # Errors
    /// Where the process cannot be told.
    pub fn stop_on_signals(&self) -> io::Result<()> {
        self.server.stop_on_signals()
    }

    /// Stops the broker when it is called, from whatever thread.
    pub fn stopper(&self) -> impl Fn() + Send + 'static {
        self.server.stopper()
    }

    /// For tests of clients: lets the broker coordinate transactions, or not, when it is called, from whatever thread.
    pub fn coordinator(&self) -> impl Fn(bool) -> io::Result<()> + Send + 'static {
        self.server.coordinator()
    }

    /// Serves until somebody stops it, or the disk fails.
    ///
    /// # Errors
    /// That of the disk.
    pub fn wait(self) -> io::Result<()> {
        self.server.wait()
    }
}

/// Every client connects anew to where the broker says it is. As in Kafka that cannot be "every address of the machine".
fn check_advertised(settings: &Settings) -> io::Result<()> {
    let advertised = settings.advertised.as_ref();
    let host = advertised.map_or_else(|| settings.listen.ip().to_string(), |it| it.0.clone());
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    if bare.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified()) {
        let why = format!(
            "clients cannot be told to connect to {host}; set advertised.listeners=PLAINTEXT://HOST:{} with a name or \
             address of this machine",
            settings.listen.port()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
    }
    Ok(())
}

/// How many records a log has.
fn records(log: &RecoveredPartition) -> i64 {
    log.log_end_offset.get() - log.log_start_offset.get()
}

fn server(settings: &Settings) -> ServerConfig {
    let mut server = ServerConfig::new(settings.listen);
    server.max_connections = settings.max_connections;
    server.max_request_bytes = settings.max_request_bytes;
    server.max_queued_bytes = settings.max_queued_bytes;
    server.max_idle = settings.max_idle;
    server.threads = settings.threads;
    server.retention_check = settings.retention_check;
    server
}

fn options(settings: &Settings) -> Options {
    let topics = settings.of_topics();
    let of_topics = |name: &str, default: i64| {
        let given = topics.get(name).and_then(|it| it.parse().ok());
        given.unwrap_or(default)
    };
    let default = Options::default();
    let segment_bytes = topics.get("segment.bytes").and_then(|it| it.parse().ok());
    Options {
        fsync: settings.fsync,
        segment_bytes: segment_bytes.unwrap_or(default.segment_bytes),
        segment_ms: of_topics("segment.ms", default.segment_ms),
        retention_ms: of_topics("retention.ms", default.retention_ms),
        retention_bytes: of_topics("retention.bytes", default.retention_bytes),
        producer_expiration_ms: settings.partition.producer_id_expiration_ms,
        ..default
    }
}

/// The settings with what a data directory keeps from its first start. Whoever asks for something else hears of it.
fn as_found(settings: &Settings, found: &MetadataImage) -> Settings {
    let mut now = settings.clone();
    let level = found.transaction_version;
    if let Some(level) = level.and_then(TransactionVersion::from_level) {
        now.transaction_version = level;
    }
    for topic in found.topics.values() {
        match topic.name.as_str() {
            OFFSETS_TOPIC => now.coordinator.offsets_partitions = topic.partitions,
            TRANSACTIONS_TOPIC => now.coordinator.transaction_log_partitions = topic.partitions,
            _ => {}
        }
    }
    for key in KEYS {
        let (asked, is) = ((key.get)(settings), (key.get)(&now));
        if asked != is && settings.is_given(key.name) {
            let name = key.name;
            warn!("{name} is {is} in this data directory, and stays so: {asked} is for a new one");
        }
    }
    now
}

fn node(settings: &Settings, address: SocketAddr) -> NodeConfig {
    let own = || (address.ip().to_string(), address.port());
    let mut advertised = settings.advertised.clone().unwrap_or_else(own);
    if advertised.1 == 0 {
        advertised.1 = address.port();
    }
    let mut node = NodeConfig::new(advertised, settings.transaction_version);
    node.coordinator = settings.coordinator;
    node.timeouts_every = Duration::from_millis(settings.timeouts_every_ms);
    node.group = settings.group;
    node.group_max_size = settings.group_max_size;
    node.consumer_groups = settings.consumer_groups.clone();
    node.partition = settings.partition;
    node.auto_create_topics = settings.auto_create_topics;
    node.default_partitions = settings.default_partitions;
    node.fetch_max_bytes = settings.fetch_max_bytes;
    node.fetch_session_slots = settings.fetch_session_slots;
    node.clock_offset_ms = settings.clock_offset_ms;
    node.topic_defaults = settings.of_topics();
    let described = KEYS.iter();
    let described = described.map(|key| (key.name.to_owned(), (key.get)(settings)));
    node.described = described.collect();
    // Keyed anew in each process.
    node.seed = RandomState::new().hash_one(address);
    node
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_that_no_client_could_find_does_not_start() {
        let all = "listeners=PLAINTEXT://:0";
        for pairs in [
            &[all][..],
            &["listeners=[::]:0"],
            &[all, "advertised.listeners=0.0.0.0:9092"],
        ] {
            let mut settings = Settings::default();
            for pair in pairs {
                assert_eq!(settings.set_pair(pair, "--set"), Ok(()));
            }
            let why = Broker::start(&settings).expect_err("nowhere to connect to");
            assert!(why.to_string().contains("set advertised.listeners="));
        }
        let mut settings = Settings::default();
        let nobody = settings.set_pair("advertised.listeners=PLAINTEXT://:9092", "--set");
        assert!(nobody.is_err());
    }
}
