//! Two Kafka brokers behind the proxy. Broker 1 is also the controller and the group coordinator, broker 2 leads all data
//! partitions, and the transaction coordinator moves between them. Or else one Fencepost node, which plays both.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer, StartError};
use fencepost_wire::{
    Connection, CoordinatorKey, ErrorCode, IsolationLevel, TopicPartition, TopicSpec,
};
use kafka_protocol::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, ApiVersionsRequest, BrokerId,
    IncrementalAlterConfigsRequest, MetadataRequest, TopicName, UpdateFeaturesRequest,
};
use kafka_protocol::protocol::Request;

use super::node::Node;
use super::proxy::Proxy;
use super::wait::{TIMEOUT, wait_until};

pub(super) const TRANSACTION_LOG: &str = "__transaction_state";
const FEATURE: &str = "transaction.version";

const PROPERTIES: [(&str, &str); 8] = [
    ("transaction.state.log.num.partitions", "1"),
    // A loaded machine must not cause a failover.
    ("broker.session.timeout.ms", "30000"),
    // Short enough to wait for, and much longer than the other experiments.
    ("transactional.id.expiration.ms", "40000"),
    ("producer.id.expiration.ms", "40000"),
    (
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        "1000",
    ),
    ("producer.id.expiration.check.interval.ms", "1000"),
    // The batches have timestamp 0, which would delete or roll their segments.
    ("log.retention.ms", "-1"),
    ("log.roll.hours", "2147483647"),
];

enum Server {
    Kafka(Mutex<KafkaServer>),
    Fencepost(Box<Node>),
}

pub(super) struct Testbed {
    pub proxy: Proxy,
    server: Server,
    coordinator: AtomicI32,
    names: AtomicU32,
}

impl Testbed {
    /// `overrides` are broker properties, which take precedence.
    pub(super) fn start(overrides: &[(&str, &str)]) -> Result<Self, StartError> {
        let properties = PROPERTIES.iter().chain(overrides);
        let config = KafkaConfig {
            properties: properties
                .map(|&(key, value)| (key.into(), value.into()))
                .collect(),
            ..KafkaConfig::two_brokers(1)
        };
        let proxy = Proxy::default();
        let kafka = Self {
            server: Server::Kafka(
                KafkaServer::start_proxied(&config, |node| proxy.listen(node))?.into(),
            ),
            proxy,
            coordinator: 1.into(),
            names: 0.into(),
        };
        let mut broker = kafka.connect(1);
        wait_until("both brokers", || broker.brokers().unwrap().len() == 2);
        for key in [
            CoordinatorKey::Group("any"),
            CoordinatorKey::Transaction("any"),
        ] {
            wait_until("an internal topic", || {
                broker.find_coordinator(key).unwrap().error == ErrorCode::NONE
            });
        }
        kafka.reassign("__consumer_offsets", &[1]);
        Ok(kafka)
    }

    pub(super) fn on_fencepost(node: Node) -> Self {
        Self {
            proxy: Proxy::default(),
            server: Server::Fencepost(Box::new(node)),
            coordinator: 1.into(),
            names: 0.into(),
        }
    }

