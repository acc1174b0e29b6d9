//! A cluster of `fencepost serve` processes on the loopback interface, operated through `fencepost cluster`.

mod network;
mod shards;
pub mod transactions;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::port::free_address;
use crate::program::program;
use crate::serve::Serve;
pub use network::Network;

/// Bounds each wait. Only a failing test waits this long.
pub const TIMEOUT: Duration = Duration::from_secs(90);

/// The result of something that may be retried.
pub type Attempt<T = ()> = Result<T, Box<dyn Error>>;

/// Retries until `attempt` succeeds, and panics after [`TIMEOUT`].
#[track_caller]
pub fn eventually<T>(mut attempt: impl FnMut() -> Attempt<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(Instant::now() < deadline, "after {TIMEOUT:?}: {error}"),
        }
        sleep(Duration::from_millis(50));
    }
}

/// `assert_eq!` for [`eventually`].
pub fn expect<T: PartialEq + Debug>(found: T, expected: T) -> Attempt {
    match found == expected {
        true => Ok(()),
        false => Err(format!("found {found:?}, expected {expected:?}").into()),
    }
}

/// A node's addresses, which survive its replacement.
#[derive(Clone, Copy, Debug)]
pub struct Addresses {
    /// For Kafka clients.
    pub client: SocketAddr,
    /// For Prometheus.
    pub metrics: SocketAddr,
    /// The proxy that other members connect to.
    peer: SocketAddr,
    /// Where the node itself listens for other members.
    pub behind_proxy: SocketAddr,
}

/// Nodes are numbered from 1. Dropping the cluster kills them.
pub struct Cluster {
    /// Broker settings as `KEY=VALUE`, for nodes that are launched from now on.
    pub settings: Vec<String>,
    /// The `--command-config` of a secured cluster.
    pub command_config: Option<PathBuf>,
    /// The binary of the nodes that are launched from now on.
    pub program: PathBuf,
    /// The links between the nodes.
    pub network: Arc<Network>,
    /// The shard of each node that is not in shard 0.
    pub shards: BTreeMap<i32, usize>,
    /// Other names than 127.0.0.1 for the hosts in peer addresses. The links of such nodes cannot be cut.
    pub hosts: BTreeMap<i32, &'static str>,
    addresses: BTreeMap<i32, Addresses>,
    processes: BTreeMap<i32, Serve>,
}

impl Cluster {
    /// Reserves addresses for this many nodes, and starts none.
    #[must_use]
    pub fn new(nodes: i32, settings: &[&str]) -> Self {
        let network = Arc::<Network>::default();
        let reserve = |node| {
            let [client, metrics, behind_proxy] = std::array::from_fn(|_| free_address());
            let peer = network.attach(node, behind_proxy);
            (
                node,
                Addresses {
                    client,
                    metrics,
                    peer,
                    behind_proxy,
                },
            )
        };
        Self {
            settings: settings.iter().map(ToString::to_string).collect(),
            command_config: None,
            program: program().to_owned(),
            addresses: (1..=nodes).map(reserve).collect(),
            network,
            shards: BTreeMap::new(),
            hosts: BTreeMap::new(),
            processes: BTreeMap::new(),
        }
    }

    /// Founds a cluster, and waits until all nodes have caught up.
    #[must_use]
    pub fn start(nodes: i32, settings: &[&str]) -> Self {
        let mut cluster = Self::new(nodes, settings);
        cluster.found(&cluster.nodes());
        cluster.await_replicas();
        cluster
    }

    /// Starts these nodes on empty directories, as the founders of a cluster or of their shard.
    pub fn found(&mut self, nodes: &[i32]) {
        self.found_with(nodes, &[]);
    }

    fn found_with(&mut self, nodes: &[i32], init: &[&str]) {
        let voters = self.members(nodes);
        for node in nodes {
            self.launch(
                *node,
                empty_directory(),
                &[&["--voters", &voters], init].concat(),
            );
        }
    }

    /// Starts a node on an empty directory, where it waits for [`Self::add`].
    pub fn join(&mut self, node: i32) {
        self.launch(
            node,
            empty_directory(),
            &["--join", "--voters", &self.member(node)],
        );
    }

    /// Runs `cluster add`.
    pub fn add(&self, node: i32) {
        let member = self.member(node);
        let shard = self.shards.get(&node).map(|it| format!("--shard={it}"));
        let mut arguments = vec!["add", &member, "--timeout", "90s"];
        arguments.extend(shard.as_deref());
        self.admin(&arguments).expect("the node is added");
    }

