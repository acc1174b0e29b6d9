//! The permissions of every API.

use kafka_protocol::messages::ApiKey as Api;

use super::acl::Operation::{self, *};
use super::acl::ResourceType::{self, Cluster, Group, Topic, TransactionalId as Txn};
use crate::protocol::apis::{self, APIS, QUORUM_APIS};

// Fails the build if a served API has no row.
const _: () = {
    require_rows(APIS);
    require_rows(QUORUM_APIS);
};

const fn require_rows(mut apis: &[apis::Api]) {
    while let [api, rest @ ..] = apis {
        permissions(api.key);
        apis = rest;
    }
}

pub(crate) type Permissions = &'static [(Operation, ResourceType)];

/// A handler names only the resource, and the first entry of that type supplies the operation. Further entries are alternatives or
/// conditions that the handler names in full. Whatever a row omits is denied.
#[rustfmt::skip]
pub(crate) const fn permissions(api: Api) -> Permissions {
    match api {
        Api::ApiVersions | Api::SaslHandshake | Api::SaslAuthenticate => &[],
        // It is always rejected.
        Api::ShareGroupHeartbeat => &[],

        // The transactional ID counts if any batch is transactional.
        Api::Produce => &[(Write, Txn), (Write, Topic)],
        // A replica needs only ClusterAction.
        Api::Fetch => &[(Read, Topic), (ClusterAction, Cluster)],
        Api::ListOffsets | Api::DescribeTopicPartitions => &[(Describe, Topic)],
        // Either suffices.
        Api::OffsetForLeaderEpoch => &[(Describe, Topic), (ClusterAction, Cluster)],
        Api::DescribeProducers => &[(Read, Topic)],
        Api::DeleteRecords => &[(Delete, Topic)],

        // Describe on the cluster guards only its authorized operations. Either Create allows automatic creation.
        Api::Metadata => &[(Describe, Topic), (Describe, Cluster), (Create, Cluster), (Create, Topic)],
        Api::DescribeCluster => &[(Describe, Cluster)],
        Api::FindCoordinator => &[(Describe, Group), (Describe, Txn)],

        Api::JoinGroup | Api::SyncGroup | Api::Heartbeat | Api::LeaveGroup => &[(Read, Group)],
        Api::ConsumerGroupHeartbeat => &[(Read, Group), (Describe, Topic)],
        Api::OffsetCommit => &[(Read, Group), (Read, Topic)],
        Api::OffsetFetch | Api::ConsumerGroupDescribe => &[(Describe, Group), (Describe, Topic)],
        Api::DescribeGroups => &[(Describe, Group)],
        // Either suffices.
        Api::ListGroups => &[(Describe, Cluster), (Describe, Group)],
        Api::DeleteGroups => &[(Delete, Group)],
        Api::OffsetDelete => &[(Delete, Group), (Read, Topic)],

        // Without a transactional ID: IdempotentWrite, or Write on any topic (KIP-679).
        Api::InitProducerId => &[(Write, Txn), (TwoPhaseCommit, Txn), (IdempotentWrite, Cluster), (Write, Topic)],
        // The versions for brokers need only ClusterAction (KIP-890).
        Api::AddPartitionsToTxn => &[(Write, Txn), (Write, Topic), (ClusterAction, Cluster)],
        Api::AddOffsetsToTxn => &[(Write, Txn), (Read, Group)],
        Api::TxnOffsetCommit => &[(Write, Txn), (Read, Group), (Read, Topic)],
        Api::EndTxn => &[(Write, Txn)],
        // Either suffices (KIP-1037).
        Api::WriteTxnMarkers => &[(ClusterAction, Cluster), (Alter, Cluster)],
        Api::DescribeTransactions => &[(Describe, Txn), (Describe, Topic)],
        Api::ListTransactions => &[(Describe, Txn)],

        // Either of the first two suffices. The third guards details of the response.
        Api::CreateTopics => &[(Create, Cluster), (Create, Topic), (DescribeConfigs, Topic)],
        Api::DeleteTopics => &[(Delete, Cluster), (Delete, Topic), (Describe, Topic)],
        Api::CreatePartitions => &[(Alter, Topic)],
        Api::DescribeConfigs => &[(DescribeConfigs, Topic), (DescribeConfigs, Group), (DescribeConfigs, Cluster)],
        Api::DescribeClientQuotas | Api::ListConfigResources => &[(DescribeConfigs, Cluster)],
        Api::AlterConfigs | Api::IncrementalAlterConfigs => &[(AlterConfigs, Topic), (AlterConfigs, Group), (AlterConfigs, Cluster)],

        Api::DescribeAcls | Api::DescribeLogDirs | Api::DescribeQuorum | Api::DescribeUserScramCredentials
        | Api::ListPartitionReassignments => &[(Describe, Cluster)],
        Api::AddRaftVoter | Api::AlterPartitionReassignments | Api::AlterReplicaLogDirs | Api::AlterUserScramCredentials
        | Api::CreateAcls | Api::DeleteAcls
        | Api::ElectLeaders | Api::EndQuorumEpoch | Api::RemoveRaftVoter | Api::UpdateFeatures => &[(Alter, Cluster)],

        _ => panic!("a served API needs a row in security/authorization/table.rs"),
    }
}
