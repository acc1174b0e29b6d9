//! Typed requests and responses, one API per file.

mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod api_versions;
mod consumer_group;
mod consumer_protocol;
mod describe;
mod describe_groups;
mod end_txn;
mod fetch;
mod find_coordinator;
mod group;
mod groups;
mod init_producer_id;
mod list_offsets;
mod list_transactions;
mod membership;
mod offset_commit;
mod offset_fetch;
mod produce;
mod topics;
mod txn_offset_commit;
mod write_txn_markers;

pub use add_partitions_to_txn::TransactionToAdd;
pub use api_versions::{ApiVersionsResponse, VersionRange};
pub use consumer_group::{
    AssignedPartitions, ConsumerDescription, ConsumerHeartbeat, ConsumerHeartbeatResponse,
    ConsumerMemberDescription,
};
pub use describe::{ActiveProducer, TransactionDescription};
pub use describe_groups::ListedGroup;
pub use end_txn::{EndTxnResponse, TransactionResult};
pub use fetch::{FetchResponse, IsolationLevel};
pub use find_coordinator::{CoordinatorKey, FindCoordinatorResponse};
pub use group::JoinGroupResponse;
pub use init_producer_id::{InitProducerId, InitProducerIdResponse};
pub use list_transactions::ListedTransaction;
pub use membership::{JoinGroupDetails, JoinParameters};
pub use offset_fetch::CommittedOffset;
pub use produce::ProduceResponse;
pub use topics::{Broker, PartitionLeader, TopicSpec};
pub use txn_offset_commit::{GroupMember, TxnOffsetCommit};
pub use write_txn_markers::Marker;

use kafka_protocol::messages::{TopicName, TransactionalId};
use kafka_protocol::protocol::StrBytes;

use super::{ErrorCode, Producer, WireError};

/// A partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// Topic.
    pub topic: String,
    /// Partition, from 0.
    pub partition: i32,
}

impl TopicPartition {
    /// Partition `partition` of `topic`.
    #[must_use]
    pub fn new(topic: &str, partition: i32) -> Self {
        Self {
            topic: topic.to_owned(),
            partition,
        }
    }
}

fn text(value: &str) -> StrBytes {
    StrBytes::from_string(value.to_owned())
}

fn topic_name(value: &str) -> TopicName {
    TopicName(text(value))
}

fn transactional_id(value: &str) -> TransactionalId {
    TransactionalId(text(value))
}

/// The only element of a response's array, when one was requested.
fn only<T>(items: Vec<T>, what: &str) -> Result<T, WireError> {
    let count = items.len();
    let mut items = items.into_iter();
    match (items.next(), items.next()) {
        (Some(item), None) => Ok(item),
        _ => Err(WireError::Malformed(format!("{count} {what}, expected 1"))),
    }
}

/// Partitions by topic, in the order of first mention.
fn by_topic(partitions: &[TopicPartition]) -> Vec<(&str, Vec<i32>)> {
    let mut topics: Vec<(&str, Vec<i32>)> = Vec::new();
    for partition in partitions {
        match topics.iter_mut().find(|(name, _)| *name == partition.topic) {
            Some((_, indexes)) => indexes.push(partition.partition),
            None => topics.push((&partition.topic, vec![partition.partition])),
        }
    }
    topics
}

/// An error for each partition.
pub type PartitionErrors = Vec<(TopicPartition, ErrorCode)>;
