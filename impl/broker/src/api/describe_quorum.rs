//! DescribeQuorum (KIP-595, KIP-836, KIP-853). Offsets count Raft entries, and the epoch is the Raft term. A single node
//! reports itself as the only voter of an empty log, since health checks run `kafka-metadata-quorum.sh`. The partition index selects
//! the shard, and the error message has the node's warnings, one on each line.

use std::collections::BTreeMap;

use bytes::Bytes;
use fencepost_cluster::{ReplicaStatus, ShardId};
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_quorum_response::{
    Listener, Node, PartitionData, ReplicaState, TopicData,
};
use kafka_protocol::messages::{
    DescribeQuorumRequest, DescribeQuorumResponse, describe_quorum_request,
};

use super::context::{Handled, RequestContext};
use super::convert::text;
use super::quorum::listener_name;
use crate::metadata_log::METADATA_TOPIC;
use crate::security::authorization::acl::Resource;
use crate::state::rejections::Rejection;
use crate::state::topology::{Cluster, OtherShard, Topology};

/// The first version with directory IDs and addresses.
const ENDPOINTS_VERSION: i16 = 2;

/// Tagged fields of a partition, with one message on each line. Unlike a warning, neither holds up a rolling restart.
const REJECTIONS_TAG: i32 = 10_000;
const NOTICES_TAG: i32 = 10_001;
/// The ID for `cluster init --join`. Metadata has another if the cluster began as a single broker.
const CLUSTER_ID_TAG: i32 = 10_002;

pub(super) fn handle(
    cx: RequestContext<'_>,
    topology: &Topology,
    leader_epoch: i32,
    rejections: &[Rejection],
    cluster_id: Option<String>,
) -> Handled {
    let request: DescribeQuorumRequest = cx.decode()?;
    let mut response = DescribeQuorumResponse::default();
    if let Err(error) = cx.access.require(Resource::Cluster) {
        return cx.respond(&response.with_error_code(error.code()));
    }
    let requested = request.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| (topic.topic_name.as_str(), it.partition_index))
    });
    let shard = match requested.collect_array() {
        Some([(METADATA_TOPIC, index)]) if request.topics.len() == 1 => {
            topology.shards().find(|it| i32::from(*it) == index)
        }
        _ => None,
    };
    let Some(shard) = shard else {
        return cx.respond(&response.with_topics(request.topics.iter().map(unknown).collect()));
    };
    if let Some(other) = topology.others.get(&shard) {
        let response = leaderless(shard, other, cx.version());
        return cx.respond(&response);
    }
    let rejections = rejections.iter().map(|rejection| rejection.message());
    let rejections = (REJECTIONS_TAG, Vec::from_iter(rejections).join("\n"));
    let Some(cluster) = &topology.cluster else {
        let own = ReplicaState::default()
            .with_replica_id(topology.node.into())
            .with_last_fetch_timestamp(cx.now.as_millis())
            .with_last_caught_up_timestamp(cx.now.as_millis());
        let partition = PartitionData::default()
            .with_leader_id(topology.leader_id())
            .with_leader_epoch(leader_epoch)
            .with_current_voters(vec![own])
            .with_unknown_tagged_fields(tagged([rejections]));
        return cx.respond(&response.with_topics(vec![metadata_topic(partition)]));
    };
    let status = &cluster.status;
    let replicas = |are_voters| {
        status
            .replicas
            .iter()
            .filter(|it| it.is_voter == are_voters)
            .map(|it| replica(&cx, cluster, it, it.id.node == topology.node))
            .collect()
    };
    let mut partition = PartitionData::default()
        .with_partition_index(shard.into())
        .with_error_code(
            topology
                .leader
                .map_or(ResponseError::NotLeaderOrFollower.code(), |_| 0),
        )
        .with_leader_id(topology.leader_id())
        .with_leader_epoch(i32::try_from(status.term).unwrap_or(i32::MAX))
        .with_high_watermark(status.committed.cast_signed())
        .with_current_voters(replicas(true))
        .with_observers(replicas(false));
    let mut warnings = topology.warnings();
    // This is the leader's committed state, which responds only if the leader itself cannot.
    if topology.leader.is_none()
        && status.leader == Some(topology.node)
        && status.spare_bytes == Some(0)
    {
        (partition.error_code, partition.leader_id) = (0, topology.node.into());
        warnings.push(
            "all requests wait until the leader and a majority of the voters have free disk space"
                .to_owned(),
        );
    }
    if cx.version() >= ENDPOINTS_VERSION {
        partition.error_message = Some(warnings.join("\n").into());
        let notices = status
            .replicas
            .iter()
            .filter(|replica| replica.is_reachable)
            .filter_map(notice)
            .join("\n");
        partition.unknown_tagged_fields = tagged([
            rejections,
            (NOTICES_TAG, notices),
            (CLUSTER_ID_TAG, cluster_id.unwrap_or_default()),
        ]);
        response.nodes.extend(
            status
                .replicas
                .iter()
                .unique_by(|it| it.id.node)
                .filter_map(|it| node(shard, it.id.node, &it.address)),
        );
    }
    response.topics.push(metadata_topic(partition));
    cx.respond(&response)
}

