//! What each node tells clients about the brokers and the leader, and where it handles their requests.

use fencepost_broker::cluster::Input;
use fencepost_broker::test_support::first_error;
use fencepost_storage::Random;
use itertools::Itertools;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;

use super::fixture::{Cluster, ELECTION_TIMEOUT, NODES};
use crate::requests::*;
use crate::swarm::pick;

/// `former_leader` has stopped, but stays listed for producers and consumers.
fn check_descriptions(cluster: &mut Cluster, former_leader: Option<i32>) {
    let live = cluster.processes.keys().copied().collect_vec();
    for &node in &live {
        let response = cluster.expect(node, 12, &metadata("t"), None);
        let partition = &response.topics[0].partitions[0];
        let listed = response.brokers.iter().map(|it| it.node_id.0).sorted();
        assert!(
            listed.eq(live.iter().copied().chain(former_leader).sorted()),
            "{response:?}"
        );
        assert_eq!(
            partition
                .isr_nodes
                .iter()
                .map(|it| it.0)
                .sorted()
                .collect_vec(),
            live
        );
        assert_eq!(
            (partition.leader_id.0, partition.replica_nodes.len()),
            (cluster.leader, 3)
        );
        let described = cluster.expect(node, 1, &DescribeClusterRequest::default(), None);
        assert!(
            described
                .brokers
                .iter()
                .map(|it| it.host.to_string())
                .eq(live.iter().map(|it| format!("node-{it}"))),
            "{described:?}"
        );
        assert_eq!(
            cluster
                .expect(node, 3, &FindCoordinatorRequest::default(), None)
                .node_id
                .0,
            cluster.leader
        );
        let quorum = cluster.describe_quorum(node, None);
        // Terms count from 1, and leader epochs from 0.
        assert_eq!(quorum.leader_epoch, partition.leader_epoch + 1);
        for voter in &quorum.current_voters {
            let process = cluster.processes.get(&voter.replica_id.0);
            assert_eq!(
                voter.log_end_offset,
                process.map_or(-1, |_| quorum.high_watermark),
                "{quorum:?}"
            );
            assert!(
                process.is_none_or(|it| it.id.directory == voter.replica_directory_id
                    && voter.last_caught_up_timestamp > 0),
                "{quorum:?}"
            );
        }
    }
}

pub(super) fn check_routing(cluster: &mut Cluster, random: &mut Random) {
    check_descriptions(cluster, None);
    let (leader, [follower, other]) = (cluster.leader, cluster.followers());
    let write = produce("t", 0, &first_batch(None, false));
    cluster.expect(follower, 9, &write, Some(NotLeaderOrFollower));
    cluster.expect(
        follower,
        12,
        &fetch("t", 0..1, 0),
        Some(NotLeaderOrFollower),
    );
    cluster.expect(
        follower,
        7,
        &list_offsets("t", -1),
        Some(NotLeaderOrFollower),
    );
    cluster.expect(
        follower,
        2,
        &delete_records("t", 0),
        Some(NotLeaderOrFollower),
    );
    cluster.expect(
        follower,
        8,
        &commit_offset("g", "t", 0),
        Some(NotCoordinator),
    );
    cluster.expect(follower, 5, &describe_classic("g"), Some(NotCoordinator));
    for version in [1, 2] {
        cluster.expect(follower, version, &init_producer("x"), Some(NotCoordinator));
        cluster.expect(
            follower,
            version,
            &init_producer("").with_transactional_id(None),
            None,
        );
    }
    // Its reference model has neither automatic creation nor a single broker's configs.
    cluster.monitor().is_off = true;
    cluster.expect(follower, 12, &metadata("automatic"), None);
    cluster.expect(follower, 3, &create_partitions("automatic", 2), None);
    cluster.expect(
        follower,
        1,
        &set_config(
            (BROKER_CONFIG, &other.to_string()),
            "message.max.bytes",
            "1",
        ),
        None,
    );
    cluster.expect(
        follower,
        1,
        &set_config((BROKER_CONFIG, "9"), "message.max.bytes", "1"),
        Some(InvalidRequest),
    );
    let update = message!(update_features_request::FeatureUpdateKey {
        feature: name("transaction.version"),
        upgrade_type: 2
    });
    cluster.expect(
        follower,
        1,
        &UpdateFeaturesRequest::default().with_feature_updates(vec![update]),
        None,
    );
    if random.chance(50) {
        cluster.start(other);
    }
    cluster.run_for(3);
    for node in NODES {
        let mut value = |key| {
            let mut response = cluster.expect(
                node,
                4,
                &describe_config((BROKER_CONFIG, &node.to_string()), key),
                None,
            );
            response.results[0]
                .configs
                .pop()?
                .value?
                .parse::<i32>()
                .ok()
        };
        assert_eq!(value("node.id"), Some(node));
        assert_eq!(value("message.max.bytes") == Some(1), node == other);
        assert_eq!(
            cluster
                .expect(node, 12, &metadata("automatic"), None)
                .topics[0]
                .partitions
                .len(),
            2
        );
        let request = message!(ApiVersionsRequest {
            client_software_name: name("a"),
            client_software_version: name("1")
        });
        let features = cluster.expect(node, 3, &request, None);
        assert_eq!(
            (
                features.finalized_features[0].max_version_level,
                features.finalized_features_epoch > 0
            ),
            (0, node == leader)
        );
        cluster.expect(leader, 9, &write, None);
    }
    cluster
        .processes
        .entry(leader)
        .and_modify(|it| it.member.limit_fetches(1));
    let fetched = cluster
        .expect(leader, 12, &fetch("t", 0..1, 0), None)
        .responses[0]
        .partitions[0]
        .records
        .take();
    assert_eq!(
        fetched.map(|it| it.len()),
        Some(first_batch(None, false).bytes().len())
    );
}

