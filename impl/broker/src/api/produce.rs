//! Produce. Its records are validated before the request reaches the node, in `state::checks`.

use fencepost::batch::BatchProducer;
use fencepost::connection_fence::RequestKind;
use fencepost::coordinator::Claim;
use fencepost::error_code::ErrorCode;
use fencepost::first_batch::{FirstBatches, Start};
use fencepost::partition::{Acks, CheckedRecords, Event, ProduceBatch, TransactionSupport};
use fencepost::types::{
    ProducerEpoch, ProducerId, Sequence, Timestamp, TopicPartition, TransactionalId,
};
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::ProduceResponse;
use kafka_protocol::messages::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
    TopicProduceResponse,
};

use super::context::{Handled, RequestContext};
use crate::metadata_log::image::Image;
use crate::protocol::rejection::RequestError;
use crate::security::authorization::acl::Resource;
use crate::state::checks::{RejectedBatch, transaction_of};
use crate::state::config::NodeConfig;
use crate::state::pending::Outcome;
use crate::state::queue::Work;
use crate::state::rejections::lacks_replicas;
use crate::state::store::Store;
use crate::state::topics::{Topics, is_internal};

/// The first version that identifies topics by ID (KIP-516).
const TOPIC_ID_VERSION: i16 = 13;

/// The first version whose response can name a partition's leader (KIP-951).
const LEADER_HINT_VERSION: i16 = 10;

/// A batch that may go to its partition.
struct Admitted {
    at: TopicPartition,
    acks: Acks,
    start: Start,
    records: CheckedRecords,
}

