//! An in-process broker for tests, with fault injection and an adjustable clock. It starts in milliseconds.
//!
//! Point your own client at [`TestBroker::address`], or use the built-in producer and consumer:
//!
//! ```
//! use fencepost_broker::testing::{Api, ErrorCode, TestBroker};
//!
//! # fn main() -> Result<(), fencepost_broker::testing::Error> {
//! let broker = TestBroker::start()?;
//! broker.create_topic("orders", 1)?;
//! let mut producer = broker.producer("shop")?;
//! producer.begin()?;
//! producer.send("orders", 0, "one")?;
//! broker.refuse_next(Api::EndTxn, ErrorCode::NotCoordinator)?;
//! producer.commit()?; // finds the coordinator again, and retries
//! producer.begin()?;
//! producer.send("orders", 0, "two")?;
//! producer.abort()?;
//! assert_eq!(broker.read_committed("orders", 0)?, ["one"]);
//! assert_eq!(broker.read_uncommitted("orders", 0)?, ["one", "two"]);
//! # Ok(())
//! # }
//! ```

pub(crate) mod connection;
mod control;
#[cfg(test)]
mod lagging_consumers;
mod orders;
mod producer;
mod reader;
#[cfg(test)]
mod settings;
#[cfg(test)]
mod sockets;

use std::net::SocketAddr;
use std::time::Duration;

use fencepost::types::IsolationLevel;

pub use crate::node::{FaultCommand, InjectedError};
use crate::node::{Node, NodeConfig, Unwatched};
use crate::server::{Server, ServerConfig};
pub use connection::Error;
pub use control::Control;
pub use fencepost::client::Api;
pub use fencepost::error_code::ErrorCode;
pub use fencepost::types::TransactionVersion;
pub use orders::Orders;
pub use producer::Producer;
pub use reader::Record;

/// An in-memory broker that stops when it is dropped.
#[derive(Debug)]
pub struct TestBroker {
    server: Server,
    transaction_version: TransactionVersion,
}

impl TestBroker {
    /// Starts on a free port of 127.0.0.1, at `transaction.version` 2. As in Kafka, the first InitProducerId gets
    /// COORDINATOR_LOAD_IN_PROGRESS, because no producer ID block is allocated yet.
    ///
    /// # Errors
    /// If no port can be bound.
    pub fn start() -> Result<Self, Error> {
        Self::start_at(TransactionVersion::V2)
    }

