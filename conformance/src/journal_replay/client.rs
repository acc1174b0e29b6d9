//! The model's messages as Kafka requests, at any version to which the model's response applies.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use bytes::Bytes;
use fencepost::batch::NewRecord;
use fencepost::client::{BatchId, ProduceBatch};
use fencepost::types::{ProducerId, ProducerIdAndEpoch, Timestamp, TopicPartition};
use fencepost_broker::protocol::producer as wire;
use fencepost_lockstep::map::{self, GROUP};
use fencepost_spec::message::{Message, Produce, TxnOffsetCommit};
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::{Actors, Fault};
use fencepost_spec::types::{self as model, Identity, TransactionVersion};
use fencepost_storage::Random;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, CreateTopicsRequest, GroupId, JoinGroupRequest, OffsetFetchRequest,
    OffsetFetchResponse, ProduceRequest, SyncGroupRequest, TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::broker::{Broker, DATA_TOPIC, text};
use super::call::{Call, Server};

pub(super) const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) fn same<T: PartialEq + Debug>(what: &str, model: T, broker: T) -> Result<(), String> {
    match model == broker {
        true => Ok(()),
        false => Err(format!("{what}: model {model:?}, broker {broker:?}")),
    }
}

/// All of the model's clients.
#[derive(Default)]
pub(super) struct Client {
    /// The broker's producer ID for each of the model's. They differ because the broker prefetches blocks.
    producer_ids: BTreeMap<model::ProducerId, i64>,
    /// One member stands for all of the model's, which are fenced by generation.
    member_id: StrBytes,
    /// The timestamp of each record, by its key. A retry must keep it, or the broker may take it for a new batch.
    create_times: BTreeMap<Bytes, Timestamp>,
}

/// The fields of a response that the model has too.
pub(super) struct Response {
    error: i16,
    producer: (i64, i16),
    offset: i64,
}

impl Response {
    fn of(error: i16) -> Self {
        Self {
            error,
            producer: (-1, -1),
            offset: 0,
        }
    }

    /// Returns the producer ID in it, to be adopted if it is released.
    pub(super) fn compare(
        self,
        expected: &Message,
    ) -> Result<Option<(model::ProducerId, i64)>, String> {
        let Self {
            error,
            producer,
            offset,
        } = self;
        let (code, identity, committed) = match *expected {
            Message::CoordinatorResponse(m) => (m.error, m.identity, 0),
            Message::ProduceResponse { error, .. }
            | Message::TxnOffsetCommitResponse { error, .. } => (error, None, 0),
            Message::OffsetFetchResponse { error, offset, .. } => (error, None, offset.0),
            other => return Err(format!("not a response to a client: {other:?}")),
        };
        // The model has one code for a reused sequence and a gap.
        let error = match ResponseError::try_from_code(error) {
            Some(ResponseError::UnknownProducerId) => {
                ResponseError::OutOfOrderSequenceNumber.code()
            }
            _ => error,
        };
        same("error code", wire::code(code.number()), wire::code(error))?;
        same("committed offset", committed.into(), offset)?;
        same(
            "producer epoch",
            identity.map_or(-1, |it| it.producer_epoch.0),
            producer.1,
        )?;
        Ok(identity.map(|it| (it.producer_id, producer.0)))
    }
}

impl Client {
    pub(super) fn send(
        &mut self,
        broker: &mut Broker,
        request: &Message,
    ) -> Result<Response, String> {
        let now = broker.clock.now;
        let call = self.encode(request, broker.random(), now)?;
        (call.decode)(broker.respond(call.frame)?)
    }

