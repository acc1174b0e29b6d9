//! Compares the model's state with what the broker returns to consumers and admin clients.

use std::ops::RangeInclusive;

use fencepost::batch::{ControlRecord, RecordBatch, scan};
use fencepost_broker::protocol::producer as wire;
use fencepost_lockstep::map;
use fencepost_spec::actors::partition::{Partition, RecordKind};
use fencepost_spec::system::Actors;
use fencepost_spec::types::{IsolationLevel, PartitionIndex, TransactionalId};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::AbortedTransaction;
use kafka_protocol::messages::{DescribeTransactionsRequest, FetchRequest, FetchResponse};

use super::broker::{Broker, DATA_TOPIC};
use super::call::Server;
use super::client::{committed_offset, name, offset_fetch, same};

/// A partition as a consumer reads it from the start.
#[derive(Default)]
pub(super) struct Fetched {
    /// The offset after the last batch.
    pub position: i64,
    pub high_watermark: i64,
    pub last_stable_offset: i64,
    batches: Vec<RecordBatch>,
    aborted: Vec<AbortedTransaction>,
}

impl Fetched {
    /// The offset and payload of each data record, and whether a read_committed consumer skips it.
    pub(super) fn records(&self) -> Vec<(i64, Option<u8>, bool)> {
        let producer = |batch: &RecordBatch| batch.producer().map(|it| it.producer_id.get());
        let record = |batch: &RecordBatch| {
            let offset = batch.base_offset().get();
            let payload = batch.records().ok()?.next()?.ok()?.value?.first().copied();
            let has_ended = |txn: &AbortedTransaction| {
                self.batches.iter().any(|it| {
                    let is_between = (txn.first_offset..offset).contains(&it.base_offset().get());
                    it.header().is_control && is_between && producer(it) == producer(batch)
                })
            };
            let is_aborted = self.aborted.iter().any(|it| {
                let is_own = Some(it.producer_id.0) == producer(batch);
                is_own && it.first_offset <= offset && !has_ended(it)
            });
            Some((offset, payload, is_aborted))
        };
        let data = self.batches.iter().filter(|it| !it.header().is_control);
        data.filter_map(record).collect()
    }
}

pub(super) fn fetch(
    partition: PartitionIndex,
    isolation: IsolationLevel,
    mut call: impl FnMut(RangeInclusive<i16>, &FetchRequest) -> Result<FetchResponse, String>,
) -> Result<Fetched, String> {
    let mut fetched = Fetched::default();
    // One response may end where the segments end.
    loop {
        let partition = FetchPartition::default()
            .with_partition(partition.0.into())
            .with_fetch_offset(fetched.position)
            .with_partition_max_bytes(1 << 20);
        let topic = FetchTopic::default()
            .with_topic(wire::topic_name(DATA_TOPIC))
            .with_partitions(vec![partition]);
        let request = FetchRequest::default()
            .with_isolation_level((isolation == IsolationLevel::ReadCommitted).into())
            .with_topics(vec![topic]);
        let mut topic = call(4..=12, &request)?.responses.remove(0);
        let data = topic.partitions.remove(0);
        same("Fetch error", 0, data.error_code)?;
        fetched.high_watermark = data.high_watermark;
        fetched.last_stable_offset = data.last_stable_offset;
        let aborted = data.aborted_transactions.unwrap_or_default();
        fetched.aborted.extend(aborted);
        let batches = scan(data.records.unwrap_or_default()).batches;
        let end = batches.last().map(|it| it.next_offset().get());
        fetched.position = end.unwrap_or(fetched.position);
        fetched.batches.extend(batches);
        if end.is_none_or(|it| it == data.high_watermark) {
            return Ok(fetched);
        }
    }
}

pub(super) fn read_committed(
    broker: &mut impl Server,
    partition: PartitionIndex,
) -> Result<Fetched, String> {
    fetch(partition, IsolationLevel::ReadCommitted, |versions, it| {
        broker.observe(versions, it)
    })
}

