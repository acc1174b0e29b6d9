//! Two Kafka brokers behind the proxy. Broker 1 is also the controller and the group coordinator, broker 2 leads all data
//! partitions, and the transaction coordinator moves between them. Or else Fencepost's [`Nodes`], which play both.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fencepost_client::{
    Connection, CoordinatorKey, ErrorCode, IsolationLevel, TopicPartition, TopicSpec,
};
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer, StartError};
use kafka_protocol::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::metadata_response::MetadataResponsePartition;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, ApiVersionsRequest, BrokerId, ElectLeadersRequest,
    IncrementalAlterConfigsRequest, ListOffsetsRequest, MetadataRequest, TopicName,
    UpdateFeaturesRequest,
};
use kafka_protocol::protocol::Request;

use super::node::{FIRST_LEADER, FOLLOWER, Nodes, TRANSACTION_LOG, VOTERS};
use super::proxy::Proxy;
use super::wait::{TIMEOUT, wait_for, wait_until};

const FEATURE: &str = "transaction.version";

/// A loaded machine must not cause a failover.
const SESSION_TIMEOUT: (&str, &str) = ("broker.session.timeout.ms", "30000");
const PROPERTIES: [(&str, &str); 7] = [
    ("transaction.state.log.num.partitions", "1"),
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
    Fencepost(Nodes),
}

pub(super) struct Testbed {
    pub proxy: Proxy,
    server: Server,
    coordinator: AtomicI32,
    names: AtomicU32,
}

