//! Requests as they reach a broker.

use std::cell::Cell;

use bytes::{Buf, Bytes};
use fencepost::batch::RecordBatch;
use fencepost_broker::protocol::split;
use fencepost_storage::Position;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, StrBytes};

use crate::reference::{Batch, Committed, OffsetKey, Producer, TopicRef};
use crate::topology::CONTROLLER;

/// The client ID of requests that must have no effect. Their sender checks the responses.
pub(crate) const INVALID_CLIENT: &str = "invalid";

#[derive(Debug)]
pub(super) struct Request {
    pub key: ApiKey,
    pub version: i16,
    pub body: Body,
    /// The shard that must serve it.
    pub shard: usize,
    pub arrived: i64,
    /// The committed position when it arrived. The response must reflect that state or a later one.
    pub since: Position,
    /// The receiving shard and its committed position, if it may respond from its copy of the metadata.
    pub copy: Option<(usize, Position)>,
    /// The number of the transaction that it belongs to.
    pub transaction: Option<usize>,
}

#[derive(Debug)]
pub(super) struct Write {
    pub topic: TopicRef,
    pub partition: i32,
    pub batch: Batch,
    pub is_appended: Cell<bool>,
}

/// OffsetCommit or TxnOffsetCommit.
#[derive(Debug)]
pub(super) struct Commit {
    pub producer: Option<Producer>,
    pub offsets: Vec<(OffsetKey, Committed)>,
}

/// The content of the requests that the monitor checks.
#[derive(Debug)]
pub(super) enum Body {
    Produce(Vec<Write>),
    Commit(Commit),
    Init(InitProducerIdRequest),
    /// AddPartitionsToTxn, or AddOffsetsToTxn with no partitions.
    Add(Producer, Vec<(String, i32)>),
    EndTxn(EndTxnRequest),
    Fetch(Box<FetchRequest>),
    ListOffsets(ListOffsetsRequest),
    OffsetForLeaderEpoch(OffsetForLeaderEpochRequest),
    OffsetFetch(OffsetFetchRequest),
    OffsetDelete(OffsetDeleteRequest),
    DeleteGroups(DeleteGroupsRequest),
    /// A request of a member of this group.
    Join(String),
    CreateTopics(CreateTopicsRequest),
    CreatePartitions(CreatePartitionsRequest),
    DeleteTopics(DeleteTopicsRequest),
    DeleteRecords(DeleteRecordsRequest),
    AlterConfigs(AlterConfigsRequest),
    IncrementalAlterConfigs(IncrementalAlterConfigsRequest),
    DescribeTopicPartitions(DescribeTopicPartitionsRequest),
    DescribeTransactions(DescribeTransactionsRequest),
    ListTransactions(ListTransactionsRequest),
    CreateAcls(CreateAclsRequest),
    DeleteAcls(DeleteAclsRequest),
    DescribeAcls(DescribeAclsRequest),
    AlterCredentials(AlterUserScramCredentialsRequest),
    DescribeCredentials(DescribeUserScramCredentialsRequest),
    /// A request of [`INVALID_CLIENT`].
    Invalid,
    Other,
}

impl Request {
    /// # Panics
    /// If a simulated client has sent a malformed header.
    pub(super) fn decode(
        frame: Bytes,
        receiver: usize,
        arrived: i64,
        committed: impl Fn(usize) -> Position,
    ) -> Self {
        let (head, body) = split(frame).expect("a valid request");
        let key = ApiKey::try_from(head.api_key).expect("a known API");
        let shard = if changes_metadata(key) || reads_metadata(key) {
            CONTROLLER
        } else {
            receiver
        };
        Self {
            key,
            version: head.version,
            body: match head.client_id.as_str() {
                INVALID_CLIENT => Body::Invalid,
                _ => Body::decode(key, head.version, body).unwrap_or(Body::Other),
            },
            shard,
            arrived,
            since: committed(shard),
            copy: (reads_metadata(key) && receiver != shard)
                .then(|| (receiver, committed(receiver))),
            transaction: None,
        }
    }
}

fn changes_metadata(key: ApiKey) -> bool {
    use ApiKey::*;
    matches!(
        key,
        CreateTopics
            | CreatePartitions
            | DeleteTopics
            | AlterConfigs
            | IncrementalAlterConfigs
            | CreateAcls
            | DeleteAcls
            | AlterUserScramCredentials
    )
}

fn reads_metadata(key: ApiKey) -> bool {
    use ApiKey::*;
    matches!(
        key,
        DescribeConfigs | DescribeAcls | DescribeUserScramCredentials
    )
}

