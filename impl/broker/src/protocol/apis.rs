//! The APIs and versions that the broker supports.

use std::ops::RangeInclusive;

use kafka_protocol::messages::ApiKey::{self, *};

use super::rejection::RequestError;
use super::schemas::*;
use fencepost_codec::lengths;
use fencepost_codec::lengths::Shape;
use fencepost_codec::limits::Size;

/// The versions of an API that share a schema.
pub struct Api {
    pub key: ApiKey,
    pub versions: RangeInclusive<i16>,
    pub schema: &'static Shape,
}

const fn api(key: ApiKey, versions: RangeInclusive<i16>, schema: &'static Shape) -> Api {
    Api {
        key,
        versions,
        schema,
    }
}

/// Sorted by key, then by version.
pub static APIS: &[Api] = &[
    api(Produce, 3..=13, &PRODUCE),
    api(Fetch, 4..=18, &FETCH),
    api(ListOffsets, 1..=10, &LIST_OFFSETS),
    api(Metadata, 0..=13, &METADATA),
    api(OffsetCommit, 2..=9, &OFFSET_COMMIT),
    api(OffsetFetch, 1..=7, &OFFSET_FETCH),
    api(OffsetFetch, 8..=9, &OFFSET_FETCH_OF_SEVERAL),
    api(FindCoordinator, 0..=3, &FIND_COORDINATOR),
    api(FindCoordinator, 4..=6, &FIND_COORDINATORS),
    api(JoinGroup, 0..=9, &JOIN_GROUP),
    api(Heartbeat, 0..=4, &HEARTBEAT),
    api(LeaveGroup, 0..=5, &LEAVE_GROUP),
    api(SyncGroup, 0..=5, &SYNC_GROUP),
    api(DescribeGroups, 0..=6, &DESCRIBE_GROUPS),
    api(ListGroups, 0..=5, &LIST_GROUPS),
    api(SaslHandshake, 0..=1, &SASL_HANDSHAKE),
    api(ApiVersions, 0..=4, &API_VERSIONS),
    api(CreateTopics, 2..=7, &CREATE_TOPICS),
    api(DeleteTopics, 1..=6, &DELETE_TOPICS),
    api(DeleteRecords, 0..=2, &DELETE_RECORDS),
    api(InitProducerId, 0..=6, &INIT_PRODUCER_ID),
    api(OffsetForLeaderEpoch, 2..=4, &OFFSET_FOR_LEADER_EPOCH),
    api(AddPartitionsToTxn, 0..=3, &ADD_PARTITIONS_TO_TXN),
    api(AddPartitionsToTxn, 4..=5, &ADD_PARTITIONS_TO_TXN_BATCHED),
    api(AddOffsetsToTxn, 0..=4, &ADD_OFFSETS_TO_TXN),
    api(EndTxn, 0..=5, &END_TXN),
    api(WriteTxnMarkers, 1..=2, &WRITE_TXN_MARKERS),
    api(TxnOffsetCommit, 0..=6, &TXN_OFFSET_COMMIT),
    api(DescribeAcls, 1..=3, &DESCRIBE_ACLS),
    api(CreateAcls, 1..=3, &ACLS),
    api(DeleteAcls, 1..=3, &ACLS),
    api(DescribeConfigs, 1..=4, &DESCRIBE_CONFIGS),
    api(AlterConfigs, 0..=2, &ALTER_CONFIGS),
    api(AlterReplicaLogDirs, 1..=2, &ALTER_REPLICA_LOG_DIRS),
    api(DescribeLogDirs, 1..=4, &DESCRIBE_LOG_DIRS),
    api(SaslAuthenticate, 0..=2, &SASL_AUTHENTICATE),
    api(CreatePartitions, 0..=3, &CREATE_PARTITIONS),
    api(DeleteGroups, 0..=2, &DELETE_GROUPS),
    api(ElectLeaders, 0..=2, &ELECT_LEADERS),
    api(IncrementalAlterConfigs, 0..=1, &INCREMENTAL_ALTER_CONFIGS),
    api(
        AlterPartitionReassignments,
        0..=1,
        &ALTER_PARTITION_REASSIGNMENTS,
    ),
    api(
        ListPartitionReassignments,
        0..=0,
        &LIST_PARTITION_REASSIGNMENTS,
    ),
    api(OffsetDelete, 0..=0, &OFFSET_DELETE),
    api(DescribeClientQuotas, 0..=1, &DESCRIBE_CLIENT_QUOTAS),
    api(DescribeUserScramCredentials, 0..=0, &DESCRIBE_SCRAM),
    api(AlterUserScramCredentials, 0..=0, &ALTER_SCRAM),
    api(DescribeQuorum, 0..=2, &DESCRIBE_QUORUM),
    api(UpdateFeatures, 0..=2, &UPDATE_FEATURES),
    api(DescribeCluster, 0..=2, &DESCRIBE_CLUSTER),
    api(DescribeProducers, 0..=0, &DESCRIBE_PRODUCERS),
    api(DescribeTransactions, 0..=0, &DESCRIBE_TRANSACTIONS),
    api(ListTransactions, 0..=2, &LIST_TRANSACTIONS),
    api(ConsumerGroupHeartbeat, 0..=1, &CONSUMER_GROUP_HEARTBEAT),
    api(ConsumerGroupDescribe, 0..=1, &CONSUMER_GROUP_DESCRIBE),
    api(ListConfigResources, 0..=1, &LIST_CONFIG_RESOURCES),
    api(DescribeTopicPartitions, 0..=0, &DESCRIBE_TOPIC_PARTITIONS),
    api(ShareGroupHeartbeat, 1..=1, &SHARE_GROUP_HEARTBEAT),
];

/// Served only by the members of a cluster.
pub static QUORUM_APIS: &[Api] = &[
    api(EndQuorumEpoch, 0..=0, &END_QUORUM_EPOCH),
    api(AddRaftVoter, 0..=0, &ADD_RAFT_VOTER),
    api(RemoveRaftVoter, 0..=0, &REMOVE_RAFT_VOTER),
];

impl Api {
    pub fn needs_cluster(&self) -> bool {
        QUORUM_APIS.iter().any(|it| it.key == self.key)
    }

    pub(crate) fn find(key: i16, version: i16) -> Option<&'static Self> {
        APIS.iter()
            .chain(QUORUM_APIS)
            .find(|api| api.key as i16 == key && api.versions.contains(&version))
    }

    /// Checks a request body before it is decoded. As in Kafka, trailing bytes are ignored; librdkafka sends some.
    pub(crate) fn check(&self, version: i16, body: &[u8]) -> Result<Size, RequestError> {
        Ok(lengths::check_request(
            self.key,
            self.schema,
            version,
            body,
        )?)
    }

    /// Whether a request body is well-formed and within the size limits.
    pub fn accepts(&self, version: i16, body: &[u8]) -> bool {
        self.check(version, body).is_ok()
    }

    /// Whether a response may reveal uncommitted state. The others bypass the commit gate.
    pub(crate) fn awaits_commit(&self) -> bool {
        !matches!(self.key, FindCoordinator | Heartbeat | ApiVersions)
    }
}
