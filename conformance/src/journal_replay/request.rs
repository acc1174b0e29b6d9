//! A producer's request with every field that a client chooses, and its encoding at each version.

use std::ops::RangeInclusive;

use bytes::Bytes;
use fencepost::batch::{BatchProducer, NewBatch, NewRecord};
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence};
use fencepost_broker::protocol::client::Encoder;
use fencepost_broker::protocol::producer::{topic_name, transactional_id};
use fencepost_spec::types::TransactionResult;
use fencepost_spec_models::connections::Api;
use kafka_protocol::messages::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, GroupId,
    InitProducerIdRequest, ProduceRequest, TransactionalId, TxnOffsetCommitRequest,
};

use super::broker::{START, text};
use super::call::Call;

/// The first version of InitProducerId that names the current producer (KIP-360).
pub(super) const BUMP_VERSION: i16 = 3;
/// The version of InitProducerId for two-phase commit, which the codec crate lacks.
const TWO_PHASE_VERSION: i16 = 6;
/// The first version of TxnOffsetCommit that names the group member (KIP-447).
const MEMBER_VERSION: i16 = 3;

/// A producer ID and an epoch.
pub(super) type Producer = (i64, i16);
pub(super) const NO_PRODUCER: Producer = (-1, -1);

/// The versions that a TV1 client may send.
pub(super) fn tv1_versions(api: Api) -> RangeInclusive<i16> {
    match api {
        Api::InitProducerId => 0..=TWO_PHASE_VERSION,
        Api::AddPartitionsToTxn => 0..=3,
        Api::Produce => 3..=11,
        Api::AddOffsetsToTxn | Api::TxnOffsetCommit | Api::EndTxn(_) => 0..=4,
    }
}

/// A partition to add, a batch of one record, or an offset to commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Element {
    pub topic: &'static str,
    pub partition: i32,
    /// The batch's sequence number, or the offset.
    pub number: i32,
    /// The record's value, or the offset's metadata.
    pub value: u8,
    /// The age of the record's timestamp.
    pub age_ms: i64,
    /// The offset's leader epoch.
    pub leader_epoch: i32,
    /// The batch's flag.
    pub is_transactional: bool,
}

impl Element {
    pub(super) fn new(topic: &'static str, partition: i32, number: i32) -> Self {
        Self {
            topic,
            partition,
            number,
            value: 0,
            age_ms: 0,
            leader_epoch: -1,
            is_transactional: true,
        }
    }
}

/// The encoding omits the fields that its API or version lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ClientRequest {
    pub api: Api,
    pub version: i16,
    pub client_id: &'static str,
    pub transactional_id: Option<&'static str>,
    pub producer: Producer,
    pub group: &'static str,
    /// In the order of the request.
    pub elements: Vec<Element>,
    pub acks: i16,
    pub timeout_ms: i32,
    pub generation: i32,
    pub member_id: &'static str,
    pub instance_id: Option<&'static str>,
    pub enable_2pc: bool,
}

/// What the comparisons read from a response.
#[derive(Debug, Default)]
pub(super) struct ClientResponse {
    /// One for each element, or for the whole request.
    pub codes: Vec<i16>,
    /// From InitProducerId.
    pub producer: Option<Producer>,
}

impl ClientResponse {
    fn of(codes: impl IntoIterator<Item = i16>) -> Self {
        Self {
            codes: Vec::from_iter(codes),
            producer: None,
        }
    }
}

impl ClientRequest {
    /// A request without elements, at its newest TV1 version.
    pub(super) fn new(api: Api, id: &'static str, producer: Producer, group: &'static str) -> Self {
        Self {
            api,
            version: *tv1_versions(api).end(),
            client_id: "",
            transactional_id: Some(id),
            producer,
            group,
            elements: Vec::new(),
            acks: -1,
            timeout_ms: 60_000,
            generation: -1,
            member_id: "",
            instance_id: None,
            enable_2pc: false,
        }
    }

    /// The producer that the encoded request names.
    pub(super) fn claim(&self) -> Producer {
        if self.api == Api::InitProducerId && self.version < BUMP_VERSION {
            return NO_PRODUCER;
        }
        self.producer
    }

    pub(super) fn encode(&self) -> Result<Call<ClientResponse>, String> {
        let (version, encoder) = (self.version, Encoder(self.client_id));
        match self.api {
            Api::InitProducerId => self.init_producer_id(),
            Api::AddPartitionsToTxn => Call::at(version, encoder, &self.add_partitions(), |it| {
                let batched = it.results_by_transaction.into_iter();
                let topics = batched.flat_map(|transaction| transaction.topic_results);
                let topics = topics.chain(it.results_by_topic_v3_and_below);
                let partitions = topics.flat_map(|topic| topic.results_by_partition);
                ClientResponse::of(partitions.map(|partition| partition.partition_error_code))
            }),
            Api::Produce => Call::at(version, encoder, &self.produce()?, |it| {
                let topics = it.responses.into_iter();
                let partitions = topics.flat_map(|topic| topic.partition_responses);
                ClientResponse::of(partitions.map(|partition| partition.error_code))
            }),
            Api::AddOffsetsToTxn => {
                let request = AddOffsetsToTxnRequest::default()
                    .with_transactional_id(self.id())
                    .with_producer_id(self.producer.0.into())
                    .with_producer_epoch(self.producer.1)
                    .with_group_id(GroupId(self.group.into()));
                Call::at(version, encoder, &request, |it| {
                    ClientResponse::of([it.error_code])
                })
            }
            Api::TxnOffsetCommit => Call::at(version, encoder, &self.commit_offsets(), |it| {
                let partitions = it.topics.into_iter().flat_map(|topic| topic.partitions);
                ClientResponse::of(partitions.map(|partition| partition.error_code))
            }),
            Api::EndTxn(result) => {
                let request = EndTxnRequest::default()
                    .with_transactional_id(self.id())
                    .with_producer_id(self.producer.0.into())
                    .with_producer_epoch(self.producer.1)
                    .with_committed(result == TransactionResult::Commit);
                Call::at(version, encoder, &request, |it| {
                    ClientResponse::of([it.error_code])
                })
            }
        }
    }

