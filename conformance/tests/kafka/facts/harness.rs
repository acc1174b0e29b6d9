//! Sends request sequences to a running Kafka, and records its responses.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_conformance::answers::Answer;
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer, StartError};
use fencepost_harness::wait::wait_until;
use fencepost_wire::{
    Connection, CoordinatorKey, ErrorCode, InitProducerId, IsolationLevel, Producer,
    TopicPartition, TopicSpec,
};

use super::sequence::RequestSequence;

/// How long a coordinator may take to load.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of every other wait.
pub(super) const TIMEOUT: Duration = Duration::from_secs(15);
/// COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR.
pub(super) const NOT_YET: [i16; 3] = [14, 15, 16];
/// A coordinator epoch that no real coordinator reaches in a test.
pub(super) const FAR_EPOCH: i32 = 1_000_000;

/// A running Kafka and the rows recorded so far.
pub(crate) struct Facts {
    pub server: KafkaServer,
    pub wire: Connection,
    pub transaction_version: i16,
    pub rows: Vec<Answer>,
    serial: u32,
}

impl Facts {
    pub(crate) fn start(config: &KafkaConfig) -> Result<Self, StartError> {
        // Our batches have timestamp 0, so Kafka's next retention check would delete them.
        let mut config = config.clone();
        config
            .properties
            .push(("log.retention.ms".into(), "-1".into()));
        let server = KafkaServer::start(&config)?;
        let wire = Connection::open(server.bootstrap(), TIMEOUT).expect("a connection to Kafka");
        let mut facts = Self {
            server,
            wire,
            transaction_version: config.transaction_version,
            rows: Vec::new(),
            serial: 0,
        };
        facts.await_coordinator("warm-up");
        facts.await_producer_ids();
        Ok(facts)
    }

    /// Waits until the group's coordinator is available.
    pub(crate) fn await_group(&mut self, group_id: &str) {
        let partition = TopicPartition::new("none", 0);
        wait_until("the group coordinator", LOAD_TIMEOUT, || {
            let found = self
                .wire
                .find_coordinator(CoordinatorKey::Group(group_id))
                .expect("FindCoordinator");
            let fetched = self
                .wire
                .offset_fetch(group_id, &partition, false)
                .expect("OffsetFetch");
            found.error == ErrorCode::NONE && !NOT_YET.contains(&fetched.error.0)
        });
    }

    /// Waits until the broker has its first block of producer ids.
    fn await_producer_ids(&mut self) {
        let idempotent = InitProducerId {
            transactional_id: None,
            ..InitProducerId::plain("")
        };
        wait_until("producer IDs", TIMEOUT, || {
            let response = self.wire.init_producer_id(5, idempotent);
            response.expect("InitProducerId").error == ErrorCode::NONE
        });
    }

    /// Waits until the coordinator of `id` is available.
    pub(crate) fn await_coordinator(&mut self, id: &str) {
        wait_until("the transaction coordinator", LOAD_TIMEOUT, || {
            let found = self
                .wire
                .find_coordinator(CoordinatorKey::Transaction(id))
                .expect("FindCoordinator");
            let described = self.wire.describe_transaction(id).expect("Describe");
            found.error == ErrorCode::NONE
                && (found.node_id != 1 || !NOT_YET.contains(&described.error.0))
        });
    }

    /// Shuts the broker down cleanly and restarts it on its data. After SIGKILL, Kafka would elect partition leaders one by
    /// one, and a coordinator that loads before a data partition has a leader drops that partition's markers (KAFKA-20734).
    pub(crate) fn restart(&mut self) {
        self.server.stop(1).expect("SIGTERM");
        self.server.restart(1).expect("restart");
        self.wire =
            Connection::open(self.server.bootstrap(), TIMEOUT).expect("a connection to Kafka");
        // One id for each partition of __transaction_state.
        for id in ["a", "b", "c"] {
            self.await_coordinator(id);
        }
        self.await_producer_ids();
    }

    /// A second connection.
    pub(crate) fn connect(&self) -> Connection {
        Connection::open(self.server.bootstrap(), TIMEOUT).expect("a connection to Kafka")
    }

    /// A connection that may write to internal topics.
    pub(crate) fn connect_as_admin(&self) -> Connection {
        Connection::open_as("__admin_client", self.server.bootstrap(), TIMEOUT)
            .expect("a connection to Kafka")
    }

    /// A new request sequence with its own transactional ID and topic.
    pub(crate) fn sequence(&mut self, area: &'static str) -> RequestSequence<'_> {
        self.serial += 1;
        let id = format!("id-{}", self.serial);
        let topic = TopicSpec {
            replicas: vec![1],
            ..TopicSpec::one_partition(&format!("topic-{}", self.serial))
        };
        assert_eq!(
            self.wire.create_topic(&topic).expect("CreateTopics"),
            ErrorCode::NONE
        );
        let partition = TopicPartition::new(&topic.name, 0);
        wait_until("the partition leader", TIMEOUT, || {
            let response = self
                .wire
                .latest_offset(&partition, IsolationLevel::ReadUncommitted);
            response.expect("ListOffsets").0 == ErrorCode::NONE
        });
        RequestSequence {
            facts: self,
            area,
            id,
            partition,
            start: String::new(),
            producer: Producer::NONE,
            names: BTreeMap::new(),
            stuck: false,
        }
    }
}
