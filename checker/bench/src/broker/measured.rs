//! The brokers under test: their settings and processes.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, io, thread};

use fencepost_client::{ClientConfig, Endpoint};
use fencepost_harness::kafka_server::{KafkaServer, StartError};
use fencepost_harness::{Serve, free_address};
use tempfile::TempDir;

use super::cgroup::{Cgroup, Throttling};
use super::layout::Layout;
use super::usage::{self, Used};
use crate::args::{BrokerLoad, FsyncArg};
use fencepost_model::exit::Failure;

pub(super) const FENCEPOST: &str = "fencepost";
/// The name in reports of Kafka with its defaults.
pub(super) const KAFKA: &str = "kafka";
/// The name in reports of [`Broker::tuned_kafka`].
pub(super) const KAFKA_TUNED: &str = "kafka-tuned";
const FLUSH_INTERVAL: &str = "log.flush.interval.messages";

/// A `fencepost` binary, with its name in reports.
#[derive(Clone)]
pub(super) struct Binary {
    pub name: &'static str,
    path: PathBuf,
}

impl Binary {
    pub(super) fn own() -> Result<Self, Failure> {
        Ok(Self {
            name: FENCEPOST,
            path: env::current_exe().map_err(failed)?,
        })
    }

    /// This program, then the baseline.
    pub(super) fn all(args: &BrokerLoad) -> Result<Vec<Self>, Failure> {
        let mut binaries = vec![Self::own()?];
        if let Some(path) = &args.baseline {
            let path = path
                .canonicalize()
                .map_err(|error| Failure::Usage(format!("--baseline {path:?}: {error}")))?;
            let name = "baseline";
            binaries.push(Self { name, path });
        }
        Ok(binaries)
    }

    pub(super) fn named(&self, name: &'static str) -> Self {
        let path = self.path.clone();
        Self { name, path }
    }
}

/// A single node or a cluster on this machine, with temporary data. Nodes are indexed from 0. Dropping it kills them.
pub(super) struct Broker {
    name: &'static str,
    fsync: FsyncArg,
    layout: Layout,
    processes: Processes,
    /// One for each node, if their CPU time is limited.
    cgroups: Vec<Cgroup>,
    /// Security settings as `KEY=VALUE` for Java clients, and parsed for ours.
    client: (Vec<String>, ClientConfig),
}

enum Processes {
    /// With the addresses of their metrics.
    Fencepost(Vec<Serve>, Vec<SocketAddr>),
    Kafka(KafkaServer),
}

impl Broker {
    fn new(name: &'static str, fsync: FsyncArg, layout: Layout, processes: Processes) -> Self {
        Self {
            name,
            fsync,
            layout,
            processes,
            cgroups: Vec::new(),
            client: Default::default(),
        }
    }

    /// One node, with settings as `KEY=VALUE`.
    pub(super) fn fencepost(
        binary: &Binary,
        fsync: FsyncArg,
        settings: &[String],
    ) -> Result<Self, Failure> {
        let (node, metrics) = tempfile::tempdir()
            .and_then(|data| serve(binary, data, fsync, settings))
            .map_err(failed)?;
        Ok(Self::new(
            binary.name,
            fsync,
            Layout::SINGLE_NODE,
            Processes::Fencepost(vec![node], vec![metrics]),
        ))
    }

    /// A cluster, which always fsyncs.
    pub(super) fn fencepost_cluster(binary: &Binary, layout: Layout) -> Result<Self, Failure> {
        let arguments = layout.init_arguments().map_err(failed)?;
        // Concurrently, because a node may need a quorum to become ready.
        let started: io::Result<_> = thread::scope(|scope| {
            let start = |arguments: String| {
                scope.spawn(move || {
                    serve(
                        binary,
                        cluster_init(binary, &arguments)?,
                        FsyncArg::Group,
                        &[],
                    )
                })
            };
            let threads: Vec<_> = arguments.into_iter().map(start).collect();
            threads
                .into_iter()
                .map(|it| it.join().expect("starting does not panic"))
                .collect()
        });
        let (nodes, metrics) = started.map_err(failed)?;
        Ok(Self::new(
            binary.name,
            FsyncArg::Group,
            layout,
            Processes::Fencepost(nodes, metrics),
        ))
    }

