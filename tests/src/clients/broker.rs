//! The brokers that the clients are run on.

use std::any::Any;
use std::net::SocketAddr;

use fencepost_conformance::suite::kafka_server::{KafkaConfig, KafkaServer, StartError};

use crate::program::program;
use crate::serve::Serve;

/// Which broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broker {
    /// Apache Kafka 4.4.0, the reference: a failure here is the test program's fault.
    Kafka,
    /// `fencepost serve`.
    Ours,
}

/// A broker that runs until it is dropped.
#[derive(Debug)]
pub struct Running {
    /// Where clients connect.
    pub address: SocketAddr,
    /// Stops the broker when dropped.
    _server: Box<dyn Any>,
}

impl Broker {
    /// Starts it on a free port of the loopback interface.
    ///
    /// # Errors
    /// If something is missing, or it does not start.
    pub fn start(self) -> Result<Running, StartError> {
        match self {
            Self::Kafka => {
                let server = KafkaServer::start(&KafkaConfig::one_node(2))?;
                Ok(Running {
                    address: server.bootstrap(),
                    _server: Box::new(server),
                })
            }
            Self::Ours => {
                let server = Serve::start(
                    program(),
                    // Short enough for a client to wait for.
                    &[
                        "--set",
                        "transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
                    ],
                )?;
                Ok(Running {
                    address: server.address(),
                    _server: Box::new(server),
                })
            }
        }
    }
}
