//! Three nodes on a network that loses nothing, unless a node is isolated.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::cluster::Input;
use fencepost_broker::node::{Clock, ConnectionId, Event, Reply};
use fencepost_broker::protocol::client::{Encoder, decode};
use fencepost_cluster as engine;
use fencepost_storage::{Disk, Random, SimDisk};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use crate::cluster::Plan;
use crate::cluster::process::{Effect, Process, Turn};
use crate::component::requests::*;
use crate::event_queue::BEGIN;

pub(super) const NODES: [i32; 3] = [1, 2, 3];
/// A silent node counts as unreachable after four times this.
pub(super) const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);
pub(super) const CLUSTER_ID: &str = "component";

pub(super) struct Cluster {
    pub plan: Plan,
    pub disks: BTreeMap<i32, SimDisk>,
    pub processes: BTreeMap<i32, Process>,
    pub isolated: Option<i32>,
    /// The node that was elected last.
    pub leader: i32,
    pub now: Duration,
    turns: BTreeMap<(Duration, u64), (i32, Turn)>,
    responses: BTreeMap<ConnectionId, Reply>,
    /// Numbers turns, connections and processes.
    counter: u64,
}

impl Cluster {
    /// Has the topic `t`.
    pub(super) fn new(random: &mut Random) -> Self {
        let mut plan = Plan::basic(random.number(), 3);
        (plan.engine.election_timeout, plan.workload.flush) =
            (ELECTION_TIMEOUT, Duration::from_millis(1));
        plan.clock_rates.fill(100);
        let mut cluster = Self {
            plan,
            disks: BTreeMap::new(),
            processes: BTreeMap::new(),
            isolated: None,
            leader: 0,
            now: Duration::ZERO,
            turns: BTreeMap::new(),
            responses: BTreeMap::new(),
            counter: random.below(1 << 40),
        };
        for node in NODES {
            cluster.start_empty(node, CLUSTER_ID, false);
        }
        if random.chance(15) {
            let (cluster_id, joins) =
                crate::swarm::pick(random, &[("another", false), (CLUSTER_ID, true)]);
            cluster.start_empty(3, cluster_id, joins);
            assert!(
                !cluster.run_until(4, |it| it.leader != 0),
                "founders that disagree form a cluster"
            );
            cluster.start_empty(3, CLUSTER_ID, false);
        }
        assert!(
            cluster.run_until(40, |it| it.leader != 0),
            "the cluster does not form"
        );
        cluster.run_for(1);
        cluster.expect(cluster.leader, 4, &create_topic("t", 1), None);
        cluster.run_for(1);
        cluster
    }

    pub(super) fn followers(&self) -> [i32; 2] {
        [0, 1].map(|it| (self.leader + it) % 3 + 1)
    }

    pub(super) fn disk(&self, node: i32) -> Arc<dyn Disk> {
        Arc::new(self.disks[&node].clone())
    }

    pub(super) fn start_empty(&mut self, node: i32, cluster_id: &str, joins: bool) {
        self.disks.insert(node, SimDisk::new(self.counter));
        let voters = NODES
            .into_iter()
            .filter(|it| !joins || *it == node)
            .map(|it| (it, format!("node:{it}")))
            .collect();
        engine::init(&self.disk(node), cluster_id, node, &voters, joins)
            .expect("the disk is empty");
        self.start(node);
    }

    pub(super) fn start(&mut self, node: i32) {
        self.kill(node);
        let process = Process::start(
            &self.plan,
            node,
            self.disk(node),
            self.counter,
            self.clock(),
        );
        self.processes
            .insert(node, process.expect("the node starts"));
        self.schedule(self.now, node, Turn::Engine(engine::Input::Wake));
        self.schedule(self.now, node, Turn::Maintenance);
    }

    pub(super) fn kill(&mut self, node: i32) {
        self.disks[&node].kill();
        self.processes.remove(&node);
        self.turns.retain(|_, it| it.0 != node);
    }

