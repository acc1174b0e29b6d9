//! The Kafka cluster to which the recorded requests are sent.

use std::time::Duration;

use fencepost_client::{
    Connection, CoordinatorKey, ErrorCode, InitProducerId, IsolationLevel, TopicPartition,
    TopicSpec,
};
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer, StartError};
use fencepost_harness::wait::wait_until;
use kafka_protocol::ResponseError;

/// How long a coordinator may take to load.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of every other wait.
pub(super) const TIMEOUT: Duration = Duration::from_secs(15);
/// The errors of a coordinator that is not ready.
const NOT_YET: [ResponseError; 3] = [
    ResponseError::CoordinatorLoadInProgress,
    ResponseError::CoordinatorNotAvailable,
    ResponseError::NotCoordinator,
];
/// A coordinator epoch that no real coordinator reaches in a test.
pub(super) const FAR_EPOCH: i32 = 1_000_000;

/// A running Kafka, and a connection to broker 1.
pub(crate) struct Facts {
    pub server: KafkaServer,
    pub wire: Connection,
    pub transaction_version: i16,
    brokers: usize,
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
            brokers: config.nodes,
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
            found.error == ErrorCode::NONE && is_ready(fetched.error)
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

    /// Waits until the coordinator of `id` is available, and returns its broker ID.
    fn await_coordinator(&mut self, id: &str) -> i32 {
        let mut broker = -1;
        wait_until("the transaction coordinator", LOAD_TIMEOUT, || {
            let found = self
                .wire
                .find_coordinator(CoordinatorKey::Transaction(id))
                .expect("FindCoordinator");
            let described = self.wire.describe_transaction(id).expect("Describe");
            broker = found.node_id;
            found.error == ErrorCode::NONE && (broker != 1 || is_ready(described.error))
        });
        broker
    }

    /// Shuts the broker down cleanly and restarts it on its data. After SIGKILL, Kafka would elect partition leaders one by
    /// one, and a coordinator that loads before a data partition has a leader drops that partition's markers (KAFKA-20734).
    pub(crate) fn restart(&mut self) {
        self.server.stop(1).expect("SIGTERM");
        self.server.restart(1).expect("restart");
        self.wire = self.connect();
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

    /// An unused transactional ID whose coordinator is broker 1, which no session pauses or kills.
    pub(super) fn new_transactional_id(&mut self) -> String {
        loop {
            self.serial += 1;
            let id = format!("id-{}", self.serial);
            if self.await_coordinator(&id) == 1 {
                return id;
            }
        }
    }

    /// Creates a topic of one partition, which the last broker leads.
    pub(crate) fn new_partition(&mut self) -> TopicPartition {
        self.serial += 1;
        let topic = TopicSpec {
            replicas: vec![self.brokers as i32],
            ..TopicSpec::one_partition(&format!("topic-{}", self.serial))
        };
        let error = self.wire.create_topic(&topic).expect("CreateTopics");
        assert_eq!(error, ErrorCode::NONE);
        let partition = TopicPartition::new(&topic.name, 0);
        self.connect_to_leader(&partition);
        partition
    }

    /// Connects to the last broker, and waits until it leads the partition.
    pub(super) fn connect_to_leader(&self, partition: &TopicPartition) -> Connection {
        let leader = Connection::open(self.server.address(self.brokers), TIMEOUT);
        let mut leader = leader.expect("a connection to Kafka");
        wait_until("the partition leader", TIMEOUT, || {
            let response = leader.latest_offset(partition, IsolationLevel::ReadUncommitted);
            response.expect("ListOffsets").0 == ErrorCode::NONE
        });
        leader
    }
}

fn is_ready(error: ErrorCode) -> bool {
    NOT_YET.iter().all(|not_yet| not_yet.code() != error.0)
}