/// A node is killed or shut down. A leader that shuts down hands over before any election timer could fire.
pub(super) fn check_departure(cluster: &mut Cluster, random: &mut Random) {
    let (leader, node) = (
        cluster.leader,
        pick(random, &[cluster.leader, cluster.followers()[0]]),
    );
    if random.chance(60) {
        cluster.input(node, Input::ShutDown);
        assert!(
            cluster.run_until(2, |it| it.processes[&node].member.has_stopped()),
            "the shutdown takes too long"
        );
        assert_ne!(cluster.leader, node);
        cluster.run_for(1);
        let response = cluster.expect(cluster.leader, 1, &DescribeClusterRequest::default(), None);
        assert_eq!(
            response.brokers.len(),
            2,
            "node {node} has announced that it leaves"
        );
    }
    cluster.kill(node);
    assert!(
        cluster.run_until(40, |it| it.leader != node),
        "no leader is elected"
    );
    cluster.run_for(5);
    assert!(
        node == leader || cluster.leader == leader,
        "a follower's departure deposes the leader"
    );
    check_descriptions(cluster, (node == leader).then_some(node));
}

/// An isolated node names no leader, lists the brokers that it knew, and then makes the client try one of them.
pub(super) fn check_isolation(cluster: &mut Cluster, random: &mut Random) {
    if random.chance(70) {
        // In the first term, every member has the leader's epoch from its start.
        let first = cluster.leader;
        cluster.kill(first);
        assert!(cluster.run_until(40, |bed| bed.leader != first));
        cluster.start(first);
        cluster.run_for(5);
    }
    let epoch = |response: &MetadataResponse| {
        let partition = response.topics[0].partitions.first();
        partition.map(|partition| partition.leader_epoch)
    };
    let last_epoch = epoch(&cluster.expect(cluster.leader, 12, &metadata("t"), None));
    let node = pick(random, &[cluster.leader, cluster.followers()[0]]);
    cluster.separate(&[node], &NODES);
    let (connection, start) = (cluster.connect(node), cluster.now);
    assert_eq!(
        cluster.call(connection, 4, &create_topic("lost", 1)),
        None,
        "the outcome is unknown"
    );
    assert!((ELECTION_TIMEOUT * 2..ELECTION_TIMEOUT * 6).contains(&(cluster.now - start)));
    let (connection, start) = (cluster.connect(node), cluster.now);
    let response = cluster
        .call(connection, 12, &metadata(pick(random, &["t", "lost"])))
        .expect("the first is served");
    assert!(
        cluster.now >= start + ELECTION_TIMEOUT * 4,
        "the request does not wait for an election"
    );
    assert_eq!(
        (first_error(&response), response.brokers.len()),
        (Some(LeaderNotAvailable), 3)
    );
    // Clients ignore a lower epoch than they know, and after a higher one they could ignore the next leader.
    assert_eq!(epoch(&response).or(last_epoch), last_epoch, "the epoch");
    match random.chance(50) {
        true => assert_eq!(cluster.call(connection, 12, &metadata("t")), None),
        false => assert_eq!(
            cluster
                .describe_quorum(node, Some(NotLeaderOrFollower))
                .leader_id
                .0,
            -1
        ),
    }
}