    fn clock(&self) -> Clock {
        Clock {
            now: BEGIN.plus_millis(self.now.as_millis() as i64),
            elapsed: self.now,
        }
    }

    fn schedule(&mut self, at: Duration, node: i32, turn: Turn) {
        self.counter += 1;
        self.turns.insert((at, self.counter), (node, turn));
    }

    pub(super) fn input(&mut self, node: i32, input: Input) {
        self.schedule(self.now, node, Turn::Member(input));
    }

    /// Runs for at most this many election timeouts. Returns whether the condition holds.
    pub(super) fn run_until(&mut self, timeouts: u32, is_done: impl Fn(&Self) -> bool) -> bool {
        let deadline = self.now + ELECTION_TIMEOUT * timeouts;
        while !is_done(self)
            && self.now < deadline
            && let Some(((at, _), (node, turn))) = self.turns.pop_first()
        {
            self.now = at;
            if matches!(
                turn,
                Turn::Member(Input::Engine(engine::Event::Elected(..)))
            ) {
                self.leader = node;
            }
            let clock = self.clock();
            let Some(process) = self.processes.get_mut(&node) else {
                continue;
            };
            for effect in process.turn(turn, clock).expect("the node keeps running") {
                match effect {
                    Effect::Schedule(at, turn) => self.schedule(at, node, turn),
                    Effect::Send(to, ..)
                        if self.isolated.is_some_and(|it| it == node || it == to) => {}
                    Effect::Send(to, _, message) => {
                        self.schedule(at, to, Turn::Engine(engine::Input::Message(message)))
                    }
                    Effect::Reply(connection, reply) => {
                        drop(self.responses.insert(connection, reply))
                    }
                }
            }
        }
        is_done(self)
    }

    pub(super) fn run_for(&mut self, timeouts: u32) {
        self.run_until(timeouts, |_| false);
    }

    pub(super) fn connect(&mut self, node: i32) -> (i32, ConnectionId) {
        let (connection, host) = (ConnectionId(self.counter), Ipv4Addr::LOCALHOST.into());
        self.input(node, Input::Client(Event::Opened { connection, host }));
        (node, connection)
    }

    /// `None` if the node closes the connection.
    #[track_caller]
    pub(super) fn call<R: Request>(
        &mut self,
        (node, connection): (i32, ConnectionId),
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let request = Encoder("component")
            .encode(version, request)
            .expect("a valid request")
            .into();
        self.input(
            node,
            Input::Client(Event::Request {
                connection,
                request,
            }),
        );
        assert!(
            self.run_until(20, |it| it.responses.contains_key(&connection)),
            "node {node} does not respond"
        );
        let Reply::Frame(frame) = self.responses.remove(&connection)? else {
            return None;
        };
        Some(decode::<R>(version, frame.slice(4..)).expect("a valid response"))
    }

    #[track_caller]
    pub(super) fn expect<R: Request<Response: Debug>>(
        &mut self,
        node: i32,
        version: i16,
        request: &R,
        error: Option<ResponseError>,
    ) -> R::Response {
        let connection = self.connect(node);
        let response = self
            .call(connection, version, request)
            .expect("the connection stays open");
        assert_eq!(first_error(&response), error, "node {node}: {response:?}");
        response
    }

    #[track_caller]
    pub(super) fn describe_quorum(
        &mut self,
        node: i32,
        error: Option<ResponseError>,
    ) -> describe_quorum_response::PartitionData {
        let topic = message!(describe_quorum_request::TopicData {
            topic_name: name("__cluster_metadata"),
            partitions: vec![Default::default()]
        });
        let mut response = self.expect(
            node,
            2,
            &DescribeQuorumRequest::default().with_topics(vec![topic]),
            error,
        );
        let quorum = response.topics[0].partitions.remove(0);
        let ports = response
            .nodes
            .iter()
            .map(|it| i32::from(it.listeners[0].port));
        assert!(
            ports.eq(quorum.current_voters.iter().map(|it| it.replica_id.0)),
            "{response:?}"
        );
        assert_eq!(quorum.observers, []);
        quorum
    }
}