    /// For the APIs in which it cannot be null.
    fn id(&self) -> TransactionalId {
        transactional_id(self.transactional_id.unwrap_or_default())
    }

    /// Each run of elements with one topic. A topic may have several runs.
    fn topics(&self) -> impl Iterator<Item = &[Element]> {
        self.elements.chunk_by(|a, b| a.topic == b.topic)
    }

    fn init_producer_id(&self) -> Result<Call<ClientResponse>, String> {
        let request = InitProducerIdRequest::default()
            .with_transactional_id(self.transactional_id.map(transactional_id))
            .with_transaction_timeout_ms(self.timeout_ms)
            .with_producer_id(self.claim().0.into())
            .with_producer_epoch(self.claim().1);
        let version = self.version.min(TWO_PHASE_VERSION - 1);
        let call = Call::at(version, Encoder(self.client_id), &request, |it| {
            ClientResponse {
                codes: vec![it.error_code],
                producer: Some((it.producer_id.0, it.producer_epoch)),
            }
        })?;
        if self.version < TWO_PHASE_VERSION {
            return Ok(call);
        }
        // Before the empty tagged fields, this version adds two flags to the request and a producer to the response.
        let mut frame = call.frame.to_vec();
        frame[2..4].copy_from_slice(&TWO_PHASE_VERSION.to_be_bytes());
        frame.pop();
        frame.extend([self.enable_2pc.into(), 0, 0]);
        let decode = move |response: Bytes| {
            let added = size_of::<i64>() + size_of::<i16>();
            let shared = response.len().saturating_sub(added + 1);
            (call.decode)([&response[..shared], &[0]].concat().into())
        };
        Ok(Call {
            frame: frame.into(),
            decode: Box::new(decode),
        })
    }

    fn add_partitions(&self) -> AddPartitionsToTxnRequest {
        let topics = self.topics().map(|run| {
            AddPartitionsToTxnTopic::default()
                .with_name(topic_name(run[0].topic))
                .with_partitions(run.iter().map(|element| element.partition).collect())
        });
        if tv1_versions(self.api).contains(&self.version) {
            return AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(self.id())
                .with_v3_and_below_producer_id(self.producer.0.into())
                .with_v3_and_below_producer_epoch(self.producer.1)
                .with_v3_and_below_topics(topics.collect());
        }
        let transaction = AddPartitionsToTxnTransaction::default()
            .with_transactional_id(self.id())
            .with_producer_id(self.producer.0.into())
            .with_producer_epoch(self.producer.1)
            .with_topics(topics.collect());
        AddPartitionsToTxnRequest::default().with_transactions(vec![transaction])
    }

    fn produce(&self) -> Result<ProduceRequest, String> {
        let mut topics = Vec::new();
        for run in self.topics() {
            let batches = run.iter().map(|element| self.batch(element));
            topics.push(
                TopicProduceData::default()
                    .with_name(topic_name(run[0].topic))
                    .with_partition_data(batches.collect::<Result<_, _>>()?),
            );
        }
        Ok(ProduceRequest::default()
            .with_transactional_id(self.transactional_id.map(transactional_id))
            .with_acks(self.acks)
            .with_timeout_ms(self.timeout_ms)
            .with_topic_data(topics))
    }

    fn batch(&self, element: &Element) -> Result<PartitionProduceData, String> {
        let value = Bytes::from(vec![element.value]);
        let created = START.now.plus_millis(-element.age_ms);
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: Some(BatchProducer {
                producer_id: ProducerId::new(self.producer.0),
                producer_epoch: ProducerEpoch::new(self.producer.1),
                base_sequence: Some(Sequence::new(element.number)),
            }),
            is_transactional: element.is_transactional,
            is_control: false,
            records: vec![NewRecord::new(created, None, Some(value))],
        };
        Ok(PartitionProduceData::default()
            .with_index(element.partition)
            .with_records(Some(batch.write().map_err(text)?.bytes().clone())))
    }

    fn commit_offsets(&self) -> TxnOffsetCommitRequest {
        let partition = |element: &Element| {
            TxnOffsetCommitRequestPartition::default()
                .with_partition_index(element.partition)
                .with_committed_offset(element.number.into())
                .with_committed_leader_epoch(element.leader_epoch)
                .with_committed_metadata(Some(element.value.to_string().into()))
        };
        let topics = self.topics().map(|run| {
            TxnOffsetCommitRequestTopic::default()
                .with_name(topic_name(run[0].topic))
                .with_partitions(run.iter().map(partition).collect())
        });
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(self.id())
            .with_group_id(GroupId(self.group.into()))
            .with_producer_id(self.producer.0.into())
            .with_producer_epoch(self.producer.1)
            .with_topics(topics.collect());
        if self.version < MEMBER_VERSION {
            return request;
        }
        request
            .with_generation_id_or_member_epoch(self.generation)
            .with_member_id(self.member_id.into())
            .with_group_instance_id(self.instance_id.map(Into::into))
    }
}
