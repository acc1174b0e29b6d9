//! The configuration of a node.

use std::collections::BTreeSet;
use std::time::Duration;

use fencepost::coordinator;
use fencepost::group::consumer::ConsumerGroupConfig;
use fencepost::group::{GroupConfig, GroupCoordinator};
use fencepost::partition::{Partition, PartitionConfig};
use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_cluster::ShardId;
use fencepost_storage::Config;

use super::bounds::Bounds;
use super::fence::FencedRequests;
use super::topology::{Cluster, Topology};
use crate::metadata_log::image::Image;
use crate::security::authorization::authorizer::Authorizer;
use crate::security::authorization::denials::Denials;
use crate::security::credentials::{CredentialStore, ScramUsers};
use crate::security::session::Endpoint;
use crate::settings::authorizer::AuthorizerConfig;
use crate::settings::cluster::ClusterSettings;
use crate::settings::describe::Describer;
use crate::settings::dynamic::{
    ASSIGNMENT_INTERVAL, CLOSED_SHARDS, DynamicSettings, GroupLimits, Scope, VERIFICATION,
};
use crate::state::tamper::Tamper;

/// The settings of a node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NodeConfig {
    /// `advertised.listeners`.
    pub advertised: (String, u16),
    /// The cluster's finalized `transaction.version`.
    pub transaction_version: TransactionVersion,
    /// The transaction coordinator's settings.
    pub coordinator: coordinator::Config,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub timeouts_every: Duration,
    /// The group coordinators' settings.
    pub group: GroupConfig,
    /// `group.max.size`.
    pub group_max_size: usize,
    /// The settings of KIP-848 groups.
    pub consumer_groups: ConsumerGroupConfig,
    /// The partitions' settings.
    pub partition: PartitionConfig,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `num.partitions`.
    pub default_partitions: i32,
    /// Broker-wide defaults of topic configs.
    pub topic_defaults: Config,
    /// The size of a block of producer IDs.
    pub producer_id_block: i32,
    /// `fetch.max.bytes`.
    pub fetch_max_bytes: usize,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_session_slots: usize,
    /// Memory for recent batches. Older ones are read from segments.
    pub held_bytes: usize,
    /// `clock.offset.ms`.
    pub clock_offset_ms: i64,
    /// The broker configs that DescribeConfigs reports.
    pub described: Vec<(String, String)>,
    /// The seed of topic IDs and member IDs. It must differ at each start.
    pub seed: u64,
    /// Faults between the node and its state machines.
    pub tamper: Tamper,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub(crate) transactional_id_expiry_interval: Duration,
    /// `offsets.retention.check.interval.ms`.
    pub(crate) offset_expiry_interval: Duration,
    /// `producer.id.expiration.check.interval.ms`.
    pub(crate) producer_expiry_interval: Duration,
    /// `max.partitions`: the most partitions in all user topics together.
    pub(crate) max_partitions: usize,
    /// `max.client.state.bytes`.
    pub(crate) max_client_state_bytes: usize,
    pub(crate) group_limits: GroupLimits,
    pub(crate) bounds: Bounds,
    /// Overrides of the other fields, which the `effective_` methods apply.
    pub(crate) dynamic: DynamicSettings,
    pub(crate) authorizer: AuthorizerConfig,
    pub(crate) topology: Topology,
    /// The static `min.insync.replicas`, or its counterpart for an internal topic if that is larger.
    pub(crate) min_insync_replicas: usize,
    /// The advertised address of each listener. Empty without sockets.
    pub(crate) listeners: Vec<Endpoint>,
    /// Shared by the nodes of one process, so that the counts survive a change of leader.
    pub(crate) denials: Denials,
    /// `delete.topic.enable`.
    pub(crate) delete_topics: bool,
    /// `transaction.connection.fence.enable`.
    pub(crate) connection_fence: bool,
    pub(crate) fenced_requests: FencedRequests,
    /// Where the node publishes the SCRAM credentials for its connections.
    pub(crate) credentials: CredentialStore,
    /// The SCRAM credentials of a cluster that has none.
    pub(crate) initial_credentials: ScramUsers,
    /// `accept.any.replication.factor`.
    pub(crate) any_replication_factor: bool,
    /// For tests that play the coordinator: a client's marker is written unchecked, as on Kafka. No setting enables it.
    pub trusts_markers: bool,
    /// The entries of `described` that were set explicitly.
    pub(crate) explicit: BTreeSet<&'static str>,
    /// The configs of `__consumer_offsets` in a new cluster.
    pub(crate) offsets_topic: Config,
    /// The configs of `__transaction_state` in a new cluster.
    pub(crate) transactions_topic: Config,
}