    pub(super) fn encode(
        &mut self,
        request: &Message,
        random: &mut Random,
        now: Timestamp,
    ) -> Result<Call<Response>, String> {
        match request {
            Message::InitProducerId(m) => {
                let current = m.expected.map(|it| self.producer(it)).transpose()?;
                let id = m
                    .transactional_id
                    .map(|it| wire::transactional_id(&name(it)));
                let request =
                    wire::init_producer_id("", current, TRANSACTION_TIMEOUT.as_millis() as i32);
                Call::new(random, 4..=5, &request.with_transactional_id(id), |it| {
                    Response {
                        producer: (it.producer_id.0, it.producer_epoch),
                        ..Response::of(it.error_code)
                    }
                })
            }
            Message::AddPartitionsToTxn(m) => {
                let partition = TopicPartition::new(DATA_TOPIC, m.partition.0.into());
                let request = wire::add_partitions_to_txn(
                    &name(m.transactional_id),
                    self.producer(m.identity)?,
                    [&partition],
                );
                Call::new(random, 2..=3, &request, |it| {
                    Response::of(
                        it.results_by_topic_v3_and_below[0].results_by_partition[0]
                            .partition_error_code,
                    )
                })
            }
            Message::AddOffsetsToTxn(m) => {
                let (id, epoch) = wire::on_wire(Some(self.producer(m.identity)?));
                let request = AddOffsetsToTxnRequest::default()
                    .with_transactional_id(wire::transactional_id(&name(m.transactional_id)))
                    .with_producer_id(id)
                    .with_producer_epoch(epoch)
                    .with_group_id(group());
                Call::new(random, 2..=4, &request, |it| Response::of(it.error_code))
            }
            Message::EndTxn(m) => {
                let request = wire::end_txn(
                    &name(m.transactional_id),
                    self.producer(m.identity)?,
                    map::result(m.result),
                );
                let versions = match m.version {
                    TransactionVersion::Tv1 => 2..=4,
                    TransactionVersion::Tv2 => 5..=5,
                };
                Call::new(random, versions, &request, |it| Response {
                    producer: (it.producer_id.0, it.producer_epoch),
                    ..Response::of(it.error_code)
                })
            }
            Message::Produce(m) => {
                let (version, request) = self.produce(m, now)?;
                Call::new(random, version..=version, &request, |it| {
                    Response::of(it.responses[0].partition_responses[0].error_code)
                })
            }
            Message::TxnOffsetCommit(m) => self.commit_offset(random, m),
            Message::OffsetFetch(_) => Call::new(random, 7..=7, &offset_fetch(true), |it| {
                let (error, offset) = committed_offset(&it);
                Response {
                    offset,
                    ..Response::of(error)
                }
            }),
            other => Err(format!("not a client's request: {other:?}")),
        }
    }

    /// The request for a batch, and its version.
    pub(super) fn produce(
        &mut self,
        m: &Produce,
        now: Timestamp,
    ) -> Result<(i16, ProduceRequest), String> {
        let batch = ProduceBatch {
            partition: TopicPartition::new(DATA_TOPIC, m.partition.0.into()),
            batch: BatchId(0),
            producer: self.producer(m.identity)?,
            base_sequence: map::sequence(m.sequence).map_err(text)?,
            version: map::client_version(m.version),
        };
        let id = m
            .transactional_id
            .ok_or("only transactional batches are replayed")?;
        // Only what the model takes for a duplicate repeats a key, so compaction removes only aborted records, as in the model.
        let key = Bytes::from(format!("{:?}", (m.identity, m.sequence, m.payload)));
        let value = Bytes::from(vec![m.payload.0]);
        let created = *self.create_times.entry(key.clone()).or_insert(now);
        let record = NewRecord::new(created, Some(key), Some(value));
        let request = wire::produce(&name(id), &batch, vec![record]).map_err(text)?;
        Ok((wire::produce_version(batch.version), request))
    }

    /// Checks that the two sides' producer IDs correspond one to one.
    pub(super) fn adopt(
        &mut self,
        (model, broker): (model::ProducerId, i64),
    ) -> Result<(), String> {
        same(
            "producer ID",
            *self.producer_ids.entry(model).or_insert(broker),
            broker,
        )?;
        let owners = self.producer_ids.values().filter(|it| **it == broker);
        same("owners of the producer ID", 1, owners.count())
    }

    pub(super) fn producer(&self, identity: Identity) -> Result<ProducerIdAndEpoch, String> {
        let id = self.producer_ids.get(&identity.producer_id);
        Ok(ProducerIdAndEpoch {
            producer_id: id
                .and_then(|it| ProducerId::from_wire(*it))
                .ok_or("the broker issued no such producer ID")?,
            producer_epoch: map::producer_epoch(identity.producer_epoch).map_err(text)?,
        })
    }

