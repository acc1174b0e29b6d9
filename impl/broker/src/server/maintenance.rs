//! The thread that runs the maintenance scheduler.

use std::cell::OnceCell;
use std::io;
use std::sync::mpsc::{self, RecvTimeoutError, TryRecvError};
use std::time::Instant;

use fencepost_cluster::Task;
use fencepost_storage::Background;
use fencepost_storage::replica::ReplicaStore;

use super::backpressure::Backpressure;
use super::message::{Inbox, Message};
use crate::maintenance::{DeletionLease, Host, Report, Schedule, Scheduler};
use crate::node::{Clock, Node};

pub(super) struct MaintenanceThread {
    started: Instant,
    clock_offset_ms: i64,
    node: Inbox,
    /// The replication engine's work. Disconnected when the node has stopped.
    tasks: mpsc::Receiver<Task>,
    /// The task that has interrupted a compaction.
    urgent: OnceCell<Task>,
}

impl MaintenanceThread {
    pub(super) fn new(
        started: Instant,
        node: &Node,
        inbox: Inbox,
        tasks: mpsc::Receiver<Task>,
    ) -> Self {
        Self {
            started,
            clock_offset_ms: node.state().config.clock_offset_ms,
            node: inbox,
            tasks,
            urgent: OnceCell::new(),
        }
    }

    /// A checkpoint must be due before producers have to wait for one.
    fn scheduler(&self, mut schedule: Schedule, storage: &Background) -> Scheduler {
        let file_bytes = usize::try_from(storage.journal_file_bytes()).unwrap_or(usize::MAX);
        schedule.checkpoint_bytes = schedule.checkpoint_bytes.min(file_bytes);
        Scheduler::new(schedule, self.started.elapsed())
    }

    pub(super) fn run(mut self, mut storage: Background, schedule: Schedule) -> io::Result<()> {
        yield_to_requests();
        let mut scheduler = self.scheduler(schedule, &storage);
        while let Err(RecvTimeoutError::Timeout) =
            self.tasks.recv_timeout(scheduler.pause(&storage))
        {
            scheduler.tick(&mut storage, &mut self)?;
        }
        scheduler.shut_down(&mut storage, &mut self)
    }

    /// Keeps its priority, because a new leader waits for this thread to load its state.
    pub(super) fn run_replica(
        mut self,
        mut store: ReplicaStore,
        schedule: Schedule,
        lease: Option<DeletionLease>,
        backpressure: &Backpressure,
        wake_engine: impl Fn(),
    ) -> io::Result<()> {
        let mut scheduler = self
            .scheduler(schedule, store.background())
            .with_lease(lease);
        loop {
            backpressure.watch(store.reader());
            let pause = scheduler.pause(store.background());
            match self
                .urgent
                .take()
                .map_or_else(|| self.tasks.recv_timeout(pause), Ok)
            {
                Ok(task) => {
                    task.run(&mut store);
                    wake_engine();
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    return scheduler.shut_down(store.background(), &mut self);
                }
            }
            scheduler.tick(store.background(), &mut self)?;
        }
    }
}

/// Gives this thread about a third of the share of any other, when they compete for a core. After a burst, its segment writes would
/// otherwise take a core from the consumers of that burst. If they fall too far behind, producers wait and free the CPU.
fn yield_to_requests() {
    // Elsewhere, the priority is that of the whole process.
    if cfg!(target_os = "linux") {
        // The thread works at any priority.
        let _ = rustix::process::nice(5);
    }
}

impl Host for MaintenanceThread {
    fn clock(&self) -> Clock {
        let clock = Clock::system(self.started);
        Clock {
            now: clock.now.plus_millis(self.clock_offset_ms),
            ..clock
        }
    }

    fn report(&mut self, report: Report) {
        // A node that has stopped needs no reports.
        let _ = self.node.send(Message::Maintained(report));
    }

    fn is_stopping(&self) -> bool {
        self.urgent.get().is_some()
            || match self.tasks.try_recv() {
                Ok(task) => self.urgent.set(task).is_ok(),
                Err(error) => error == TryRecvError::Disconnected,
            }
    }
}
