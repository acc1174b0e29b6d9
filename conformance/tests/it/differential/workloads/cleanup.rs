//! Compaction and retention. The policy is switched on after the last write, so that its result does not depend on when it runs.

use serde_json::{Value, json};

use super::fixture::{CENTURY_MS, EPOCH_MS, Fixture, Partition, Producer};
use super::log;
use crate::differential::client::request;
use crate::differential::session::{Session, Step};
use crate::differential::value::{find, int};

pub(super) fn compaction(s: &mut Session) -> Step {
    let mut f = Fixture::new(s)?;
    let it = f.partitions[0].clone();
    fill(s, &mut f)?;
    let active_segment = roll(s, &it)?;
    configure(
        s,
        &it,
        &[
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0.01"),
        ],
    )?;
    let fetch = request(
        "Fetch",
        12,
        json!({"Topics": [log::fetch_topic(&it, 0, 1 << 20)]}),
    );
    s.wait_for("compaction", &fetch, |response| {
        let mut records = find(response, "Entries");
        records.retain(|it| int(&it["Offset"]) < active_segment && !it["Value"].is_object());
        !records.is_empty()
            && records
                .iter()
                .all(|a| records.iter().all(|b| a == b || a["Key"] != b["Key"]))
    })?;
    read_back(s, &mut f, active_segment)
}

pub(super) fn retention(s: &mut Session, seed: u64) -> Step {
    let mut f = Fixture::new(s)?;
    let it = f.partitions[0].clone();
    fill(s, &mut f)?;
    let active_segment = roll(s, &it)?;
    configure(
        s,
        &it,
        &[(["retention.ms", "retention.bytes"][seed as usize % 2], "1")],
    )?;
    let topic =
        json!({"Name": it.topic, "Partitions": [{"PartitionIndex": it.index, "Timestamp": -2}]});
    let earliest = request(
        "ListOffsets",
        1,
        json!({"ReplicaId": -1, "Topics": [topic]}),
    );
    s.wait_for("retention", &earliest, |it| {
        find(it, "Offset") == [active_segment]
    })?;
    read_back(s, &mut f, active_segment)
}

/// Writes plain, idempotent, committed and aborted batches to one segment.
fn fill(s: &mut Session, f: &mut Fixture) -> Step {
    let it = &f.partitions[0];
    // `roll` writes a timestamp in the future.
    configure(
        s,
        it,
        &[("message.timestamp.after.max.ms", &i64::MAX.to_string())],
    )?;
    for step in 0..20 {
        let producer = match s.rng.u8(..3) {
            0 => &mut Producer::anonymous(),
            1 => &mut f.idempotent,
            _ => &mut f.transactional[0],
        };
        append(s, it, producer, *EPOCH_MS + 5 * step)?;
        if let Some(id) = &producer.transactional_id {
            let body = json!({"TransactionalId": id, "ProducerId": producer.id, "ProducerEpoch": producer.epoch, "Committed": s.rng.bool()});
            producer.adopt(&s.send_version("EndTxn", 5, body)?);
        }
    }
    Ok(())
}

/// Starts a new segment and returns its base offset.
fn roll(s: &mut Session, it: &Partition) -> Step<i64> {
    append(
        s,
        it,
        &mut Producer::anonymous(),
        *EPOCH_MS + 2 * CENTURY_MS,
    )
}

pub(super) fn append(
    s: &mut Session,
    to: &Partition,
    producer: &mut Producer,
    timestamp: i64,
) -> Step<i64> {
    let batch = producer.batch(s, to, timestamp);
    let response = s.send_version("Produce", 12, producer.produce_request(to, &batch))?;
    producer.acknowledge(to, &batch, &response);
    Ok(find(&response, "BaseOffset").first().map_or(-1, int))
}

fn configure(s: &mut Session, it: &Partition, configs: &[(&str, &str)]) -> Step {
    let configs: Value = configs
        .iter()
        .map(|(name, value)| json!({"Name": name, "Value": value}))
        .collect();
    let resource = json!({"ResourceType": 2, "ResourceName": it.topic, "Configs": configs});
    s.send("IncrementalAlterConfigs", json!({"Resources": [resource]}))
        .map(drop)
}

fn read_back(s: &mut Session, f: &mut Fixture, active_segment: i64) -> Step {
    f.partitions.truncate(1);
    for offset in 0..=active_segment {
        for isolation in [0, 1] {
            // One batch at a time, because Kafka stops at the end of a segment.
            let topic = log::fetch_topic(&f.partitions[0], offset, 1);
            s.send_version(
                "Fetch",
                12,
                json!({"IsolationLevel": isolation, "Topics": [topic]}),
            )?;
            log::list_offsets(s, f)?;
        }
    }
    log::describe_producers(s, f)?;
    log::produce(s, &f.partitions, &mut f.idempotent)
}
