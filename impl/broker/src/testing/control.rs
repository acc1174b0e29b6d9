//! Fault injection into any running broker of this process.

use std::net::SocketAddr;
use std::sync::mpsc;
use std::{fmt, io};

use fencepost::types::{IsolationLevel, Offset};
use kafka_protocol::messages::CreateTopicsRequest;
use kafka_protocol::messages::create_topics_request::CreatableTopic;

use super::connection::{Connection, Error, check};
use super::producer::Producer;
use super::reader::{self, Record};
use crate::broker::Broker;
use crate::faults::{Fault, Inject, Status};
use crate::node::{FaultCommand, InjectedError};
use crate::protocol::producer::topic_name;

/// Injects faults into a broker, and reads and writes its topics over a plaintext connection.
///
/// Each method returns once it has taken effect, and fails if the broker has stopped or rejects the request.
pub struct Control {
    pub(super) address: SocketAddr,
    inject: Inject,
}

impl fmt::Debug for Control {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Control").field(&self.address).finish()
    }
}

impl Control {
    /// Controls this broker.
    #[must_use]
    pub fn of(broker: &Broker) -> Self {
        Self::new(broker.address(), broker.injector())
    }

    pub(super) fn new(address: SocketAddr, inject: Inject) -> Self {
        Self { address, inject }
    }

    /// Creates a topic.
    pub fn create_topic(&self, name: &str, partitions: i32) -> Result<(), Error> {
        let topic = CreatableTopic::default()
            .with_name(topic_name(name))
            .with_num_partitions(partitions)
            .with_replication_factor(-1);
        let request = CreateTopicsRequest::default().with_topics(vec![topic]);
        let response = Connection::open(self.address)?.call(7, &request)?;
        response
            .topics
            .iter()
            .try_for_each(|it| check(it.error_code))
    }

    /// Initializes a producer, which fences earlier ones with this transactional ID.
    pub fn producer(&self, transactional_id: &str) -> Result<Producer, Error> {
        Producer::connect(
            self.address,
            self.status()?.transaction_version,
            transactional_id,
        )
    }

    /// The records that a consumer at offset `from` of a topic's partition can read now.
    pub fn records(
        &self,
        partition: (&str, i32),
        from: Offset,
        isolation: IsolationLevel,
    ) -> Result<Vec<Record>, Error> {
        reader::records(self.address, partition, from, isolation)
    }

    /// Rejects future requests, or drops their responses.
    pub fn refuse(&self, injected: InjectedError) -> Result<(), Error> {
        self.inject(Fault::Error(injected))
    }

    /// The number of injected rejections that remain. A test checks for 0 to know that its faults have fired.
    pub fn pending_refusals(&self) -> Result<usize, Error> {
        Ok(self.status()?.pending_refusals)
    }

    /// Withholds the markers for a topic, or for one partition of it, until [`FaultCommand::LetGo`]. EndTxn still succeeds, and
    /// the transaction's other partitions get their markers.
    #[doc(hidden)]
    pub fn delay_markers(&self, topic: &str, partition: Option<i32>) -> Result<(), Error> {
        self.inject(Fault::DelayMarkers(topic.to_owned(), partition))
    }

    /// The number of transactions with a withheld marker.
    #[doc(hidden)]
    pub fn delayed_markers(&self) -> Result<usize, Error> {
        Ok(self.status()?.delayed_markers)
    }

    /// Starts (`false`) or ends an outage of the transaction coordinator.
    pub fn set_coordinator_available(&self, is_available: bool) -> Result<(), Error> {
        self.inject(Fault::Coordinates(is_available))
    }

    /// The transaction coordinator resigns and reloads its log. Without a data directory, every partition fails over too.
    pub fn move_coordinator(&self) -> Result<(), Error> {
        if !self.status()?.has_data_directory {
            return self.operate(FaultCommand::FailOver);
        }
        self.set_coordinator_available(false)?;
        self.set_coordinator_available(true)
    }

    /// Every open transaction times out now.
    pub fn expire_transactions(&self) -> Result<(), Error> {
        self.inject(Fault::ExpireTransactions)
    }

    /// The session of every group member times out now.
    pub fn expire_sessions(&self) -> Result<(), Error> {
        self.inject(Fault::ExpireSessions)
    }

    /// Enables `accept.any.replication.factor`.
    pub fn accept_any_replication_factor(&self) -> Result<(), Error> {
        self.inject(Fault::AcceptAnyReplicationFactor)
    }

    /// Until the broker stops, it writes any marker that a client sends, as Kafka does. A test can then play the coordinator.
    pub fn trust_markers(&self) -> Result<(), Error> {
        self.inject(Fault::TrustMarkers)
    }

    /// Injects any other fault. Simulated restarts and elections fail on a broker with a data directory.
    pub fn operate(&self, command: FaultCommand) -> Result<(), Error> {
        if command.bypasses_journal() && self.status()?.has_data_directory {
            let message = "this order needs a broker without a data directory (--in-memory)";
            return Err(io::Error::new(io::ErrorKind::Unsupported, message).into());
        }
        self.inject(Fault::Command(command))
    }

    fn status(&self) -> Result<Status, Error> {
        let (sender, status) = mpsc::channel();
        self.inject(Fault::Inspect(sender))?;
        Ok(status.recv().map_err(io::Error::other)?)
    }

    fn inject(&self, fault: Fault) -> Result<(), Error> {
        Ok((self.inject)(fault)?)
    }
}
