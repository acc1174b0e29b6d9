//! The requests with which tools list topics, configs and log directories.

use serde_json::{Value, json};

use super::fixture::{Action, Fixture};
use crate::differential::session::{Session, Step};

pub(super) const ACTIONS: &[Action] = &[
    (4, describe_topic_partitions),
    (1, list_config_resources),
    (2, alter_replica_log_dirs),
];

fn describe_topic_partitions(s: &mut Session, _: &mut Fixture) -> Step {
    let names = ["a", "aa", "b", "c?"].map(|it| s.name(it));
    let topics: Vec<_> = (0..s.rng.u8(..5))
        .map(|_| json!({"Name": s.pick(&names)}))
        .collect();
    let cursor = json!({"TopicName": s.pick(&names), "PartitionIndex": s.rng.i8(-1..4)});
    // A page of all topics would depend on those of other sequences.
    let limit = if topics.is_empty() {
        2000
    } else {
        s.rng.i16(-1..6)
    };
    let body = json!({"Topics": topics, "ResponsePartitionLimit": limit, "Cursor": s.pick(&[cursor, Value::Null])});
    s.send("DescribeTopicPartitions", body).map(drop)
}

fn list_config_resources(s: &mut Session, _: &mut Fixture) -> Step {
    let types: Vec<_> = (0..s.rng.u8(..3))
        .map(|_| s.mostly(2, &[0, 1, 4, 8, 16, 32, 64]))
        .collect();
    s.send("ListConfigResources", json!({"ResourceTypes": types}))
        .map(drop)
}

fn alter_replica_log_dirs(s: &mut Session, _: &mut Fixture) -> Step {
    let described = s.send("DescribeLogDirs", json!({"Topics": []}))?;
    let paths = [
        described["Results"][0]["LogDir"].clone(),
        json!("/missing"),
        json!(""),
    ];
    let names = ["a", "b", "missing"].map(|it| s.name(it));
    let dirs: Vec<_> = (0..s.rng.u8(..3))
        .map(|_| json!({"Path": s.pick(&paths), "Topics": [{"Name": s.pick(&names), "Partitions": [0, s.rng.i8(-1..4)]}]}))
        .collect();
    s.send("AlterReplicaLogDirs", json!({"Dirs": dirs}))
        .map(drop)
}
