//! Open transactions as partition leaders hold them, and the abort marker that ends one (KIP-664).

use fencepost_client::cluster::{PerPartition, take};
use fencepost_client::{
    Cluster, Connection, Marker, Producer, RequestError, TopicPartition, TransactionResult,
};
use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::describe_producers_response::ProducerState;
use kafka_protocol::messages::{DescribeProducersRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::Result;

/// Partitions per DescribeProducers request, as in Kafka's `TransactionsCommand`.
const BATCH_SIZE: usize = 500;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OpenTransaction {
    pub producer: Producer,
    pub start_offset: i64,
    pub last_sequence: i32,
    /// The timestamp of the last batch, which the producer sets unless the topic uses LogAppendTime.
    pub last_timestamp: i64,
    pub coordinator_epoch: i32,
}

impl OpenTransaction {
    /// The same transaction in a later response, which may show further writes.
    pub(super) fn find_in(&self, later: &[Self]) -> Option<Self> {
        let key = |it: &Self| (it.producer.id, it.start_offset);
        later.iter().copied().find(|it| key(it) == key(self))
    }
}

/// The open transactions of each partition, by start offset.
pub(super) fn open_transactions(
    cluster: &mut Cluster,
    partitions: Vec<TopicPartition>,
) -> PerPartition<Vec<OpenTransaction>> {
    cluster.on_leaders(partitions, BATCH_SIZE, describe)
}

/// Writes an abort marker, provided that the partition still holds exactly `expected`.
///
/// A marker names no offset: it aborts whatever its producer has open. Every attempt therefore checks first, or a retry could
/// abort the producer's next transaction.
pub(super) fn abort(
    cluster: &mut Cluster,
    partition: &TopicPartition,
    expected: &OpenTransaction,
) -> Result<()> {
    let marker = Marker {
        producer: expected.producer,
        result: TransactionResult::Abort,
        // -1 until the producer's first marker; 0 fences no coordinator.
        coordinator_epoch: expected.coordinator_epoch.max(0),
        transaction_version: 0,
        partition: partition.clone(),
    };
    let results = cluster.on_each_leader(vec![partition.clone()], |leader, partition| {
        let open = take(
            &mut describe(leader, std::slice::from_ref(partition)),
            partition,
        )?;
        let reason = match expected.find_in(&open) {
            Some(current) if current == *expected => {
                return RequestError::check(
                    "WriteTxnMarkers",
                    leader.write_txn_markers(1, &marker)?.0,
                );
            }
            Some(_) => "its producer has written again",
            None => "it is no longer open",
        };
        Err(RequestError::Permanent(reason.to_owned()))
    });
    take(&mut Ok(results), partition)
}

pub(super) fn describe(
    leader: &mut Connection,
    partitions: &[TopicPartition],
) -> Result<PerPartition<Vec<OpenTransaction>>> {
    let topics = partitions.chunk_by(|a, b| a.topic == b.topic).map(|same| {
        TopicRequest::default()
            .with_name(TopicName(StrBytes::from_string(same[0].topic.clone())))
            .with_partition_indexes(same.iter().map(|it| it.partition).collect())
    });
    let request = DescribeProducersRequest::default().with_topics(topics.collect());
    let mut results = PerPartition::new();
    for topic in leader.call_within(0..=0, &request)?.topics {
        for it in topic.partitions {
            let accepted = RequestError::check("DescribeProducers", it.error_code);
            results.insert(
                TopicPartition::new(&topic.name, it.partition_index),
                accepted.and_then(|()| open_among(it.active_producers)),
            );
        }
    }
    Ok(results)
}

fn open_among(mut producers: Vec<ProducerState>) -> Result<Vec<OpenTransaction>> {
    producers.retain(|it| it.current_txn_start_offset >= 0);
    producers.sort_by_key(|it| it.current_txn_start_offset);
    let convert = |it: ProducerState| {
        let invalid =
            |_| RequestError::Permanent(format!("invalid producer epoch {}", it.producer_epoch));
        Ok(OpenTransaction {
            producer: Producer {
                id: it.producer_id.0,
                epoch: i16::try_from(it.producer_epoch).map_err(invalid)?,
            },
            start_offset: it.current_txn_start_offset,
            last_sequence: it.last_sequence,
            last_timestamp: it.last_timestamp,
            coordinator_epoch: it.coordinator_epoch,
        })
    };
    producers.into_iter().map(convert).collect()
}
