//! How long transactions stall when a shard's leader is killed: those that need the shard, and those that do not.

use std::thread;
use std::time::{Duration, Instant};

use super::admin::{self, Attempt};
use super::failover::{await_replicas, coordinator};
use super::figure::{self, Figure};
use super::light::{Producer, transactional_id};
use super::measured::Broker;
use super::workload::{Locality, Workload};
use fencepost_model::exit::Failure;

/// Kills the leader of each shard in turn, starting with the controller.
pub(super) fn measure(cluster: &mut Broker, samples: u16) -> Result<Vec<Figure>, Failure> {
    let layout = cluster.layout();
    let has_others = layout.shards > 1;
    let local = Workload::sharded(layout, Locality::Local, 1, 1);
    let affected = match has_others {
        true => Workload::sharded(layout, Locality::CrossShard, 1, 1),
        false => local,
    };
    let (topic, partitions) = local.topic();
    admin::create_topic(cluster, &topic, partitions)?;
    let mut figures = Vec::new();
    for shard in (0..layout.shards).cycle().take(samples.into()) {
        await_replicas(cluster)?;
        let (number, leader) = coordinated_by(cluster, shard)?;
        commit(cluster, &affected, number)?;
        let (other, _) = coordinated_by(cluster, (shard + 1) % layout.shards)?;
        let bystander = has_others
            .then(|| commit(cluster, &local, other))
            .transpose()?;
        let (failover, stall) = thread::scope(|scope| {
            let failover = scope.spawn(|| {
                let killed = Instant::now();
                cluster.kill(leader)?;
                commit(cluster, &affected, number).map(|_| killed.elapsed())
            });
            let stall = bystander.map(|it| slowest_commit(it, || failover.is_finished()));
            (
                failover.join().expect("a producer does not panic"),
                stall.transpose(),
            )
        });
        let stall = stall.map_err(|it| {
            Failure::Internal(format!("a transaction on another shard failed: {it}"))
        })?;
        let times = [
            ("failover", Some(failover?)),
            ("other_shard_slowest_commit", stall),
        ];
        let new = times.into_iter().filter_map(|(name, time)| {
            Some(Figure::of(
                cluster,
                layout.label(name),
                time?.as_secs_f64() * 1e3,
                "ms",
            ))
        });
        figure::add_samples(&mut figures, new);
        cluster.restart(leader)?;
    }
    Ok(figures)
}

/// The number of a producer whose coordinator is on this shard, and the coordinator's node.
fn coordinated_by(cluster: &Broker, shard: usize) -> Result<(u16, usize), Failure> {
    admin::retry(cluster, "FindCoordinator", |mut connection| {
        for number in 0..1_000 {
            let node = coordinator(cluster, &mut connection, &transactional_id(number))?;
            if node / cluster.layout().replicas == shard {
                return Ok((number, node));
            }
        }
        Err(format!("shard {shard} coordinates no transactions").into())
    })
}

/// Initializes a producer and commits twice. The second transaction shows that the first one's markers are written.
fn commit(cluster: &Broker, workload: &Workload, number: u16) -> Result<Producer, Failure> {
    admin::retry(cluster, "committing", |bootstrap| {
        let mut producer = Producer::connect(cluster, bootstrap, workload, number)?;
        producer.transaction()?;
        producer.transaction().map(|()| producer)
    })
}

fn slowest_commit(mut producer: Producer, is_over: impl Fn() -> bool) -> Attempt<Duration> {
    let mut slowest = Duration::ZERO;
    while !is_over() {
        let began = Instant::now();
        producer.transaction()?;
        slowest = slowest.max(began.elapsed());
    }
    Ok(slowest)
}