    fn commit_offset(
        &self,
        random: &mut Random,
        m: &TxnOffsetCommit,
    ) -> Result<Call<Response>, String> {
        let (id, epoch) = wire::on_wire(Some(self.producer(m.identity)?));
        let partition =
            TxnOffsetCommitRequestPartition::default().with_committed_offset(m.offset.0.into());
        let topic = TxnOffsetCommitRequestTopic::default()
            .with_name(wire::topic_name(DATA_TOPIC))
            .with_partitions(vec![partition]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(wire::transactional_id(&name(m.transactional_id)))
            .with_group_id(group())
            .with_producer_id(id)
            .with_producer_epoch(epoch)
            .with_generation_id_or_member_epoch(m.member.map_or(-1, |it| it.generation.0.into()))
            .with_member_id(m.member.map(|_| self.member_id.clone()).unwrap_or_default())
            .with_topics(vec![topic]);
        let version = 4 + i16::from(m.version == TransactionVersion::Tv2);
        Call::new(random, version..=version, &request, |it| {
            Response::of(it.topics[0].partitions[0].error_code)
        })
    }

    /// Takes the group to its next generation.
    pub(super) fn rebalance(
        &mut self,
        broker: &mut impl Server,
        expected: &Actors,
    ) -> Result<(), String> {
        let Some(expected) = &expected.group else {
            return Ok(());
        };
        let request = JoinGroupRequest::default()
            .with_group_id(group())
            .with_session_timeout_ms(600_000)
            .with_rebalance_timeout_ms(600_000)
            .with_member_id(self.member_id.clone())
            .with_protocol_type("replay".into())
            .with_protocols(vec![
                JoinGroupRequestProtocol::default().with_name("replay".into()),
            ]);
        let joined = broker.call(2..=3, &request)?;
        same(
            "generation",
            expected.generation.0.into(),
            joined.generation_id,
        )?;
        self.member_id = joined.member_id.clone();
        let request = SyncGroupRequest::default()
            .with_group_id(group())
            .with_generation_id(joined.generation_id)
            .with_member_id(joined.member_id);
        same(
            "SyncGroup error",
            0,
            broker.call(0..=4, &request)?.error_code,
        )
    }
}

pub(super) fn name(id: model::TransactionalId) -> String {
    map::transactional_id(id).as_str().to_owned()
}

fn group() -> GroupId {
    GroupId(GROUP.into())
}

/// The topic is compacted if the model's cleaner runs. Each request then starts a segment, so a pass covers all stable records.
pub(super) fn create_topic(broker: &mut Broker, scenario: &Scenario) -> Result<(), String> {
    let compacted = [
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0"),
        ("max.compaction.lag.ms", "1"),
        ("delete.retention.ms", "1"),
    ];
    let configs = compacted.map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(name.into())
            .with_value(Some(value.into()))
    });
    let is_compacted = scenario.budgets.left(Fault::Compaction) > 0;
    let topic = CreatableTopic::default()
        .with_name(wire::topic_name(DATA_TOPIC))
        .with_num_partitions(scenario.partitions.into())
        .with_replication_factor(1)
        .with_configs(configs.into_iter().filter(|_| is_compacted).collect());
    let request = CreateTopicsRequest::default().with_topics(vec![topic]);
    let response = broker.call(2..=7, &request)?;
    same("CreateTopics error", 0, response.topics[0].error_code)
}

pub(super) fn offset_fetch(require_stable: bool) -> OffsetFetchRequest {
    let topic = OffsetFetchRequestTopic::default()
        .with_name(wire::topic_name(DATA_TOPIC))
        .with_partition_indexes(vec![0]);
    OffsetFetchRequest::default()
        .with_group_id(group())
        .with_topics(Some(vec![topic]))
        .with_require_stable(require_stable)
}

/// The error code and the offset, which is 0 if none is committed.
pub(super) fn committed_offset(response: &OffsetFetchResponse) -> (i16, i64) {
    let partition = &response.topics[0].partitions[0];
    (partition.error_code, partition.committed_offset.max(0))
}
