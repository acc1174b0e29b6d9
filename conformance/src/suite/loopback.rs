//! Our own broker on a TCP port, in memory, for tests: [`fencepost_broker`] with a log that starts empty.
//!
//! Tests can block its log, advance its clock, fail a write and restart it.

use std::io;
use std::net::SocketAddr;

use fencepost::coordinator::Config;
use fencepost::types::TransactionVersion;
pub use fencepost_broker::node::{Blocks, FaultCommand, Rights, Tamper};
use fencepost_broker::node::{Node, NodeConfig, Unwatched, Watch};
use fencepost_broker::server::{Server, ServerConfig};

/// The largest request that is read, in bytes.
const MAX_FRAME: usize = 16 * 1024 * 1024;
/// Connections that are open at one time; further ones are closed at once.
const MAX_CONNECTIONS: usize = 512;

/// How a loopback broker is set up.
#[derive(Clone, Copy, Debug)]
pub struct LoopbackConfig {
    /// Where it listens; port 0 for a free one.
    pub listen: SocketAddr,
    /// The cluster's finalized `transaction.version`.
    pub transaction_version: TransactionVersion,
    /// Whether a transaction's first batch is verified: `transaction.partition.verification.enable`.
    pub verification: bool,
    /// The transaction coordinator's settings, with two-phase commit enabled.
    pub coordinator: Config,
    /// How many producer IDs a block has.
    pub producer_id_block: i32,
    /// An injected fault.
    pub tamper: Tamper,
}

impl LoopbackConfig {
    /// On a free port of 127.0.0.1, without any fault.
    #[must_use]
    pub fn new(transaction_version: TransactionVersion) -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            transaction_version,
            verification: true,
            coordinator: Config::default(),
            producer_id_block: 1000,
            tamper: Tamper::NONE,
        }
    }
}

impl LoopbackConfig {
    fn node(&self, address: SocketAddr) -> NodeConfig {
        let advertised = (address.ip().to_string(), address.port());
        let mut node = NodeConfig::new(advertised, self.transaction_version);
        node.coordinator = Config {
            two_phase_commit_enable: true,
            ..self.coordinator
        };
        node.group.initial_rebalance_delay_ms = 0;
        node.partition.verification = self.verification;
        node.producer_id_block = self.producer_id_block;
        node.auto_create_topics = false;
        // The suite plays the coordinator, to test the partitions' checks of markers.
        node.trusts_markers = true;
        node.tamper = self.tamper;
        node
    }
}

/// A running loopback broker; it stops when it is dropped.
#[derive(Debug)]
pub struct Loopback {
    server: Server,
}

impl Loopback {
    /// Listens, and serves until it is dropped.
    ///
    /// # Errors
    /// If the address cannot be bound or a thread cannot start.
    pub fn start(config: LoopbackConfig) -> io::Result<Self> {
        Self::begin(config, Box::new(Unwatched))
    }

    /// Starts the broker, which reports its internal events to `watch`.
    pub(crate) fn begin(config: LoopbackConfig, watch: Box<dyn Watch>) -> io::Result<Self> {
        let mut server = ServerConfig::new(config.listen);
        server.max_request_bytes = MAX_FRAME;
        server.max_connections = MAX_CONNECTIONS;
        let server = Server::start(server, None, |address, clock| {
            io::Result::Ok(Node::new(config.node(address), clock, watch))
        })?;
        Ok(Self { server })
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// The number of pending requests.
    ///
    /// # Errors
    /// If the broker's thread has ended.
    pub fn unanswered(&self) -> io::Result<usize> {
        self.server.unanswered()
    }

    /// Enables or disables the transaction coordinator.
    ///
    /// # Errors
    /// If the broker's thread has ended.
    pub fn coordinate(&self, does: bool) -> io::Result<()> {
        self.server.coordinator()(does)
    }

    /// Applies a command and waits for it to complete.
    ///
    /// # Errors
    /// If the broker's thread has ended.
    pub fn operate(&self, command: FaultCommand) -> io::Result<()> {
        self.server.operate(command)
    }
}
