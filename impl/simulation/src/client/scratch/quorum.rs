//! Describes the Raft quorum, transfers its leadership and changes its voters, through the Kafka APIs of any node.

use std::collections::BTreeSet;
use std::time::Duration;

use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::*;

use super::caller::{Caller, text, topic_name};
use crate::client::Target;
use crate::monitor::WRONG_RESPONSE;
use crate::topology::CONTROLLER;

const METADATA_TOPIC: &str = "__cluster_metadata";
/// No cluster has this many nodes.
const UNKNOWN_NODE: i32 = 99;
const RETRY: Duration = Duration::from_millis(100);

/// A quorum that has a leader.
#[derive(Debug)]
struct Quorum {
    epoch: i32,
    leader: i32,
    voters: BTreeSet<i32>,
}

/// `None` for a single broker.
fn nodes(caller: &Caller) -> Option<i32> {
    let shared = caller.context.shared.borrow();
    shared.leaders.as_ref().map(|_| shared.topology.replicas)
}

fn any_member(caller: &Caller, shard: usize) -> i32 {
    let index = caller.context.below(nodes(caller).unwrap_or(1) as u64);
    caller.context.topology().member(shard, index as i32)
}

/// Sends the next request to a random node, which must forward it unless it leads. A removed node would let it time out.
async fn reconnect(caller: &mut Caller, removed: Option<i32>) {
    caller.disconnect().await;
    let last = nodes(caller).map_or(1, |_| caller.context.topology().size());
    let members = (1..=last).filter(|it| Some(*it) != removed);
    let node = caller.pick(&Vec::from_iter(members));
    caller.context.leaders.set([node; 2]);
    caller.route(Target::Node(node)).await;
}

/// It changes no voter, because the faults assume that the cluster can lose a node.
pub(super) async fn run(mut caller: Caller) {
    while caller.rest(400).await {
        reconnect(&mut caller, None).await;
        let shard = if caller.is_sharded() {
            caller
                .context
                .below(caller.context.topology().shards as u64) as usize
        } else {
            CONTROLLER
        };
        let quorum = describe(&mut caller, shard).await;
        match (quorum, nodes(&caller)) {
            (Some(quorum), Some(_)) if caller.chance(15) => {
                transfer(&mut caller, shard, quorum.epoch).await;
            }
            (Some(quorum), Some(_)) => send_invalid(&mut caller, shard, &quorum).await,
            (None, _) | (_, None) => {}
        }
    }
}

/// Removes a voter, checks that the next leader has not restored it, and adds it again. It retries until each step has succeeded.
pub(super) async fn replace_voter(caller: &mut Caller, shard: usize) {
    let all = BTreeSet::from_iter(caller.context.topology().members(shard));
    let node = any_member(caller, shard);
    let others = &all - &[node].into();
    let is_acknowledged = loop {
        match remove(caller, node, None).await {
            Some(0) => break true,
            // The response to an earlier attempt was lost, so the change may not be committed.
            Some(code) if code == VoterNotFound.code() => break false,
            _ => reconnect(caller, Some(node)).await,
        }
    };
    let first = await_quorum(caller, shard, node, |it| {
        !is_acknowledged || it.voters == others
    })
    .await;
    let next = loop {
        transfer(caller, shard, first.epoch).await;
        let quorum = await_quorum(caller, shard, node, |_| true).await;
        if quorum.epoch > first.epoch {
            break quorum;
        }
    };
    if is_acknowledged && (next.voters != others || next.leader == node) {
        let evidence = format!("after the removal of node {node}, the quorum is {next:?}");
        caller.violate(WRONG_RESPONSE, evidence);
    }
    while add(caller, shard, node, Some(node), None).await != Some(0) {
        reconnect(caller, Some(node)).await;
    }
    await_quorum(caller, shard, node, |it| it.voters == all).await;
}

async fn await_quorum(
    caller: &mut Caller,
    shard: usize,
    removed: i32,
    is_ready: impl Fn(&Quorum) -> bool,
) -> Quorum {
    loop {
        caller.context.sleep(RETRY).await;
        reconnect(caller, Some(removed)).await;
        if let Some(quorum) = describe(caller, shard).await.filter(&is_ready) {
            return quorum;
        }
    }
}

