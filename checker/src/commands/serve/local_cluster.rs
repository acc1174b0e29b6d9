//! `fencepost serve --shards S --nodes N`: a cluster in one process, with its members in `node-1`, `node-2` and so on.

use std::hash::{BuildHasher, RandomState};
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use fencepost_broker::{Broker, Settings};

use crate::args::ClusterInit;
use crate::commands::cluster;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_verbatim;

/// Peer addresses are stored, so they avoid the range from which the system assigns ports.
const PEER_PORTS: std::ops::Range<u16> = 20_000..32_000;
const START_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn run(
    settings: &Settings,
    root: &Path,
    shards: u16,
    per_shard: u16,
    reads_orders: bool,
) -> Result<Exit, Failure> {
    init(root, shards, per_shard)?;
    let nodes = shards * per_shard;
    let start = |index| Broker::start(&member(settings, root, index)?).map_err(Failure::usage);
    let brokers = (0..nodes).map(start).collect::<Result<Vec<_>, _>>()?;
    for (index, broker) in (0..).zip(&brokers) {
        if broker.shard().is_some_and(|it| it != index / per_shard) {
            return Err(Failure::Usage(format!(
                "{} was created with other values of --shards and --nodes",
                directory(root, index).display()
            )));
        }
    }
    let began = Instant::now();
    while !brokers.iter().all(Broker::is_in_service) {
        if began.elapsed() > START_TIMEOUT {
            return Err(Failure::Internal(
                "the nodes have not formed a cluster; see the log".to_owned(),
            ));
        }
        thread::sleep(Duration::from_millis(10));
    }
    for broker in &brokers {
        broker.stop_on_signals().map_err(Failure::internal)?;
    }
    let addresses: Vec<_> = brokers.iter().map(|it| it.address().to_string()).collect();
    print_verbatim(&format!("ready {}\n", addresses.join(",")))?;
    if reads_orders {
        let stoppers: Vec<_> = brokers.iter().map(Broker::stopper).collect();
        thread::spawn(move || {
            super::fault_commands::execute(None);
            stoppers.iter().for_each(|stop| stop());
        });
    }
    let log = |error: &_| tracing::error!("{error}; a node has stopped");
    let wait = |broker: Broker| thread::spawn(move || broker.wait().inspect_err(log));
    let waiting: Vec<_> = brokers.into_iter().map(wait).collect();
    let results = waiting.into_iter().map(|it| it.join());
    match results.filter(|it| !matches!(it, Ok(Ok(())))).count() {
        0 => Ok(Exit::AsExpected),
        failed => Err(Failure::Internal(format!(
            "{failed} of {nodes} nodes failed"
        ))),
    }
}

fn directory(root: &Path, index: u16) -> PathBuf {
    root.join(format!("node-{}", index + 1))
}

fn init(root: &Path, shards: u16, per_shard: u16) -> Result<(), Failure> {
    let (shown, nodes) = (root.display(), shards * per_shard);
    if root.join("format").exists() {
        return Err(Failure::Usage(format!(
            "{shown} is one broker's data directory; a cluster needs a directory of its own"
        )));
    }
    let is_member = |index: &u16| Broker::is_cluster_member(&directory(root, *index));
    let members = Vec::from_iter((0..=nodes).filter(is_member));
    if members.iter().copied().eq(0..nodes) {
        return Ok(());
    }
    if !members.is_empty() {
        return Err(Failure::Usage(format!(
            "{shown} holds a cluster, but not exactly node-1 to node-{nodes}"
        )));
    }
    let first = RandomState::new().hash_one(root) as usize % PEER_PORTS.len();
    let free = PEER_PORTS
        .cycle()
        .skip(first)
        .take(PEER_PORTS.len())
        .filter(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok());
    let addresses = free.map(|port| format!("127.0.0.1:{port}"));
    let voters = Vec::from_iter((1..=i32::from(nodes)).zip(addresses));
    let of_shard = |shard: u16| {
        let own = voters.iter().skip((shard * per_shard).into());
        own.take(per_shard.into()).cloned().collect()
    };
    for index in 0..nodes {
        let shard = index / per_shard;
        cluster::init(&ClusterInit {
            data_dir: directory(root, index),
            cluster_id: "local".to_owned(),
            node_id: i32::from(index) + 1,
            voters: of_shard(shard),
            join: false,
            shard,
            shards,
            controllers: (shard > 0).then(|| of_shard(0)),
        })?;
    }
    Ok(())
}

/// The members use consecutive ports for each listener.
fn member(settings: &Settings, root: &Path, index: u16) -> Result<Settings, Failure> {
    let mut settings = settings.clone();
    settings.data_dir = Some(directory(root, index));
    settings
        .set("node.id", &(index + 1).to_string(), "--nodes")
        .map_err(Failure::internal)?;
    settings.shift_ports(index).map_err(|port| {
        Failure::Usage(format!("--nodes needs consecutive ports from {port} on"))
    })?;
    Ok(settings)
}
