//! Writing, reading and truncating partitions.

use serde_json::{Value, json};

use super::fixture::{Action, EPOCH_MS, Fixture, LONG_MS, Partition, Producer};
use crate::differential::allowed::INVALID_BATCH;
use crate::differential::session::{Session, Step};
use crate::differential::value::{find, int};

pub(super) const ACTIONS: &[Action] = &[
    (6, |s, f| {
        produce(s, &f.partitions, &mut Producer::anonymous())
    }),
    (6, |s, f| produce(s, &f.partitions, &mut f.idempotent)),
    (6, fetch),
    (1, fetch_session),
    (4, list_offsets),
    (1, offset_for_leader_epoch),
    (1, describe_producers),
    (1, delete_records),
];

pub(super) fn produce(s: &mut Session, partitions: &[Partition], producer: &mut Producer) -> Step {
    let to = s.pick(partitions);
    let timestamp = *EPOCH_MS + s.rng.i64(0..100);
    let batch = producer.batch(s, &to, timestamp);
    let mut body = producer.produce_request(&to, &batch);
    if producer.id < 0 {
        body["Acks"] = s.pick(&[-1, -1, 1, 1, 0]).into();
    }
    let response = s.fuzz("Produce", body.clone())?;
    producer.acknowledge(&to, &batch, &response);
    realign(s, &to, producer, &response)?;
    if s.rng.u8(..8) == 0 {
        let response = s.send("Produce", body)?;
        realign(s, &to, producer, &response)?;
    }
    Ok(())
}

fn realign(s: &mut Session, to: &Partition, producer: &Producer, response: &Value) -> Step {
    let errors = find(response, "ErrorCode");
    if producer.transactional_id.is_some()
        && errors.iter().any(|it| INVALID_BATCH.contains(&int(it)))
    {
        // Kafka may have added the partition to the transaction before it rejected the batch.
        let body = json!({
            "V3AndBelowTransactionalId": producer.transactional_id, "V3AndBelowProducerId": producer.id,
            "V3AndBelowProducerEpoch": producer.epoch, "V3AndBelowTopics": [{"Name": to.topic, "Partitions": [to.index]}],
        });
        s.send_version("AddPartitionsToTxn", 3, body)?;
    }
    Ok(())
}

pub(super) fn fetch_topic(from: &Partition, offset: i64, max_bytes: i64) -> Value {
    json!({"Topic": from.topic, "TopicId": from.topic_id, "Partitions": [{
        "Partition": from.index, "CurrentLeaderEpoch": from.leader_epoch, "FetchOffset": offset,
        "LastFetchedEpoch": -1, "PartitionMaxBytes": max_bytes,
    }]})
}

pub(super) fn fetch(s: &mut Session, f: &mut Fixture) -> Step {
    let from = &f.partitions[s.rng.usize(..f.partitions.len())..];
    let topics: Value = from
        .iter()
        .step_by(2)
        .map(|it| fetch_topic(it, s.pick(&[0, 0, 1, 4, 9]), s.pick(&[1, 250, 1 << 20])))
        .collect();
    let mut body = json!({"MinBytes": 1, "MaxBytes": s.pick(&[300, 1 << 20]), "IsolationLevel": s.rng.u8(..2), "Topics": topics});
    body["Topics"][0]["Partitions"][0]["LastFetchedEpoch"] = s.pick(&[-1, -1, 0]).into();
    s.fuzz("Fetch", body).map(drop)
}

/// KIP-227: opens a session, changes it, and closes it.
fn fetch_session(s: &mut Session, f: &mut Fixture) -> Step {
    let version = s.version("Fetch").max(10);
    let topics = [0, 2].map(|it| fetch_topic(&f.partitions[it], 0, 1 << 20));
    let id = s.send_version(
        "Fetch",
        version,
        json!({"SessionEpoch": 0, "Topics": topics}),
    )?["SessionId"]
        .clone();
    for epoch in 1..4 {
        let it = s.pick(&f.partitions);
        let mut body =
            json!({"SessionId": id, "SessionEpoch": s.mostly(epoch, &[epoch, epoch + 1])});
        match s.rng.u8(..3) {
            0 => body["Topics"] = json!([fetch_topic(&it, s.rng.i64(0..4), 1 << 20)]),
            1 => {
                body["ForgottenTopicsData"] =
                    json!([{"Topic": it.topic, "TopicId": it.topic_id, "Partitions": [it.index]}])
            }
            _ => produce(s, &[it], &mut f.idempotent)?,
        }
        s.send_version("Fetch", version, body)?;
    }
    [-1, 4].iter().try_for_each(|epoch| {
        s.send_version(
            "Fetch",
            version,
            json!({"SessionId": id, "SessionEpoch": epoch}),
        )
        .map(drop)
    })
}

pub(super) fn list_offsets(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.partitions);
    let timestamp = if s.rng.bool() {
        s.rng.i64(-6..0)
    } else {
        *EPOCH_MS + s.rng.i64(0..110)
    };
    let body = json!({"ReplicaId": -1, "IsolationLevel": s.rng.u8(..2), "TimeoutMs": LONG_MS, "Topics": [{
        "Name": it.topic, "Partitions": [{"PartitionIndex": it.index, "CurrentLeaderEpoch": it.leader_epoch, "Timestamp": timestamp}],
    }]});
    s.fuzz("ListOffsets", body).map(drop)
}

fn offset_for_leader_epoch(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.partitions);
    let body = json!({"ReplicaId": -1, "Topics": [{
        "Topic": it.topic,
        "Partitions": [{"Partition": it.index, "CurrentLeaderEpoch": it.leader_epoch, "LeaderEpoch": s.pick(&[0, it.leader_epoch])}],
    }]});
    s.fuzz("OffsetForLeaderEpoch", body).map(drop)
}

pub(super) fn describe_producers(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.partitions);
    s.fuzz(
        "DescribeProducers",
        json!({"Topics": [{"Name": it.topic, "PartitionIndexes": [it.index]}]}),
    )
    .map(drop)
}

fn delete_records(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.partitions[1..]);
    let topic = json!({"Name": it.topic, "Partitions": [{"PartitionIndex": it.index, "Offset": s.rng.i64(0..5)}]});
    s.fuzz(
        "DeleteRecords",
        json!({"Topics": [topic], "TimeoutMs": LONG_MS}),
    )
    .map(drop)
}