/// Checks that no epoch has two leaders, and that the voters are nodes of the cluster.
async fn describe(caller: &mut Caller, shard: usize) -> Option<Quorum> {
    use describe_quorum_request::{PartitionData, TopicData};
    let leader_epoch = |it: &Caller| {
        it.context.shared.borrow().monitor.shards[shard]
            .conditions
            .leader_epoch
    };
    let (nodes_before, epoch_before) = (nodes(caller), leader_epoch(caller));
    let topic = TopicData::default()
        .with_topic_name(topic_name(METADATA_TOPIC))
        .with_partitions(vec![
            PartitionData::default().with_partition_index(shard as i32),
        ]);
    let request = DescribeQuorumRequest::default().with_topics(vec![topic]);
    let version = caller.version::<DescribeQuorumRequest>(..);
    let response = caller.once(version, &request).await?;
    let partition = response.topics.first().and_then(|it| it.partitions.first());
    // A broker may not know yet that a shard has registered.
    let is_unknown = |code| shard != CONTROLLER && code == UnknownTopicOrPartition.code();
    if partition
        .is_some_and(|it| it.error_code == NotLeaderOrFollower.code() || is_unknown(it.error_code))
        || nodes(caller) != nodes_before
    {
        return None;
    }
    let quorum = partition.filter(|it| it.error_code == 0).map(|it| Quorum {
        epoch: it.leader_epoch,
        leader: it.leader_id.0,
        voters: it.current_voters.iter().map(|it| it.replica_id.0).collect(),
    });
    let members = caller.context.topology().members(shard);
    let epochs = epoch_before..=leader_epoch(caller);
    let is_right =
        quorum
            .as_ref()
            .is_some_and(|it| match &mut caller.context.shared.borrow_mut().leaders {
                Some(leaders) => {
                    !it.voters.is_empty()
                        && it.voters.iter().all(|it| members.contains(it))
                        && leaders.described(shard, it.epoch as u64, it.leader)
                }
                None => epochs.contains(&it.epoch) && it.voters == [it.leader].into(),
            });
    if !is_right {
        let evidence = format!("DescribeQuorum v{version} returns {response:?}");
        caller.violate(WRONG_RESPONSE, evidence);
    }
    quorum
}

/// Sends a request that must be rejected.
async fn send_invalid(caller: &mut Caller, shard: usize, quorum: &Quorum) {
    let (node, other_cluster) = (any_member(caller, shard), Some("another-cluster"));
    let (what, expected, code) = match caller.context.below(6) {
        0 => (
            "the removal of an unknown voter",
            VoterNotFound,
            remove(caller, UNKNOWN_NODE, None).await,
        ),
        1 => (
            "a removal from another cluster",
            InconsistentClusterId,
            remove(caller, node, other_cluster).await,
        ),
        2 => (
            "an addition to another cluster",
            InconsistentClusterId,
            add(caller, shard, node, Some(node), other_cluster).await,
        ),
        3 => (
            "a voter without a listener",
            InvalidRequest,
            add(caller, shard, node, None, None).await,
        ),
        4 => (
            "a voter at another node's address",
            InvalidRequest,
            add(caller, shard, UNKNOWN_NODE, Some(node), None).await,
        ),
        _ => (
            "a transfer in a future epoch",
            InvalidRequest,
            transfer(caller, shard, quorum.epoch + 1000).await,
        ),
    };
    let allowed = [expected, NotLeaderOrFollower, RequestTimedOut].map(Some);
    if let Some(code) = code.filter(|it| !allowed.contains(&ResponseError::try_from_code(*it))) {
        let evidence = format!("{what} returns error code {code} instead of {expected:?}");
        caller.violate(WRONG_RESPONSE, evidence);
    }
}

/// Returns the error code, as the next two do, or `None` if the connection is lost.
async fn transfer(caller: &mut Caller, shard: usize, epoch: i32) -> Option<i16> {
    use end_quorum_epoch_request::{PartitionData, TopicData};
    let successor = caller.chance(50).then(|| any_member(caller, shard));
    let partition = PartitionData::default()
        .with_partition_index(shard as i32)
        .with_leader_epoch(epoch)
        .with_preferred_successors(successor.into_iter().collect());
    let topic = TopicData::default()
        .with_topic_name(topic_name(METADATA_TOPIC))
        .with_partitions(vec![partition]);
    let request = EndQuorumEpochRequest::default().with_topics(vec![topic]);
    Some(caller.once(0, &request).await?.error_code)
}

async fn remove(caller: &mut Caller, node: i32, cluster_id: Option<&str>) -> Option<i16> {
    let request = RemoveRaftVoterRequest::default()
        .with_cluster_id(cluster_id.map(text))
        .with_voter_id(node);
    Some(caller.once(0, &request).await?.error_code)
}

/// The listener has the address of the node `at`.
async fn add(
    caller: &mut Caller,
    shard: usize,
    node: i32,
    at: Option<i32>,
    cluster_id: Option<&str>,
) -> Option<i16> {
    let name = match shard {
        CONTROLLER => "CONTROLLER".to_owned(),
        _ => format!("SHARD_{shard}"),
    };
    let listener = at.map(|it| {
        add_raft_voter_request::Listener::default()
            .with_name(text(&name))
            .with_host(text("node"))
            .with_port(it as u16)
    });
    let request = AddRaftVoterRequest::default()
        .with_cluster_id(cluster_id.map(text))
        .with_timeout_ms(1000)
        .with_voter_id(node)
        .with_listeners(listener.into_iter().collect());
    Some(caller.once(0, &request).await?.error_code)
}
