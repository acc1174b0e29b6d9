//! The state that clients would keep, taken from Kafka's responses, so that most requests are valid.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::{Value, json};

use crate::differential::boundary::UNKNOWN_TOPIC_ID;
use crate::differential::records::CODECS;
use crate::differential::session::{Session, Step, now_ms};
use crate::differential::value::{int, items};

/// A relative frequency, and a function that sends one request or a few related ones.
pub(super) type Action = (usize, fn(&mut Session, &mut Fixture) -> Step);

/// Longer than any sequence.
pub(super) const LONG_MS: i64 = 600_000;
/// The earliest record timestamp: an hour ago, which is distinct from the brokers' clocks and lets no producer expire.
pub(super) static EPOCH_MS: LazyLock<i64> = LazyLock::new(|| now_ms() - 3_600_000);

pub(super) const CENTURY_MS: i64 = 36_500 * 86_400_000;

#[derive(Clone)]
pub(super) struct Partition {
    pub topic: String,
    pub topic_id: Value,
    pub index: i64,
    pub leader_epoch: i64,
}

#[derive(Clone, Default)]
pub(super) struct Producer {
    pub transactional_id: Option<String>,
    pub id: i64,
    pub epoch: i64,
    /// The next sequence number, by topic and partition.
    pub sequences: BTreeMap<(String, i64), i64>,
}

impl Producer {
    pub(super) fn anonymous() -> Self {
        Self {
            id: -1,
            epoch: -1,
            ..Self::default()
        }
    }

    pub(super) fn init(s: &mut Session, transactional_id: Option<String>) -> Step<Self> {
        let body = json!({"TransactionalId": transactional_id, "TransactionTimeoutMs": LONG_MS});
        let mut producer = Self {
            transactional_id,
            ..Self::anonymous()
        };
        producer.adopt(&s.send("InitProducerId", body)?);
        Ok(producer)
    }

    /// Takes the producer ID and epoch of a response that has them.
    pub(super) fn adopt(&mut self, response: &Value) {
        if response["ErrorCode"] == 0 && int(&response["ProducerId"]) >= 0 {
            (self.id, self.epoch) = (
                int(&response["ProducerId"]),
                int(&response["ProducerEpoch"]),
            );
            self.sequences.clear();
        }
    }

    /// A valid batch of one to three records, in any codec.
    pub(super) fn batch(&self, s: &mut Session, to: &Partition, timestamp: i64) -> Value {
        let count = s.rng.i64(1..=3);
        let entries: Vec<_> = (0..count).map(|index| json!({
            "OffsetDelta": index, "TimestampDelta": index % 2 * 5,
            "Key": s.pick(&["a", "b", "c", "d", "e", ""]), "Value": s.pick(&[Some("1"), Some("22"), Some(""), None]),
            "Headers": s.pick(&[json!([]), json!([{"Key": "h", "Value": "v"}])]),
        })).collect();
        let sequence = self
            .sequences
            .get(&(to.topic.clone(), to.index))
            .unwrap_or(&0);
        let flags = self
            .transactional_id
            .as_ref()
            .map_or(0, |_| crate::differential::records::TRANSACTIONAL);
        json!({
            "BaseOffset": 0, "CrcIsValid": true, "Attributes": flags | s.rng.i64(0..CODECS.len() as i64),
            "BaseTimestamp": timestamp, "MaxTimestamp": timestamp + i64::from(count > 1) * 5,
            "ProducerId": self.id, "ProducerEpoch": self.epoch, "BaseSequence": if self.id < 0 { -1 } else { *sequence },
            "LastOffsetDelta": count - 1, "RecordCount": count, "Entries": entries,
        })
    }

    pub(super) fn produce_request(&self, to: &Partition, batch: &Value) -> Value {
        json!({
            "TransactionalId": self.transactional_id, "Acks": -1, "TimeoutMs": LONG_MS,
            "TopicData": [{"Name": to.topic, "TopicId": to.topic_id, "PartitionData": [{"Index": to.index, "Records": [batch]}]}],
        })
    }

    pub(super) fn acknowledge(&mut self, to: &Partition, batch: &Value, response: &Value) {
        if response["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0 {
            *self
                .sequences
                .entry((to.topic.clone(), to.index))
                .or_default() += int(&batch["RecordCount"]);
        }
    }
}

#[derive(Clone, Default)]
pub(super) struct Member {
    pub id: String,
    pub instance_id: Option<String>,
    /// The generation in a classic group.
    pub epoch: i64,
    pub assignment: Value,
}

pub(super) struct Fixture {
    pub partitions: Vec<Partition>,
    pub idempotent: Producer,
    pub transactional: [Producer; 2],
    pub group: String,
    pub members: Vec<Member>,
}

impl Fixture {
    pub(super) fn new(s: &mut Session) -> Step<Self> {
        let (name, value) = s.pick(&[
            ("message.timestamp.type", "LogAppendTime"),
            ("max.message.bytes", "100"),
            ("retention.bytes", "-1"),
        ]);
        // Kafka ends a fetch at a segment boundary, and a batch after one with timestamp 0 would start a segment.
        let one_segment = json!({"Name": "segment.ms", "Value": CENTURY_MS.to_string()});
        let topics = json!([
            {"Name": s.name("a"), "NumPartitions": 2, "ReplicationFactor": 1, "Configs": [one_segment]},
            {"Name": s.name("b"), "NumPartitions": 1, "ReplicationFactor": 1, "Configs": [one_segment, {"Name": name, "Value": value}]},
        ]);
        s.send_version("CreateTopics", 4, json!({"Topics": topics}))?;
        let partition = |(topic, index)| Partition {
            topic: s.name(topic),
            topic_id: json!(UNKNOWN_TOPIC_ID),
            index,
            leader_epoch: -1,
        };
        let mut fixture = Self {
            partitions: [("a", 0), ("a", 1), ("b", 0)].map(partition).into(),
            idempotent: Producer::init(s, None)?,
            transactional: [
                Producer::init(s, Some(s.name("p")))?,
                Producer::init(s, Some(s.name("q")))?,
            ],
            group: s.name("g"),
            members: Vec::new(),
        };
        fixture.refresh(s)?;
        Ok(fixture)
    }

    /// Reads topic IDs and leader epochs.
    pub(super) fn refresh(&mut self, s: &mut Session) -> Step {
        let body = json!({"Topics": [{"Name": s.name("a")}, {"Name": s.name("b")}], "AllowAutoTopicCreation": false});
        for topic in items(&s.send_version("Metadata", 12, body)?["Topics"]) {
            for partition in self
                .partitions
                .iter_mut()
                .filter(|it| topic["Name"] == it.topic && topic["ErrorCode"] == 0)
            {
                partition.topic_id = topic["TopicId"].clone();
                partition.leader_epoch = int(&topic["Partitions"][0]["LeaderEpoch"]);
            }
        }
        Ok(())
    }

    /// A member of the group, or a consumer that assigns partitions manually.
    pub(super) fn member(&self, s: &mut Session) -> Member {
        let standalone = Member {
            epoch: -1,
            ..Member::default()
        };
        let member = s.rng.choice(&self.members).unwrap_or(&standalone).clone();
        s.mostly(member.clone(), &[member, standalone])
    }
}