impl NodeConfig {
    /// Kafka's defaults, at this address.
    #[must_use]
    pub fn new(advertised: (String, u16), transaction_version: TransactionVersion) -> Self {
        Self {
            advertised,
            transaction_version,
            coordinator: coordinator::Config::default(),
            timeouts_every: Duration::from_secs(10),
            group: GroupConfig::default(),
            group_max_size: i32::MAX as usize,
            consumer_groups: ConsumerGroupConfig::default(),
            partition: PartitionConfig::default(),
            auto_create_topics: true,
            default_partitions: 1,
            topic_defaults: Config::new(),
            producer_id_block: 1000,
            fetch_max_bytes: 55 << 20,
            fetch_session_slots: 1000,
            held_bytes: 64 << 20,
            clock_offset_ms: 0,
            described: Vec::new(),
            seed: 0,
            tamper: Tamper::NONE,
            transactional_id_expiry_interval: Duration::from_secs(600),
            offset_expiry_interval: Duration::from_secs(600),
            producer_expiry_interval: Duration::from_secs(600),
            max_partitions: 100_000,
            bounds: Bounds::default(),
            max_client_state_bytes: 512 << 20,
            group_limits: GroupLimits::default(),
            dynamic: DynamicSettings::default(),
            authorizer: AuthorizerConfig::default(),
            topology: Topology::default(),
            min_insync_replicas: 1,
            listeners: Vec::new(),
            denials: Denials::default(),
            delete_topics: true,
            connection_fence: false,
            fenced_requests: FencedRequests::default(),
            credentials: CredentialStore::default(),
            initial_credentials: ScramUsers::new(),
            any_replication_factor: false,
            trusts_markers: false,
            explicit: BTreeSet::new(),
            offsets_topic: compacted(&[("compression.type", "producer")]),
            transactions_topic: compacted(&[
                ("compression.type", "uncompressed"),
                ("min.insync.replicas", "1"),
                ("unclean.leader.election.enable", "false"),
            ]),
        }
    }

    /// For tests that run a node without `Settings`, in which it is the default: `transaction.connection.fence.enable`.
    #[doc(hidden)]
    pub fn enable_connection_fence(&mut self) {
        self.connection_fence = true;
    }

    /// For tests that run a node without `Settings`: enables ACLs, with one super user.
    #[doc(hidden)]
    pub fn enable_authorizer(&mut self, super_user: &str) {
        self.authorizer.is_enabled = true;
        self.authorizer.super_users = [super_user.to_owned()].into();
    }

    /// For tests that run a node without `Settings`: `allow.everyone.if.no.acl.found`.
    #[doc(hidden)]
    pub fn allow_everyone_without_acl(&mut self) {
        self.authorizer.allows_without_acl = true;
    }

    /// For tests that run a node without Raft: only the member of a cluster serves the quorum APIs.
    #[doc(hidden)]
    pub fn join_empty_cluster(&mut self) {
        self.topology.cluster = Some(Cluster {
            last_seen: Default::default(),
            status_time: Timestamp::from_millis(0),
            led_at: None,
            name: String::new(),
            status: Default::default(),
            brokers: Default::default(),
        });
    }

    /// For the simulator: how often transactional IDs, offsets and producers are checked for expiry.
    #[doc(hidden)]
    pub fn set_expiry_interval(&mut self, interval: Duration) {
        self.transactional_id_expiry_interval = interval;
        self.offset_expiry_interval = interval;
        self.producer_expiry_interval = interval;
    }

    /// For the simulator: `choose` maps the production value of each internal bound to the one to use.
    #[doc(hidden)]
    pub fn set_bounds(&mut self, choose: impl FnMut(usize) -> usize) {
        self.bounds = Bounds::new(choose);
    }

