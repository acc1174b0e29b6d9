//! A cut between shards without any other fault, under clients that do not retry.

use fencepost_broker::test_support::first_error;
use kafka_protocol::ResponseError::{LeaderNotAvailable, UnknownTopicOrPartition};
use kafka_protocol::messages::FindCoordinatorRequest;

use super::calls;
use super::deployment::Deployment;
use super::operator::{LONG, Operator};
use crate::cluster::testbed::ELECTION_TIMEOUT;
use crate::requests::*;
use crate::swarm::pick;
use crate::topology::CONTROLLER;

const LATEST: i64 = -1;

pub(super) fn cut_shard_off(operator: &mut Operator) -> Option<()> {
    // An idle cluster has no reason for an election.
    operator.load.check(&mut operator.cluster);
    operator.cluster.bed.run_for(LONG);
    let (shard, inbound) = (
        operator.cluster.variant_shard(),
        operator.cluster.either(60),
    );
    let topic = operator.topic_on(shard)?;
    operator.note(format!("cut shard {shard} off; inbound too: {inbound}"));
    let cluster = &mut operator.cluster;
    let (members, others) = (cluster.hosts(shard), cluster.other_hosts(shard));
    let mut groups = Vec::new();
    for group in operator.clients.groups() {
        let coordinator = calls::coordinator(cluster, &group, false);
        groups.extend(
            members
                .contains(&coordinator)
                .then_some((group, coordinator)),
        );
    }
    let leaders = find_leaders(cluster);
    // A real cut is not atomic.
    for only_leader in [true, false] {
        cluster.bed.run_at_most(ELECTION_TIMEOUT * 7 / 4, |_| false);
        for (member, other) in itertools::iproduct!(&members, &others) {
            if !only_leader || *member == leaders[shard] {
                cluster.bed.cut.insert((*member, *other));
                cluster.bed.cut.extend(inbound.then_some((*other, *member)));
            }
        }
    }
    // The other side may name any member to librdkafka's admin client.
    let member = pick(&mut cluster.random, &members);
    if shard != CONTROLLER {
        look_up_unknown_topic(cluster, member, &topic);
    }
    cluster.bed.run_for(LONG);
    assert_eq!(find_leaders(cluster), leaders, "a cut causes an election");
    cluster.retry("reading offsets through any member", |cluster| {
        for (group, _) in &groups {
            cluster.succeed(member, 7, &fetch_offset(group, &topic))?;
            cluster.succeed(member, 5, &describe_classic(group))?;
        }
        cluster.succeed(member, 6, &list_offsets(&topic, LATEST))
    });
    if let Some((group, coordinator)) = groups.first() {
        let host = pick(&mut cluster.random, &others);
        look_up_as_kafkajs(cluster, host, group, *coordinator);
    }
    // Nor is its end.
    (cluster.bed.cut).retain(|(from, to)| [from, to].contains(&&leaders[shard]));
    cluster.bed.run_for(4);
    cluster.bed.cut.clear();
    cluster.bed.run_for(LONG / 2);
    assert_eq!(
        find_leaders(cluster),
        leaders,
        "the end of a cut causes an election"
    );
    cluster.await_health();
    Some(())
}

fn find_leaders(cluster: &mut Deployment) -> Vec<i32> {
    let shards = 0..cluster.shards.len();
    let leader = |shard| {
        cluster
            .retry("finding a leader", |cluster| cluster.status(shard))
            .0
    };
    Vec::from_iter(shards.map(leader))
}

/// The controller may have created it, so it is denied only to a consumer that would not read `known` otherwise.
pub(super) fn look_up_unknown_topic(cluster: &mut Deployment, host: i32, known: &str) {
    let deadline = cluster.bed.now + ELECTION_TIMEOUT * LONG;
    for (topics, is_producer, error) in [
        (&["unknown"][..], false, LeaderNotAvailable),
        (&["unknown", known], true, LeaderNotAvailable),
        (&["unknown", known], false, UnknownTopicOrPartition),
    ] {
        let named = topics.iter().flat_map(|topic| metadata(topic).topics);
        let request = all_metadata()
            .with_topics(Some(named.flatten().collect()))
            .with_allow_auto_topic_creation(is_producer);
        cluster.retry(&format!("{error:?} for {topics:?}"), |cluster| {
            let response = cluster.bed.request(host, 12, &request)?;
            (first_error(&response) == Some(error)).then_some(())
        });
    }
    assert!(
        cluster.bed.now < deadline,
        "host {host} holds a lookup that it has forwarded over a broken link"
    );
}

/// It repeats FindCoordinator before every request, and does not name its software.
fn look_up_as_kafkajs(cluster: &mut Deployment, host: i32, group: &str, coordinator: i32) {
    let connection = cluster.bed.connect(host);
    let request = FindCoordinatorRequest::default().with_key(name(group));
    for _ in 0..LONG {
        let Some(response) = cluster.bed.call(connection, 2, &request) else {
            return;
        };
        let found = cluster.host_of(response.node_id);
        assert!(
            found.is_none_or(|found| found == coordinator),
            "host {host} sends a healthy client to a follower"
        );
        cluster.bed.run_for(1);
    }
}
