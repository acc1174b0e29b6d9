//! Shards and leaders that are down, paused or cut off, and return with all their data.

use kafka_protocol::ResponseError::LeaderNotAvailable;
use kafka_protocol::messages::DescribeClusterRequest;

use super::clients::USER;
use super::deployment::Deployment;
use super::operator::{LONG, Operator};
use super::{bystanders, calls};
use crate::cluster::testbed::Testbed;
use crate::requests::{all_metadata, create_topic, metadata};
use crate::topology::CONTROLLER;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outage {
    Down,
    Paused,
    /// Only the leader runs, so its term continues afterwards.
    WithoutQuorum,
    /// From the controller.
    CutOff {
        inbound: bool,
        outbound: bool,
    },
}

impl Outage {
    const ALL: [Self; 8] = [
        Self::Down,
        Self::Down,
        Self::Paused,
        Self::WithoutQuorum,
        Self::WithoutQuorum,
        Self::CutOff {
            inbound: true,
            outbound: true,
        },
        Self::CutOff {
            inbound: true,
            outbound: false,
        },
        Self::CutOff {
            inbound: false,
            outbound: true,
        },
    ];
}

/// A shard returns from an outage or a cut, and clients use it from the first moment.
pub(super) fn change_during_outage(operator: &mut Operator) -> Option<()> {
    let founders = operator.cluster.bed.plan.topology.shards;
    let shard = 1 + operator.cluster.random.below(founders as u64 - 1) as usize;
    let topic = operator.topic_on(shard)?;
    let (hosts, controller) = (
        operator.cluster.hosts(shard),
        operator.cluster.hosts(CONTROLLER),
    );
    operator.load.apply(&mut operator.cluster);
    let outage = operator.cluster.variant(&Outage::ALL);
    operator.note(format!(
        "{topic} and the access rights change while shard {shard} is {outage:?}"
    ));
    let leader = operator
        .cluster
        .retry("finding a leader", |cluster| cluster.healthy_leader(shard));
    let mut stopped = hosts.clone();
    let bed = &mut operator.cluster.bed;
    match outage {
        Outage::Down | Outage::Paused => {}
        Outage::WithoutQuorum => stopped.retain(|host| *host != leader || hosts.len() == 1),
        Outage::CutOff { inbound, outbound } => {
            stopped.clear();
            for (own, other) in itertools::iproduct!(&hosts, &controller) {
                bed.cut.extend(inbound.then_some((*other, *own)));
                bed.cut.extend(outbound.then_some((*own, *other)));
            }
        }
    }
    let [stop, start]: [fn(&mut Testbed, i32); 2] = match outage {
        Outage::Paused => [Testbed::pause, Testbed::resume],
        _ => [Testbed::kill, Testbed::start],
    };
    stopped.iter().for_each(|host| stop(bed, *host));
    let Operator {
        cluster, clients, ..
    } = operator;
    let is_long_cut = stopped.is_empty() && cluster.either(50);
    if is_long_cut {
        // The controller stops sending updates, even over a link that still works in that direction.
        cluster.bed.run_for(LONG / 2);
    }
    clients.delete_topic(cluster, &topic);
    check_name_is_reserved(cluster, &topic);
    let (deleted, topic) = (topic.clone(), format!("{topic}-{}", clients.last_value()));
    clients.create_topic(cluster, &topic, Some(shard));
    clients.change_access(cluster);
    if stopped.is_empty() {
        // The shard serves its own clients meanwhile, but the controller must not send it any before it has the changes.
        cluster.bed.run_for(2);
        clients.locate(cluster, shard);
        if cluster.either(50) {
            // The shard's heartbeats return first, and the update that they cause is lost.
            cluster.bed.cut = itertools::iproduct!(controller.clone(), hosts).collect();
            cluster.bed.run_for(1);
            if is_long_cut {
                check_no_leader(cluster, &topic);
            }
        }
        cluster.bed.cut.clear();
        clients.write(cluster, &topic, &controller);
        recreate(operator, &deleted, &topic);
        return Some(());
    }
    stopped
        .iter()
        .for_each(|host| start(&mut cluster.bed, *host));
    match cluster.variant(&[0, 1, 2]) {
        0 => {
            for host in &hosts {
                assert!(
                    !clients.try_write(cluster, &deleted, *host),
                    "shard {shard} appends to the deleted {deleted}"
                );
            }
            clients.write(cluster, &topic, &hosts);
        }
        1 if cluster.bed.plan.enforces_acls => clients.check_access(cluster, shard),
        _ => {
            let has_user = clients.expected.has_user;
            let login = |bed: &Testbed, host| bed.processes[host].member.has_credentials(USER);
            // A member may need a snapshot first.
            let admit = cluster.bed.run_at_most(cluster.bed.time_limit(), |bed| {
                let is_stale = hosts.iter().any(|host| login(bed, host) == Some(!has_user));
                assert!(
                    !is_stale,
                    "shard {shard} authenticates from outdated credentials"
                );
                hosts.iter().all(|host| login(bed, host).is_some())
            });
            assert!(admit, "shard {shard} authenticates nobody");
        }
    }
    recreate(operator, &deleted, &topic);
    Some(())
}

/// A shard that has missed the topic's deletion would acknowledge the new topic's records, and drop them later.
fn check_name_is_reserved(cluster: &mut Deployment, topic: &str) {
    cluster.administer_in_vain(4, &create_topic(topic, 1), LeaderNotAvailable);
}

/// Once its shard is back, a deleted topic takes the place of its substitute.
fn recreate(operator: &mut Operator, deleted: &str, substitute: &str) {
    let Operator {
        cluster, clients, ..
    } = operator;
    let shard = clients.expected.topics[substitute].shard;
    clients.delete_topic(cluster, substitute);
    clients.create_topic(cluster, deleted, Some(shard));
    clients.write(cluster, deleted, &cluster.hosts(shard));
}