    /// For the simulator: `max.partitions` and `max.client.state.bytes`.
    #[doc(hidden)]
    pub fn set_limits(&mut self, partitions: usize, client_state_bytes: usize) {
        self.max_partitions = partitions;
        self.limit_client_state(client_state_bytes);
    }

    /// Applies `max.client.state.bytes`. Expired transactional IDs get the quarter that new ones may not use, so all can resume.
    pub(crate) fn limit_client_state(&mut self, bytes: usize) {
        self.max_client_state_bytes = bytes;
        self.coordinator.expired_id_bytes = bytes / 4;
    }

    /// The endpoints that this node advertises to the other members of its cluster.
    pub(crate) fn endpoints(&self) -> Vec<Endpoint> {
        if !self.listeners.is_empty() {
            return self.listeners.clone();
        }
        let (host, port) = self.advertised.clone();
        vec![Endpoint {
            name: "PLAINTEXT".to_owned(),
            host,
            port,
        }]
    }

    /// The image of an empty metadata log.
    pub(crate) fn empty_image(&self) -> Image {
        Image::new(Authorizer::new(
            self.authorizer.clone(),
            self.denials.clone(),
        ))
    }

    pub(crate) fn describer(&self) -> Describer<'_> {
        let mut describer = Describer::new(
            &self.described,
            &self.explicit,
            &self.effective_topic_defaults(),
            &self.dynamic,
        );
        if self.topology.cluster.is_some() {
            describer.set_constants(ClusterSettings::described(
                self.topology.node,
                self.topology.replicas().len(),
            ));
        }
        describer
    }

    pub(crate) fn adopt_dynamic(&mut self, image: &Image) {
        let [broker, cluster] =
            [Scope::Broker(self.topology.node), Scope::Cluster].map(|it| image.config(&it));
        self.dynamic = DynamicSettings { broker, cluster };
    }

    pub(crate) fn effective_topic_defaults(&self) -> Config {
        self.topic_defaults
            .clone()
            .into_iter()
            .chain(self.dynamic.topic_defaults())
            .collect()
    }

    /// Whether the operator has closed a shard to new partitions.
    pub(crate) fn is_closed(&self, shard: ShardId) -> bool {
        let configured = self
            .described
            .iter()
            .find(|(name, _)| name == CLOSED_SHARDS)
            .map(|(_, value)| value);
        let list = self.dynamic.get(CLOSED_SHARDS).or(configured);
        list.is_some_and(|list| list.split(',').any(|item| item.parse() == Ok(shard)))
    }

    pub(crate) fn effective_partition_config(&self) -> PartitionConfig {
        let mut config = self.partition;
        config.verification = self
            .dynamic
            .get(VERIFICATION)
            .map_or(config.verification, |it| it == "true");
        config
    }

    pub(crate) fn effective_consumer_config(&self) -> ConsumerGroupConfig {
        let mut config = self.consumer_groups.clone();
        config.classic_max_size = self.group_max_size;
        if let Some(Ok(ms)) = self.dynamic.get(ASSIGNMENT_INTERVAL).map(|it| it.parse()) {
            config.assignment_interval_ms = self.group_limits.clamp_assignment_interval(ms);
        }
        config
    }

    /// The coordinator of the groups in this partition of `__consumer_offsets`.
    pub(crate) fn group_coordinator(&self, partition: Partition) -> GroupCoordinator {
        let mut groups = GroupCoordinator::of(self.group, partition);
        groups.set_consumer_config(self.effective_consumer_config());
        groups
    }

    /// Changes the level, also for DescribeConfigs.
    pub(crate) fn set_transaction_version(&mut self, version: TransactionVersion) {
        self.transaction_version = version;
        let mut described = self.described.iter_mut();
        if let Some((_, value)) = described.find(|(name, _)| name == "transaction.version") {
            *value = version.level().to_string();
        }
    }
}

fn compacted(configs: &[(&str, &str)]) -> Config {
    let configs = configs.iter().chain(&[("cleanup.policy", "compact")]);
    configs
        .map(|&(name, value)| (name.into(), value.into()))
        .collect()
}
