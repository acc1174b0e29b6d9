//! Grants a random set of permissions, and compares each API with those that Kafka requires for it.

use fencepost_broker::node::Event;
use fencepost_broker::test_support::{Client as _, Fixture, first_error};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::TopicAuthorizationFailed;
use kafka_protocol::messages::*;
use uuid::Uuid;

use super::permissions::Operation::*;
use super::permissions::{CLUSTER, Client, GROUP, OPERATIONS, TOPIC, TXN};
use crate::requests::*;
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    let mut broker = Fixture::new(|it| it.enable_authorizer("User:ANONYMOUS"));
    let topic_id = broker.create_topic("t", 1);
    let producer = broker.succeed(4, &init_producer("x")).producer_id;
    broker.succeed(3, &add_partition("x", producer, "t", 0));
    broker.succeed(8, &commit_offset("g", "t", 0));
    broker.succeed(1, &join_consumer("c", "m", "t"));
    let mut granted = Vec::new();
    for (resource, operations) in OPERATIONS {
        let percent = pick(random, &[5, 40, 80]);
        for &operation in operations.iter().filter(|_| random.chance(percent)) {
            let pattern = if resource == CLUSTER {
                "kafka-cluster"
            } else {
                "*"
            };
            broker.succeed(3, &allow(resource.0, pattern, operation as i8));
            granted.push((operation, resource));
        }
    }
    broker.config.enable_authorizer("User:admin");
    broker.restart();
    let mut client = Client {
        broker,
        granted,
        random,
    };
    client.check_listings();
    client.check_authorized_operations();
    client.check_transactions(producer);
    client.check_groups();
    client.check_cluster();
    client.check_topics();
    client.check_grant_during_validation();
    client.check_topic_ids(topic_id);
}

