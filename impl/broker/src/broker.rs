//! A broker: its data directory, its node and its server, started and stopped together.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_storage::{Config, MetadataImage};
use tracing::{info, warn};

use crate::data::{BrokerError, Data};
use crate::founding;
use crate::metrics::{Listener, Metrics};
use crate::node::NodeConfig;
use crate::security::credentials::CredentialStore;
use crate::security::session::Endpoint;
use crate::security::{self, initial_credentials};
use crate::server::{Listeners, Server, ServerConfig};
use crate::settings::{KEYS, Settings, topic};
use crate::state::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

/// A running broker; it stops when it is dropped.
#[derive(Debug)]
pub struct Broker {
    server: Server,
    endpoints: Vec<(Endpoint, SocketAddr)>,
    torn: Option<String>,
    metrics: Option<SocketAddr>,
}

impl Broker {
    /// Opens the data directory, where one is set, and serves.
    ///
    /// # Errors
    /// [`BrokerError`].
    pub fn start(settings: &Settings) -> Result<Self, BrokerError> {
        let credentials = CredentialStore::default();
        let listeners = security::listener::load_all(settings, &credentials)?;
        let initial_credentials = initial_credentials::load(settings)?;
        topic::check_compaction_lags(&Config::new(), &settings.of_topics()).map_err(|why| {
            io::Error::new(
                io::ErrorKind::InvalidInput,
                format!("invalid log.cleaner settings: {why}"),
            )
        })?;
        let passed_over: Vec<_> = settings.passed_over().collect();
        if !passed_over.is_empty() {
            let names = passed_over.join(", ");
            warn!("ignoring Kafka settings that have no effect on this broker: {names}");
        }
        let is_member = founding::prepare(settings)?;
        let journal = settings
            .data_dir
            .as_ref()
            .map(|it| it.join(if is_member { "raft/journal" } else { "journal" }));
        let listener = settings.metrics.map(Listener::bind).transpose()?;
        let metrics = listener.as_ref().map(Listener::address).transpose()?;
        let measured = listener.map(|it| (it, Metrics::new(journal)));
        if let Some(address) = metrics {
            info!(%address, "metrics at /metrics");
        }
        let mut data = Data::open(settings, is_member)?;
        let settings = &as_found(
            settings,
            data.metadata().unwrap_or(&MetadataImage::default()),
        );
        let torn = data.take_torn().inspect(|torn| warn!("{torn}"));
        let listeners = Listeners::bind(listeners, settings)?;
        let endpoints = listeners.endpoints();
        let config = NodeConfig {
            credentials,
            initial_credentials,
            listeners: endpoints.iter().map(|it| it.0.clone()).collect(),
            ..node(settings, listeners.address())
        };
        let server = Server::start_with(server(settings), listeners, measured, |wiring| {
            data.start(config, wiring)
        })?;
        Ok(Self {
            server,
            endpoints,
            torn,
            metrics,
        })
    }

    /// Whether `fencepost cluster init` has made this data directory a member of a cluster.
    #[must_use]
    pub fn is_cluster_member(directory: &Path) -> bool {
        founding::is_member(directory)
    }

    /// Whether a broker with these settings starts as a cluster member: its directory is one's, or it is new and
    /// `controller.quorum.voters` lists several nodes.
    #[doc(hidden)]
    #[must_use]
    pub fn will_be_cluster_member(settings: &Settings) -> bool {
        founding::will_be_member(settings)
    }

    /// Whether the broker knows every shard's leader and sees every voter online. It blocks, so do not call it from an async task.
    #[must_use]
    pub fn is_in_service(&self) -> bool {
        self.server
            .measure()
            .map(|it| it.topology)
            .is_some_and(|it| {
                let is_up = |shard| {
                    it.leader_of(shard).is_some()
                        && it.replicas_of(shard).into_iter().all(|id| it.is_online(id))
                };
                it.shards().chain(0..it.sharding.shards).all(is_up)
            })
    }

    /// The shard of a running broker. It blocks, like [`Self::is_in_service`].
    #[doc(hidden)]
    #[must_use]
    pub fn shard(&self) -> Option<u16> {
        self.server.measure().map(|it| it.topology.shard())
    }

    /// The bound address of the client listener with this name.
    #[must_use]
    pub fn listener(&self, name: &str) -> Option<SocketAddr> {
        let found = self
            .endpoints
            .iter()
            .find(|it| it.0.name.eq_ignore_ascii_case(name));
        found.map(|it| it.1)
    }

    /// The bound address of the first client listener.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// The address of the metrics endpoint, if it is enabled.
    #[must_use]
    pub fn metrics(&self) -> Option<SocketAddr> {
        self.metrics
    }

    /// Describes the torn, unacknowledged write that recovery found at the end of the journal, if any.
    #[must_use]
    pub fn torn(&self) -> Option<&str> {
        self.torn.as_deref()
    }

