//! Three nodes on a network that loses nothing, unless a node is isolated.

use std::ops::{Deref, DerefMut};

use fencepost_broker::test_support::{ErrorCodes, first_error};
use fencepost_cluster as engine;
use fencepost_storage::Random;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use crate::cluster::Plan;
pub(super) use crate::cluster::testbed::ELECTION_TIMEOUT;
use crate::cluster::testbed::Testbed;
use crate::requests::*;

pub(super) const NODES: [i32; 3] = [1, 2, 3];
pub(super) const CLUSTER_ID: &str = "component";

/// Node N runs on host N.
pub(super) struct Cluster(Testbed);

impl Deref for Cluster {
    type Target = Testbed;

    fn deref(&self) -> &Testbed {
        &self.0
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Testbed {
        &mut self.0
    }
}

impl Cluster {
    /// Has the topic `t`.
    pub(super) fn new(random: &mut Random) -> Self {
        let mut cluster = Self(Testbed::new(Plan::basic(random.number(), 3), random));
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

    pub(super) fn start_empty(&mut self, node: i32, cluster_id: &str, joins: bool) {
        let voters = NODES
            .into_iter()
            .filter(|it| !joins || *it == node)
            .map(|it| (it, format!("node:{it}")))
            .collect();
        engine::init(&self.replace_disk(node), cluster_id, node, &voters, joins)
            .expect("the disk is empty");
        self.start(node);
    }

    #[track_caller]
    pub(super) fn expect<R: Request<Response: ErrorCodes>>(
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
        let mut response = self.expect(node, 2, &describe_quorum("__cluster_metadata"), error);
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