    /// The same at another `transaction.version`.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_at(transaction_version: TransactionVersion) -> Result<Self, Error> {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let server = Server::start(ServerConfig::new(any), None, |address, clock| {
            let advertised = (address.ip().to_string(), address.port());
            let mut config = NodeConfig::new(advertised, transaction_version);
            // Tests should not wait for the initial rebalance delay.
            config.group.initial_rebalance_delay_ms = 0;
            config.consumer_groups.assignment_interval_ms = 0;
            Ok::<_, Error>(Node::new(config, clock, Box::new(Unwatched)))
        })?;
        Ok(Self {
            server,
            transaction_version,
        })
    }

    /// The address for a client's `bootstrap.servers`.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// A handle with further faults, which other threads can use.
    #[must_use]
    pub fn control(&self) -> Control {
        Control::new(self.address(), self.server.injector())
    }

    /// Creates a topic.
    ///
    /// # Errors
    /// If the broker rejects the request.
    pub fn create_topic(&self, name: &str, partitions: i32) -> Result<(), Error> {
        self.control().create_topic(name, partitions)
    }

    /// Initialises a producer with this transactional ID, fencing earlier ones.
    ///
    /// # Errors
    /// As [`Producer::begin`].
    pub fn producer(&self, transactional_id: &str) -> Result<Producer, Error> {
        Producer::connect(self.address(), self.transaction_version, transactional_id)
    }

    /// The values of a partition that a read_committed consumer gets, as text. [`Control::records`] also distinguishes binary
    /// values and tombstones.
    ///
    /// # Errors
    /// If the broker rejects the request.
    pub fn read_committed(&self, topic: &str, partition: i32) -> Result<Vec<String>, Error> {
        reader::read(
            self.address(),
            (topic, partition),
            IsolationLevel::ReadCommitted,
        )
    }

    /// The values of a partition, those of open and aborted transactions too.
    ///
    /// # Errors
    /// If the broker rejects the request.
    pub fn read_uncommitted(&self, topic: &str, partition: i32) -> Result<Vec<String>, Error> {
        reader::read(
            self.address(),
            (topic, partition),
            IsolationLevel::ReadUncommitted,
        )
    }

    /// Rejects the next request of this API with this error, without applying it.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn refuse_next(&self, api: Api, code: ErrorCode) -> Result<(), Error> {
        self.refuse(InjectedError::next(api, code))
    }

    /// Rejects requests as specified.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn refuse(&self, injected: InjectedError) -> Result<(), Error> {
        Ok(self.server.refuse(injected)?)
    }

    /// Applies the next request of this API, then closes the connection without a response.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn lose_next_answer(&self, api: Api) -> Result<(), Error> {
        self.refuse(InjectedError::lost_answer(api))
    }

    /// Makes the transaction coordinator unavailable until [`Self::coordinator_back`].
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn coordinator_away(&self) -> Result<(), Error> {
        Ok(self.server.coordinator()(false)?)
    }

    /// Makes the transaction coordinator available again, with its state.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn coordinator_back(&self) -> Result<(), Error> {
        Ok(self.server.coordinator()(true)?)
    }

    /// Advances the broker's clock, so that transactions and sessions can time out.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn pass(&self, time: Duration) -> Result<(), Error> {
        self.operate(FaultCommand::Pass(time))
    }

    /// Fails over the coordinator, which reloads its log. Connections with pending requests are closed.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn move_coordinator(&self) -> Result<(), Error> {
        self.operate(FaultCommand::FailOver)
    }

    /// Injects any other fault.
    ///
    /// # Errors
    /// If the broker has stopped.
    pub fn operate(&self, command: FaultCommand) -> Result<(), Error> {
        Ok(self.server.operate(command)?)
    }
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::FindCoordinatorRequest;

    use kafka_protocol::protocol::StrBytes;

    use super::connection::Connection;
    use super::*;

    /// Most clients are asynchronous, and so are their tests.
    #[tokio::test]
    async fn the_broker_can_be_dropped_inside_a_tokio_runtime() -> Result<(), Error> {
        drop(TestBroker::start()?);
        Ok(())
    }

    #[test]
    fn a_request_whose_response_is_lost_still_takes_effect() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.create_topic("t", 1)?;
        let mut producer = broker.producer("id")?;
        producer.begin()?;
        producer.send("t", 0, "one")?;
        broker.lose_next_answer(Api::EndTxn)?;
        producer.commit()?; // the retry finds the transaction committed
        assert_eq!(broker.read_committed("t", 0)?, ["one"]);
        Ok(())
    }

    #[test]
    fn a_coordinator_outage_returns_coordinator_not_available() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.coordinator_away()?;
        let mut connection = Connection::open(broker.address())?;
        let request = FindCoordinatorRequest::default()
            .with_key_type(1)
            .with_coordinator_keys(vec![StrBytes::from_static_str("id")]);
        let mut found = || Ok::<_, Error>(connection.call(4, &request)?.coordinators[0].error_code);
        assert_eq!(found()?, ErrorCode::CoordinatorNotAvailable.code());
        broker.coordinator_back()?;
        assert_eq!(found()?, 0);
        Ok(())
    }

    #[test]
    fn a_misspelt_topic_returns_unknown_topic_or_partition() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.create_topic("orders", 1)?;
        let mut producer = broker.producer("shop")?;
        producer.set_patience(Duration::from_millis(20));
        producer.begin()?;
        let rejected = producer.send("order", 0, "one");
        let why = rejected.expect_err("there is no such topic").to_string();
        assert_eq!(why, "UnknownTopicOrPartition");
        producer.abort()?;
        producer.begin()?;
        producer.send("orders", 0, "one")?;
        producer.commit()?;
        assert_eq!(broker.read_committed("orders", 0)?, ["one"]);
        Ok(())
    }

    #[test]
    fn a_fenced_producer_fails_and_its_transaction_is_aborted() -> Result<(), Error> {
        for level in [TransactionVersion::V1, TransactionVersion::V2] {
            let broker = TestBroker::start_at(level)?;
            broker.create_topic("t", 1)?;
            let mut zombie = broker.producer("id")?;
            zombie.begin()?;
            zombie.send("t", 0, "zombie")?;
            let mut successor = broker.producer("id")?;
            assert!(zombie.commit().is_err(), "{level:?}");
            successor.begin()?;
            successor.send("t", 0, "successor")?;
            successor.commit()?;
            assert_eq!(broker.read_committed("t", 0)?, ["successor"]);
        }
        Ok(())
    }

    #[test]
    fn advancing_the_clock_times_out_a_transaction() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.create_topic("t", 1)?;
        let mut idle = broker.producer("idle")?;
        idle.begin()?;
        idle.send("t", 0, "late")?;
        broker.pass(Duration::from_secs(61))?;
        assert!(idle.commit().is_err());
        assert_eq!(broker.read_committed("t", 0)?, [""; 0]);
        Ok(())
    }

    #[test]
    fn the_producer_retries_not_leader_or_follower() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.create_topic("t", 2)?;
        let mut producer = broker.producer("id")?;
        producer.begin()?;
        let away = InjectedError::next(Api::Produce, ErrorCode::NotLeaderOrFollower);
        broker.refuse(away.at("t", 1).times(3))?;
        producer.send("t", 0, "here")?;
        producer.send("t", 1, "there")?;
        producer.commit()?;
        assert_eq!(broker.read_committed("t", 1)?, ["there"]);
        Ok(())
    }

    #[test]
    fn the_producer_fails_with_an_io_error_once_the_broker_has_stopped() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.create_topic("t", 1)?;
        let mut producer = broker.producer("id")?;
        producer.begin()?;
        producer.send("t", 0, "one")?;
        drop(broker);
        assert!(matches!(producer.commit(), Err(Error::Io(_))));
        Ok(())
    }

    #[test]
    fn an_open_transaction_survives_coordinator_failover() -> Result<(), Error> {
        let broker = TestBroker::start()?;
        broker.create_topic("t", 1)?;
        let mut producer = broker.producer("id")?;
        producer.begin()?;
        producer.send("t", 0, "one")?;
        broker.move_coordinator()?;
        producer.commit()?;
        assert_eq!(broker.read_committed("t", 0)?, ["one"]);
        Ok(())
    }
}
