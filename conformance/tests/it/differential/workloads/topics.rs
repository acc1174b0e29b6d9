//! Creating, configuring and deleting topics.

use serde_json::{Value, json};

use super::fixture::{Action, Fixture, LONG_MS};
use super::offsets;
use crate::differential::session::{Session, Step};

const TOPIC: i64 = 2;

pub(super) const ACTIONS: &[Action] = &[
    (4, create_topics),
    (2, create_partitions),
    (2, alter_configs),
    (3, incremental_alter_configs),
    (3, describe_configs),
    (1, offset_commit),
    (2, delete_topics),
    (1, offsets::offset_fetch),
    (3, metadata),
];

/// Values on both sides of each limit.
const CONFIGS: &[(&str, &[&str])] = &[
    (
        "cleanup.policy",
        &["compact", "compact, delete", "", "Delete"],
    ),
    ("compression.type", &["zstd", "uncompressed", "none"]),
    ("compression.zstd.level", &["22", "23"]),
    ("flush.messages", &["1", "0"]),
    ("max.compaction.lag.ms", &["86400000", "0"]),
    ("max.message.bytes", &["0", "-1", "2147483648"]),
    ("message.timestamp.type", &["LogAppendTime", "createtime"]),
    ("min.cleanable.dirty.ratio", &["1", "1e-1", "1.1"]),
    ("min.insync.replicas", &["2", "0"]),
    ("preallocate", &["False", "no"]),
    ("retention.bytes", &[" 1000000 ", "-2", "1k"]),
    ("retention.ms", &["-1", "-2"]),
    ("segment.bytes", &["1048576", "1048575"]),
];

fn config(s: &mut Session) -> Value {
    let (name, values) = s.pick(CONFIGS);
    json!({"Name": name, "Value": s.mostly(values[0], values)})
}

fn topic(s: &mut Session) -> String {
    let suffix = s.pick(&["a", "a", "b", "c"]);
    s.name(suffix)
}

fn create_topics(s: &mut Session, f: &mut Fixture) -> Step {
    let suffix = s.pick(&["a", "b", "c", "d", "e", "f.g", "f_g"]);
    let mut topic = match s.rng.u8(..4) {
        0 => {
            json!({"NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": 0, "BrokerIds": [1]}]})
        }
        _ => {
            json!({"NumPartitions": s.mostly(2, &[-2, -1, 0]), "ReplicationFactor": 1, "Configs": [config(s)]})
        }
    };
    topic["Name"] = s.name(suffix).into();
    s.fuzz(
        "CreateTopics",
        json!({"Topics": [topic], "validateOnly": false}),
    )?;
    f.refresh(s)
}

fn create_partitions(s: &mut Session, _: &mut Fixture) -> Step {
    let assignments = s.pick(&[Value::Null, json!([{"BrokerIds": [1]}])]);
    let topic =
        json!({"Name": topic(s), "Count": s.mostly(3, &[-1, 0, 2, 4]), "Assignments": assignments});
    s.fuzz(
        "CreatePartitions",
        json!({"Topics": [topic], "TimeoutMs": LONG_MS, "ValidateOnly": false}),
    )
    .map(drop)
}

fn alter_configs(s: &mut Session, _: &mut Fixture) -> Step {
    let resource = json!({"ResourceType": TOPIC, "ResourceName": topic(s), "Configs": [config(s)]});
    s.fuzz(
        "AlterConfigs",
        json!({"Resources": [resource], "ValidateOnly": false}),
    )
    .map(drop)
}

fn incremental_alter_configs(s: &mut Session, _: &mut Fixture) -> Step {
    let mut config = config(s);
    config["ConfigOperation"] = s.pick(&[0, 0, 1, 2, 3]).into();
    let resource = json!({"ResourceType": TOPIC, "ResourceName": topic(s), "Configs": [config]});
    s.fuzz(
        "IncrementalAlterConfigs",
        json!({"Resources": [resource], "ValidateOnly": false}),
    )
    .map(drop)
}

fn describe_configs(s: &mut Session, _: &mut Fixture) -> Step {
    let keys = s.rng.bool().then(|| [s.pick(CONFIGS).0]);
    let body = json!({
        "Resources": [{"ResourceType": TOPIC, "ResourceName": topic(s), "ConfigurationKeys": keys}],
        "IncludeSynonyms": s.rng.bool(), "IncludeDocumentation": false,
    });
    s.fuzz("DescribeConfigs", body).map(drop)
}

fn delete_topics(s: &mut Session, f: &mut Fixture) -> Step {
    let (name, id) = (topic(s), s.pick(&f.partitions).topic_id);
    let topic = s.pick(&[
        json!({"Name": name}),
        json!({"TopicId": id}),
        json!({"Name": name, "TopicId": id}),
    ]);
    s.fuzz(
        "DeleteTopics",
        json!({"TopicNames": [name], "Topics": [topic], "TimeoutMs": LONG_MS}),
    )
    .map(drop)
}

/// Without a leader epoch: in a recreated topic, Fencepost could take a random one for the deleted topic's.
fn offset_commit(s: &mut Session, f: &mut Fixture) -> Step {
    let mut body = offsets::commit_request(s, f);
    body["Topics"][0]["Partitions"][0]["CommittedLeaderEpoch"] = (-1).into();
    body["RetentionTimeMs"] = s.pick(&[-1, LONG_MS]).into();
    s.fuzz("OffsetCommit", body).map(drop)
}

fn metadata(s: &mut Session, f: &mut Fixture) -> Step {
    let (name, id) = (topic(s), s.pick(&f.partitions).topic_id);
    let body = json!({
        "Topics": s.pick(&[json!([{"Name": name}]), json!([{"Name": name}]), json!([{"Name": null, "TopicId": id}]), Value::Null]),
        "AllowAutoTopicCreation": s.rng.bool(),
        "IncludeClusterAuthorizedOperations": s.rng.bool(), "IncludeTopicAuthorizedOperations": s.rng.bool(),
    });
    s.fuzz("Metadata", body).map(drop)
}
