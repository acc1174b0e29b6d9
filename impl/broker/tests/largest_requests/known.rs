//! The topic, group and transaction that generated requests name. The node's unit tests include this file too.

use kafka_protocol::messages::OffsetCommitRequest;

use crate::test_support::requests::*;
use crate::test_support::{Client, Fixture, first_error};

/// The name of the topic, the group and the transactional ID.
pub(super) const KNOWN: &str = "known";

/// Commits an offset for each of the topic's first partitions.
pub(super) fn commit(group: &str, partitions: i32) -> OffsetCommitRequest {
    let mut request = commit_offset(group, KNOWN, 0);
    let offsets = &mut request.topics[0].partitions;
    let offset = offsets
        .remove(0)
        .with_committed_metadata(Some(name(&"m".repeat(200))));
    offsets.extend((0..partitions).map(|index| offset.clone().with_partition_index(index)));
    request
}

/// Creates the topic, a group with an offset for each of its partitions, and a transaction that includes them all.
pub(super) fn populate(broker: &mut Fixture, partitions: i32) {
    broker.create_topic(KNOWN, partitions);
    broker.succeed(8, &commit(KNOWN, partitions));
    // The first attempt may only fetch a block of producer IDs.
    assert!((0..2).any(|_| first_error(&broker.call(4, &init_producer(KNOWN))).is_none()));
    let mut add = add_partition(KNOWN, 1.into(), KNOWN, 0);
    add.v3_and_below_topics[0].partitions = (0..partitions).collect();
    broker.succeed(3, &add);
}
