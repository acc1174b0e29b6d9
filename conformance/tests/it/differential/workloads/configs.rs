//! Dynamic broker settings and group configs, and their effects.

use serde_json::{Value, json};

use super::fixture::{EPOCH_MS, Fixture, LONG_MS};
use crate::differential::session::{Session, Step};

const TOPIC: i64 = 2;
const BROKER: i64 = 4;
const GROUP: i64 = 32;
const SET: i64 = 0;
const DELETE: i64 = 1;

type Configs = &'static [(&'static str, &'static [&'static str])];

const BROKER_SETTINGS: Configs = &[
    ("auto.create.topics.enable", &["false"]),
    (
        "group.consumer.assignment.interval.ms",
        &["0", "15000", "15001"],
    ),
    (
        "log.message.timestamp.type",
        &["LogAppendTime", "CreateTime", "other"],
    ),
    ("log.retention.hours", &["100"]),
    ("log.retention.ms", &["999999999999", "-1", "0"]),
    ("log.segment.bytes", &["2000000", "1000"]),
    ("message.max.bytes", &["50000", " 60000 ", "-1"]),
    (
        "transaction.partition.verification.enable",
        &["False", "false", "true", "no"],
    ),
];
const GROUP_CONFIGS: Configs = &[
    ("consumer.assignment.interval.ms", &["0", "15001"]),
    (
        "consumer.heartbeat.interval.ms",
        &["4999", "6000", "15000", "x"],
    ),
    ("consumer.session.timeout.ms", &["44999", "59000", "60001"]),
    ("unknown", &["1"]),
];

pub(super) fn run(s: &mut Session) -> Step {
    let f = Fixture::new(s)?;
    let result = (0..150).try_for_each(|_| alter(s, &f));
    let deletions: Value = BROKER_SETTINGS
        .iter()
        .map(|it| json!({"Name": it.0, "ConfigOperation": DELETE}))
        .collect();
    let resources = ["", "1"]
        .map(|it| json!({"ResourceType": BROKER, "ResourceName": it, "Configs": deletions}));
    s.reset_kafka("IncrementalAlterConfigs", json!({"Resources": resources}));
    result
}

fn alter(s: &mut Session, f: &Fixture) -> Step {
    let resources = [
        (BROKER, "", BROKER_SETTINGS),
        (BROKER, "1", BROKER_SETTINGS),
        (GROUP, &f.group, GROUP_CONFIGS),
    ];
    let (kind, name, configs) = s.pick(&resources);
    let (key, values) = s.pick(configs);
    let value = s.pick(values);
    // Kafka checks these limits only on the effective value, so it accepts a cluster-wide value that the broker overrides.
    if name.is_empty() && matches!((key, value), (_, "15001") | ("log.retention.ms", "0")) {
        return Ok(());
    }
    let mut config = json!({"Name": key, "Value": value});
    // Kafka does not let AlterConfigs drop its cluster-wide `min.insync.replicas`.
    let api = if name.is_empty() || s.rng.u8(..5) > 0 {
        config["ConfigOperation"] = s.pick(&[SET, SET, SET, DELETE]).into();
        "IncrementalAlterConfigs"
    } else {
        "AlterConfigs"
    };
    let body = json!({"Resources": [{"ResourceType": kind, "ResourceName": name, "Configs": [config]}], "ValidateOnly": s.rng.u8(..8) == 0});
    s.send(api, body)?;

    let mut described: Vec<_> = resources.iter().map(|(kind, name, _)| json!({"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": [key]})).collect();
    described.push(json!({"ResourceType": TOPIC, "ResourceName": s.name("a"), "ConfigurationKeys": ["retention.ms", "max.message.bytes", "segment.bytes"]}));
    s.send(
        "DescribeConfigs",
        json!({"Resources": described, "IncludeSynonyms": true}),
    )?;
    if kind == GROUP {
        let join = json!({"GroupId": f.group, "MemberId": "m", "RebalanceTimeoutMs": LONG_MS, "SubscribedTopicNames": [], "TopicPartitions": []});
        return s.send("ConsumerGroupHeartbeat", join).map(drop);
    }
    // The coordinator does not know this producer, which only verification detects.
    let (mut producer, to) = (f.transactional[0].clone(), &f.partitions[0]);
    producer.id = s.rng.i64(1 << 50..1 << 51);
    let batch = producer.batch(s, to, *EPOCH_MS);
    s.send_version("Produce", 11, producer.produce_request(to, &batch))
        .map(drop)
}
