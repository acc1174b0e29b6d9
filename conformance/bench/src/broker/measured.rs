//! The brokers under test: their settings and processes.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, io, thread};

use fencepost_harness::kafka_server::{KafkaServer, StartError};
use fencepost_harness::{Serve, free_address};
use fencepost_wire::{ClientConfig, Endpoint};
use tempfile::TempDir;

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
    processes: Processes,
    /// Security settings as `KEY=VALUE` for Java clients, and parsed for ours.
    client: (Vec<String>, ClientConfig),
}

enum Processes {
    /// With the addresses of their metrics.
    Fencepost(Vec<Serve>, Vec<SocketAddr>),
    /// With the number of nodes.
    Kafka(KafkaServer, usize),
}

impl Broker {
    fn new(name: &'static str, fsync: FsyncArg, processes: Processes) -> Self {
        Self {
            name,
            fsync,
            processes,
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
            Processes::Fencepost(vec![node], vec![metrics]),
        ))
    }

    /// A cluster, which always fsyncs.
    pub(super) fn fencepost_cluster(binary: &Binary, nodes: usize) -> Result<Self, Failure> {
        let voters = (1..=nodes).map(|id| Ok(format!("{id}@{}", free_address()?)));
        let voters = &voters
            .collect::<io::Result<Vec<_>>>()
            .map_err(failed)?
            .join(",");
        // Concurrently, because a node may need a quorum to become ready.
        let started: io::Result<_> = thread::scope(|scope| {
            let start = |id| {
                scope.spawn(move || {
                    serve(
                        binary,
                        cluster_init(binary, id, voters)?,
                        FsyncArg::Group,
                        &[],
                    )
                })
            };
            let threads: Vec<_> = (1..=nodes).map(start).collect();
            threads
                .into_iter()
                .map(|it| it.join().expect("starting does not panic"))
                .collect()
        });
        let (nodes, metrics) = started.map_err(failed)?;
        Ok(Self::new(
            binary.name,
            FsyncArg::Group,
            Processes::Fencepost(nodes, metrics),
        ))
    }

    /// One node of Apache Kafka with its defaults.
    pub(super) fn kafka(fsync: FsyncArg) -> Result<Self, Failure> {
        let flush = (fsync == FsyncArg::Group).then_some((FLUSH_INTERVAL, "1"));
        let kafka = KafkaServer::start_as_released(flush.as_slice()).map_err(not_started)?;
        Ok(Self::new(KAFKA, fsync, Processes::Kafka(kafka, 1)))
    }

    /// Apache Kafka tuned for short transactions and quick fail-over. docs/results/benchmarks.md gives the reason for each setting.
    pub(super) fn tuned_kafka(
        fsync: FsyncArg,
        nodes: usize,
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
        if nodes > 1 {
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
            Processes::Kafka(kafka, nodes),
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

    pub(super) fn nodes(&self) -> usize {
        match &self.processes {
            Processes::Fencepost(nodes, _) => nodes.len(),
            Processes::Kafka(_, nodes) => *nodes,
        }
    }

    /// The client address of the first node.
    pub(super) fn address(&self) -> SocketAddr {
        self.node_address(0)
    }

    pub(super) fn node_address(&self, node: usize) -> SocketAddr {
        match &self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].address(),
            Processes::Kafka(kafka, _) => kafka.address(node + 1),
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
            .filter(|_| matches!(self.processes, Processes::Kafka(_, 1)))
    }

    fn process_id(&self, node: usize) -> Option<u32> {
        match &self.processes {
            Processes::Fencepost(nodes, _) => Some(nodes[node].process_id()),
            Processes::Kafka(kafka, _) => kafka.process_id(node + 1),
        }
    }

    /// Sends SIGKILL to a node.
    pub(super) fn kill(&mut self, node: usize) -> Result<(), Failure> {
        match &mut self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].kill().map_err(failed),
            Processes::Kafka(kafka, _) => kafka.kill(node + 1).map_err(failed),
        }
    }

    /// Restarts a node with SIGTERM, and returns how long it took to exit.
    pub(super) fn stop_and_restart(&mut self, node: usize) -> Result<Duration, Failure> {
        let began = Instant::now();
        let stopped = match &mut self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].stop(),
            Processes::Kafka(kafka, _) => kafka.stop(node + 1),
        };
        let took = began.elapsed();
        stopped.map_err(failed)?;
        self.restart(node).map(|()| took)
    }

    /// Starts a stopped node, and waits until it accepts connections.
    pub(super) fn restart(&mut self, node: usize) -> Result<(), Failure> {
        match &mut self.processes {
            Processes::Fencepost(nodes, _) => nodes[node].restart().map_err(failed),
            Processes::Kafka(kafka, _) => kafka.restart(node + 1).map_err(not_started),
        }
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

fn cluster_init(binary: &Binary, id: usize, voters: &str) -> io::Result<TempDir> {
    let data = tempfile::tempdir()?;
    let output = Command::new(&binary.path)
        .args(["cluster", "init", "--cluster-id", "bench"])
        .args(["--node-id", &id.to_string(), "--voters", voters])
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