    /// One node of Apache Kafka with its defaults.
    pub(super) fn kafka(fsync: FsyncArg) -> Result<Self, Failure> {
        let flush = (fsync == FsyncArg::Group).then_some((FLUSH_INTERVAL, "1"));
        let kafka = KafkaServer::start_as_released(flush.as_slice()).map_err(not_started)?;
        Ok(Self::new(
            KAFKA,
            fsync,
            Layout::SINGLE_NODE,
            Processes::Kafka(kafka),
        ))
    }

    /// Apache Kafka tuned for short transactions and quick fail-over. docs/results/benchmarks.md gives the reason for each setting.
    pub(super) fn tuned_kafka(
        fsync: FsyncArg,
        layout: Layout,
        overrides: &[String],
    ) -> Result<Self, Failure> {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let mut properties = vec![
            "add.partitions.to.txn.retry.backoff.ms=1".to_owned(),
            "group.coordinator.append.linger.ms=0".to_owned(),
            format!("num.network.threads={cores}"),
            match fsync {
                FsyncArg::Never => format!("num.io.threads={}", 2 * cores),
                // Request handlers then block on the disk, so their number is not reduced.
                FsyncArg::Group => format!("{FLUSH_INTERVAL}=1"),
            },
        ];
        let (nodes, replicas) = (layout.nodes(), layout.replicas);
        if replicas < nodes {
            let majority = replicas / 2 + 1;
            properties.extend([
                format!("offsets.topic.replication.factor={replicas}"),
                format!("transaction.state.log.replication.factor={replicas}"),
                format!("transaction.state.log.min.isr={majority}"),
                format!("min.insync.replicas={majority}"),
            ]);
        }
        // Fail-over is not compared with shards, and many JVMs on one machine would miss these heartbeats.
        if nodes > 1 && layout.shards == 1 {
            let failover = [
                "broker.session.timeout.ms=3000",
                "broker.heartbeat.interval.ms=500",
                "replica.fetch.backoff.ms=100",
            ];
            properties.extend(failover.map(String::from));
        }
        properties.extend_from_slice(overrides);
        let kafka = KafkaServer::start_quorum(nodes, &properties).map_err(not_started)?;
        Ok(Self::new(
            KAFKA_TUNED,
            fsync,
            layout,
            Processes::Kafka(kafka),
        ))
    }

    /// Sets the properties that its clients need.
    pub(super) fn with_client(mut self, properties: &[String]) -> Result<Self, Failure> {
        let config = ClientConfig::parse(properties.join("\n").as_bytes()).map_err(failed)?;
        self.client = (properties.to_vec(), config);
        Ok(self)
    }

    pub(super) fn client_properties(&self) -> &[String] {
        &self.client.0
    }

