//! Network partitions, and the elections that they hide, under clients that choose their brokers as Java's `NetworkClient` does.
//!
//! The other clients of the simulator try random brokers, so they find a leader even if some brokers never name it.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_broker::node::ConnectionId;
use fencepost_broker::test_support::first_error;
use kafka_protocol::ResponseError::UnknownMemberId;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use super::deployment::Deployment;
use super::operator::{LONG, Operator};
use crate::requests::*;
use crate::swarm::pick;

const CLIENTS: usize = 6;
const NO_EPOCH: i32 = -1;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Failure {
    Nothing,
    LeaderDown,
    LeaderIsolated,
    RollingRestart,
}

impl Failure {
    const ALL: [Self; 5] = [
        Self::Nothing,
        Self::LeaderDown,
        Self::LeaderIsolated,
        Self::LeaderIsolated,
        Self::RollingRestart,
    ];
}

/// Every shard keeps a majority, so a client that reaches all brokers must find every leader and coordinator.
pub(super) fn partition_network(operator: &mut Operator) -> Option<()> {
    let shards = &operator.cluster.shards;
    (shards.iter().all(|members| members.len() > 1)).then_some(())?;
    if operator.cluster.either(50) {
        // In the first term, every member has the leader's epoch from its start.
        operator.restart_shards_except(&[]);
        operator.cluster.await_health();
    }
    if operator.cluster.either(40) {
        operator.recreate_topic();
    }
    // For a while after any topic's deletion, a cut would hide the leaders. The workload deletes topics too.
    operator.load.check(&mut operator.cluster);
    operator.cluster.bed.run_for(LONG);
    let shards = 0..operator.cluster.shards.len();
    let leaders = Vec::from_iter(shards.map(|shard| leader(&mut operator.cluster, shard)));
    let mut clients = [(); CLIENTS].map(|()| start_client(operator, &leaders));
    if operator.cluster.either(60) {
        let shard = operator.cluster.any_shard();
        operator.note(format!("cut shard {shard} off from the others"));
        let cluster = &mut operator.cluster;
        let (near, far) = (cluster.hosts(shard), cluster.other_hosts(shard));
        cluster.bed.separate(&near, &far);
    }
    let (mut stopped, mut failure) = (Vec::new(), Failure::Nothing);
    for (shard, leader) in leaders.into_iter().enumerate() {
        // Leaders that share a host or a zone fail together.
        if shard == 0 {
            failure = operator.cluster.variant(&Failure::ALL);
        } else if operator.chance(50) {
            failure = pick(&mut operator.cluster.random, &Failure::ALL);
        }
        operator.note(format!(
            "{failure:?} in shard {shard}, which host {leader} leads"
        ));
        let cluster = &mut operator.cluster;
        match failure {
            Failure::Nothing => {}
            Failure::LeaderDown => {
                cluster.bed.kill(leader);
                stopped.push(leader);
            }
            Failure::LeaderIsolated => {
                let mut others = cluster.all_hosts();
                others.retain(|host| *host != leader);
                cluster.bed.separate(&[leader], &others);
            }
            Failure::RollingRestart => {
                for host in cluster.hosts(shard) {
                    for client in &mut clients {
                        client.connections.remove(&host);
                    }
                    // A clean stop leaves a checkpoint instead of a journal.
                    if cluster.random.chance(50) {
                        cluster.bed.stop(host);
                    }
                    cluster.bed.start(host);
                    cluster.bed.run_for(LONG / 4);
                }
            }
        }
    }
    let cluster = &mut operator.cluster;
    cluster.bed.run_for(LONG / 2);
    for client in &mut clients {
        client.await_progress(cluster);
    }
    cluster.bed.cut.clear();
    stopped.into_iter().for_each(|host| cluster.bed.start(host));
    cluster.await_health();
    Some(())
}

fn start_client(operator: &mut Operator, leaders: &[i32]) -> Client {
    let (mut topics, mut groups) = (operator.clients.topics(), operator.clients.groups());
    // A producer of one partition may have no connection to the other shard's leader.
    let is_producer = operator.chance(35);
    if is_producer {
        let index = operator.cluster.random.below(topics.len() as u64);
        (topics, groups) = (vec![topics.swap_remove(index as usize)], Vec::new());
    }
    let mut client = Client::new(&mut operator.cluster, topics, groups);
    if operator.chance(70) {
        client.await_progress(&mut operator.cluster);
        // The other connections are idle, and expire. The producer is younger, and still has the one from its bootstrap.
        (client.connections).retain(|host, _| is_producer || leaders.contains(host));
    }
    client
}

fn leader(cluster: &mut Deployment, shard: usize) -> i32 {
    cluster.retry("finding a leader", |cluster| cluster.healthy_leader(shard))
}

/// It uses one partition of each topic, and the coordinator of each group. All numbers of brokers are hosts.
struct Client {
    metadata: MetadataRequest,
    /// The bootstrap addresses, or those of the last response.
    brokers: Vec<i32>,
    connections: BTreeMap<i32, (i32, ConnectionId)>,
    last_attempts: BTreeMap<i32, Duration>,
    /// With their leader epochs.
    leaders: BTreeMap<String, (Option<i32>, i32)>,
    coordinators: BTreeMap<String, Option<i32>>,
}

