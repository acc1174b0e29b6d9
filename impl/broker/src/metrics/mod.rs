//! Broker metrics in Prometheus format. Nothing is recorded unless metrics are enabled.

mod error_codes;
mod http;
mod labels;
mod process;
mod quorum;
mod snapshot;
mod stages;
mod usage;

#[cfg(test)]
mod tests;

use std::fmt;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{io, iter};

use kafka_protocol::ResponseError;
use kafka_protocol::messages::ApiKey;
use prometheus_client::encoding::prometheus_text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Metric, Registry};

use crate::protocol::ResponseFrame;
use crate::state::budget::Pool;
use labels::{Failed, Kind, OnListener, Partition, Request, State};
use process::CpuWaits;

pub use error_codes::error_codes;
pub(crate) use http::{Content, Page, serve};
pub(crate) use labels::Authentication;
pub(crate) use snapshot::Measured;
pub(crate) use stages::{Stage, Stages};

type Seconds = Gauge<f64, AtomicU64>;

/// The socket of the metrics endpoint.
#[derive(Debug)]
pub(crate) struct Listener(TcpListener);

impl Listener {
    /// Binds to `address`.
    ///
    /// # Errors
    /// If the address cannot be bound; the message includes it.
    pub(crate) fn bind(address: SocketAddr) -> io::Result<Self> {
        let listener = TcpListener::bind(address).and_then(|it| {
            it.set_nonblocking(true)?;
            Ok(it)
        });
        listener.map(Self).map_err(|error| {
            let why = format!("cannot listen on {address} for metrics: {error}");
            io::Error::new(error.kind(), why)
        })
    }

    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// All metrics. Values owned by other components are sampled at scrape time.
pub(crate) struct Metrics {
    began: Instant,
    journal: Option<PathBuf>,
    request_time: Family<Request, Histogram, fn() -> Histogram>,
    stages: Stages,
    errors: Family<Failed, Counter>,
    bytes_in: Counter,
    bytes_out: Counter,
    flush_time: Histogram,
    flushes: Counter,
    connections: Gauge,
    authentications: Family<OnListener, Counter>,
    open_transactions: Gauge,
    oldest_transaction: Seconds,
    lags: Family<Partition, Gauge>,
    groups: Family<State, Gauge>,
    client_state: Family<Kind, Gauge>,
    client_state_capacity: Family<Kind, Gauge>,
    topics: Gauge,
    partitions: Gauge,
    acls: Gauge,
    quorum: quorum::QuorumMetrics,
    usage: usage::UsageMetrics,
    denials: Family<Request, Counter>,
    fenced_requests: Counter,
    journal_bytes: Gauge,
    last_backup: Seconds,
    uptime: Seconds,
    memory: Gauge,
    cpu_wait: Counter<f64, AtomicU64>,
    registry: Registry,
    /// Held while the gauges are set and read, so that concurrent scrapes do not mix their values.
    scrape_lock: Mutex<CpuWaits>,
}

/// A latency histogram with buckets from 0.25 ms to about 30 s.
fn times() -> Histogram {
    Histogram::new(exponential_buckets(0.000_25, 2.0, 18))
}

fn add<M: Metric + Clone>(registry: &mut Registry, name: &str, help: &str, metric: M) -> M {
    registry.register(name, help, metric.clone());
    metric
}

impl Metrics {
    /// `journal` is the journal's directory, if there is one.
    pub(crate) fn new(journal: Option<PathBuf>) -> Self {
        let mut registry = Registry::default();
        let all = &mut registry;
        let errors = Family::<_, Counter>::default();
        // Exported as 0, or an alert on their rate would miss the first ones.
        for api in [ApiKey::Produce, ApiKey::Fetch, ApiKey::ListOffsets] {
            let series = Failed(api as i16, ResponseError::KafkaStorageError.code());
            errors.get_or_create(&series).inc_by(0);
        }
        Self {
            began: Instant::now(),
            journal,
            request_time: add(
                all,
                "kafka_network_request_time_seconds",
                "Latency from a request's last byte until its response is written \
                 (kafka.network:type=RequestMetrics,name=TotalTimeMs)",
                Family::new_with_constructor(times as fn() -> Histogram),
            ),
            stages: Stages::new(all),
            errors: add(
                all,
                "kafka_network_request_errors",
                "Error codes in responses, including NONE, one per partition or other resource \
                 (kafka.network:type=RequestMetrics,name=ErrorsPerSec)",
                errors,
            ),
            bytes_in: add(
                all,
                "kafka_network_incoming_bytes",
                "Request bytes received (kafka.server:type=socket-server-metrics, incoming-byte-total)",
                Counter::default(),
            ),
            bytes_out: add(
                all,
                "kafka_network_outgoing_bytes",
                "Response bytes sent (kafka.server:type=socket-server-metrics, outgoing-byte-total)",
                Counter::default(),
            ),
            flush_time: add(
                all,
                "kafka_log_flush_time_seconds",
                "Latency of one group commit: write and fsync, or only the write with fsync=never \
                 (kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs)",
                times(),
            ),
            flushes: add(
                all,
                "fencepost_journal_flushes",
                "Journal fsyncs, including those for metadata with fsync=never",
                Counter::default(),
            ),
            connections: add(
                all,
                "kafka_network_connections",
                "Open connections (kafka.server:type=socket-server-metrics, connection-count)",
                Gauge::default(),
            ),
            authentications: add(
                all,
                "kafka_network_authentications",
                "TLS and SASL authentications, re-authentications and expired sessions, by listener and result \
                 (kafka.server:type=socket-server-metrics, failed-authentication-total and related)",
                Family::default(),
            ),
            open_transactions: add(
                all,
                "fencepost_open_transactions",
                "Transactions that have begun and are not complete",
                Gauge::default(),
            ),
            oldest_transaction: add(
                all,
                "fencepost_oldest_open_transaction_age_seconds",
                "Age of the oldest open transaction, or 0 if there is none",
                Seconds::default(),
            ),
            lags: add(
                all,
                "kafka_cluster_partition_last_stable_offset_lag",
                "Records that read_committed consumers cannot read yet, for the 50 partitions with the largest lag \
                 (kafka.cluster:type=Partition,name=LastStableOffsetLag)",
                Family::default(),
            ),
            groups: add(
                all,
                "kafka_coordinator_group_groups",
                "Consumer groups by state (kafka.coordinator.group:type=GroupMetadataManager,name=NumGroups*)",
                Family::default(),
            ),
            client_state: add(
                all,
                "fencepost_client_state_bytes",
                "Estimated memory of groups, transactional IDs and producers; that of groups and producers is updated as clients add state, within ten minutes",
                Family::default(),
            ),
            client_state_capacity: add(
                all,
                "fencepost_client_state_capacity_bytes",
                "The usage from which max.client.state.bytes rejects new clients of each kind",
                Family::default(),
            ),
            topics: add(
                all,
                "kafka_controller_topics",
                "Topics, excluding internal topics (kafka.controller:type=KafkaController,name=GlobalTopicCount)",
                Gauge::default(),
            ),
            partitions: add(
                all,
                "kafka_server_partitions",
                "Partitions, excluding internal topics (kafka.server:type=ReplicaManager,name=PartitionCount)",
                Gauge::default(),
            ),
            quorum: quorum::QuorumMetrics::new(all),
            usage: usage::UsageMetrics::new(all),
            acls: add(all, "fencepost_acls", "Stored ACLs", Gauge::default()),
            denials: add(
                all,
                "fencepost_authorization_denials",
                "Denied operations, one per resource; filtered listings do not count",
                Family::default(),
            ),
            fenced_requests: add(
                all,
                "fencepost_fenced_connections",
                "TV1 requests that the connection fence rejected, because they may have belonged to an earlier transaction",
                Counter::default(),
            ),
            journal_bytes: add(
                all,
                "fencepost_journal_bytes",
                "Size of the journal files, including those awaiting reuse",
                Gauge::default(),
            ),
            last_backup: add(
                all,
                "fencepost_last_backup_timestamp_seconds",
                "Unix time of the state that the last complete backup holds, or 0 if there is none",
                Seconds::default(),
            ),
            uptime: add(
                all,
                "fencepost_uptime_seconds",
                "Time since the broker started",
                Seconds::default(),
            ),
            memory: add(
                all,
                "fencepost_resident_memory_bytes",
                "Resident set size on Linux, otherwise 0",
                Gauge::default(),
            ),
            cpu_wait: add(
                all,
                "fencepost_cpu_wait_seconds",
                "Time that the broker's threads were ready to run but had no CPU, on Linux; otherwise 0",
                Counter::default(),
            ),
            registry,
            scrape_lock: Mutex::default(),
        }
    }