    /// Runs `cluster init` with these arguments and starts the node, after destroying any predecessor.
    pub fn launch(&mut self, node: i32, data: TempDir, init: &[&str]) {
        self.destroy(node);
        run(Command::new(&self.program)
            .args([
                "cluster",
                "init",
                "--cluster-id",
                "test",
                "--node-id",
                &node.to_string(),
            ])
            .args(init)
            .args(self.shard_arguments(node))
            .arg("--data-dir")
            .arg(data.path()))
        .expect("the directory is initialised");
        let addresses = self.addresses(node);
        let own = [
            format!("cluster.listen={}", addresses.behind_proxy),
            format!("metrics.listener={}", addresses.metrics),
        ];
        // With --orders, the node cannot outlive the test.
        let mut arguments = vec!["--orders"];
        arguments.extend(
            own.iter()
                .chain(&self.settings)
                .flat_map(|it| ["--set", it]),
        );
        let process = Serve::start_at(&self.program, &arguments, data, addresses.client);
        self.processes
            .insert(node, process.expect("the node starts"));
    }

    /// Gives a node another peer address, behind which it listens as before. The old address accepts no new connection.
    pub fn move_peer_address(&mut self, node: i32) {
        let addresses = self.addresses.get_mut(&node).expect("a known node");
        addresses.peer = self.network.attach(node, addresses.behind_proxy);
    }

    /// Sends SIGKILL to a node, and deletes its data directory.
    pub fn destroy(&mut self, node: i32) {
        self.processes.remove(&node);
    }

    /// The node's process.
    pub fn process(&mut self, node: i32) -> &mut Serve {
        self.processes
            .get_mut(&node)
            .expect("the node was launched")
    }

    /// All node IDs, including those that do not run.
    #[must_use]
    pub fn nodes(&self) -> Vec<i32> {
        self.addresses.keys().copied().collect()
    }

    /// The node's addresses.
    #[must_use]
    pub fn addresses(&self, node: i32) -> Addresses {
        self.addresses[&node]
    }

    /// The node as `ID@HOST:PORT`.
    #[must_use]
    pub fn member(&self, node: i32) -> String {
        let host = self.hosts.get(&node).unwrap_or(&"127.0.0.1");
        format!("{node}@{host}:{}", self.addresses(node).peer.port())
    }

    /// The nodes as `ID@HOST:PORT,...`.
    #[must_use]
    pub fn members(&self, nodes: &[i32]) -> String {
        let members: Vec<_> = nodes.iter().map(|it| self.member(*it)).collect();
        members.join(",")
    }

    /// The value of `bootstrap.servers`.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        let addresses = self.addresses.values().map(|it| it.client.to_string());
        addresses.collect::<Vec<_>>().join(",")
    }

    /// Runs a subcommand of `fencepost cluster`, and returns the status that it prints.
    ///
    /// # Errors
    /// Its exit code and output, unless the code is 0.
    pub fn admin(&self, arguments: &[&str]) -> Attempt<Value> {
        let mut command = Command::new(program());
        command
            .arg("cluster")
            .args(arguments)
            .args(["--bootstrap", &self.bootstrap()]);
        if let Some(file) = &self.command_config {
            command.arg("--command-config").arg(file);
        }
        run(&mut command)
    }

    /// Waits until every shard has a leader, and returns that of shard 0.
    #[must_use]
    pub fn leader(&self) -> i32 {
        self.leader_of(0)
    }

    /// The leader's client address.
    #[must_use]
    pub fn leader_address(&self) -> SocketAddr {
        self.addresses(self.leader()).client
    }

    /// Waits until every member has responded to its leader, and has all that was committed when the call began.
    pub fn await_replicas(&self) {
        (0..self.shard_count()).for_each(|it| self.await_shard(it));
    }

    /// The same for one shard.
    pub fn await_shard(&self, shard: usize) {
        let goal = eventually(|| self.shard_status(shard))["committed_entries"].as_u64();
        let began = Instant::now();
        eventually(|| {
            let waited = began.elapsed().as_millis() as u64;
            let status = self.shard_status(shard)?;
            let replicated =
                |it: &Value| Some(status["committed_entries"].as_u64()? - it["lag"].as_u64()?);
            let is_current = |it: &Value| {
                replicated(it) >= goal && it["silent_ms"].as_u64().is_some_and(|ms| ms < waited)
            };
            match status["members"]
                .as_array()
                .is_some_and(|it| it.iter().all(is_current))
            {
                true => Ok(()),
                false => Err(format!("a member lags: {status}").into()),
            }
        });
    }
}

fn empty_directory() -> TempDir {
    TempDir::new().expect("a temporary directory")
}

fn run(command: &mut Command) -> Attempt<Value> {
    let output = command.arg("--json").output()?;
    if !output.status.success() {
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        return Err(format!("{}: {text}", output.status).into());
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}
