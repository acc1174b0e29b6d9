//! The threads behind the client listeners, and how a single node starts them.

use std::io;
use std::sync::{Arc, mpsc};
use std::thread::{Builder, JoinHandle};
use std::time::Instant;

use fencepost_cluster::Task;
use fencepost_storage::{Background, Writer};
use tokio::sync::watch;

use super::driver::Driver;
use super::guard;
use super::maintenance::MaintenanceThread;
use super::message::Message;
use super::workers::Workers;
use super::writer::{self, LocalJournal};
use crate::maintenance::Schedule;
use crate::metrics::Metrics;
use crate::node::{Checks, Clock, Node};

/// The handles that the server provides to its threads.
pub(crate) struct Wiring {
    pub(super) inbox: mpsc::Sender<Message>,
    pub(super) messages: mpsc::Receiver<Message>,
    pub(super) started: Instant,
    pub(super) metrics: Option<Arc<Metrics>>,
    pub(super) schedule: Schedule,
}

impl Wiring {
    pub(crate) fn clock(&self) -> Clock {
        Clock::system(self.started)
    }
}

pub(crate) struct Threads {
    pub(super) node: JoinHandle<io::Result<()>>,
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
        messages,
        started,
        metrics,
        schedule,
    } = wiring;
    let (workers, mut others) = Workers::start(disk.is_some(), &inbox)?;
    let (mut journal, mut stop_maintenance) = (None, None);
    if let Some((writer, background)) = disk {
        let ((proposals, groups), done) = (mpsc::channel(), inbox.clone());
        let write = move || writer::run(writer, &groups, &done, metrics.as_deref());
        others.push(guard::spawn("fencepost-journal", &inbox, write)?);
        let (stopper, stop) = mpsc::channel();
        let maintenance = MaintenanceThread::new(started, &node, inbox.clone(), stop);
        others.push(guard::spawn("fencepost-segments", &inbox, move || {
            maintenance.run(background, schedule)
        })?);
        (journal, stop_maintenance) = (Some(LocalJournal(proposals)), Some(stopper));
    }
    let (_, checks) = watch::channel(node.checks());
    let driver = Driver::new(node, started, journal, workers);
    let node = Builder::new()
        .name("fencepost-node".to_owned())
        .spawn(move || driver.run(&messages))?;
    Ok(Threads {
        node,
        others,
        stop_maintenance,
        checks,
    })
}