    /// Its name in reports.
    pub(super) fn name(&self) -> &'static str {
        self.name
    }

    pub(super) fn fsync(&self) -> FsyncArg {
        self.fsync
    }

    pub(super) fn layout(&self) -> Layout {
        self.layout
    }

    pub(super) fn nodes(&self) -> usize {
        self.layout.nodes()
    }

    /// The client address of the first node.
    pub(super) fn address(&self) -> SocketAddr {
        self.node_address(0)
    }

    pub(super) fn node_address(&self, node: usize) -> SocketAddr {
        match &self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].address(),
            Processes::Kafka(kafka) => kafka.address(node + 1),
        }
    }

    pub(super) fn endpoint(&self, node: usize) -> Endpoint {
        let address = self.node_address(node);
        Endpoint::new(&address.ip().to_string(), address.port(), &self.client.1)
    }

    pub(super) fn bootstrap_servers(&self) -> String {
        let addresses = (0..self.nodes()).map(|node| self.node_address(node).to_string());
        addresses.collect::<Vec<_>>().join(",")
    }

    /// The process of a single-node Apache Kafka.
    pub(super) fn kafka_process(&self) -> Option<u32> {
        self.process_id(0)
            .filter(|_| matches!(self.processes, Processes::Kafka(_)) && self.nodes() == 1)
    }

    fn process_id(&self, node: usize) -> Option<u32> {
        match &self.processes {
            Processes::Fencepost(nodes, _) => Some(nodes[node].process_id()),
            Processes::Kafka(kafka) => kafka.process_id(node + 1),
        }
    }

    /// Sends SIGKILL to a node.
    pub(super) fn kill(&mut self, node: usize) -> Result<(), Failure> {
        match &mut self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].kill().map_err(failed),
            Processes::Kafka(kafka) => kafka.kill(node + 1).map_err(failed),
        }
    }

    /// Restarts a node with SIGTERM, and returns how long it took to exit.
    pub(super) fn stop_and_restart(&mut self, node: usize) -> Result<Duration, Failure> {
        let began = Instant::now();
        let stopped = match &mut self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].stop(),
            Processes::Kafka(kafka) => kafka.stop(node + 1),
        };
        let took = began.elapsed();
        stopped.map_err(failed)?;
        self.restart(node).map(|()| took)
    }

    /// Starts a stopped node, and waits until it accepts connections.
    pub(super) fn restart(&mut self, node: usize) -> Result<(), Failure> {
        match &mut self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].restart().map_err(failed),
            Processes::Kafka(kafka) => kafka.restart(node + 1).map_err(not_started),
        }
    }

    /// Stops Fencepost's nodes cleanly, and returns the size of each one's data directory.
    pub(super) fn stop_and_measure_data(&mut self) -> Result<Vec<u64>, Failure> {
        let Processes::Fencepost(nodes, _) = &mut self.processes else {
            return Ok(Vec::new());
        };
        let measure = |node: &mut Serve| {
            node.stop()
                .and_then(|()| usage::allocated_bytes(node.data()))
        };
        nodes
            .iter_mut()
            .map(measure)
            .collect::<io::Result<_>>()
            .map_err(failed)
    }

    /// Limits each node to this percentage of a core, until it restarts.
    pub(super) fn limit_cpu(&mut self, percent: u16) -> io::Result<()> {
        for node in 0..self.nodes() {
            let process = self.process_id(node).ok_or(io::ErrorKind::NotFound)?;
            self.cgroups.push(Cgroup::limit(process, percent)?);
        }
        Ok(())
    }

    pub(super) fn throttling(&self, node: usize) -> Option<Throttling> {
        self.cgroups.get(node)?.throttling()
    }

    pub(super) fn cpu_ms(&self, node: usize) -> Option<u64> {
        usage::process_cpu_ms(self.process_id(node)?)
    }

    /// The memory of the first node.
    pub(super) fn resident_bytes(&self) -> Option<u64> {
        usage::resident_bytes(self.process_id(0)?)
    }

    /// The resource usage of all nodes so far.
    pub(super) fn used(&self) -> Used {
        let metrics = match &self.processes {
            Processes::Fencepost(_, metrics) => &metrics[..],
            Processes::Kafka(..) => &[],
        };
        Used::by((0..self.nodes()).map(|node| self.process_id(node)), metrics)
    }
}

impl Drop for Broker {
    /// Kafka's controlled shutdown would wait for a quorum that no longer exists.
    fn drop(&mut self) {
        // A binary that packaging/with-pgo has instrumented writes its profile only if it exits cleanly.
        if env::var_os("LLVM_PROFILE_FILE").is_some() {
            let _ = self.stop_and_measure_data();
        }
        for node in 0..self.nodes() {
            // The node may be down already.
            let _ = self.kill(node);
        }
    }
}

/// Starts a node, and returns it with the address of its metrics.
fn serve(
    binary: &Binary,
    data: TempDir,
    fsync: FsyncArg,
    settings: &[String],
) -> io::Result<(Serve, SocketAddr)> {
    let metrics = free_address()?;
    let address = metrics.to_string();
    // With --orders, the node exits when this process does.
    let mut arguments = vec![
        "--fsync",
        fsync.name(),
        "--metrics",
        &address,
        "--log",
        "warn",
        "--orders",
    ];
    arguments.extend(settings.iter().flat_map(|it| ["--set", it]));
    Ok((Serve::start_in(&binary.path, &arguments, data)?, metrics))
}

fn cluster_init(binary: &Binary, arguments: &str) -> io::Result<TempDir> {
    let data = tempfile::tempdir()?;
    let output = Command::new(&binary.path)
        .args(["cluster", "init", "--cluster-id", "bench"])
        .args(arguments.split_whitespace())
        .arg("--data-dir")
        .arg(data.path())
        .output()?;
    match output.status.success() {
        true => Ok(data),
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr))),
    }
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::Internal(format!("controlling the broker: {error}"))
}

fn not_started(error: StartError) -> Failure {
    Failure::Unreachable(error.to_string())
}
