//! Sends the same topic and config requests to Apache Kafka and to Fencepost, and compares the responses.
//!
//! Config names come from Kafka's own response, so a config that Fencepost lacks is a difference. Message texts are not compared.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_broker::{Broker, Settings};
use fencepost_client::{Connection, CoordinatorKey};
use fencepost_harness::kafka_server::KafkaServer;
use fencepost_harness::wait::wait_until;
use kafka_protocol::messages::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::{
    AlterConfigsRequest, BrokerId, CreatePartitionsRequest, CreateTopicsRequest,
    DescribeConfigsRequest, IncrementalAlterConfigsRequest, TopicName,
    alter_configs_request as legacy, incremental_alter_configs_request as incremental,
};
use kafka_protocol::protocol::{Request, StrBytes};

use crate::cluster::{Permit, started};

const TIMEOUT: Duration = Duration::from_secs(120);
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const GROUP: i8 = 32;
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

const SETTINGS: [(&str, &str); 10] = [
    ("compression.type", "zstd"),
    ("log.cleaner.min.compaction.lag.ms", "3"),
    ("log.retention.minutes", "90"),
    ("log.roll.hours", "2"),
    ("log.roll.ms", "5000"),
    ("message.max.bytes", "1048588"),
    ("offsets.topic.num.partitions", "1"),
    ("offsets.topic.segment.bytes", "2000000"),
    ("transaction.state.log.num.partitions", "1"),
    ("transaction.state.log.segment.bytes", "3000000"),
];

/// Each is tried for every topic config.
#[rustfmt::skip]
const VALUES: &[&str] = &[
    "", " ", "-131073", "-131072", "-3", "-2", "-1", "0", "1", "3", "4", " +09 ", "10", "17", "18", "22", "23", "1048575", "1048576",
    "2147483639", "2147483640", "2147483647", "2147483648", "9223372036854775807", "9223372036854775808", "0.25f", ".0001", "1e0",
    "true", " False", "compact", "delete , compact", "delete,delete", "delete,", ",", "Compact", "gzip", "snappy", " lz4", "ZSTD",
    "uncompressed", "none", "LogAppendTime", "*", "0:1, 1:1", "0:1,*", "0:",
];

/// Broker settings whose default deliberately differs, or whose value depends on how the test starts the broker.
const OWN_VALUES: &[&str] = &[
    "advertised.listeners",
    "broker.id",
    "controller.listener.names",
    "listener.security.protocol.map",
    "listeners",
    "log.dir",
    "log.dirs",
    "log.retention.check.interval.ms",
    "max.connections",
    "node.id",
    "num.network.threads",
    "offsets.topic.replication.factor",
    "offsets.topic.segment.bytes",
    "process.roles",
    "queued.max.request.bytes",
    "socket.listen.backlog.size",
    "socket.receive.buffer.bytes",
    "socket.send.buffer.bytes",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
    "transaction.state.log.segment.bytes",
];

/// The compared fields of a response, by name.
type Fields = BTreeMap<String, String>;
type Change<'a> = (i8, &'a str, Option<&'a str>);

struct Pair {
    kafka: Connection,
    fencepost: Connection,
    differences: Vec<String>,
    barriers: u32,
}

impl Pair {
    fn compare(&mut self, case: &str, call: impl Fn(&mut Connection) -> Fields) {
        let (kafka, ours) = (call(&mut self.kafka), call(&mut self.fencepost));
        let only_ours = ours.keys().filter(|it| !kafka.contains_key(*it));
        let differing = kafka
            .keys()
            .chain(only_ours)
            .filter(|it| kafka.get(*it) != ours.get(*it));
        for name in differing.take(5) {
            let (kafka, ours) = (kafka.get(name), ours.get(name));
            self.differences.push(format!(
                "{case}: {name}: Kafka {kafka:?}, Fencepost {ours:?}"
            ));
        }
    }

    /// Kafka's broker applies metadata changes asynchronously but in order, so a new topic serves as a barrier.
    fn compare_topic(&mut self, case: &str, name: &str) {
        self.barriers += 1;
        let barrier = format!("barrier-{}", self.barriers);
        create(&mut self.kafka, vec![topic(&barrier, &[])], false);
        wait_until("the barrier topic", TIMEOUT, || {
            describe(&mut self.kafka, TOPIC, &barrier).len() > 1
        });
        self.compare(case, |it| describe(it, TOPIC, name));
    }
}