impl Client<'_> {
    fn check_listings(&mut self) {
        let hides_topics = !self.may(Describe, TOPIC);
        let listed = self.requires(1..=13, all_metadata(), &[]);
        assert_eq!(listed.topics.is_empty(), hides_topics);
        let listed = self.requires(0..=0, DescribeTopicPartitionsRequest::default(), &[]);
        assert_eq!(listed.topics.is_empty(), hides_topics);
        let listed = self.requires(0..=5, ListGroupsRequest::default(), &[]);
        assert_eq!(
            listed.groups.is_empty(),
            !self.may(Describe, GROUP) && !self.may(Describe, CLUSTER)
        );
        let listed = self.requires(0..=2, ListTransactionsRequest::default(), &[]);
        assert_eq!(
            listed.transaction_states.is_empty(),
            !self.may(Describe, TXN)
        );
        let listed = self.requires(
            2..=7,
            fetch_offset("g", "t").with_topics(None),
            &[(Describe, GROUP)],
        );
        assert_eq!(
            listed.topics.is_empty(),
            hides_topics || !self.may(Describe, GROUP)
        );
        let listed = self.requires(0..=0, describe_transaction("x"), &[(Describe, TXN)]);
        assert_eq!(
            listed.transaction_states[0].topics.is_empty(),
            hides_topics || !self.may(Describe, TXN)
        );
    }

    /// KIP-430.
    fn check_authorized_operations(&mut self) {
        const OMITTED: i32 = i32::MIN;
        let includes = self.random.chance(70);
        let [topic, group, cluster, _] = OPERATIONS.map(|(resource, operations)| {
            let allowed = operations.iter().filter(|it| self.may(**it, resource));
            match (includes, self.may(Describe, resource)) {
                (true, true) => allowed.map(|it| 1 << *it as i32).sum(),
                (true, false) if resource == CLUSTER => 0,
                _ => OMITTED,
            }
        });
        let request = metadata("t")
            .with_include_topic_authorized_operations(includes)
            .with_include_cluster_authorized_operations(includes);
        let response = self.requires(8..=10, request, &[(Describe, TOPIC)]);
        assert_eq!(response.topics[0].topic_authorized_operations, topic);
        assert_eq!(response.cluster_authorized_operations, cluster);
        let request =
            DescribeClusterRequest::default().with_include_cluster_authorized_operations(includes);
        assert_eq!(
            self.requires(0..=2, request, &[])
                .cluster_authorized_operations,
            cluster
        );
        let request = describe_classic("g").with_include_authorized_operations(includes);
        let response = self.requires(3..=6, request, &[(Describe, GROUP)]);
        assert_eq!(response.groups[0].authorized_operations, group);
        let request = describe_consumer("c").with_include_authorized_operations(includes);
        let response = self.requires(0..=1, request, &[(Describe, GROUP), (Describe, TOPIC)]);
        let expected = if self.may(Describe, TOPIC) {
            group
        } else {
            OMITTED
        };
        assert_eq!(response.groups[0].authorized_operations, expected);
    }

    fn check_transactions(&mut self, producer: ProducerId) {
        let write = (Write, TXN);
        let request = message!(FindCoordinatorRequest {
            key: name("x"),
            key_type: 1
        });
        self.requires(1..=3, request, &[(Describe, TXN)]);
        self.requires(0..=5, init_producer("y"), &[write]);
        let idempotent = self.either((Write, TOPIC), (IdempotentWrite, CLUSTER));
        self.requires(
            0..=5,
            init_producer("").with_transactional_id(None),
            &[idempotent],
        );
        self.requires(
            0..=3,
            add_partition("x", producer, "t", 0),
            &[write, (Write, TOPIC)],
        );
        self.requires(
            4..=5,
            AddPartitionsToTxnRequest::default(),
            &[(ClusterAction, CLUSTER)],
        );
        let request = produce("t", 0, &first_batch(Some(producer.0), true))
            .with_transactional_id(Some(name("x")));
        self.requires(3..=12, request, &[write, (Write, TOPIC)]);
        self.requires(
            0..=4,
            add_offsets("x", producer, "g"),
            &[write, (Read, GROUP)],
        );
        self.requires(
            0..=5,
            commit_txn_offset("x", producer, "g", "t"),
            &[write, (Read, GROUP), (Read, TOPIC)],
        );
        self.requires(0..=5, abort("x", producer), &[write]);
        let operator = self.either((Alter, CLUSTER), (ClusterAction, CLUSTER));
        self.requires(1..=1, abort_marker(77, "t"), &[operator]);
    }

    fn check_groups(&mut self) {
        let (read, describe) = ((Read, GROUP), (Describe, GROUP));
        self.requires(
            0..=3,
            FindCoordinatorRequest::default().with_key(name("g")),
            &[describe],
        );
        self.requires(1..=9, join_classic("j", &["range"], &"".into()), &[read]);
        self.requires(
            0..=4,
            SyncGroupRequest::default().with_group_id(name("j")),
            &[read],
        );
        self.requires(
            0..=4,
            HeartbeatRequest::default().with_group_id(name("j")),
            &[read],
        );
        self.requires(3..=5, leave_group("j", "m", None), &[read]);
        self.requires(
            0..=1,
            join_consumer("c", "n", "t"),
            &[read, (Describe, TOPIC)],
        );
        let by_regex = join_consumer("r", "m", "")
            .with_subscribed_topic_names(None)
            .with_subscribed_topic_regex(Some(name("t")));
        if let Some(assignment) = self.requires(1..=1, by_regex, &[read]).assignment {
            assert_eq!(
                assignment.topic_partitions.is_empty(),
                !self.may(Describe, TOPIC)
            );
        }
        self.requires(2..=9, commit_offset("g", "t", 0), &[read, (Read, TOPIC)]);
        self.requires(
            1..=7,
            fetch_offset("g", "t"),
            &[describe, (Describe, TOPIC)],
        );
        self.requires(
            0..=0,
            delete_offset("g", "t"),
            &[(Delete, GROUP), (Read, TOPIC)],
        );
        self.requires(0..=2, delete_group("g"), &[(Delete, GROUP)]);
    }

    fn check_cluster(&mut self) {
        for (config, resource) in [
            ((TOPIC_CONFIG, "t"), TOPIC),
            ((GROUP_CONFIG, "g"), GROUP),
            ((BROKER_CONFIG, ""), CLUSTER),
        ] {
            self.requires(
                1..=4,
                describe_config(config, "retention.ms"),
                &[(DescribeConfigs, resource)],
            );
            self.requires(
                0..=1,
                set_config(config, "retention.ms", "-1"),
                &[(AlterConfigs, resource)],
            );
        }
        let [describe, alter, configs] =
            [Describe, Alter, DescribeConfigs].map(|it| [(it, CLUSTER)]);
        self.requires(0..=1, DescribeClientQuotasRequest::default(), &configs);
        self.requires(0..=1, ListConfigResourcesRequest::default(), &configs);
        self.requires(3..=4, DescribeLogDirsRequest::default(), &describe);
        self.requires(0..=2, DescribeQuorumRequest::default(), &describe);
        self.requires(
            0..=0,
            DescribeUserScramCredentialsRequest::default(),
            &describe,
        );
        self.requires(
            0..=0,
            ListPartitionReassignmentsRequest::default(),
            &describe,
        );
        self.requires(0..=1, AlterPartitionReassignmentsRequest::default(), &alter);
        self.requires(1..=2, ElectLeadersRequest::default(), &alter);
        self.requires(0..=2, UpdateFeaturesRequest::default(), &alter);
        self.requires(0..=0, upsert_credential("user"), &alter);
        self.requires(1..=3, allow(GROUP.0, "other", Read as i8), &alter);
        let request = message!(DescribeAclsRequest {
            resource_type_filter: 1,
            operation: 1,
            permission_type: 1
        });
        self.requires(1..=3, request.clone(), &describe);
        let filter = message!(delete_acls_request::DeleteAclsFilter {
            resource_type_filter: 1,
            operation: 1,
            permission_type: 1
        });
        let delete = |filter| DeleteAclsRequest::default().with_filters(vec![filter]);
        self.requires(1..=3, delete(filter.clone()), &alter);

        // Kafka cannot parse the operation UNKNOWN.
        assert!(self.broker.closes_connection(3, &request.with_operation(0)));
        assert!(
            self.broker
                .closes_connection(3, &delete(filter.with_operation(0)))
        );
        assert!(
            self.broker
                .closes_connection(3, &allow(GROUP.0, "other", 0))
        );
    }

    fn check_topics(&mut self) {
        self.requires(
            3..=12,
            produce("t", 0, &first_batch(None, false)),
            &[(Write, TOPIC)],
        );
        self.requires(4..=12, fetch("t", 0..1, 0), &[(Read, TOPIC)]);
        self.requires(1..=10, list_offsets("t", -1), &[(Describe, TOPIC)]);
        self.requires(0..=0, describe_producers("t"), &[(Read, TOPIC)]);
        self.requires(0..=2, delete_records("t", 0), &[(Delete, TOPIC)]);
        self.requires(0..=3, create_partitions("t", 2), &[(Alter, TOPIC)]);
        let topic = describe_topic_partitions_request::TopicRequest::default().with_name(name("t"));
        self.requires(
            0..=0,
            DescribeTopicPartitionsRequest::default().with_topics(vec![topic]),
            &[(Describe, TOPIC)],
        );
        let create = self.either((Create, CLUSTER), (Create, TOPIC));
        self.requires(0..=13, metadata("automatic"), &[(Describe, TOPIC), create]);
        self.requires(
            4..=13,
            metadata("absent").with_allow_auto_topic_creation(false),
            &[(Describe, TOPIC)],
        );
        let created = &self
            .requires(5..=7, create_topic("new", 1), &[create])
            .topics[0];
        assert_eq!(
            created.topic_config_error_code != 0,
            created.error_code == 0 && !self.may(DescribeConfigs, TOPIC)
        );
    }

    /// Validation skips a denied batch, so it must be repeated if the ACLs change before the handler runs.
    fn check_grant_during_validation(&mut self) {
        if self.may(Alter, CLUSTER) && self.may(Describe, TOPIC) {
            let broker = &mut self.broker;
            broker.holds_jobs = true;
            let connection = broker.send(9, &produce("t", 0, &first_batch(None, false)));
            let validated = broker.node.take_jobs().remove(0).run();
            broker.holds_jobs = false;
            broker.succeed(3, &allow(TOPIC.0, "t", Write as i8));
            broker.step(Event::Done(validated));
            let response = broker.receive::<ProduceRequest>(9, connection);
            assert_eq!(response.map(|it| first_error(&it)), Some(None));
        }
    }

    /// A denial reveals neither the name of a topic ID nor whether a topic exists.
    fn check_topic_ids(&mut self, id: Uuid) {
        let denial = (!self.may(ClusterAction, CLUSTER)).then_some(TopicAuthorizationFailed);
        self.broker
            .expect(12, &fetch("t", 0..1, 0).with_replica_id(0.into()), denial);
        let mut by_id = fetch("", 0..1, 0);
        (by_id.topics[0].topic_id, by_id.replica_state.replica_id) = (id, 0.into());
        self.broker.expect(15, &by_id, denial);
        self.requires(12..=13, metadata_by_id(id), &[(Describe, TOPIC)]);
        let response = self.requires(1..=5, delete_topic("absent"), &[(Describe, TOPIC)]);
        assert_eq!(response.responses[0].name, Some(name("absent")));
        let topic = delete_topics_request::DeleteTopicState::default().with_topic_id(id);
        let response = self.requires(
            6..=6,
            DeleteTopicsRequest::default().with_topics(vec![topic]),
            &[(Delete, TOPIC)],
        );
        assert_eq!(
            response.responses[0].name.is_some(),
            self.may(Describe, TOPIC)
        );
    }
}
