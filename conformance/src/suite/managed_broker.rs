//! A broker that the suite starts, so that cases can pause, kill and restart it: Apache Kafka, or Fencepost as a child process or
//! in process.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_client::{Connection, ErrorCode, TopicSpec, WireError};
use fencepost_harness::Serve;
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer, StartError};

use crate::suite::loopback::{FaultCommand, Loopback, LoopbackConfig};

/// The cluster's topology.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Configuration {
    /// One node.
    OneNode,
    /// Two brokers, the internal topics on the first: a partition that the second one leads holds a transaction in Prepare* while
    /// that broker is paused.
    TwoBrokers,
    /// Two brokers that both have every partition of `__transaction_state`: while the second one is paused no transition is
    /// replicated, so each stays pending.
    ReplicatedLog,
}

impl Configuration {
    /// Every configuration.
    pub const ALL: [Self; 3] = [Self::OneNode, Self::TwoBrokers, Self::ReplicatedLog];

    /// Its command-line name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::OneNode => "one-node",
            Self::TwoBrokers => "two-brokers",
            Self::ReplicatedLog => "replicated-log",
        }
    }

    /// Parses a command-line name.
    #[must_use]
    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == word)
    }

    fn config(self, transaction_version: i16) -> KafkaConfig {
        match self {
            Self::OneNode => KafkaConfig::one_node(transaction_version),
            Self::TwoBrokers => KafkaConfig::two_brokers(transaction_version),
            Self::ReplicatedLog => KafkaConfig::replicated_log(transaction_version),
        }
    }
}

/// A broker that the suite started. Its processes stop when the last clone is dropped.
#[derive(Clone, Debug)]
pub struct ManagedBroker {
    configuration: Configuration,
    server: Server,
    started: StartedBy,
}

/// The `fencepost conform` option that starts it.
#[derive(Clone, Copy, Debug)]
enum StartedBy {
    Kafka,
    Serve,
    Profile,
}

#[derive(Clone, Debug)]
enum Server {
    Kafka(Arc<Mutex<KafkaServer>>),
    Loopback(Arc<Loopback>),
    /// The production broker, a process of its own.
    Serve(Arc<Mutex<Serve>>),
}

/// Settings for `fencepost serve` that enable every case and avoid rebalance delays.
const SERVED: [&str; 11] = [
    "--orders",
    // The broker shares our stderr, where a line for every topic would bury the progress line.
    "--log",
    "warn",
    "--set",
    "transaction.two.phase.commit.enable=true",
    "--set",
    "group.initial.rebalance.delay.ms=0",
    "--set",
    "auto.create.topics.enable=false",
    "--set",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
];

/// Lets the cases play the coordinator.
const TRUST_MARKERS: &str = "trust-markers";

/// The broker that cases pause.
const HALTED: usize = 2;
/// Within this time every thread of a paused process has stopped.
const STOPPED: Duration = Duration::from_millis(30);

/// Places the groups' partition on the first broker, which is never paused.
fn keep_groups_on_first(bootstrap: SocketAddr) -> Result<(), WireError> {
    let mut wire = Connection::open(bootstrap, Duration::from_secs(10))?;
    let topic = TopicSpec {
        name: "__consumer_offsets".to_owned(),
        replicas: vec![1],
        configs: vec![("cleanup.policy".to_owned(), "compact".to_owned())],
    };
    match wire.create_topic(&topic)? {
        ErrorCode::NONE => Ok(()),
        error => Err(WireError::Malformed(format!("CreateTopics: {error}"))),
    }
}

impl ManagedBroker {
    /// Starts Apache Kafka at a `transaction.version`.
    ///
    /// # Errors
    /// [`StartError`] if Java or Maven is missing, or Kafka does not start.
    pub fn start(
        configuration: Configuration,
        transaction_version: i16,
    ) -> Result<Self, StartError> {
        let server = KafkaServer::start(&configuration.config(transaction_version))?;
        if configuration != Configuration::OneNode {
            keep_groups_on_first(server.bootstrap())
                .map_err(|error| StartError::Failed(format!("__consumer_offsets: {error}")))?;
        }
        Ok(Self {
            configuration,
            server: Server::Kafka(Arc::new(Mutex::new(server))),
            started: StartedBy::Kafka,
        })
    }

    /// An in-process broker, which simulates the effects of pausing a second one.
    #[must_use]
    pub fn of_our_own(configuration: Configuration, loopback: Loopback) -> Self {
        Self {
            configuration,
            server: Server::Loopback(Arc::new(loopback)),
            started: StartedBy::Profile,
        }
    }

    /// Starts a killable process that accepts the arguments of `fencepost serve`.
    ///
    /// # Errors
    /// If the program does not start, or does not print `ready`.
    pub fn serve(program: &Path, transaction_version: i16) -> io::Result<Self> {
        let level = transaction_version.to_string();
        let mut arguments = vec!["--transaction-version", &level];
        arguments.extend(SERVED);
        let mut serve = Serve::start(program, &arguments)?;
        serve.order(TRUST_MARKERS)?;
        Ok(Self {
            configuration: Configuration::OneNode,
            server: Server::Serve(Arc::new(Mutex::new(serve))),
            started: StartedBy::Serve,
        })
    }

