//! The threads and peer connections of a cluster member.

mod dial;
mod driver;
mod engine;
mod peers;

use std::io;
use std::sync::mpsc;

use fencepost_cluster::Replica;
use fencepost_storage::replica::ReplicaStore;
use tokio::sync::mpsc::unbounded_channel;
use tokio::sync::watch;

use super::guard;
use super::maintenance::MaintenanceThread;
use super::threads::{Threads, Wiring};
use super::workers::Workers;
use crate::cluster::Member;
use crate::metrics::Metrics;
use driver::MemberDriver;
use engine::EngineThread;
pub(crate) use peers::{PeerListener, PeerSecurity};

/// Creates the node's task, and starts the engine's thread and the maintenance thread. Each ends after the one before it.
pub(crate) fn start(
    wiring: Wiring,
    member: Member,
    replica: Replica,
    store: ReplicaStore,
    peers: PeerListener,
) -> io::Result<Threads> {
    let Wiring {
        inbox,
        mut messages,
        started,
        metrics,
        schedule,
        backpressure,
    } = wiring;
    let (workers, mut others) = Workers::start(true, &inbox)?;
    let ((to_engine, inputs), (tasks, queued_tasks)) = (unbounded_channel(), mpsc::channel());
    let lease = member.deletion_lease();
    let maintenance = MaintenanceThread::new(started, member.node(), inbox.clone(), queued_tasks);
    let waker = to_engine.downgrade();
    let wake_engine = move || {
        _ = waker
            .upgrade()
            .map(|it| it.send(fencepost_cluster::Input::Wake))
    };
    let stages = Metrics::stages(metrics.as_deref());
    let engine = EngineThread {
        started,
        metrics,
        inputs,
        tasks,
        node: inbox.clone(),
    };
    others.push(guard::spawn("fencepost-raft", &inbox, move || {
        engine.run(replica, peers)
    })?);
    others.push(guard::spawn("fencepost-segments", &inbox, move || {
        maintenance.run_replica(store, schedule, lease, &backpressure, wake_engine)
    })?);
    let (publisher, checks) = watch::channel(member.node().checks());
    let driver = MemberDriver::new(member, started, to_engine, workers, publisher, stages);
    let node = Box::pin(async move {
        let ended = driver.run(&mut messages).await;
        messages.close().await;
        ended
    });
    Ok(Threads {
        node,
        others,
        stop_maintenance: None,
        checks,
    })
}