/// The topic has been created on a shard that cannot know that yet. A listing of all topics presumes no leader.
fn check_no_leader(cluster: &mut Deployment, topic: &str) {
    let leader = cluster.healthy_leader(CONTROLLER);
    let listing = leader.and_then(|leader| cluster.bed.request(leader, 12, &all_metadata()));
    let mut topics = listing.iter().flat_map(|listing| &listing.topics);
    let found = topics.find(|it| it.name.as_ref().is_some_and(|name| name.as_str() == topic));
    assert!(
        found.is_none_or(|found| found.partitions[0].leader_id == -1),
        "the controller reports a leader for {topic}, whose shard lacks it"
    );
}

/// Only a shard's leader loses its links to the other shards, so it must hand over.
pub(super) fn isolate_leader(operator: &mut Operator) -> Option<()> {
    let shard = operator.cluster.variant_shard();
    (operator.cluster.shards[shard].len() > 1).then_some(())?;
    operator.load.apply(&mut operator.cluster);
    let leader = operator
        .cluster
        .retry("finding a leader", |cluster| cluster.healthy_leader(shard));
    let (inbound, outbound) =
        operator
            .cluster
            .variant(&[(true, true), (true, false), (false, true)]);
    operator.note(format!(
        "cut host {leader} off from the other shards; inbound: {inbound}, outbound: {outbound}"
    ));
    for other in operator.cluster.other_hosts(shard) {
        operator
            .cluster
            .bed
            .cut
            .extend(inbound.then_some((other, leader)));
        operator
            .cluster
            .bed
            .cut
            .extend(outbound.then_some((leader, other)));
    }
    calls::await_incomplete_lists(&mut operator.cluster, leader);
    let cluster = &mut operator.cluster;
    cluster.bed.run_for(LONG);
    if let Some(topic) = operator.clients.topics().first()
        && shard != CONTROLLER
    {
        bystanders::look_up_unknown_topic(cluster, leader, topic);
    }
    let node = cluster.bed.processes[&leader].id.node;
    let shards = 0..cluster.shards.len();
    for reporter in shards.clone() {
        let missed = (shards.clone()).filter(|other| reporter == shard && *other != shard);
        let warning = |other| format!("node {node} has a broken link to shard {other}");
        let expected = Vec::from_iter(missed.map(warning));
        cluster.retry("a status that names just the broken links", |cluster| {
            (cluster.status(reporter)?.1 == expected).then_some(())
        });
    }
    // Admin clients query the listed brokers, and would take their groups for all.
    cluster.retry("listing all brokers through the former leader", |cluster| {
        let response = cluster.succeed(leader, 1, &DescribeClusterRequest::default())?;
        (response.brokers.len() == cluster.all_hosts().len()).then_some(())
    });
    cluster.bed.cut.clear();
    Some(())
}

/// One side of a cut restarts. It must still send clients to the other, and reuse the name of no topic that the other may have.
pub(super) fn restart_during_cut(operator: &mut Operator) -> Option<()> {
    let founders = operator.cluster.bed.plan.topology.shards;
    let shard = 1 + operator.cluster.random.below(founders as u64 - 1) as usize;
    let topic = operator.topic_on(shard)?;
    // The workload deletes topics too.
    operator.load.check(&mut operator.cluster);
    operator.cluster.bed.run_for(LONG);
    let (restarted, other, recreates) = operator.cluster.variant(&[
        (shard, CONTROLLER, false),
        (CONTROLLER, shard, false),
        (CONTROLLER, shard, true),
    ]);
    let hosts = operator.cluster.hosts(restarted);
    if hosts.len() > 2 && operator.cluster.either(50) {
        operator.note(format!(
            "shard {restarted} restarts without host {}",
            hosts[0]
        ));
        operator.stop_shard(restarted);
        (hosts[1..].iter()).for_each(|host| operator.cluster.bed.start(*host));
        operator.cluster.bed.run_for(LONG);
    }
    operator.note(format!(
        "shard {restarted} restarts while it is cut off from shard {other}"
    ));
    let cluster = &mut operator.cluster;
    for (near, far) in itertools::iproduct!(cluster.hosts(restarted), cluster.hosts(other)) {
        cluster.bed.cut.extend([(near, far), (far, near)]);
    }
    if recreates {
        operator.clients.delete_topic(cluster, &topic);
    }
    operator.stop_shard(restarted);
    operator.start_shard(restarted);
    let cluster = &mut operator.cluster;
    cluster.bed.run_for(LONG);
    for host in cluster.hosts(restarted) {
        calls::locate(cluster, other, &[host]);
    }
    if recreates {
        check_name_is_reserved(cluster, &topic);
    } else {
        // Without another election, a follower has only the notes in its checkpoint.
        let host = cluster.any_host(restarted);
        cluster.bed.stop(host);
        cluster.bed.start(host);
        cluster.bed.run_for(LONG / 2);
        // Any of them may be elected during the cut.
        cluster.retry("listing the members beyond the cut", |cluster| {
            let brokers = cluster.bed.request(host, 12, &metadata(&topic))?.brokers;
            let is_listed = |node: &i32| brokers.iter().any(|broker| broker.node_id == *node);
            cluster.shards[other].keys().all(is_listed).then_some(())
        });
        calls::check_coordinators_are_listed(cluster, host);
    }
    cluster.bed.cut.clear();
    cluster.await_health();
    if recreates {
        operator.clients.create_topic(cluster, &topic, Some(shard));
    }
    Some(())
}