    /// An in-process broker, for the faults that a child process does not support.
    ///
    /// # Errors
    /// If no port can be bound.
    pub(super) fn beside_serve(
        configuration: Configuration,
        transaction_version: i16,
    ) -> io::Result<Self> {
        let level = match transaction_version {
            ..=0 => TransactionVersion::V0,
            1 => TransactionVersion::V1,
            2.. => TransactionVersion::V2,
        };
        let loopback = Loopback::start(LoopbackConfig::new(level))?;
        Ok(Self {
            started: StartedBy::Serve,
            ..Self::of_our_own(configuration, loopback)
        })
    }

    /// How it is set up.
    #[must_use]
    pub const fn configuration(&self) -> Configuration {
        self.configuration
    }

    /// Whether it is the in-process broker, which accepts every [`FaultCommand`].
    #[must_use]
    pub const fn takes_orders(&self) -> bool {
        matches!(self.server, Server::Loopback(_))
    }

    /// The `fencepost conform` arguments that rerun this case on such a broker.
    #[must_use]
    pub fn arguments(&self, transaction_version: i16, case: &str) -> String {
        let started = match self.started {
            StartedBy::Kafka => format!("--kafka {}", self.configuration.name()),
            StartedBy::Serve => "--serve".to_owned(),
            StartedBy::Profile => return "--profile mutation".to_owned(),
        };
        format!("{started} --transaction-version {transaction_version} {case}")
    }

    /// Address of the first broker.
    #[must_use]
    pub fn bootstrap(&self) -> SocketAddr {
        match &self.server {
            Server::Kafka(server) => locked(server).bootstrap(),
            Server::Loopback(loopback) => loopback.address(),
            Server::Serve(serve) => locked(serve).address(),
        }
    }

    /// Pauses the second broker (SIGSTOP), or simulates that.
    ///
    /// # Errors
    /// If the signal cannot be sent.
    pub fn halt(&self) -> io::Result<()> {
        match (&self.server, self.configuration) {
            (Server::Kafka(server), _) => {
                locked(server).pause(HALTED)?;
                std::thread::sleep(STOPPED);
                Ok(())
            }
            (Server::Loopback(loopback), Configuration::ReplicatedLog) => {
                loopback.operate(FaultCommand::HoldLog)
            }
            (Server::Loopback(loopback), Configuration::TwoBrokers) => {
                loopback.operate(FaultCommand::HoldMarkers)
            }
            (Server::Loopback(_), Configuration::OneNode) | (Server::Serve(_), _) => Ok(()),
        }
    }

    /// Resumes the second broker (SIGCONT).
    ///
    /// # Errors
    /// If the signal cannot be sent.
    pub fn let_go(&self) -> io::Result<()> {
        match &self.server {
            Server::Kafka(server) => locked(server).resume(HALTED),
            Server::Loopback(loopback) => loopback.operate(FaultCommand::LetGo),
            Server::Serve(_) => Ok(()),
        }
    }

    /// Stops the first broker with SIGKILL, or SIGTERM if `gently`, and restarts it on its data.
    ///
    /// # Errors
    /// [`StartError`] if the broker does not start again.
    pub fn restart(&self, gently: bool) -> Result<(), StartError> {
        match &self.server {
            Server::Kafka(server) => {
                let mut server = locked(server);
                if gently {
                    server.stop(1)?;
                } else {
                    server.kill(1)?;
                }
                server.restart(1)
            }
            Server::Loopback(loopback) => loopback
                .operate(FaultCommand::Restart { gently })
                .map_err(|error| StartError::Failed(error.to_string())),
            Server::Serve(serve) => {
                let mut serve = locked(serve);
                match gently {
                    true => serve.stop()?,
                    false => serve.kill()?,
                }
                serve.restart()?;
                Ok(serve.order(TRUST_MARKERS)?)
            }
        }
    }

    /// Enables or disables the only broker's transaction coordinator. Returns false if unsupported.
    ///
    /// # Errors
    /// If it has ended.
    pub fn coordinate(&self, does: bool) -> io::Result<bool> {
        match &self.server {
            Server::Kafka(_) => return Ok(false),
            Server::Loopback(loopback) => loopback.coordinate(does)?,
            Server::Serve(serve) => locked(serve).order(match does {
                true => "coordinator back",
                false => "coordinator away",
            })?,
        }
        Ok(true)
    }

    /// The number of pending requests; `None` for another process.
    ///
    /// # Errors
    /// If the broker's thread has ended.
    pub fn unanswered(&self) -> io::Result<Option<usize>> {
        match &self.server {
            Server::Kafka(_) | Server::Serve(_) => Ok(None),
            Server::Loopback(loopback) => loopback.unanswered().map(Some),
        }
    }

    /// Applies a command to the in-process broker. Returns false for another process.
    ///
    /// # Errors
    /// If its thread has ended.
    pub fn operate(&self, command: FaultCommand) -> io::Result<bool> {
        match &self.server {
            Server::Kafka(_) | Server::Serve(_) => Ok(false),
            Server::Loopback(loopback) => loopback.operate(command).map(|()| true),
        }
    }
}

fn locked<T>(server: &Mutex<T>) -> MutexGuard<'_, T> {
    // A case that panicked has left the processes as they are.
    server.lock().unwrap_or_else(PoisonError::into_inner)
}