fn tagged(fields: impl IntoIterator<Item = (i32, String)>) -> BTreeMap<i32, Bytes> {
    let fields = fields.into_iter().filter(|(_, text)| !text.is_empty());
    fields.map(|(tag, text)| (tag, text.into())).collect()
}

fn notice(replica: &ReplicaStatus) -> Option<String> {
    let node = replica.id.node;
    let Some(transfer) = &replica.transfer else {
        return replica
            .is_low_on_space
            .then(|| format!("the disk of node {node} is nearly full"));
    };
    let [remaining, total] =
        [transfer.remaining_bytes, transfer.total_bytes].map(|bytes| bytes.div_ceil(1 << 20));
    let time = transfer.time_left.map_or_else(String::new, |time| {
        format!(", about {} s", time.as_secs() + 1)
    });
    let progress =
        format!("node {node} is receiving a snapshot: {remaining} of {total} MiB left{time}");
    transfer.problem.clone().or((total > 0).then_some(progress))
}

/// The last known members of another shard. If it had a leader, the request would have been forwarded.
fn leaderless(shard: ShardId, other: &OtherShard, version: i16) -> DescribeQuorumResponse {
    let replicas = |are_voters| {
        let members = other.members.iter().filter(|it| it.is_voter == are_voters);
        let unknown = ReplicaState::default().with_log_end_offset(-1);
        members
            .map(|it| unknown.clone().with_replica_id(it.node.into()))
            .collect()
    };
    let partition = PartitionData::default()
        .with_partition_index(shard.into())
        .with_error_code(ResponseError::NotLeaderOrFollower.code())
        .with_leader_id((-1).into())
        .with_leader_epoch(i32::try_from(other.term).unwrap_or(i32::MAX))
        .with_current_voters(replicas(true))
        .with_observers(replicas(false));
    let nodes = other
        .members
        .iter()
        .filter(|_| version >= ENDPOINTS_VERSION)
        .unique_by(|it| it.node);
    DescribeQuorumResponse::default()
        .with_topics(vec![metadata_topic(partition)])
        .with_nodes(
            nodes
                .filter_map(|it| node(shard, it.node, &it.address))
                .collect(),
        )
}

fn metadata_topic(partition: PartitionData) -> TopicData {
    TopicData::default()
        .with_topic_name(text(METADATA_TOPIC).into())
        .with_partitions(vec![partition])
}

fn unknown(topic: &describe_quorum_request::TopicData) -> TopicData {
    let partitions = topic.partitions.iter().map(|it| {
        PartitionData::default()
            .with_partition_index(it.partition_index)
            .with_error_code(ResponseError::UnknownTopicOrPartition.code())
    });
    TopicData::default()
        .with_topic_name(topic.topic_name.clone())
        .with_partitions(partitions.collect())
}

fn replica(
    cx: &RequestContext<'_>,
    cluster: &Cluster,
    replica: &ReplicaStatus,
    is_own: bool,
) -> ReplicaState {
    let as_of = if is_own { cx.now } else { cluster.status_time };
    let responded = replica
        .silent_for
        .map_or(-1, |it| as_of.as_millis() - it.as_millis() as i64);
    // In an idle cluster, a stopped member would seem to have no lag.
    let replicated = replica.replicated.filter(|_| replica.is_reachable);
    let mut state = ReplicaState::default()
        .with_replica_id(replica.id.node.into())
        .with_log_end_offset(replicated.map_or(-1, u64::cast_signed))
        .with_last_fetch_timestamp(responded)
        .with_last_caught_up_timestamp(if replica.replicated >= Some(cluster.status.committed) {
            responded
        } else {
            -1
        });
    if cx.version() >= ENDPOINTS_VERSION {
        state.replica_directory_id = replica.id.directory;
    }
    state
}

fn node(shard: ShardId, id: i32, address: &str) -> Option<Node> {
    let (host, port) = address.rsplit_once(':')?;
    let listener = Listener::default()
        .with_name(listener_name(shard).into())
        .with_host(text(host.trim_matches(['[', ']'])))
        .with_port(port.parse().ok()?);
    Some(
        Node::default()
            .with_node_id(id.into())
            .with_listeners(vec![listener]),
    )
}