/// Compares what the state machines hold, durable or not.
pub(super) fn states(broker: &mut Broker, model: &Actors, partitions: u8) -> Result<(), String> {
    for partition in &model.partitions[..partitions.into()] {
        logs(partition, &read_committed(broker, partition.index)?)?;
    }
    transactions(broker, model)?;
    offsets(broker, model)
}

/// Also compares the markers and the undecided records, so the log must not be compacted.
pub(super) fn whole_log(broker: &mut impl Server, model: &Partition) -> Result<(), String> {
    let fetched = fetch(
        model.index,
        IsolationLevel::ReadUncommitted,
        |versions, it| broker.observe(versions, it),
    )?;
    let expected = model.log.iter().map(|it| {
        let marker = match it.kind {
            RecordKind::Marker(result) => Some(map::result(result)),
            RecordKind::Data | RecordKind::Emptied => None,
        };
        (Some(it.identity.producer_epoch.0), marker)
    });
    let found = fetched.batches.iter().map(|it| {
        let marker = match it.control_record() {
            Ok(Some(ControlRecord::EndTxn(it))) => Some(it.result),
            _ => None,
        };
        (it.producer().map(|it| it.producer_epoch.get()), marker)
    });
    same(
        "producer epoch and marker of each batch",
        Vec::from_iter(expected),
        found.collect(),
    )?;
    logs(model, &read_committed(broker, model.index)?)
}

pub(super) fn transactions(broker: &mut impl Server, model: &Actors) -> Result<(), String> {
    for (id, metadata) in (0..).map(TransactionalId).zip(&model.log.committed) {
        let request = DescribeTransactionsRequest::default()
            .with_transactional_ids(vec![wire::transactional_id(&name(id))]);
        let mut described = broker.observe(0..=0, &request)?.transaction_states;
        let described = described.pop().filter(|it| it.error_code == 0);
        same(
            "transaction state and epoch",
            metadata.map(|it| (format!("{:?}", it.state), it.producer_epoch.0)),
            described.map(|it| (it.transaction_state.to_string(), it.producer_epoch)),
        )?;
    }
    Ok(())
}

pub(super) fn offsets(broker: &mut impl Server, model: &Actors) -> Result<(), String> {
    if let Some(group) = &model.group {
        let (_, offset) = committed_offset(&broker.observe(1..=7, &offset_fetch(false))?);
        same("committed offset", group.committed.0.into(), offset)?;
        let (error, _) = committed_offset(&broker.observe(7..=7, &offset_fetch(true))?);
        same("has pending offsets", !group.staged.is_empty(), error != 0)?;
    }
    Ok(())
}

/// Each replica compacts on its own, so the aborted records that remain may differ.
fn logs(model: &Partition, fetched: &Fetched) -> Result<(), String> {
    let (high_watermark, stable) = (model.high_watermark, model.last_stable_offset());
    same(
        "high watermark",
        high_watermark.0.into(),
        fetched.high_watermark,
    )?;
    same(
        "last stable offset",
        stable.0.into(),
        fetched.last_stable_offset,
    )?;
    if fetched.batches.len() as i64 == fetched.position {
        same("position after Fetch", stable.0.into(), fetched.position)?;
    }
    let visible = model.log.iter().filter(|record| {
        let is_aborted = model.aborted.iter().any(|it| {
            it.producer_id == record.identity.producer_id
                && (it.first..it.last).contains(&record.offset)
        });
        record.kind == RecordKind::Data && record.offset < stable && !is_aborted
    });
    let expected = visible.map(|it| (i64::from(it.offset.0), Some(it.payload.0), false));
    let mut found = fetched.records();
    found.retain(|(.., is_aborted)| !is_aborted);
    same("committed records", expected.collect(), found)
}

/// The broker's cleaner has removed every data record that the model's has.
pub(super) fn compacted(broker: &mut Broker, model: &Partition) -> Result<(), String> {
    let mut data = model.log.clone();
    data.retain(|it| it.kind == RecordKind::Data);
    let mut remaining = read_committed(broker, model.index)?.records();
    remaining.retain(|(offset, ..)| data.iter().all(|it| i64::from(it.offset.0) != *offset));
    same("compacted records that remain", Vec::new(), remaining)
}
