//! How long a Java producer stalls when nodes are killed or restarted.

use std::collections::btree_map::{BTreeMap, Entry};
use std::thread;
use std::time::{Duration, Instant};

use fencepost_client::{Connection, InitProducerId};
use kafka_protocol::messages::MetadataRequest;
use serde::Deserialize;

use super::admin;
use super::client::{Client, Program};
use super::figure::Figure;
use super::measured::Broker;
use super::workload::MIN_PARTITIONS;
use fencepost_model::exit::Failure;

/// The topic and the transactional ID.
const NAME: &str = "failover";
/// A restarted node may be listed as in sync before it has caught up.
const SETTLE: Duration = Duration::from_secs(2);
const IDS: usize = 100_000;
const CONNECTIONS: usize = 64;

/// A table row: its label, and a figure per cluster.
pub(super) type Labelled = (&'static str, Vec<Figure>);

pub(super) fn measure(
    clusters: &mut [Broker],
    program: &Program,
    samples: u16,
) -> Result<Vec<Labelled>, Failure> {
    let mut producer = Producer(program.start("Failover", &[NAME.to_owned()])?);
    for cluster in &*clusters {
        admin::create_topic(cluster, NAME, MIN_PARTITIONS)?;
    }
    let few = kills(clusters, &mut producer, samples, NAME)?;
    let restarts = clusters
        .iter_mut()
        .map(|it| rolling_restart(it, &mut producer));
    let (stalls, failures) = restarts.collect::<Result<_, _>>()?;
    clusters.iter().try_for_each(create_ids)?;
    let many = kills(
        clusters,
        &mut producer,
        samples,
        &format!("{NAME}_among_{IDS}_ids"),
    )?;
    Ok(vec![
        ("`kill -9` to next commit (ms)", few),
        ("The same with 100,000 transactional IDs", many),
        ("Rolling restart: slowest commit per node (ms)", stalls),
        ("Rolling restart: failed transactions", failures),
    ])
}

struct Producer(Client);

impl Producer {
    /// Commits one transaction, and returns how many failed before it.
    fn commit(&mut self, servers: &str) -> Result<u32, Failure> {
        #[derive(Deserialize)]
        struct Attempts {
            failed: u32,
        }
        Ok(self.0.run::<Attempts, _>(servers, || ())?.0.failed)
    }
}

/// Kills the producer's transaction coordinator, in each cluster in turn.
fn kills(
    clusters: &mut [Broker],
    producer: &mut Producer,
    samples: u16,
    name: &str,
) -> Result<Vec<Figure>, Failure> {
    let mut times = vec![Vec::new(); clusters.len()];
    for _ in 0..samples {
        for (cluster, times) in clusters.iter_mut().zip(&mut times) {
            let servers = cluster.bootstrap_servers();
            producer.commit(&servers)?;
            let node = admin::retry(cluster, "FindCoordinator", |mut it| {
                coordinator(cluster, &mut it, NAME)
            })?;
            let killed = Instant::now();
            cluster.kill(node)?;
            producer.commit(&servers)?;
            times.push(killed.elapsed().as_secs_f64() * 1e3);
            cluster.restart(node)?;
            await_replicas(cluster)?;
        }
    }
    let figure = |(cluster, times)| Figure::sampled(cluster, name, times, "ms");
    Ok(clusters.iter().zip(times).map(figure).collect())
}

/// Restarts each node with SIGTERM while the producer commits back to back.
fn rolling_restart(
    cluster: &mut Broker,
    producer: &mut Producer,
) -> Result<(Figure, Figure), Failure> {
    let servers = cluster.bootstrap_servers();
    let (mut stalls, mut failed) = (vec![0f64; cluster.nodes()], 0);
    for (node, stall) in stalls.iter_mut().enumerate() {
        thread::scope(|scope| {
            let restart = scope.spawn(|| {
                cluster
                    .stop_and_restart(node)
                    .and_then(|_| await_replicas(cluster))
            });
            while !restart.is_finished() {
                let began = Instant::now();
                failed += producer.commit(&servers)?;
                *stall = stall.max(began.elapsed().as_secs_f64() * 1e3);
            }
            restart.join().expect("restarting does not panic")
        })?;
    }
    Ok((
        Figure::sampled(cluster, "rolling_restart_stall", stalls, "ms"),
        Figure::of(
            cluster,
            "rolling_restart_failed",
            failed.into(),
            "transactions",
        ),
    ))
}

fn create_ids(cluster: &Broker) -> Result<(), Failure> {
    let create = |mut number: usize| {
        admin::retry(cluster, "InitProducerId", |mut bootstrap| {
            let mut connections = BTreeMap::new();
            while number < IDS {
                let id = format!("idle-{number}");
                let node = coordinator(cluster, &mut bootstrap, &id)?;
                let connection = match connections.entry(node) {
                    Entry::Occupied(it) => it.into_mut(),
                    Entry::Vacant(it) => it.insert(Connection::connect(
                        &cluster.endpoint(node),
                        admin::TIMEOUT,
                    )?),
                };
                admin::check(
                    connection
                        .init_producer_id(5, InitProducerId::plain(&id))?
                        .error,
                )?;
                number += CONNECTIONS;
            }
            Ok(())
        })
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..CONNECTIONS)
            .map(|first| scope.spawn(move || create(first)))
            .collect();
        threads
            .into_iter()
            .try_for_each(|it| it.join().expect("a client does not panic"))
    })
}

pub(super) fn coordinator(
    cluster: &Broker,
    connection: &mut Connection,
    id: &str,
) -> admin::Attempt<usize> {
    let port = admin::coordinator(connection, id)?.port;
    let node = (0..cluster.nodes()).find(|it| i32::from(cluster.node_address(*it).port()) == port);
    Ok(node.ok_or("the coordinator is not a known node")?)
}

pub(super) fn await_replicas(cluster: &Broker) -> Result<(), Failure> {
    admin::retry(cluster, "waiting for a restarted node", |mut connection| {
        let topics = connection
            .call(12, &MetadataRequest::default().with_topics(None))?
            .topics;
        let smallest = topics
            .iter()
            .flat_map(|it| &it.partitions)
            .map(|it| it.isr_nodes.len())
            .min();
        match smallest == Some(cluster.layout().replicas) {
            true => Ok(()),
            false => Err("a partition is under-replicated".into()),
        }
    })?;
    thread::sleep(SETTLE);
    Ok(())
}