    /// Stops the broker on a termination signal.
    ///
    /// # Errors
    /// The signal handlers cannot be installed.
    pub fn stop_on_signals(&self) -> io::Result<()> {
        self.server.stop_on_signals()
    }

    /// A function that stops the broker from any thread.
    pub fn stopper(&self) -> impl Fn() + Send + 'static {
        self.server.stopper()
    }

    /// For client tests: a function that moves the transaction coordinator away (`false`) or back.
    pub fn coordinator(&self) -> impl Fn(bool) -> io::Result<()> + Send + 'static {
        self.server.coordinator()
    }

    pub(crate) fn injector(&self) -> crate::faults::Inject {
        self.server.injector()
    }

    /// Serves until the broker is stopped or the disk fails.
    ///
    /// # Errors
    /// The storage error.
    pub fn wait(self) -> io::Result<()> {
        self.server.wait()
    }
}

fn server(settings: &Settings) -> ServerConfig {
    let mut server = ServerConfig::new(settings.listen);
    server.max_connections = settings.max_connections;
    server.max_request_bytes = settings.max_request_bytes;
    server.max_queued_bytes = settings.max_queued_bytes;
    server.max_queued_requests = settings.max_queued_requests;
    server.max_idle = settings.max_idle;
    server.threads = settings.threads;
    server.retention_check = settings.retention_check;
    server.cleaner_backoff = settings.cleaner_enabled.then_some(settings.cleaner_backoff);
    server
}

/// Overrides the settings that a data directory fixes, and warns about explicit values that conflict.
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
        let (requested, is) = ((key.get)(settings), (key.get)(&now));
        if requested != is && settings.explicit().contains(key.name) {
            let name = key.name;
            warn!(
                "ignoring {name}={requested}, which applies only to a new data directory; this one has {is}"
            );
        }
    }
    now
}

impl NodeConfig {
    /// For tests that run a node without a server: the configuration that a broker with these settings gives its node.
    #[doc(hidden)]
    #[must_use]
    pub fn of_settings(settings: &Settings) -> Self {
        node(settings, settings.listen)
    }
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
    node.max_partitions = settings.max_partitions;
    node.limit_client_state(settings.max_client_state_bytes);
    node.any_replication_factor = settings.any_replication_factor;
    node.connection_fence = settings.connection_fence;
    node.min_insync_replicas = settings.cluster.min_insync_replicas();
    node.delete_topics = settings.delete_topics;
    node.group_limits = settings.group_limits;
    node.authorizer = settings.authorizer.clone();
    node.producer_expiry_interval = settings.producer_expiration_check;
    node.offset_expiry_interval = settings.offsets_retention_check;
    node.transactional_id_expiry_interval = settings.transactional_id_expiration_check;
    for (config, bytes) in [
        (&mut node.offsets_topic, settings.offsets_segment_bytes),
        (
            &mut node.transactions_topic,
            settings.transaction_log_segment_bytes,
        ),
    ] {
        config.insert("segment.bytes".to_owned(), bytes.to_string());
    }
    node.explicit = settings.explicit().clone();
    node.topic_defaults = settings.of_topics();
    let described = KEYS.iter();
    let described = described.map(|key| (key.name.to_owned(), (key.get)(settings)));
    node.described = described.collect();
    // The hasher has a fresh random key in each process.
    node.seed = RandomState::new().hash_one(address);
    node
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_reach_the_server_and_the_node() {
        let file = "log.cleaner.backoff.ms=1
            producer.id.expiration.check.interval.ms=2
            offsets.retention.check.interval.ms=3
            transaction.remove.expired.transaction.cleanup.interval.ms=4";
        let mut settings = Settings::default();
        assert_eq!(settings.take_properties(file.as_bytes(), "test"), []);
        let node = node(&settings, settings.listen);
        let intervals = [
            server(&settings)
                .cleaner_backoff
                .expect("enabled by default"),
            node.producer_expiry_interval,
            node.offset_expiry_interval,
            node.transactional_id_expiry_interval,
        ];
        assert_eq!(intervals, [1, 2, 3, 4].map(Duration::from_millis));
        assert_eq!(settings.set("log.cleaner.enable", "false", "test"), Ok(()));
        assert_eq!(server(&settings).cleaner_backoff, None);
    }

    #[test]
    fn limits_reach_the_server_the_node_and_storage() {
        let mut settings = Settings::default();
        assert_eq!(settings.storage_defaults()["file.delete.delay.ms"], "60000");
        let file =
            b"queued.max.requests=1\nmax.client.state.bytes=2\nlog.segment.delete.delay.ms=0";
        assert_eq!(settings.take_properties(file, "test"), []);
        assert_eq!(server(&settings).max_queued_requests, 1);
        assert_eq!(node(&settings, settings.listen).max_client_state_bytes, 2);
        assert_eq!(settings.storage_defaults()["file.delete.delay.ms"], "0");
    }

    #[test]
    fn startup_fails_without_a_usable_advertised_listener() {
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