impl Testbed {
    /// `overrides` are broker properties, which take precedence.
    pub(super) fn start(overrides: &[(&str, &str)], brokers: usize) -> Result<Self, StartError> {
        let properties = PROPERTIES.iter().chain([&SESSION_TIMEOUT]).chain(overrides);
        let config = KafkaConfig {
            properties: properties
                .map(|&(key, value)| (key.into(), value.into()))
                .collect(),
            nodes: brokers,
            ..KafkaConfig::one_node(1)
        };
        let proxy = Proxy::default();
        // The controller's listener comes first.
        let nodes = AtomicI32::new(0);
        let listen = |address| proxy.listen(nodes.fetch_add(1, Relaxed), address);
        let kafka = Self {
            server: Server::Kafka(KafkaServer::start_proxied(&config, listen)?.into()),
            proxy,
            coordinator: 1.into(),
            names: 0.into(),
        };
        let mut broker = kafka.connect(1);
        wait_until("all brokers", || broker.brokers().unwrap().len() == brokers);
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

    pub(super) fn on_fencepost(overrides: &[(&str, &str)], is_cluster: bool) -> Self {
        let properties = [&PROPERTIES, overrides].concat();
        let proxy = Proxy::default();
        Self {
            server: Server::Fencepost(Nodes::start(&properties, is_cluster.then_some(&proxy))),
            proxy,
            coordinator: 1.into(),
            names: 0.into(),
        }
    }

    pub(super) fn is_kafka(&self) -> bool {
        matches!(self.server, Server::Kafka(_))
    }

    pub(super) fn cluster(&self) -> Option<&Nodes> {
        match &self.server {
            Server::Fencepost(nodes) if nodes.is_cluster() => Some(nodes),
            Server::Fencepost(_) | Server::Kafka(_) => None,
        }
    }

    /// Whether this is a Fencepost cluster.
    pub(super) fn is_cluster(&self) -> bool {
        self.cluster().is_some()
    }

    pub(super) fn stop(&self, broker: i32) {
        println!("  admin: stops broker {broker}");
        match &self.server {
            Server::Kafka(server) => lock(server).stop(broker as usize).unwrap(),
            Server::Fencepost(nodes) => nodes.stop(broker),
        }
    }

    pub(super) fn restart(&self, broker: i32) {
        println!("  admin: starts broker {broker}");
        match &self.server {
            Server::Kafka(server) => lock(server).restart(broker as usize).unwrap(),
            Server::Fencepost(nodes) => nodes.restart(broker),
        }
    }

    pub(super) fn address(&self, broker: i32) -> SocketAddr {
        match &self.server {
            Server::Kafka(server) => lock(server).address(broker as usize),
            Server::Fencepost(nodes) => nodes.address(broker),
        }
    }

    /// The broker's ID in the cluster's metadata.
    fn node_id(&self, broker: i32) -> i32 {
        match &self.server {
            Server::Kafka(_) => broker,
            Server::Fencepost(nodes) => nodes.resolve(broker),
        }
    }

    /// Advances the clock of a single Fencepost node. Elsewhere the caller's next wait takes this long instead.
    pub(super) fn skip(&self, time: Duration) {
        if let Server::Fencepost(nodes) = &self.server
            && !nodes.is_cluster()
        {
            nodes.skip(time);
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
        self.create_topic_at(partition, 2);
    }

    pub(super) fn create_topic_at(&self, partition: &TopicPartition, broker: i32) {
        let topic = TopicSpec {
            replicas: match broker {
                1 if self.is_cluster() => VOTERS.to_vec(),
                _ => vec![self.node_id(broker)],
            },
            ..TopicSpec::one_partition(&partition.topic)
        };
        assert_eq!(
            self.connect(1).create_topic(&topic).unwrap(),
            ErrorCode::NONE
        );
        self.wait_for_leader_at(partition, broker);
    }

    /// Gives a new topic a follower that [`Self::promote_follower`] can elect, and returns its leader.
    pub(super) fn replicate(&self, partition: &TopicPartition) -> i32 {
        if !self.is_cluster() {
            self.reassign(&partition.topic, &[2, 1]);
            return 2;
        }
        // A partition cannot move to another shard.
        self.delete_topic(partition);
        self.create_topic_at(partition, 1);
        FIRST_LEADER
    }

    /// A clean election, once the follower has caught up. It is broker 1 afterwards.
    pub(super) fn promote_follower(&self, topic: &str) {
        if let Some(nodes) = self.cluster() {
            return nodes.transfer_leader(FOLLOWER);
        }
        self.reassign(topic, &[2, 1]);
        match topic {
            TRANSACTION_LOG => self.fail_over_to(1),
            _ => self.reassign(topic, &[1]),
        }
    }

    /// Replaces the first leader of a Fencepost cluster's shard 0: by an election if it `is_cut_off`, and otherwise by a transfer.
    pub(super) fn await_successor(&self, is_cut_off: bool) {
        match is_cut_off {
            true => wait_until("an election", || self.node_id(1) != FIRST_LEADER),
            false => self.promote_follower(TRANSACTION_LOG),
        }
    }

    /// A preferred election of Kafka's coordinator, with all replicas in the ISR. Waits until its predecessor has resigned.
    pub(super) fn elect_coordinator(&self, replicas: [i32; 3]) {
        self.reassign(TRANSACTION_LOG, &replicas);
        let log = TopicPartitions::default()
            .with_topic(TopicName(TRANSACTION_LOG.into()))
            .with_partitions(vec![0]);
        self.call(
            1,
            2,
            &ElectLeadersRequest::default().with_topic_partitions(Some(vec![log])),
        );
        self.wait_for_lookup(replicas[0], "TRANSACTIONAL_ID_NOT_FOUND");
        self.wait_for_lookup(
            self.coordinator.swap(replicas[0], Relaxed),
            "NOT_COORDINATOR",
        );
        println!("  admin: has elected broker {} as coordinator", replicas[0]);
    }

    /// The end of a Kafka broker's replica, including the records above the high watermark.
    pub(super) fn transaction_log_end(&self, broker: i32) -> i64 {
        const DEBUGGING_REPLICA: BrokerId = BrokerId(-2);
        const LATEST: i64 = -1;
        let log = ListOffsetsTopic::default()
            .with_name(TopicName(TRANSACTION_LOG.into()))
            .with_partitions(vec![ListOffsetsPartition::default().with_timestamp(LATEST)]);
        let request = ListOffsetsRequest::default()
            .with_replica_id(DEBUGGING_REPLICA)
            .with_topics(vec![log]);
        self.call(broker, 7, &request).topics[0].partitions[0].offset
    }

    pub(super) fn wait_for_leader_at(&self, partition: &TopicPartition, broker: i32) {
        wait_until("the partition leader", || {
            let offset = self
                .connect(broker)
                .latest_offset(partition, IsolationLevel::ReadCommitted);
            offset.is_ok_and(|(error, _)| error == ErrorCode::NONE)
                && self.leader_of(partition, 1) == Some(self.node_id(broker))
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
        // A Fencepost member may disconnect a client during an election.
        let (_, partitions) = wait_for("metadata", || {
            self.connect(broker).leaders(&partition.topic).ok()
        });
        partitions.first().map(|it| it.leader)
    }

    /// Fencepost keeps naming the last leader of a shard that it cannot reach, but with an empty ISR.
    pub(super) fn is_offline(&self, partition: &TopicPartition) -> bool {
        let state = self.describe(&partition.topic);
        state.leader_id == -1 || state.isr_nodes.is_empty()
    }

    /// Partition 0 in the metadata of broker 1.
    fn describe(&self, topic: &str) -> MetadataResponsePartition {
        let topic =
            MetadataRequestTopic::default().with_name(Some(TopicName(topic.to_owned().into())));
        let request = MetadataRequest::default().with_topics(Some(vec![topic]));
        self.call(1, 12, &request).topics[0].partitions[0].clone()
    }

    /// Makes `broker` the only replica of the transaction log, and waits until it has loaded the log.
    pub(super) fn move_coordinator(&self, broker: i32) {
        self.reassign(TRANSACTION_LOG, &[broker]);
        if self.coordinator.swap(broker, Relaxed) != broker {
            println!("  admin: has moved the coordinator to broker {broker}");
        }
        self.wait_for_lookup(broker, "TRANSACTIONAL_ID_NOT_FOUND");
    }

    /// Also waits until the other broker has resigned. A Fencepost cluster returns to its first leader.
    pub(super) fn fail_over_to(&self, broker: i32) {
        match &self.server {
            Server::Fencepost(nodes) if nodes.is_cluster() => {
                return nodes.transfer_leader(FIRST_LEADER);
            }
            // Its coordinator then knows only what the log has, like another broker's.
            Server::Fencepost(_) => return self.restart(1),
            Server::Kafka(_) => {}
        }
        self.move_coordinator(broker);
        self.wait_for_lookup(3 - broker, "NOT_COORDINATOR");
    }

    /// Makes broker 2 the coordinator, with broker 1 in sync so that it can take over unaided.
    pub(super) fn prepare_takeover(&self) {
        if self.is_cluster() {
            return;
        }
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
        wait_until("the reassignment", || {
            let partition = self.describe(&name);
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

fn lock(server: &Mutex<KafkaServer>) -> MutexGuard<'_, KafkaServer> {
    server.lock().unwrap_or_else(PoisonError::into_inner)
}