impl Body {
    /// `None` for a version that the codec lacks.
    fn decode(key: ApiKey, version: i16, mut body: Bytes) -> Option<Self> {
        macro_rules! read {
            () => {
                Decodable::decode(&mut body, version).ok()?
            };
        }
        macro_rules! offsets {
            ($request:ident) => {{
                let mut offsets = Vec::new();
                for topic in &$request.topics {
                    for it in &topic.partitions {
                        let key = (
                            $request.group_id.to_string(),
                            topic.name.to_string(),
                            it.partition_index,
                        );
                        offsets.push((
                            key,
                            committed(
                                it.committed_offset,
                                it.committed_leader_epoch,
                                &it.committed_metadata,
                            ),
                        ));
                    }
                }
                offsets
            }};
        }
        Some(match key {
            ApiKey::Produce => Self::Produce(writes(read!())),
            ApiKey::OffsetCommit => {
                let request: OffsetCommitRequest = read!();
                Self::Commit(Commit {
                    producer: None,
                    offsets: offsets!(request),
                })
            }
            ApiKey::TxnOffsetCommit => {
                let request: TxnOffsetCommitRequest = read!();
                let producer = Some((request.producer_id.0, request.producer_epoch));
                Self::Commit(Commit {
                    producer,
                    offsets: offsets!(request),
                })
            }
            ApiKey::InitProducerId if version == 6 => Self::Init(two_phase_init(body)?),
            ApiKey::InitProducerId => Self::Init(read!()),
            ApiKey::AddPartitionsToTxn => added(read!()),
            ApiKey::AddOffsetsToTxn => {
                let request: AddOffsetsToTxnRequest = read!();
                Self::Add((request.producer_id.0, request.producer_epoch), Vec::new())
            }
            ApiKey::EndTxn => Self::EndTxn(read!()),
            ApiKey::Fetch => Self::Fetch(Box::new(read!())),
            ApiKey::ListOffsets => Self::ListOffsets(read!()),
            ApiKey::OffsetForLeaderEpoch => Self::OffsetForLeaderEpoch(read!()),
            ApiKey::OffsetFetch => Self::OffsetFetch(read!()),
            ApiKey::OffsetDelete => Self::OffsetDelete(read!()),
            ApiKey::DeleteGroups => Self::DeleteGroups(read!()),
            ApiKey::JoinGroup => {
                let request: JoinGroupRequest = read!();
                Self::Join(request.group_id.to_string())
            }
            ApiKey::ConsumerGroupHeartbeat => {
                let request: ConsumerGroupHeartbeatRequest = read!();
                Self::Join(request.group_id.to_string())
            }
            ApiKey::CreateTopics => Self::CreateTopics(read!()),
            ApiKey::CreatePartitions => Self::CreatePartitions(read!()),
            ApiKey::DeleteTopics => Self::DeleteTopics(read!()),
            ApiKey::DeleteRecords => Self::DeleteRecords(read!()),
            ApiKey::AlterConfigs => Self::AlterConfigs(read!()),
            ApiKey::IncrementalAlterConfigs => Self::IncrementalAlterConfigs(read!()),
            ApiKey::DescribeTopicPartitions => Self::DescribeTopicPartitions(read!()),
            ApiKey::DescribeTransactions => Self::DescribeTransactions(read!()),
            ApiKey::ListTransactions => Self::ListTransactions(read!()),
            ApiKey::CreateAcls => Self::CreateAcls(read!()),
            ApiKey::DeleteAcls => Self::DeleteAcls(read!()),
            ApiKey::DescribeAcls => Self::DescribeAcls(read!()),
            ApiKey::AlterUserScramCredentials => Self::AlterCredentials(read!()),
            ApiKey::DescribeUserScramCredentials => Self::DescribeCredentials(read!()),
            _ => Self::Other,
        })
    }

    /// The producer whose transaction the request continues.
    pub(super) fn transactional_producer(&self) -> Option<Producer> {
        match self {
            Self::Produce(writes) => writes
                .iter()
                .find(|it| it.batch.raw.header().is_transactional)?
                .batch
                .producer(),
            Self::Commit(commit) => commit.producer,
            Self::Add(producer, _) => Some(*producer),
            Self::EndTxn(request) => Some((request.producer_id.0, request.producer_epoch)),
            _ => None,
        }
    }
}

pub(super) fn committed(offset: i64, leader_epoch: i32, metadata: &Option<StrBytes>) -> Committed {
    let metadata = metadata.as_deref().unwrap_or_default().to_owned();
    Committed {
        offset,
        leader_epoch,
        metadata,
    }
}

fn writes(request: ProduceRequest) -> Vec<Write> {
    let mut writes = Vec::new();
    for topic in request.topic_data {
        for data in topic.partition_data {
            let batch =
                RecordBatch::parse(data.records.unwrap_or_default()).expect("a valid batch");
            writes.push(Write {
                topic: TopicRef::new(&topic.name, topic.topic_id),
                partition: data.index,
                batch: Batch::new(batch),
                is_appended: Cell::new(false),
            });
        }
    }
    writes
}

fn added(request: AddPartitionsToTxnRequest) -> Body {
    let (id, epoch, topics) = match request.transactions.into_iter().next() {
        Some(it) => (it.producer_id, it.producer_epoch, it.topics),
        None => (
            request.v3_and_below_producer_id,
            request.v3_and_below_producer_epoch,
            request.v3_and_below_topics,
        ),
    };
    let partitions = topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| (topic.name.to_string(), *it))
    });
    Body::Add((id.0, epoch), partitions.collect())
}

/// Version 6 has two booleans before the empty tagged fields of version 5.
fn two_phase_init(mut body: Bytes) -> Option<InitProducerIdRequest> {
    let mut flags = body.split_off(body.len().checked_sub(3)?);
    let request =
        InitProducerIdRequest::decode(&mut Bytes::from([&body[..], &[0]].concat()), 5).ok()?;
    Some(
        request
            .with_enable_2_pc(flags.get_u8() != 0)
            .with_keep_prepared_txn(flags.get_u8() != 0),
    )
}
