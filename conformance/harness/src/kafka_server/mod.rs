//! Starts Apache Kafka, the reference implementation for tests.
//!
//! It runs in KRaft mode on free loopback ports, in a temporary directory. Maven resolves the classpath
//! (`conformance/harness/kafka/pom.xml`) for JDK 25. Nodes can be killed, restarted and paused.

mod classpath;
mod node;
mod quorum;

use std::fmt;
use std::fs;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

pub use classpath::resolve_classpath;
use node::Node;

use crate::free_address;
use crate::wait::poll_until;

/// How to start Kafka.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaConfig {
    /// Feature level of `transaction.version`: 0, 1 or 2.
    pub transaction_version: i16,
    /// Brokers: node 1 is broker and controller, the others are brokers only. At least 1.
    pub nodes: usize,
    /// Further lines for each node's server.properties, name and value.
    pub properties: Vec<(String, String)>,
}

impl KafkaConfig {
    /// One node at this `transaction.version`.
    #[must_use]
    pub const fn one_node(transaction_version: i16) -> Self {
        Self {
            transaction_version,
            nodes: 1,
            properties: Vec::new(),
        }
    }

    /// Two brokers at this `transaction.version`: a partition led by broker 2 holds a transaction
    /// in Prepare* while broker 2 is paused.
    #[must_use]
    pub const fn two_brokers(transaction_version: i16) -> Self {
        Self {
            transaction_version,
            nodes: 2,
            properties: Vec::new(),
        }
    }
}

impl KafkaConfig {
    /// Two brokers that both have every partition of `__transaction_state`: while broker 2 is
    /// paused, which it may be for half a minute, nothing of that log is replicated.
    #[must_use]
    pub fn replicated_log(transaction_version: i16) -> Self {
        let properties = [
            ("transaction.state.log.replication.factor", "2"),
            ("broker.session.timeout.ms", "30000"),
            ("replica.lag.time.max.ms", "30000"),
        ];
        Self {
            properties: properties
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .to_vec(),
            ..Self::two_brokers(transaction_version)
        }
    }
}

/// JVM options for tests, which favour startup time over throughput.
const QUICK_START: &[&str] = &["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
/// Those of Kafka's own start scripts.
const AS_RELEASED: &[&str] = &[
    "-Xmx1G",
    "-Xms1G",
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
];
/// The settings that all tests share.
const COMMON: &str = include_str!("../../kafka/server.properties");
/// The settings that a single node requires.
const ONE_NODE: &str = "\
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
";

/// Why Kafka did not start.
#[derive(Debug)]
pub enum StartError {
    /// Java or Maven is missing; a test may skip.
    Missing(String),
    /// Startup failed.
    Failed(String),
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing(what) => write!(f, "Apache Kafka cannot run here: {what}"),
            Self::Failed(what) => write!(f, "Apache Kafka did not start: {what}"),
        }
    }
}

impl std::error::Error for StartError {}

impl From<io::Error> for StartError {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Kafka's own classpath, clients included, as Maven resolves it.
///
/// # Errors
/// As [`KafkaServer::start`].
pub fn classpath() -> Result<String, StartError> {
    classpath::of_server(None)
}

/// A running Kafka. Dropping it stops every node and removes the directory.
#[derive(Debug)]
pub struct KafkaServer {
    nodes: Vec<Node>,
    directory: PathBuf,
}

impl KafkaServer {
    /// Formats fresh storage, starts the nodes and waits until each accepts connections.
    ///
    /// # Errors
    /// [`StartError::Missing`] without java or mvn; [`StartError::Failed`] with the end of the
    /// node's log otherwise.
    pub fn start(config: &KafkaConfig) -> Result<Self, StartError> {
        Self::start_with(None, config, COMMON, QUICK_START, "", &Ok)
    }

