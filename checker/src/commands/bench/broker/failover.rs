//! The time from `kill -9` of a producer's transaction coordinator to its next commit.

use std::thread;
use std::time::{Duration, Instant};

use kafka_protocol::messages::MetadataRequest;
use serde::de::IgnoredAny;

use super::admin;
use super::client::Program;
use super::figure::Figure;
use super::measured::Broker;
use super::workload::MIN_PARTITIONS;
use crate::exit::Failure;

/// The topic and the transactional ID.
const NAME: &str = "failover";
/// A restarted node may be listed as in sync before it has caught up.
const SETTLE: Duration = Duration::from_secs(2);

/// Takes interleaved samples, and returns a figure per cluster. Each cluster is left with one node down.
pub fn measure(
    clusters: &mut [Broker],
    program: &Program,
    samples: u16,
) -> Result<Vec<Figure>, Failure> {
    let mut client = program.start("Failover", &[NAME.to_owned()])?;
    let mut times = vec![Vec::new(); clusters.len()];
    for remaining in (0..samples).rev() {
        for (cluster, times) in clusters.iter_mut().zip(&mut times) {
            admin::create_topic(cluster, NAME, MIN_PARTITIONS)?;
            let servers = cluster.bootstrap_servers();
            let mut commit = || client.run::<IgnoredAny, _>(&servers, || ());
            commit()?;
            let coordinator = admin::retry(cluster, "FindCoordinator", |mut connection| {
                let port = admin::coordinator(&mut connection, NAME)?.port;
                let node = (0..cluster.nodes())
                    .find(|it| i32::from(cluster.node_address(*it).port()) == port);
                Ok(node.ok_or("the coordinator is not a known node")?)
            })?;
            let killed = Instant::now();
            cluster.kill(coordinator)?;
            commit()?;
            times.push(killed.elapsed().as_secs_f64() * 1e3);
            if remaining > 0 {
                cluster.restart(coordinator)?;
                await_replicas(cluster)?;
            }
        }
    }
    let figure = |(cluster, times)| Figure::sampled(cluster, NAME, times, "ms");
    Ok(clusters.iter().zip(times).map(figure).collect())
}

fn await_replicas(cluster: &Broker) -> Result<(), Failure> {
    admin::retry(cluster, "waiting for a restarted node", |mut connection| {
        let topics = connection
            .call(12, &MetadataRequest::default().with_topics(None))?
            .topics;
        let smallest = topics
            .iter()
            .flat_map(|it| &it.partitions)
            .map(|it| it.isr_nodes.len())
            .min();
        match smallest == Some(cluster.nodes()) {
            true => Ok(()),
            false => Err("a partition is under-replicated".into()),
        }
    })?;
    thread::sleep(SETTLE);
    Ok(())
}
