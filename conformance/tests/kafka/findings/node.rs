//! Fencepost in place of Kafka's brokers: one node, or two shards behind the proxy.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fencepost_admin::cluster::Admin;
use fencepost_broker::node::FaultCommand;
use fencepost_broker::testing::Control;
use fencepost_broker::{Broker, Settings};
use fencepost_client::Connection;
use fencepost_cluster::{Sharding, init_shard};
use fencepost_harness::free_address;
use fencepost_storage::{Disk, RealDisk};
use tempfile::TempDir;

use super::proxy::Proxy;
use super::wait::{TIMEOUT, wait_for, wait_until};

pub(super) const TRANSACTION_LOG: &str = "__transaction_state";
/// Shard 0, which has the coordinators. Its leader plays Kafka's broker 1. Node 2, the only voter of shard 1, plays broker 2.
pub(super) const VOTERS: [i32; 3] = [FIRST_LEADER, 4, FOLLOWER];
/// The leader of shard 0 when an experiment begins.
pub(super) const FIRST_LEADER: i32 = 3;
/// The voter that lags.
pub(super) const FOLLOWER: i32 = 5;

const PROPERTIES: [(&str, &str); 3] = [
    ("offsets.topic.num.partitions", "1"),
    ("group.consumer.assignment.interval.ms", "0"),
    ("transaction.two.phase.commit.enable", "true"),
];

pub(super) struct Nodes {
    running: Mutex<BTreeMap<i32, Broker>>,
    settings: BTreeMap<i32, Settings>,
    _directory: TempDir,
}

impl Nodes {
    /// Starts a cluster if there is a proxy, and otherwise one node.
    pub(super) fn start(properties: &[(&str, &str)], proxy: Option<&Proxy>) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let settings = |node: i32, own: &[(&str, &str)]| {
            let mut settings = Settings::default();
            settings.listen = ([127, 0, 0, 1], 0).into();
            settings.data_dir = Some(directory.path().join(node.to_string()));
            for (key, value) in [&PROPERTIES, properties, own].concat() {
                settings.set(key, value, "the testbed").unwrap();
            }
            settings
        };
        let settings = match proxy {
            None => BTreeMap::from([(1, settings(1, &[("fsync", "never")]))]),
            Some(proxy) => found_shards(proxy, settings),
        };
        let nodes = Self {
            running: Mutex::default(),
            settings,
            _directory: directory,
        };
        nodes.settings.keys().for_each(|node| nodes.restart(*node));
        wait_until("the cluster", || {
            !nodes.is_cluster() || nodes.running().values().all(Broker::is_in_service)
        });
        nodes
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<i32, Broker>> {
        self.running.lock().unwrap()
    }

    pub(super) fn is_cluster(&self) -> bool {
        self.settings.len() > 1
    }

    /// The node that plays `broker`. This waits for an election.
    pub(super) fn resolve(&self, broker: i32) -> i32 {
        let leads = |voter: &i32| {
            let address = self.running().get(voter).map(Broker::address);
            // A member without a quorum may hold the request.
            let connection =
                address.map(|address| Connection::open(address, Duration::from_secs(1)));
            let log =
                connection.and_then(|connection| connection.ok()?.leaders(TRANSACTION_LOG).ok());
            log.is_some_and(|(_, partitions)| partitions.iter().any(|log| log.leader == *voter))
        };
        match broker {
            _ if !self.is_cluster() => 1,
            // The first leader comes last, because it may not know that it was deposed.
            1 => wait_for("a leader", || VOTERS.into_iter().rev().find(leads)),
            node => node,
        }
    }

    pub(super) fn address(&self, broker: i32) -> SocketAddr {
        let node = self.resolve(broker);
        self.running()[&node].address()
    }

    pub(super) fn stop(&self, node: i32) {
        let broker = self.running().remove(&node);
        drop(broker);
    }

    pub(super) fn restart(&self, node: i32) {
        self.stop(node);
        let broker = Broker::start(&self.settings[&node]).unwrap();
        self.running().insert(node, broker);
    }

    /// Makes a voter the leader of shard 0, once it has caught up.
    pub(super) fn transfer_leader(&self, voter: i32) {
        wait_until("the leadership transfer", || {
            let mut admin = Admin::new(vec![self.address(1).into()], TIMEOUT);
            self.resolve(1) == voter || admin.transfer_leader(Some(voter), None).is_ok()
        });
    }

    /// Whether a log segment of the first leader has these bytes.
    pub(super) fn has_stored(&self, bytes: &[u8]) -> bool {
        let directory = self.settings[&FIRST_LEADER].data_dir.as_ref().unwrap();
        // The cleaner may delete a file at any time.
        let entries = |path: PathBuf| {
            fs::read_dir(path)
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| entry.path())
        };
        let files = entries(directory.join("topics")).flat_map(entries);
        let mut segments = files
            .filter(|path| path.extension() == Some("log".as_ref()))
            .flat_map(fs::read);
        segments.any(|segment| segment.windows(bytes.len()).any(|window| window == bytes))
    }

    /// Advances the clock of a single node.
    pub(super) fn skip(&self, time: Duration) {
        let control = Control::of(&self.running()[&1]);
        control.operate(FaultCommand::Pass(time)).unwrap();
    }
}

/// Initializes the members' directories, with the proxy at their peer addresses.
fn found_shards(
    proxy: &Proxy,
    settings: impl Fn(i32, &[(&str, &str)]) -> Settings,
) -> BTreeMap<i32, Settings> {
    let mut members = BTreeMap::new();
    let mut controllers = BTreeMap::new();
    for (shard, nodes) in [(0, &VOTERS[..]), (1, &[2])] {
        let mut voters = BTreeMap::new();
        for &node in nodes {
            let bound = free_address().unwrap();
            voters.insert(node, proxy.listen_for_peers(node, bound).to_string());
            let own = [
                ("cluster.listen", &*bound.to_string()),
                // A loaded machine must not cause an election.
                ("cluster.election.timeout.ms", "1000"),
            ];
            members.insert(node, settings(node, &own));
        }
        for node in nodes {
            let directory = members[node].data_dir.as_ref().unwrap();
            let disk: Arc<dyn Disk> = Arc::new(RealDisk::new(directory).unwrap());
            let sharding = Sharding {
                shard,
                shards: 1,
                controllers: controllers.clone(),
            };
            init_shard(&disk, "findings", *node, &voters, false, sharding).unwrap();
        }
        controllers = voters;
    }
    members
}