    /// Starts Kafka with one more listener on node 1 for each security protocol, named after it. Returns their addresses.
    ///
    /// Stores, users and the authorizer belong in `config.properties`. Kafka's own connections stay on PLAINTEXT.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_with_listeners<const N: usize>(
        config: &KafkaConfig,
        protocols: [&str; N],
    ) -> Result<(Self, [SocketAddr; N]), StartError> {
        let mut common = COMMON.to_owned();
        common += "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT";
        let mut addresses = [SocketAddr::from((Ipv4Addr::LOCALHOST, 0)); N];
        let mut listeners = String::new();
        for (protocol, address) in protocols.iter().zip(&mut addresses) {
            *address = free_address()?;
            common += &format!(",{protocol}:{protocol}");
            listeners += &format!(",{protocol}://{address}");
        }
        let server = Self::start_with(None, config, &common, QUICK_START, &listeners, &Ok)?;
        let listens = || addresses.iter().all(|it| TcpStream::connect(it).is_ok());
        match poll_until(node::READY_WITHIN, listens) {
            true => Ok((server, addresses)),
            false => Err(StartError::Failed("a listener did not open".to_owned())),
        }
    }

    /// Starts Kafka so that every listener, including the controller's, advertises the address that `proxy` returns for it.
    /// Traffic between nodes then passes through the proxy, which [`Self::address`] bypasses.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_proxied(
        config: &KafkaConfig,
        proxy: impl Fn(SocketAddr) -> io::Result<SocketAddr>,
    ) -> Result<Self, StartError> {
        Self::start_with(None, config, COMMON, QUICK_START, "", &proxy)
    }

    /// Starts this release of Kafka, such as `3.7.2`. Kafka 3 ignores the configured `transaction.version`.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_release(release: &str, config: &KafkaConfig) -> Result<Self, StartError> {
        Self::start_with(Some(release), config, COMMON, QUICK_START, "", &Ok)
    }

    /// One node for benchmarks, with the JVM options of Kafka's start scripts and Kafka's default for each setting not given.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_as_released(properties: &[(&str, &str)]) -> Result<Self, StartError> {
        Self::start_one_node(properties, AS_RELEASED)
    }

    /// One node with JVM options for a short test, and Kafka's default for each setting not given.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_with_defaults(properties: &[(&str, &str)]) -> Result<Self, StartError> {
        Self::start_one_node(properties, QUICK_START)
    }

    fn start_one_node(
        properties: &[(&str, &str)],
        java_options: &'static [&'static str],
    ) -> Result<Self, StartError> {
        let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        let config = KafkaConfig {
            properties: properties.iter().map(owned).collect(),
            ..KafkaConfig::one_node(2)
        };
        Self::start_with(None, &config, ONE_NODE, java_options, "", &Ok)
    }

    fn start_with(
        release: Option<&str>,
        config: &KafkaConfig,
        common: &str,
        java_options: &'static [&'static str],
        more_listeners: &str,
        advertise: &dyn Fn(SocketAddr) -> io::Result<SocketAddr>,
    ) -> Result<Self, StartError> {
        let classpath = classpath::of_server(release)?;
        let mut server = Self {
            nodes: Vec::new(),
            directory: fresh_directory()?,
        };
        let controller = Listener::new(advertise)?;
        let voter = controller.advertised;
        let is_kafka_3 = release.is_some_and(|it| it.starts_with("3."));
        let common = &match is_kafka_3 {
            true => format!("{common}\ncontroller.quorum.voters=1@{voter}"),
            false => format!("{common}\ncontroller.quorum.bootstrap.servers={voter}"),
        };
        for id in 1..=config.nodes.max(1) {
            let broker = Listener::new(advertise)?;
            let node = Node {
                id,
                address: broker.bound,
                directory: server.directory.join(format!("node{id}")),
                classpath: classpath.clone(),
                java_options,
                process: None,
            };
            fs::create_dir_all(&node.directory)?;
            fs::write(
                node.properties(),
                properties(config, common, &node, broker, controller, more_listeners),
            )?;
            node.format((!is_kafka_3).then_some(config.transaction_version))?;
            server.nodes.push(node);
        }
        for node in &mut server.nodes {
            node.launch()?;
        }
        for node in &mut server.nodes {
            node.wait_until_ready()?;
        }
        Ok(server)
    }

    /// Address of the first broker.
    #[must_use]
    pub fn bootstrap(&self) -> SocketAddr {
        self.address(1)
    }

    /// Address of broker `id`, from 1.
    ///
    /// # Panics
    /// If there is no such broker.
    #[must_use]
    pub fn address(&self, id: usize) -> SocketAddr {
        self.nodes[id - 1].address
    }

    /// The process of broker `id`, while it runs.
    ///
    /// # Panics
    /// If there is no such broker.
    #[must_use]
    pub fn process_id(&self, id: usize) -> Option<u32> {
        let process = self.nodes[id - 1].process.as_ref();
        process.map(|(_, process_id)| *process_id)
    }

    /// Kills broker `id` with SIGKILL; its data stays.
    ///
    /// # Errors
    /// If the signal cannot be sent.
    ///
    /// # Panics
    /// If there is no such broker.
    pub fn kill(&mut self, id: usize) -> io::Result<()> {
        self.nodes[id - 1].kill()
    }

    /// Stops broker `id` with SIGTERM and waits for it; its data stays.
    ///
    /// # Errors
    /// If the signal cannot be sent.
    ///
    /// # Panics
    /// If there is no such broker.
    pub fn stop(&mut self, id: usize) -> io::Result<()> {
        self.nodes[id - 1].stop()
    }

    /// Starts broker `id` again on its data and its old port.
    ///
    /// # Errors
    /// As [`Self::start`].
    ///
    /// # Panics
    /// If there is no such broker.
    pub fn restart(&mut self, id: usize) -> Result<(), StartError> {
        let node = &mut self.nodes[id - 1];
        node.launch()?;
        node.wait_until_ready()
    }

    /// Pauses broker `id` (SIGSTOP). Its connections stay open.
    ///
    /// # Errors
    /// If the signal cannot be sent.
    ///
    /// # Panics
    /// If there is no such broker.
    pub fn pause(&mut self, id: usize) -> io::Result<()> {
        self.nodes[id - 1].signal("STOP")
    }

    /// Resumes broker `id` (SIGCONT).
    ///
    /// # Errors
    /// If the signal cannot be sent.
    ///
    /// # Panics
    /// If there is no such broker.
    pub fn resume(&mut self, id: usize) -> io::Result<()> {
        self.nodes[id - 1].signal("CONT")
    }
}

