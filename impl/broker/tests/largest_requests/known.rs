//! The topic, group and transaction that generated requests name. The node's unit tests include this file too.

use bytes::Bytes;
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, CreateTopicsRequest, GroupId, OffsetCommitRequest,
};
use kafka_protocol::protocol::Request;

use crate::protocol::client::Encoder;
use crate::protocol::producer::{init_producer_id, topic_name, transactional_id};

/// The name of the topic, the group and the transactional ID.
pub(super) const KNOWN: &str = "known";

fn frame<R: Request>(version: i16, request: &R) -> Bytes {
    Encoder("").encode(version, request).unwrap()
}

/// An OffsetCommit v8 for the topic's first partitions.
pub(super) fn commit(group: &str, partitions: i32) -> Bytes {
    let partitions = (0..partitions).map(|it| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(it)
            .with_committed_metadata(Some("m".repeat(200).into()))
    });
    let topic = OffsetCommitRequestTopic::default()
        .with_name(topic_name(KNOWN))
        .with_partitions(partitions.collect());
    frame(
        8,
        &OffsetCommitRequest::default()
            .with_group_id(GroupId(group.to_owned().into()))
            .with_topics(vec![topic]),
    )
}

/// Creates the topic, a group with an offset for each of its partitions, and a transaction that includes them all.
///
/// `serve` takes an API key, a version and a frame, and returns the response's error codes.
pub(super) fn populate(partitions: i32, mut serve: impl FnMut(i16, i16, Bytes) -> Vec<i16>) {
    let mut succeeds = |key, version, frame| serve(key, version, frame).iter().all(|it| *it == 0);
    let topic = CreatableTopic::default()
        .with_name(topic_name(KNOWN))
        .with_num_partitions(partitions)
        .with_replication_factor(-1);
    let create = CreateTopicsRequest::default().with_topics(vec![topic]);
    assert!(succeeds(19, 7, frame(7, &create)));
    assert!(succeeds(8, 8, commit(KNOWN, partitions)));
    // The first attempt may only fetch a block of producer IDs.
    assert!((0..2).any(|_| succeeds(22, 4, frame(4, &init_producer_id(KNOWN, None, 60_000)))));
    let topic = AddPartitionsToTxnTopic::default()
        .with_name(topic_name(KNOWN))
        .with_partitions((0..partitions).collect());
    let add = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(transactional_id(KNOWN))
        .with_v3_and_below_topics(vec![topic]);
    assert!(succeeds(24, 3, frame(3, &add)));
}
