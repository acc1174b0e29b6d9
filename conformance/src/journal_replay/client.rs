//! The model's messages as Kafka requests, and the comparison of what the broker returns.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use bytes::Bytes;
use fencepost::batch::{NewRecord, scan};
use fencepost::client::{BatchId, ProduceBatch};
use fencepost::types::{ProducerId, ProducerIdAndEpoch, TopicPartition};
use fencepost_broker::protocol::producer as wire;
use fencepost_lockstep::map::{self, DATA_TOPIC, GROUP};
use fencepost_spec::message::{Message, TxnOffsetCommit};
use fencepost_spec::types::{self as model, Identity, IsolationLevel, TransactionVersion};
use fencepost_spec::world::State;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, CreateTopicsRequest, DescribeTransactionsRequest, FetchRequest,
    GroupId, JoinGroupRequest, OffsetFetchRequest, SyncGroupRequest, TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::broker::{Broker, text};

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
}

impl Client {
    /// Sends a request and compares its response. Returns the producer ID in it, to be adopted if it is released.
    pub(super) fn exchange(
        &self,
        broker: &mut Broker,
        request: &Message,
        expected: &Message,
    ) -> Result<Option<(model::ProducerId, i64)>, String> {
        let (error, producer, offset) = self.send(broker, request)?;
        let (code, identity, committed) = match *expected {
            Message::CoordinatorAnswer(m) => (m.error, m.identity, 0),
            Message::ProduceAnswer { error, .. } | Message::TxnOffsetCommitAnswer { error, .. } => {
                (error, None, 0)
            }
            Message::OffsetFetchAnswer { error, offset, .. } => (error, None, offset.0),
            other => return Err(format!("not a response to a client: {other:?}")),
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

    /// Returns the response's error code, producer ID and epoch, and committed offset.
    pub(super) fn send(
        &self,
        broker: &mut Broker,
        request: &Message,
    ) -> Result<(i16, (i64, i16), i64), String> {
        let (mut producer, mut offset) = ((-1, -1), 0);
        let error = match request {
            Message::InitProducerId(m) => {
                let current = m.expected.map(|it| self.producer(it)).transpose()?;
                let id = m
                    .transactional_id
                    .map(|it| wire::transactional_id(&name(it)));
                let request =
                    wire::init_producer_id("", current, TRANSACTION_TIMEOUT.as_millis() as i32);
                let response =
                    broker.call(wire::INIT_PRODUCER_ID, &request.with_transactional_id(id))?;
                producer = (response.producer_id.0, response.producer_epoch);
                response.error_code
            }
            Message::AddPartitionsToTxn(m) => {
                let partition = TopicPartition::new(DATA_TOPIC, m.partition.0.into());
                let request = wire::add_partitions_to_txn(
                    &name(m.transactional_id),
                    self.producer(m.identity)?,
                    [&partition],
                );
                let response = broker.call(wire::ADD_PARTITIONS_TO_TXN, &request)?;
                response.results_by_topic_v3_and_below[0].results_by_partition[0]
                    .partition_error_code
            }
            Message::AddOffsetsToTxn(m) => {
                let (id, epoch) = wire::on_wire(Some(self.producer(m.identity)?));
                let request = AddOffsetsToTxnRequest::default()
                    .with_transactional_id(wire::transactional_id(&name(m.transactional_id)))
                    .with_producer_id(id)
                    .with_producer_epoch(epoch)
                    .with_group_id(group());
                broker.call(3, &request)?.error_code
            }
            Message::EndTxn(m) => {
                let request = wire::end_txn(
                    &name(m.transactional_id),
                    self.producer(m.identity)?,
                    map::result(m.result),
                );
                let response = broker.call(
                    wire::end_txn_version(map::client_version(m.version)),
                    &request,
                )?;
                producer = (response.producer_id.0, response.producer_epoch);
                response.error_code
            }
            Message::Produce(m) => {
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
                let record =
                    NewRecord::new(broker.clock.now, None, Some(Bytes::from(vec![m.payload.0])));
                let request = wire::produce(&name(id), &batch, vec![record]).map_err(text)?;
                let response = broker.call(wire::produce_version(batch.version), &request)?;
                response.responses[0].partition_responses[0].error_code
            }
            Message::TxnOffsetCommit(m) => self.commit_offset(broker, m)?,
            Message::OffsetFetch(_) => {
                let (error, committed) = fetch_offset(broker, true)?;
                offset = committed;
                error
            }
            other => return Err(format!("not a client's request: {other:?}")),
        };
        Ok((error, producer, offset))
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

    fn producer(&self, identity: Identity) -> Result<ProducerIdAndEpoch, String> {
        let id = self.producer_ids.get(&identity.producer_id);
        Ok(ProducerIdAndEpoch {
            producer_id: id
                .and_then(|it| ProducerId::from_wire(*it))
                .ok_or("the broker issued no such producer ID")?,
            producer_epoch: map::producer_epoch(identity.producer_epoch).map_err(text)?,
        })
    }

    fn commit_offset(&self, broker: &mut Broker, m: &TxnOffsetCommit) -> Result<i16, String> {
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
            .with_generation_id(m.member.map_or(-1, |it| it.generation.0.into()))
            .with_member_id(m.member.map(|_| self.member_id.clone()).unwrap_or_default())
            .with_topics(vec![topic]);
        let version = 4 + i16::from(m.version == TransactionVersion::Tv2);
        Ok(broker.call(version, &request)?.topics[0].partitions[0].error_code)
    }

    /// Takes the group to its next generation.
    pub(super) fn rebalance(
        &mut self,
        broker: &mut Broker,
        expected: &State,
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
        let joined = broker.call(3, &request)?;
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
        same("SyncGroup error", 0, broker.call(3, &request)?.error_code)
    }
}

fn name(id: model::TransactionalId) -> String {
    map::transactional_id(id).as_str().to_owned()
}

fn group() -> GroupId {
    GroupId(GROUP.into())
}

pub(super) fn create_topic(broker: &mut Broker, partitions: u8) -> Result<(), String> {
    let topic = CreatableTopic::default()
        .with_name(wire::topic_name(DATA_TOPIC))
        .with_num_partitions(partitions.into())
        .with_replication_factor(1);
    let response = broker.call(7, &CreateTopicsRequest::default().with_topics(vec![topic]))?;
    same("CreateTopics error", 0, response.topics[0].error_code)
}

fn fetch_offset(broker: &mut Broker, require_stable: bool) -> Result<(i16, i64), String> {
    let topic = OffsetFetchRequestTopic::default()
        .with_name(wire::topic_name(DATA_TOPIC))
        .with_partition_indexes(vec![0]);
    let request = OffsetFetchRequest::default()
        .with_group_id(group())
        .with_topics(Some(vec![topic]))
        .with_require_stable(require_stable);
    let partition = &broker.call(7, &request)?.topics[0].partitions[0];
    Ok((partition.error_code, partition.committed_offset.max(0)))
}

/// Fetches a partition from its start. Also returns the offset after the last batch returned.
pub(super) fn fetch(
    broker: &mut Broker,
    partition: model::PartitionIndex,
    isolation: IsolationLevel,
) -> Result<(PartitionData, i64), String> {
    let (mut position, mut aborted) = (0, Vec::new());
    // One response may end where the segments end.
    loop {
        let partition = FetchPartition::default()
            .with_partition(partition.0.into())
            .with_fetch_offset(position)
            .with_partition_max_bytes(1 << 20);
        let topic = FetchTopic::default()
            .with_topic(wire::topic_name(DATA_TOPIC))
            .with_partitions(vec![partition]);
        let request = FetchRequest::default()
            .with_isolation_level((isolation == IsolationLevel::ReadCommitted).into())
            .with_topics(vec![topic]);
        let mut data = broker
            .call(12, &request)?
            .responses
            .remove(0)
            .partitions
            .remove(0);
        aborted.extend(data.aborted_transactions.take().unwrap_or_default());
        match scan(data.records.take().unwrap_or_default()).batches.last() {
            Some(batch) => position = batch.next_offset().get(),
            None => return Ok((data.with_aborted_transactions(Some(aborted)), position)),
        }
    }
}

/// Compares what the state machines hold, durable or not.
pub(super) fn compare(broker: &mut Broker, model: &State, partitions: u8) -> Result<(), String> {
    for partition in &model.partitions[..partitions.into()] {
        let (data, position) = fetch(broker, partition.index, IsolationLevel::ReadCommitted)?;
        same(
            "high watermark",
            partition.high_watermark.0.into(),
            data.high_watermark,
        )?;
        same(
            "last stable offset",
            [partition.last_stable_offset().0.into(); 2],
            [data.last_stable_offset, position],
        )?;
        for offset in 0..position {
            let expected = partition
                .aborted
                .iter()
                .any(|it| i64::from(it.first.0) == offset);
            let mut aborted = data.aborted_transactions.iter().flatten();
            same(
                "an aborted transaction starts at",
                (offset, expected),
                (offset, aborted.any(|it| it.first_offset == offset)),
            )?;
        }
    }
    for (id, metadata) in (0..).map(model::TransactionalId).zip(&model.log.committed) {
        let request = DescribeTransactionsRequest::default()
            .with_transactional_ids(vec![wire::transactional_id(&name(id))]);
        let described = broker
            .call(0, &request)?
            .transaction_states
            .pop()
            .filter(|it| it.error_code == 0);
        same(
            "transaction state and epoch",
            metadata.map(|it| (format!("{:?}", it.state), it.producer_epoch.0)),
            described.map(|it| (it.transaction_state.to_string(), it.producer_epoch)),
        )?;
    }
    if let Some(group) = &model.group {
        same(
            "committed offset",
            group.committed.0.into(),
            fetch_offset(broker, false)?.1,
        )?;
        same(
            "has pending offsets",
            !group.staged.is_empty(),
            fetch_offset(broker, true)?.0 != 0,
        )?;
    }
    Ok(())
}