    pub(super) fn server(&self) -> MutexGuard<'_, KafkaServer> {
        match &self.server {
            Server::Kafka(server) => server.lock().unwrap_or_else(PoisonError::into_inner),
            Server::Fencepost(_) => panic!("the experiment needs two brokers"),
        }
    }

    pub(super) fn address(&self, broker: i32) -> SocketAddr {
        match &self.server {
            Server::Kafka(_) => self.server().address(broker as usize),
            Server::Fencepost(node) => node.address(),
        }
    }

    fn data_broker(&self) -> i32 {
        match self.server {
            Server::Kafka(_) => 2,
            Server::Fencepost(_) => 1,
        }
    }

    /// Advances Fencepost's clock. On Kafka the caller's next wait takes this long instead.
    pub(super) fn skip(&self, time: Duration) {
        if let Server::Fencepost(node) = &self.server {
            node.skip(time);
        }
    }

    pub(super) fn connect(&self, broker: i32) -> Connection {
        Connection::open(self.address(broker), TIMEOUT).unwrap()
    }

    pub(super) fn coordinator(&self) -> Connection {
        self.connect(self.coordinator.load(Relaxed))
    }

    pub(super) fn leader(&self) -> Connection {
        self.connect(2)
    }

    pub(super) fn unique_name(&self) -> String {
        format!("test-{}", self.names.fetch_add(1, Relaxed))
    }

    pub(super) fn create_topic(&self, partition: &TopicPartition) {
        let topic = TopicSpec {
            replicas: vec![self.data_broker()],
            ..TopicSpec::one_partition(&partition.topic)
        };
        assert_eq!(
            self.connect(1).create_topic(&topic).unwrap(),
            ErrorCode::NONE
        );
        self.wait_for_leader(partition);
    }

    pub(super) fn wait_for_leader(&self, partition: &TopicPartition) {
        self.wait_for_leader_at(partition, self.data_broker());
    }

    pub(super) fn wait_for_leader_at(&self, partition: &TopicPartition, broker: i32) {
        wait_until("the partition leader", || {
            let offset = self
                .connect(broker)
                .latest_offset(partition, IsolationLevel::ReadCommitted);
            offset.unwrap().0 == ErrorCode::NONE && self.leader_of(partition, 1) == Some(broker)
        });
    }

    pub(super) fn delete_topic(&self, partition: &TopicPartition) {
        println!("  admin: deletes the topic");
        assert_eq!(
            self.connect(1).delete_topic(&partition.topic).unwrap(),
            ErrorCode::NONE
        );
        for broker in [1, 2] {
            wait_until("the deletion", || {
                self.leader_of(partition, broker).is_none()
            });
        }
    }

    /// The partition's leader in the metadata of `broker`.
    pub(super) fn leader_of(&self, partition: &TopicPartition, broker: i32) -> Option<i32> {
        let (_, partitions) = self.connect(broker).leaders(&partition.topic).unwrap();
        partitions.first().map(|it| it.leader)
    }

    /// Makes `broker` the only replica of the transaction log, and waits until it has loaded the log.
    pub(super) fn move_coordinator(&self, broker: i32) {
        self.reassign(TRANSACTION_LOG, &[broker]);
        if self.coordinator.swap(broker, Relaxed) != broker {
            println!("  admin: has moved the coordinator to broker {broker}");
        }
        self.wait_for_lookup(broker, "TRANSACTIONAL_ID_NOT_FOUND");
    }

    /// Also waits until the other broker has resigned.
    pub(super) fn fail_over_to(&self, broker: i32) {
        if let Server::Fencepost(node) = &self.server {
            return node.restart();
        }
        self.move_coordinator(broker);
        self.wait_for_lookup(3 - broker, "NOT_COORDINATOR");
    }

    /// Makes broker 2 the coordinator, with broker 1 in sync so that it can take over unaided.
    pub(super) fn prepare_takeover(&self) {
        self.fail_over_to(2);
        self.reassign(TRANSACTION_LOG, &[2, 1]);
        // Broker 2 has applied the reassignment once it has applied a later change.
        self.create_topic(&TopicPartition::new(&self.unique_name(), 0));
        self.wait_for_lookup(2, "TRANSACTIONAL_ID_NOT_FOUND");
    }

    fn wait_for_lookup(&self, broker: i32, error: &str) {
        let mut broker = self.connect(broker);
        wait_until(error, || {
            broker
                .describe_transaction("unused")
                .unwrap()
                .error
                .to_string()
                == error
        });
    }

    pub(super) fn set_topic_config(&self, topic: &str, key: &'static str, value: &str) {
        const TOPIC: i8 = 2;
        let config = AlterableConfig::default()
            .with_name(key.into())
            .with_value(Some(value.to_owned().into()));
        let resource = AlterConfigsResource::default()
            .with_resource_type(TOPIC)
            .with_resource_name(topic.to_owned().into())
            .with_configs(vec![config]);
        let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
        let response = self.call(1, 1, &request);
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    }

    /// Sets the replicas of partition 0, and waits until all are in the ISR.
    pub(super) fn reassign(&self, topic: &str, replicas: &[i32]) {
        let name = TopicName(topic.to_owned().into());
        let replicas = Vec::from_iter(replicas.iter().copied().map(BrokerId));
        let partition = ReassignablePartition::default().with_replicas(Some(replicas.clone()));
        let topic = ReassignableTopic::default()
            .with_name(name.clone())
            .with_partitions(vec![partition]);
        let request = AlterPartitionReassignmentsRequest::default().with_topics(vec![topic]);
        let response = self.call(1, 0, &request);
        assert_eq!(
            response.responses[0].partitions[0].error_code, 0,
            "{response:?}"
        );
        let topic = MetadataRequestTopic::default().with_name(Some(name));
        let request = MetadataRequest::default().with_topics(Some(vec![topic]));
        wait_until("the reassignment", || {
            let partition = &self.call(1, 12, &request).topics[0].partitions[0];
            partition.replica_nodes == replicas && partition.isr_nodes.len() == replicas.len()
        });
    }

    pub(super) fn set_transaction_version(&self, level: i16) {
        const UPGRADE: i8 = 1;
        const SAFE_DOWNGRADE: i8 = 2;
        let update = FeatureUpdateKey::default()
            .with_feature(FEATURE.into())
            .with_max_version_level(level)
            .with_upgrade_type(if level == 2 { UPGRADE } else { SAFE_DOWNGRADE });
        let request = UpdateFeaturesRequest::default().with_feature_updates(vec![update]);
        let response = self.call(1, 2, &request);
        assert_eq!(response.error_code, 0, "{response:?}");
        let request = ApiVersionsRequest::default()
            .with_client_software_name("fencepost".into())
            .with_client_software_version("1".into());
        for broker in [1, 2] {
            wait_until(FEATURE, || {
                let features = self.call(broker, 3, &request).finalized_features;
                features
                    .iter()
                    .any(|it| &*it.name == FEATURE && it.max_version_level == level)
            });
        }
    }

    fn call<R: Request>(&self, broker: i32, version: i16, request: &R) -> R::Response {
        self.connect(broker)
            .call_unvalidated(version, request)
            .unwrap()
    }
}