    pub(crate) fn stages(metrics: Option<&Self>) -> Stages {
        metrics.map_or_else(Stages::default, |metrics| metrics.stages.clone())
    }

    /// Records the size of a received request, including its length prefix.
    pub(crate) fn record_request(&self, bytes: usize) {
        self.bytes_in.inc_by(bytes as u64);
    }

    /// Records a completed request. `frame` is the response, or `None` if the request expects none.
    pub(crate) fn record_response(
        &self,
        key: i16,
        version: i16,
        frame: Option<&ResponseFrame>,
        took: Duration,
    ) {
        self.request_time
            .get_or_create(&Request(key))
            .observe(took.as_secs_f64());
        let Some(frame) = frame else { return };
        self.bytes_out.inc_by(frame.len() as u64);
        for code in error_codes(key, version, frame.outline()) {
            self.errors.get_or_create(&Failed(key, code)).inc();
        }
    }

    /// Exports a listener's failures as 0, or an alert on their rate would miss the first ones.
    pub(crate) fn add_listener(&self, name: &str) {
        self.authentications
            .get_or_create(&OnListener(name.to_owned(), Authentication::Failed))
            .inc_by(0);
    }

    pub(crate) fn authentication(&self, listener: &str, result: Authentication) {
        self.authentications
            .get_or_create(&OnListener(listener.to_owned(), result))
            .inc();
    }