impl Client {
    fn new(cluster: &mut Deployment, topics: Vec<String>, groups: Vec<String>) -> Self {
        // A request that names an unknown topic is forwarded.
        let unknown = cluster.random.chance(50).then_some("unknown");
        let named = topics.iter().map(String::as_str).chain(unknown);
        let named = named.flat_map(|topic| metadata(topic).topics);
        let named = named.flatten().collect();
        let is_pattern = cluster.random.chance(30);
        let mut brokers = cluster.all_hosts();
        let first = cluster.random.below(brokers.len() as u64);
        brokers.rotate_left(first as usize);
        Self {
            metadata: message!(MetadataRequest {
                topics: (!is_pattern).then_some(named),
                allow_auto_topic_creation: false,
            }),
            brokers,
            connections: BTreeMap::new(),
            last_attempts: BTreeMap::new(),
            leaders: topics
                .into_iter()
                .map(|topic| (topic, (None, NO_EPOCH)))
                .collect(),
            coordinators: groups.into_iter().map(|group| (group, None)).collect(),
        }
    }

    /// A producer waits for one or the other, so the lookups of one cannot lead it to a better broker for the other.
    fn await_progress(&mut self, cluster: &mut Deployment) {
        if cluster.random.chance(30) {
            self.await_coordinators(cluster);
        }
        cluster.retry("finding all leaders", |cluster| {
            let succeeds = self.use_leaders(cluster);
            if !succeeds {
                self.refresh(cluster);
            }
            succeeds.then_some(())
        });
        self.await_coordinators(cluster);
    }

    fn await_coordinators(&mut self, cluster: &mut Deployment) {
        cluster.retry("finding all coordinators", |cluster| {
            self.use_coordinators(cluster).then_some(())
        });
    }

    fn use_leaders(&mut self, cluster: &mut Deployment) -> bool {
        let mut succeeds = true;
        let mut leaders = self.leaders.clone();
        for (leader, _) in leaders.values_mut() {
            leader.take_if(|host| !self.brokers.contains(host));
        }
        for (topic, (leader, epoch)) in &leaders {
            let mut request = fetch(topic, 0..1, 0);
            request.topics[0].partitions[0].current_leader_epoch = *epoch;
            let response = leader.and_then(|host| self.call(cluster, host, 12, &request));
            succeeds &= response.is_some_and(|response| first_error(&response).is_none());
        }
        // The backoff for a connection is shorter than that for metadata.
        for host in leaders.values().filter_map(|(leader, _)| *leader) {
            self.connect(cluster, host);
        }
        succeeds
    }

    fn use_coordinators(&mut self, cluster: &mut Deployment) -> bool {
        let mut succeeds = true;
        for (group, coordinator) in self.coordinators.clone() {
            let request = classic_heartbeat(&group, "unknown", 0);
            let response = coordinator.and_then(|host| self.call(cluster, host, 4, &request));
            if response.and_then(|response| first_error(&response)) != Some(UnknownMemberId) {
                let mut found = self.find_coordinator(cluster, &group);
                // librdkafka drops its connection when the coordinator changes, and takes that for a failure.
                if found != coordinator && found != self.find_coordinator(cluster, &group) {
                    found = None;
                }
                self.coordinators.insert(group, found);
                succeeds = false;
            }
        }
        succeeds
    }

    fn find_coordinator(&mut self, cluster: &mut Deployment, group: &str) -> Option<i32> {
        let request = FindCoordinatorRequest::default().with_key(name(group));
        let host = self.least_loaded(cluster);
        let response = self.call(cluster, host, 3, &request)?;
        cluster.host_of(response.node_id)
    }

    fn refresh(&mut self, cluster: &mut Deployment) {
        let host = self.least_loaded(cluster);
        let Some(response) = self.call(cluster, host, 12, &self.metadata.clone()) else {
            return;
        };
        let brokers = response.brokers.iter();
        self.brokers = Vec::from_iter(brokers.filter_map(|broker| cluster.host_of(broker.node_id)));
        for topic in response.topics {
            let known = topic
                .name
                .and_then(|name| self.leaders.get_mut(name.as_str()));
            if let Some((known, partition)) = known.zip(topic.partitions.first())
                && (partition.leader_epoch >= known.1 || partition.leader_epoch == NO_EPOCH)
            {
                *known = (cluster.host_of(partition.leader_id), partition.leader_epoch);
            }
        }
    }

    /// Any broker that has a connection, or else the one that was tried longest ago.
    fn least_loaded(&self, cluster: &mut Deployment) -> i32 {
        let brokers = self.brokers.iter().copied();
        let connected = brokers
            .clone()
            .filter(|host| self.connections.contains_key(host));
        match Vec::from_iter(connected).as_slice() {
            [] => brokers
                .min_by_key(|host| self.last_attempts.get(host))
                .expect("a response lists a broker"),
            connected => pick(&mut cluster.random, connected),
        }
    }

    fn connect(&mut self, cluster: &mut Deployment, host: i32) -> Option<(i32, ConnectionId)> {
        if !self.connections.contains_key(&host) {
            self.last_attempts.insert(host, cluster.bed.now);
            let connection = cluster.bed.connect(host);
            cluster.bed.call(connection, 3, &api_versions("java"))?;
            self.connections.insert(host, connection);
        }
        self.connections.get(&host).copied()
    }

    fn call<R: Request>(
        &mut self,
        cluster: &mut Deployment,
        host: i32,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let connection = self.connect(cluster, host)?;
        let response = cluster.bed.call(connection, version, request);
        if response.is_none() {
            self.connections.remove(&host);
        }
        response
    }
}