impl Drop for KafkaServer {
    fn drop(&mut self) {
        // Brokers stop first, because a controlled shutdown needs the controller.
        for node in self.nodes.iter_mut().rev() {
            // A node that cannot be stopped dies with its standard input, which closes here.
            let _ = node.stop();
        }
        // Best effort: any leftovers are in the temporary directory.
        let _ = fs::remove_dir_all(&self.directory);
    }
}

fn fresh_directory() -> io::Result<PathBuf> {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_nanos());
    let name = format!("fencepost-kafka-{}-{now}", std::process::id());
    let directory = std::env::temp_dir().join(name);
    fs::create_dir_all(&directory)?;
    Ok(directory)
}

#[derive(Clone, Copy)]
struct Listener {
    bound: SocketAddr,
    advertised: SocketAddr,
}

impl Listener {
    fn new(advertise: &dyn Fn(SocketAddr) -> io::Result<SocketAddr>) -> io::Result<Self> {
        let bound = free_address()?;
        let advertised = advertise(bound)?;
        Ok(Self { bound, advertised })
    }
}

fn properties(
    config: &KafkaConfig,
    common: &str,
    node: &Node,
    broker: Listener,
    controller: Listener,
    more_listeners: &str,
) -> String {
    let mut roles = "broker";
    let mut listeners = format!("PLAINTEXT://{}", broker.bound);
    let mut advertised = format!("PLAINTEXT://{}", broker.advertised);
    if node.id == 1 {
        roles = "broker,controller";
        listeners += &format!("{more_listeners},CONTROLLER://{}", controller.bound);
        advertised += more_listeners;
        // Only if needed, because Kafka 3.7 rejects an advertised controller listener.
        if controller.advertised != controller.bound {
            advertised += &format!(",CONTROLLER://{}", controller.advertised);
        }
    }
    let mut lines = vec![
        common.to_owned(),
        format!("process.roles={roles}"),
        format!("node.id={}", node.id),
        format!("listeners={listeners}"),
        format!("advertised.listeners={advertised}"),
        format!("log.dirs={}", node.directory.join("data").display()),
    ];
    lines.extend(
        config
            .properties
            .iter()
            .map(|(name, value)| format!("{name}={value}")),
    );
    lines.join("\n") + "\n"
}