/// Why a batch has not gone to its partition.
enum Rejection {
    Batch(RejectedBatch),
    /// The connection fence wants a retry at this same leader.
    Retry(LeaderIdAndEpoch),
}

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    topics: &Topics,
    store: &mut Store,
    config: &NodeConfig,
    image: &Image,
    first_batches: &mut FirstBatches,
) -> Handled {
    let writes = cx
        .writes
        .take()
        .ok_or_else(|| RequestError::Malformed("the body cannot be decoded".to_owned()))?;
    let (request, mut checked) = (writes.request, writes.records.into_iter());
    let topology = &config.topology;
    store.check_health();
    let transaction = transaction_of(&request).map_or(Ok(()), |it| cx.access.require(it));
    let may_skip =
        request.transactional_id.is_some() && cx.lookup.software.may_skip_batch_after_abort();
    let (mut batches, mut layout) = (Vec::new(), Vec::new());
    for topic in request.topic_data {
        let name = topics
            .resolve(&topic.name, topic.topic_id)
            .filter(|_| cx.version() < TOPIC_ID_VERSION || !topic.topic_id.is_nil());
        let authorized = transaction
            .and_then(|()| name.map_or(Ok(()), |it| cx.access.require(Resource::Topic(it))));
        let verdict = authorized.and_then(|()| match name.and_then(|it| topics.topic(it)) {
            Some(topic) if request.acks == -1 && lacks_replicas(&topic.config, topology, image) => {
                Err(ResponseError::NotEnoughReplicas)
            }
            Some(_) | None => Ok(()),
        });
        let indexes = topic.partition_data.iter().map(|it| it.index).collect_vec();
        for (data, checked) in topic.partition_data.iter().zip(&mut checked) {
            let at = name.map(|name| TopicPartition::new(name, data.index));
            // This precedes every other reason to reject the batch. No client retries a denial, and its sender must not delay others.
            let start = match (&at, data.records.as_deref().and_then(BatchProducer::peek)) {
                (Some(at), Some(producer))
                    if authorized.is_ok() && !knows(topics, at, producer) =>
                {
                    first_batches.note(at, producer, cx.now)
                }
                (Some(at), Some(producer))
                    if authorized.is_ok() && may_skip && follows_abort(topics, at, producer) =>
                {
                    first_batches.note_after_abort(at, producer, cx.now)
                }
                // If the producer's state expires before the append, the retry is noted.
                _ => Start::Deferred,
            };
            batches.push(
                verdict
                    .map_err(Into::into)
                    .and_then(|()| admit(at, request.acks, start, checked, topics, store)),
            );
        }
        layout.push((topic.name, topic.topic_id, indexes));
    }
    // Kafka verifies one transaction per request, and rejects all of it if the batches belong to several producers.
    if !batches
        .iter()
        .flatten()
        .filter_map(transactional_producer)
        .all_equal()
    {
        batches.fill_with(|| Err(ResponseError::InvalidProducerIdMapping.into()));
    }

    let transactional_id = request.transactional_id.map(|id| TransactionalId::new(&id));
    let support = TransactionSupport::of_produce(cx.version());
    if !support.supports_epoch_bump()
        && let Some(id) = &transactional_id
        && let Some((producer_id, epoch)) =
            batches.iter().flatten().find_map(transactional_producer)
    {
        let claim = Claim {
            producer_id: Some(producer_id),
            producer_epoch: Some(epoch),
        };
        let first_sequence = |it: &Admitted| it.records.batch().header().producer?.base_sequence;
        let lowest = batches
            .iter()
            .flatten()
            .map(|it| (&it.at, first_sequence(it).map(Sequence::get)))
            .min();
        cx.admit_tv1(id, claim, RequestKind::Produce, lowest)?;
    }
    // The fence rejects the first writes after every TV1 abort, which must not cost franz-go a metadata refresh each time.
    let names_leader = cx.is_fenced()
        && cx.lookup.software.needs_leader_hint()
        && cx.version() >= LEADER_HINT_VERSION;
    let rejections = batches.into_iter().map(|batch| match batch {
        Ok(Admitted { at, .. }) if names_leader => {
            cx.reject(ResponseError::NotLeaderOrFollower);
            let leader = LeaderIdAndEpoch::default()
                .with_leader_id(topology.node.into())
                .with_leader_epoch(topics.epoch_of(&at).get());
            Some(Rejection::Retry(leader))
        }
        Ok(Admitted {
            at,
            acks,
            start,
            records,
        }) => {
            cx.submit(Some(&at), |id| {
                let mut batch =
                    ProduceBatch::new(id, transactional_id.clone(), support, acks, records);
                batch.start = start;
                Work::Partition(at.clone(), Event::Produce(batch))
            });
            None
        }
        Err(rejected) => {
            cx.reject(rejected.error);
            Some(Rejection::Batch(rejected))
        }
    });
    let rejections = rejections.collect_vec();
    if request.acks == 0 {
        // Closing the connection is the only way to make such a producer refresh its metadata.
        return cx.respond_encoded(|outcomes| {
            match outcomes
                .iter()
                .find_map(|it| ResponseError::try_from_code(it.code()))
            {
                Some(error) => Err(RequestError::UnacknowledgedProduce(error)),
                None => Ok(None),
            }
        });
    }
    let endpoints = if names_leader {
        endpoints(&cx, config)
    } else {
        Vec::new()
    };
    cx.respond_to_all(|outcomes| {
        let mut results = outcomes.into_iter().zip(rejections);
        let responses = layout.into_iter().map(|(name, id, indexes)| {
            let partitions =
                indexes
                    .into_iter()
                    .zip(&mut results)
                    .map(|(index, (outcome, rejected))| {
                        partition_response(&outcome, rejected).with_index(index)
                    });
            TopicProduceResponse::default()
                .with_name(name)
                .with_topic_id(id)
                .with_partition_responses(partitions.collect())
        });
        ProduceResponse::default()
            .with_responses(responses.collect())
            .with_node_endpoints(endpoints)
    })
}

/// The address of this node, which accompanies a leader hint.
fn endpoints(cx: &RequestContext<'_>, config: &NodeConfig) -> Vec<NodeEndpoint> {
    let brokers = cx.brokers(config).into_iter();
    let own = brokers.filter(|(id, ..)| *id == config.topology.node);
    Vec::from_iter(own.map(|(id, host, port)| {
        NodeEndpoint::default()
            .with_node_id(id)
            .with_host(host)
            .with_port(port)
    }))
}