    /// Records a completed group commit: its latency and the fsync count.
    pub(crate) fn written(&self, took: Duration, flushes: u64) {
        self.flush_time.observe(took.as_secs_f64());
        self.flushes.inc_by(flushes);
    }

    /// Renders all metrics as text. This reads files and visits every transactional ID, so do not call it on a network thread.
    pub(crate) fn text(&self, node: &Measured, connections: usize) -> Result<String, fmt::Error> {
        // A poisoned lock is safe to use: the gauges are overwritten below.
        let mut cpu_waits = self
            .scrape_lock
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let gauge = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        let open = node.open_transactions();
        self.open_transactions.set(gauge(open.count));
        self.oldest_transaction.set(open.oldest_ms as f64 / 1000.0);
        self.connections.set(gauge(connections));
        self.topics.set(gauge(node.topics));
        self.partitions.set(gauge(node.partitions));
        self.acls.set(gauge(node.acls));
        let fenced = &self.fenced_requests;
        fenced.inc_by(node.fenced_requests.saturating_sub(fenced.get()));
        for (api, total) in &node.denials {
            let counter = self.denials.get_or_create(&Request(*api));
            counter.inc_by(total.saturating_sub(counter.get()));
        }
        self.quorum
            .update(&node.topology, node.shard_requests, &node.rejections);
        self.usage.update(&node.usage);
        self.lags.clear();
        for (at, lag) in &node.lags {
            self.lags.get_or_create(&Partition(at.clone())).set(*lag);
        }
        for (state, count) in &node.groups {
            let groups = self.groups.get_or_create(&State(state));
            groups.set(gauge(*count));
        }
        for pool in Pool::ALL {
            let used = self.client_state.get_or_create(&Kind(pool));
            used.set(gauge(node.client_state_bytes(pool)));
            let capacity = self.client_state_capacity.get_or_create(&Kind(pool));
            capacity.set(gauge(pool.capacity(node.max_client_state_bytes)));
        }
        let journal = self.journal.iter().map(|it| process::folder_bytes(it));
        self.journal_bytes.set(journal.chain(iter::once(0)).sum());
        self.last_backup
            .set(node.last_backup_ms.unwrap_or(0) as f64 / 1000.0);
        self.uptime.set(self.began.elapsed().as_secs_f64());
        self.memory.set(process::resident_bytes().unwrap_or(0));
        let waited = cpu_waits.sample(Path::new("/proc/self/task"));
        self.cpu_wait.inc_by(waited.as_secs_f64());
        let mut text = String::new();
        encode(&mut text, &self.registry)?;
        Ok(text)
    }
}

impl fmt::Debug for Metrics {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Metrics").finish_non_exhaustive()
    }
}
