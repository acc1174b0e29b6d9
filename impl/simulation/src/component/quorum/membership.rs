//! Membership changes that would lose the majority, a promised copy or a node's identity are rejected.

use std::time::{Duration, UNIX_EPOCH};

use fencepost_storage::Random;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;
use uuid::Uuid;

use super::fixture::{CLUSTER_ID, Cluster};
use crate::event_queue::BEGIN;
use crate::requests::*;
use crate::swarm::pick;

const MIN_ISR: &str = "min.insync.replicas";

fn remove(node: i32) -> RemoveRaftVoterRequest {
    message!(RemoveRaftVoterRequest {
        voter_id: node,
        cluster_id: None
    })
}

fn add(node: i32) -> AddRaftVoterRequest {
    let listener = message!(add_raft_voter_request::Listener {
        host: name("node"),
        port: node as u16
    });
    message!(AddRaftVoterRequest {
        voter_id: node,
        cluster_id: None,
        timeout_ms: 5000,
        listeners: vec![listener]
    })
}

pub(super) fn check_removal(cluster: &mut Cluster, random: &mut Random) {
    let (leader, [stopped, running]) = (cluster.leader, cluster.followers());
    let (resource, error) = pick(
        random,
        &[
            ((TOPIC_CONFIG, "t"), InvalidConfig),
            ((BROKER_CONFIG, ""), InvalidRequest),
        ],
    );
    cluster.expect(leader, 1, &set_config(resource, MIN_ISR, "3"), Some(error));
    cluster.expect(leader, 1, &set_config(resource, MIN_ISR, "2"), None);
    cluster.kill(stopped);
    cluster.expect(leader, 0, &remove(running), Some(InvalidRequest));
    cluster.expect(
        leader,
        0,
        &remove(stopped).with_voter_directory_id(Uuid::max()),
        Some(VoterNotFound),
    );
    cluster.expect(running, 0, &remove(stopped), None);
    cluster.run_for(1);
    cluster.expect(leader, 0, &remove(stopped), Some(VoterNotFound));
    cluster.expect(leader, 0, &remove(running), Some(InvalidRequest));
    cluster.expect(leader, 1, &set_config(resource, MIN_ISR, "1"), None);
    cluster.expect(leader, 0, &remove(running), None);
    cluster.kill(running);
    cluster.expect(leader, 9, &produce("t", 0, &first_batch(None, false)), None);
    assert_eq!(
        cluster.describe_quorum(leader, None).current_voters.len(),
        1
    );
}

/// An empty directory does not stand in for a lost one until an operator adds it.
pub(super) fn check_replacement(cluster: &mut Cluster, random: &mut Random) {
    let (leader, [node, other]) = (cluster.leader, cluster.followers());
    // Nor does it replace a voter of its node ID that still runs.
    const SPARE: i32 = 4;
    let voters = [(node, format!("node:{SPARE}"))].into();
    fencepost_cluster::init(
        &cluster.replace_disk(SPARE),
        CLUSTER_ID,
        node,
        &voters,
        true,
    )
    .expect("the disk is empty");
    cluster.start(SPARE);
    cluster.expect(
        leader,
        0,
        &add(SPARE).with_voter_id(node),
        Some(RequestTimedOut),
    );
    cluster.kill(SPARE);
    cluster.start_empty(node, "another", true);
    cluster.expect(leader, 0, &add(node), Some(InvalidRequest));
    cluster.start_empty(node, CLUSTER_ID, random.chance(50));
    cluster.run_for(5);
    let voter = |cluster: &mut Cluster| {
        cluster
            .describe_quorum(leader, None)
            .current_voters
            .remove(node as usize - 1)
    };
    assert_eq!(voter(cluster).log_end_offset, -1);
    cluster.expect(
        leader,
        0,
        &add(node).with_voter_directory_id(Uuid::max()),
        Some(InvalidRequest),
    );
    cluster.expect(leader, 0, &add(node), None);
    cluster.kill(other);
    cluster.expect(leader, 9, &produce("t", 0, &first_batch(None, false)), None);
    assert_eq!(
        voter(cluster).replica_directory_id,
        cluster.processes[&node].id.directory
    );
}

/// `cluster recover` makes a survivor the only voter. It keeps its records, fences all producers once, and ignores its former peers.
pub(super) fn check_recovery(cluster: &mut Cluster, random: &mut Random) {
    let (leader, [survivor, other]) = (cluster.leader, cluster.followers());
    let (write, needs_copies) = (
        produce("t", 0, &first_batch(None, false)),
        random.chance(50),
    );
    cluster.kill(other);
    if needs_copies {
        cluster.expect(
            leader,
            1,
            &set_config((TOPIC_CONFIG, "t"), MIN_ISR, "2"),
            None,
        );
    }
    cluster.expect(leader, 9, &write, None);
    let producer = cluster
        .expect(leader, 4, &init_producer("x"), None)
        .producer_id;
    cluster.expect(leader, 3, &add_partition("x", producer, "t", 0), None);
    let epoch = cluster.describe_quorum(leader, None).leader_epoch;
    cluster.kill(survivor);
    // The survivor does not learn of this producer.
    cluster.start(other);
    let idempotent = init_producer("").with_transactional_id(None);
    let old = cluster.expect(leader, 4, &idempotent, None).producer_id;
    let recover = |nodes: &[i32]| {
        let voters = nodes.iter().map(|it| (*it, format!("node:{it}"))).collect();
        let now = UNIX_EPOCH + Duration::from_millis(BEGIN.as_millis() as u64);
        fencepost_cluster::recover(&cluster.disk(survivor), &voters, now)
    };
    assert!(recover(&[survivor, other]).is_err());
    let kept =
        fencepost_cluster::contents(&cluster.disk(survivor)).expect("the directory is intact");
    recover(&[survivor]).expect("the directory is intact");
    let history = cluster.monitor().history(0);
    cluster.rewind(0, history, kept.last);
    cluster.exits.extend([(leader, None), (other, None)]);
    cluster.disks[&survivor].lose_power();
    cluster.start(survivor);
    assert!(
        cluster.run_until(10, |it| it.leader == survivor),
        "the survivor does not lead"
    );
    cluster.run_for(1);
    let quorum = cluster.describe_quorum(survivor, None);
    assert!(
        quorum.current_voters.len() == 1 && quorum.leader_epoch > epoch,
        "{quorum:?}"
    );
    assert!(cluster.expect(survivor, 4, &idempotent, None).producer_id > old);
    let response = cluster.expect(survivor, 9, &write.clone().with_acks(1), None);
    assert_eq!(
        response.responses[0].partition_responses[0].base_offset, 2,
        "the record and an abort marker"
    );
    cluster.expect(
        survivor,
        0,
        &describe_transaction("x"),
        Some(TransactionalIdNotFound),
    );
    cluster.expect(survivor, 4, &init_producer("y"), None);
    cluster.start(survivor);
    cluster.run_for(4);
    cluster.expect(survivor, 0, &describe_transaction("y"), None);
    cluster.expect(
        survivor,
        9,
        &write,
        needs_copies.then_some(NotEnoughReplicas),
    );
    cluster.expect(survivor, 0, &add(other), Some(InvalidRequest));
}
