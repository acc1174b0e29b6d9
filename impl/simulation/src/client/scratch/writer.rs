//! Producers without transactions, and the Produce requests of all scratch producers.

use std::collections::BTreeMap;

use bytes::Bytes;
use fencepost::batch::{BatchProducer, Compression, NewBatch, NewRecord};
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence};
use fencepost_storage::Random;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    InitProducerIdRequest, ProduceRequest, ProduceResponse, TransactionalId,
};

use super::caller::{Caller, Selection, topic_name, worst};
use crate::client::records::convert;
use crate::reference::Producer;

const TOPIC_ID_VERSION: i16 = 13;
const ZSTD_VERSION: i16 = 7;

/// A producer's next sequence number in each partition.
#[derive(Clone, Default)]
pub(super) struct Writer {
    pub producer: Option<Producer>,
    pub transactional_id: Option<TransactionalId>,
    sequences: BTreeMap<(&'static str, i32), i32>,
}

impl Writer {
    pub(super) fn restart_as(&mut self, producer: Producer) {
        self.producer = Some(producer);
        self.sequences.clear();
    }

    /// A request with the next batch for each of these partitions.
    pub(super) fn request(
        &mut self,
        caller: &Caller,
        version: i16,
        partitions: &Selection,
    ) -> ProduceRequest {
        let topics = partitions.iter().map(|(name, indexes)| {
            let data = indexes.iter().map(|index| {
                let batch = self.batch(caller, version, (name, *index));
                PartitionProduceData::default()
                    .with_index(*index)
                    .with_records(Some(batch))
            });
            let topic = TopicProduceData::default().with_partition_data(data.collect());
            match version >= TOPIC_ID_VERSION {
                true => topic.with_topic_id(caller.topic_id(name)),
                false => topic.with_name(topic_name(name)),
            }
        });
        ProduceRequest::default()
            .with_topic_data(topics.collect())
            .with_transactional_id(self.transactional_id.clone())
            .with_acks(if self.producer.is_some() {
                -1
            } else {
                caller.pick(&[-1, 1])
            })
            .with_timeout_ms(30_000)
    }

    fn batch(&mut self, caller: &Caller, version: i16, partition: (&'static str, i32)) -> Bytes {
        use Compression::{Gzip, Lz4, Snappy, Zstd};
        let count = caller.pick(&[1, 1, 2, 4]);
        let next = self.sequences.entry(partition).or_default();
        let sequence = std::mem::replace(next, *next + count);
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: self.producer.and_then(|(id, epoch)| {
                Some(BatchProducer {
                    producer_id: ProducerId::from_wire(id)?,
                    producer_epoch: ProducerEpoch::from_wire(epoch)?,
                    base_sequence: Sequence::from_wire(sequence),
                })
            }),
            is_transactional: self.transactional_id.is_some(),
            is_control: false,
            records: (0..count).map(|_| record(caller)).collect(),
        };
        let batch = batch.write().expect("the records fit into a batch");
        match caller.pick(&[
            Snappy,
            Lz4,
            Snappy,
            Lz4,
            Gzip,
            if version >= ZSTD_VERSION { Zstd } else { Lz4 },
        ]) {
            codec if caller.chance(30) => convert(&batch, codec).bytes().clone(),
            _ => batch.bytes().clone(),
        }
    }
}

/// Few keys, so that compaction has work. Timestamps are not monotonic, and some records are tombstones.
fn record(caller: &Caller) -> NewRecord {
    let context = &caller.context;
    let mut random = Random::new(context.new_value());
    let words = 1 + context.below(context.shared.borrow().swarm.padding) / 8;
    let value = (0..words).flat_map(|_| random.number().to_be_bytes());
    let key = caller.pick(&["a", "b", "c", "d", "e", "f", "g"]);
    let timestamp = context
        .time_of_day()
        .plus_millis(caller.pick(&[0, 0, 0, 0, 0, 0, -1, -300, -2500, 200]));
    NewRecord::new(
        timestamp,
        Some(key.into()),
        (!caller.chance(15)).then(|| value.collect()),
    )
}

/// Returns whether every batch is acknowledged.
pub(super) async fn send(caller: &mut Caller, version: i16, request: &ProduceRequest) -> bool {
    let code = |it: &ProduceResponse| {
        worst(
            it.responses
                .iter()
                .flat_map(|it| &it.partition_responses)
                .map(|it| it.error_code),
        )
    };
    caller
        .call(version, request, code)
        .await
        .is_some_and(|it| code(&it) == 0)
}

pub(super) async fn run(mut caller: Caller, is_idempotent: bool) {
    let (mut writer, mut earlier) = (Writer::default(), Vec::new());
    while caller.rest(120).await {
        if is_idempotent && (writer.producer.is_none() || caller.chance(3)) {
            let request = InitProducerIdRequest::default().with_transactional_id(None);
            let version = caller.version::<InitProducerIdRequest>(..);
            match caller.call(version, &request, |it| it.error_code).await {
                Some(it) if it.error_code == 0 => {
                    writer.restart_as((it.producer_id.0, it.producer_epoch))
                }
                Some(_) | None => continue,
            }
        }
        let (version, partitions) = (caller.version::<ProduceRequest>(..), caller.partitions(4));
        let partitions = caller.route_partitions(partitions).await;
        if is_idempotent && caller.chance(5) {
            // A batch that overtakes its predecessor.
            let mut ahead = writer.clone();
            ahead.request(&caller, version, &partitions);
            let request = ahead.request(&caller, version, &partitions);
            send(&mut caller, version, &request).await;
        }
        let request = writer.request(&caller, version, &partitions);
        if !is_idempotent && caller.chance(15) {
            caller
                .connection()
                .await
                .send_request(version, &request.with_acks(0));
            continue;
        }
        if !send(&mut caller, version, &request).await
            && let Some((id, epoch)) = writer.producer
        {
            // KIP-360.
            writer.restart_as((id, epoch + 1));
        }
        earlier.push((version, request, partitions));
        if is_idempotent && caller.chance(25) {
            let (version, duplicate, partitions) =
                caller.pick(&earlier[earlier.len().saturating_sub(12)..]);
            caller.route_partitions(partitions).await;
            send(&mut caller, version, &duplicate).await;
        }
    }
}