fn admit(
    at: Option<TopicPartition>,
    acks: i16,
    start: Start,
    checked: Option<Result<CheckedRecords, RejectedBatch>>,
    topics: &Topics,
    store: &Store,
) -> Result<Admitted, RejectedBatch> {
    let acks = match acks {
        0 | 1 => Acks::Leader,
        -1 => Acks::All,
        _ => return Err(ResponseError::InvalidRequiredAcks.into()),
    };
    let at = at.ok_or(ResponseError::UnknownTopicId)?;
    if is_internal(at.topic.as_str()) {
        return Err(ResponseError::InvalidTopicException.into());
    }
    let id = topics.partition_id(&at);
    if !store.accepts_writes(id) {
        return Err(ResponseError::KafkaStorageError.into());
    }
    // A group whose committed offset lies beyond the end of the log would skip these records.
    if id.is_some_and(|id| topics.losses.affects(id.topic)) {
        return Err(ResponseError::LeaderNotAvailable.into());
    }
    let records = topics
        .get(&at)
        .and(checked)
        .ok_or(ResponseError::UnknownTopicOrPartition)??;
    Ok(Admitted {
        at,
        acks,
        start,
        records,
    })
}

/// Whether a partition has state for a producer. A follower's has none.
fn knows(topics: &Topics, at: &TopicPartition, producer: BatchProducer) -> bool {
    topics
        .get(at)
        .is_some_and(|it| it.producers().get(producer.producer_id).is_some())
}

fn follows_abort(topics: &Topics, at: &TopicPartition, producer: BatchProducer) -> bool {
    topics
        .get(at)
        .is_some_and(|it| it.last_batch_may_be_aborted(producer))
}

fn transactional_producer(admitted: &Admitted) -> Option<(ProducerId, ProducerEpoch)> {
    let batch = admitted.records.batch();
    batch
        .producer()
        .filter(|_| batch.header().is_transactional)
        .map(|it| (it.producer_id, it.producer_epoch))
}

fn partition_response(outcome: &Outcome, rejected: Option<Rejection>) -> PartitionProduceResponse {
    let response = PartitionProduceResponse::default();
    if let Outcome::Produced(produced) = outcome {
        return response
            .with_base_offset(produced.base_offset.get())
            .with_log_append_time_ms(produced.log_append_time.map_or(-1, Timestamp::as_millis))
            .with_log_start_offset(produced.log_start_offset.get());
    }
    let response = response
        .with_error_code(outcome.code())
        .with_base_offset(-1);
    if response.error_code == ResponseError::UnknownProducerId.code() {
        // Java's producer retries this error without a log start offset, and blames retention if the offset is past its last
        // acknowledged record. With 0 it aborts or bumps its epoch, once it has an acknowledged record in the partition.
        return response.with_log_start_offset(0);
    }
    let rejected = match rejected {
        Some(Rejection::Batch(rejected)) => rejected,
        Some(Rejection::Retry(leader)) => return response.with_current_leader(leader),
        None => return response,
    };
    if rejected.records.is_empty() {
        return response.with_error_message(rejected.message.map(Into::into));
    }
    // KIP-467: the client can resend the other records.
    let record_errors = rejected.records.iter().map(|(index, code)| {
        let message = match code {
            ErrorCode::InvalidTimestamp => "The record's timestamp is out of range.",
            _ => "A compacted topic requires a key.",
        };
        BatchIndexAndErrorMessage::default()
            .with_batch_index(*index)
            .with_batch_index_error_message(Some(message.into()))
    });
    let message = format!(
        "{} records of the batch are not valid",
        rejected.records.len()
    );
    response
        .with_record_errors(record_errors.collect())
        .with_error_message(Some(message.into()))
}