/// `Connection::call` decodes only the versions that the suite uses.
fn send<R: Request>(connection: &mut Connection, version: i16, request: &R) -> R::Response {
    connection
        .call_unvalidated(version, request)
        .expect("a valid response")
}

fn text(text: &str) -> StrBytes {
    text.to_owned().into()
}

fn errors(codes: impl Iterator<Item = i16>) -> Fields {
    Fields::from([(
        "(errors)".to_owned(),
        format!("{:?}", Vec::from_iter(codes)),
    )])
}

fn topic(name: &str, configs: &[(&str, Option<&str>)]) -> CreatableTopic {
    let configs = configs.iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(text(name))
            .with_value(value.map(text))
    });
    CreatableTopic::default()
        .with_name(TopicName(text(name)))
        .with_num_partitions(-1)
        .with_replication_factor(-1)
        .with_configs(configs.collect())
}

fn brokers(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

fn create(connection: &mut Connection, topics: Vec<CreatableTopic>, validate_only: bool) -> Fields {
    let request = CreateTopicsRequest::default()
        .with_topics(topics)
        .with_validate_only(validate_only);
    let topics = send(connection, 7, &request).topics;
    let mut fields = errors(topics.iter().map(|it| it.error_code));
    for topic in topics {
        let shape = (
            topic.num_partitions,
            topic.replication_factor,
            topic.topic_id.is_nil(),
            topic.error_message.is_some(),
        );
        fields.insert(
            format!("(topic {})", topic.name.as_str()),
            format!("{shape:?}"),
        );
        for it in topic.configs.into_iter().flatten() {
            fields.insert(
                it.name.to_string(),
                format!("{:?}", (it.value, it.config_source, it.read_only)),
            );
        }
    }
    fields
}

fn describe(connection: &mut Connection, kind: i8, name: &str) -> Fields {
    let resource = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configuration_keys(None);
    let request = DescribeConfigsRequest::default()
        .with_resources(vec![resource])
        .with_include_synonyms(true);
    let results = send(connection, 4, &request).results;
    let mut fields = errors(results.iter().map(|it| it.error_code));
    for it in &results[0].configs {
        let synonyms: Vec<_> = it
            .synonyms
            .iter()
            .map(|it| (&it.name, &it.value, it.source))
            .collect();
        fields.insert(
            it.name.to_string(),
            format!(
                "{:?}",
                (&it.value, it.config_type, it.config_source, synonyms)
            ),
        );
    }
    fields
}

fn alter(connection: &mut Connection, topics: &[&str], changes: &[Change<'_>]) -> Fields {
    let configs = changes.iter().map(|(operation, name, value)| {
        incremental::AlterableConfig::default()
            .with_config_operation(*operation)
            .with_name(text(name))
            .with_value(value.map(text))
    });
    let resource = incremental::AlterConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_configs(configs.collect());
    let resources = topics
        .iter()
        .map(|it| resource.clone().with_resource_name(text(it)));
    let request = IncrementalAlterConfigsRequest::default().with_resources(resources.collect());
    let response = send(connection, 1, &request);
    errors(response.responses.iter().map(|it| it.error_code))
}

fn replace(connection: &mut Connection, topics: &[&str], changes: &[Change<'_>]) -> Fields {
    let configs = changes.iter().map(|(_, name, value)| {
        legacy::AlterableConfig::default()
            .with_name(text(name))
            .with_value(value.map(text))
    });
    let resource = legacy::AlterConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_configs(configs.collect());
    let resources = topics
        .iter()
        .map(|it| resource.clone().with_resource_name(text(it)));
    let request = AlterConfigsRequest::default().with_resources(resources.collect());
    let response = send(connection, 2, &request);
    errors(response.responses.iter().map(|it| it.error_code))
}

#[test]
#[ignore = "long"]
fn topic_and_config_requests_get_kafkas_responses() {
    let _permit = Permit::wait();
    let Some(kafka) = started(KafkaServer::start_with_defaults(&SETTINGS)) else {
        return;
    };
    let mut settings = Settings::default();
    settings.listen.set_port(0);
    for (name, value) in SETTINGS {
        settings.set(name, value, "test").expect("a valid setting");
    }
    let fencepost = Broker::start(&settings).expect("the broker starts");
    let mut pair = Pair {
        kafka: Connection::open(kafka.bootstrap(), TIMEOUT).expect("Kafka listens"),
        fencepost: Connection::open(fencepost.address(), TIMEOUT).expect("Fencepost listens"),
        differences: Vec::new(),
        barriers: 0,
    };
    // Kafka creates its internal topics on first use.
    for key in [CoordinatorKey::Group("g"), CoordinatorKey::Transaction("t")] {
        wait_until("a coordinator", TIMEOUT, || {
            pair.kafka
                .find_coordinator(key)
                .is_ok_and(|it| it.error.0 == 0)
        });
    }
    pair.compare("create", |it| create(it, vec![topic("a.b", &[])], false));
    descriptions(&mut pair);
    documented_settings(&mut pair);
    values(&mut pair);
    creations(&mut pair);
    alterations(&mut pair);
    partitions(&mut pair);
    assert!(
        pair.differences.is_empty(),
        "{}",
        pair.differences.join("\n")
    );
}

fn descriptions(pair: &mut Pair) {
    for name in ["a.b", "__consumer_offsets", "__transaction_state"] {
        pair.compare_topic(name, name);
    }
    for (kind, name) in [
        (TOPIC, "missing"),
        (TOPIC, "a b"),
        (TOPIC, ""),
        (BROKER, ""),
        (BROKER, "2"),
        (BROKER, "x"),
        (GROUP, ""),
        (1, "x"),
    ] {
        pair.compare(&format!("describe {kind} {name:?}"), |it| {
            describe(it, kind, name)
        });
    }
    // Each broker has settings that the other lacks.
    for (kind, name, at_least) in [(BROKER, "1", 70), (GROUP, "g", 4)] {
        let kafka = describe(&mut pair.kafka, kind, name);
        let mut shared = describe(&mut pair.fencepost, kind, name);
        shared.retain(|name, _| kafka.contains_key(name) && !OWN_VALUES.contains(&name.as_str()));
        assert!(shared.len() >= at_least, "{shared:?}");
        pair.compare(&format!("describe {kind} {name}"), |it| {
            let mut fields = describe(it, kind, name);
            fields.retain(|name, _| shared.contains_key(name));
            fields
        });
    }
}

/// The settings that the manual lists as Kafka's are among those whose values `descriptions` compares.
fn documented_settings(pair: &mut Pair) {
    let page = include_str!("../../../../docs/reference/commands-and-settings.md");
    let (_, list) = page.split_once("```text as-in-kafka").expect("the list");
    let (list, _) = list.split_once("```").expect("the end of the list");
    let described = [&mut pair.kafka, &mut pair.fencepost].map(|it| describe(it, BROKER, "1"));
    for name in list.split_whitespace() {
        if OWN_VALUES.contains(&name) || !described.iter().all(|it| it.contains_key(name)) {
            pair.differences
                .push(format!("the manual lists {name} as a setting of Kafka"));
        }
    }
}

fn values(pair: &mut Pair) {
    // The first key is not a config, so it covers unknown names.
    let names = describe(&mut pair.kafka, TOPIC, "a.b").into_keys();
    for name in names.chain(["internal.segment.bytes".to_owned()]) {
        for value in VALUES {
            pair.compare(&format!("{name}={value:?}"), |it| {
                create(it, vec![topic("new", &[(&name, Some(value))])], true)
            });
        }
    }
}

fn creations(pair: &mut Pair) {
    let plain = |name: &str| topic(name, &[]);
    let assigned = |assignments: &[(i32, &[i32])]| {
        let assignments = assignments.iter().map(|(index, ids)| {
            CreatableReplicaAssignment::default()
                .with_partition_index(*index)
                .with_broker_ids(brokers(ids))
        });
        plain("new").with_assignments(assignments.collect())
    };
    let names = [
        "a.b",
        "a_b",
        "",
        "..",
        "a b",
        "__consumer_offsets",
        "._consumer.offsets",
        "__cluster_metadata",
    ];
    let mut cases = Vec::from(names.map(|it| vec![plain(it)]));
    for partitions in [-2, -1, 0, 3] {
        for replicas in [-2, -1, 0, 1, 3] {
            for topic in [
                plain("new"),
                assigned(&[(0, &[1])]),
                topic("new", &[("x", Some("y"))]),
            ] {
                cases.push(vec![
                    topic
                        .with_num_partitions(partitions)
                        .with_replication_factor(replicas),
                ]);
            }
        }
    }
    cases.extend([
        vec![plain("x"), plain("y"), plain("x")],
        vec![plain("new").with_num_partitions(10_001)],
        vec![topic("new", &[("retention.ms", None)])],
        vec![topic(
            "new",
            &[("retention.ms", Some("x")), ("retention.ms", Some("1"))],
        )],
        vec![assigned(&[(1, &[1]), (0, &[1])])],
        vec![assigned(&[(0, &[1]), (0, &[1])])],
        vec![assigned(&[(1, &[1])])],
        vec![assigned(&[(0, &[2])])],
        vec![assigned(&[(0, &[])])],
    ]);
    for topics in cases {
        pair.compare(&format!("{topics:?}"), |it| {
            create(it, topics.clone(), true)
        });
    }
}

fn alterations(pair: &mut Pair) {
    const POLICY: &str = "cleanup.policy";
    const RETENTION: Change<'_> = (SET, "retention.ms", Some(" 5"));
    let cases: &[&[Change<'_>]] = &[
        &[RETENTION, (SET, "internal.segment.bytes", Some("1000"))],
        &[RETENTION, RETENTION],
        &[(APPEND, POLICY, Some("compact,delete"))],
        &[(SUBTRACT, POLICY, Some("delete"))],
        &[(SUBTRACT, POLICY, Some("compact"))],
        &[(APPEND, POLICY, Some("other"))],
        &[(APPEND, "retention.ms", Some("5"))],
        &[(SET, "max.compaction.lag.ms", Some("9"))],
        &[(SET, "min.compaction.lag.ms", Some("10"))],
        &[(SET, POLICY, None)],
        &[(DELETE, POLICY, None), (DELETE, "unknown", None)],
    ];
    // Kafka 4.4 never responds to a legacy AlterConfigs request that repeats a resource.
    pair.compare("repeated", |it| alter(it, &["a.b", "a.b"], &[RETENTION]));
    for (api, call) in [
        (
            "incremental",
            alter as fn(&mut _, &[&str], &[Change<'_>]) -> _,
        ),
        ("legacy", replace),
    ] {
        for changes in cases {
            let case = format!("{api} {changes:?}");
            pair.compare(&case, |it| call(it, &["a.b"], changes));
            pair.compare_topic(&case, "a.b");
        }
        for topics in [&["missing"], &["a b"], &[""]] {
            for change in [RETENTION, (SET, "unknown", Some("1"))] {
                pair.compare(&format!("{api} {topics:?} {change:?}"), |it| {
                    call(it, topics, &[change])
                });
            }
        }
        let changes = [RETENTION, (SET, POLICY, Some("compact"))];
        pair.compare(api, |it| call(it, &["__consumer_offsets"], &changes));
        pair.compare_topic(api, "__consumer_offsets");
    }
}

fn partitions(pair: &mut Pair) {
    let grow = |name: &str, count, assignments: Option<&[&[i32]]>| {
        let assignment =
            |ids: &&[i32]| CreatePartitionsAssignment::default().with_broker_ids(brokers(ids));
        CreatePartitionsTopic::default()
            .with_name(TopicName(text(name)))
            .with_count(count)
            .with_assignments(assignments.map(|it| it.iter().map(assignment).collect()))
    };
    let mut cases = vec![vec![
        grow("missing", 2, None),
        grow("a.b", 2, None),
        grow("a.b", 3, None),
    ]];
    for name in ["a.b", "missing"] {
        for count in [-1, 1, 2, 3] {
            for assignments in [None, Some(&[][..]), Some(&[&[1][..]]), Some(&[&[2]])] {
                cases.push(vec![grow(name, count, assignments)]);
            }
        }
    }
    for topics in cases {
        let case = format!("{topics:?}");
        let request = CreatePartitionsRequest::default()
            .with_topics(topics)
            .with_timeout_ms(60_000)
            .with_validate_only(true);
        pair.compare(&case, |it| {
            let response = send(it, 3, &request);
            errors(response.results.iter().map(|it| it.error_code))
        });
    }
}
