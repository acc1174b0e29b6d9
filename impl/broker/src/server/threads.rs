//! The threads behind the client listeners, and how a single node starts them.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Instant;

use fencepost_cluster::Task;
use fencepost_storage::{Background, Writer};
use tokio::sync::watch;

use super::backpressure::Backpressure;
use super::driver::Driver;
use super::guard;
use super::maintenance::MaintenanceThread;
use super::message::{Inbox, Messages};
use super::workers::Workers;
use super::writer::LocalJournal;
use crate::maintenance::Schedule;
use crate::metrics::Metrics;
use crate::node::{Checks, Clock, Node};

/// The handles that the server provides to its threads.
pub(crate) struct Wiring {
    pub(super) inbox: Inbox,
    pub(super) messages: Messages,
    pub(super) started: Instant,
    pub(super) metrics: Option<Arc<Metrics>>,
    pub(super) schedule: Schedule,
    pub(super) backpressure: Backpressure,
}

impl Wiring {
    pub(crate) fn clock(&self) -> Clock {
        Clock::system(self.started)
    }
}

pub(super) type NodeTask = Pin<Box<dyn Future<Output = io::Result<()>> + Send>>;

pub(crate) struct Threads {
    /// The server chooses the thread that runs it.
    pub(super) node: NodeTask,
    /// The storage and worker threads.
    pub(super) others: Vec<JoinHandle<io::Result<()>>>,
    /// Dropping it makes the maintenance thread write its last checkpoint.
    pub(super) stop_maintenance: Option<mpsc::Sender<Task>>,
    pub(super) checks: watch::Receiver<Checks>,
}

pub(crate) fn start_single(
    wiring: Wiring,
    node: Node,
    disk: Option<(Writer, Background)>,
) -> io::Result<Threads> {
    let Wiring {
        inbox,
        mut messages,
        started,
        metrics,
        schedule,
        backpressure,
    } = wiring;
    if let Some(logs) = node.state().store.reader() {
        backpressure.watch(logs.clone());
    }
    let (workers, mut others) = Workers::start(disk.is_some(), &inbox)?;
    let stages = Metrics::stages(metrics.as_deref());
    let (mut journal, mut stop_maintenance) = (None, None);
    if let Some((writer, background)) = disk {
        let (local, thread) = LocalJournal::start(writer, metrics, &inbox)?;
        others.push(thread);
        let (stopper, stop) = mpsc::channel();
        let maintenance = MaintenanceThread::new(started, &node, inbox.clone(), stop);
        others.push(guard::spawn("fencepost-segments", &inbox, move || {
            maintenance.run(background, schedule)
        })?);
        (journal, stop_maintenance) = (Some(local), Some(stopper));
    }
    let (_, checks) = watch::channel(node.checks());
    let driver = Driver::new(node, started, journal, workers, stages);
    let node = Box::pin(async move {
        let ended = driver.run(&mut messages).await;
        messages.close().await;
        ended
    });
    Ok(Threads {
        node,
        others,
        stop_maintenance,
        checks,
    })
}
