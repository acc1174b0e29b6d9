//! The single-node journal. Its thread commits each group with one write and one fsync. A small group that needs no fsync is
//! written by the node itself, because waking that thread and being woken by it would cost more than the write.

use std::io;
use std::slice;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use fencepost_storage::{Group, Position, Writer};
use tracing::warn;

use super::guard;
use super::message::{Inbox, Message};
use crate::commit::Journal;
use crate::metrics::Metrics;

/// After this idle time the end of the journal is marked, so that recovery can tell corruption from a torn write.
const IDLE: Duration = Duration::from_millis(50);
/// A slower commit is logged.
const SLOW: Duration = Duration::from_secs(1);

/// The commit gate has at most one group in flight, so the two threads cannot reorder groups.
struct Shared {
    writer: Writer,
    metrics: Option<Arc<Metrics>>,
    /// The group that the disk had no space for. The thread retries it.
    waiting: Option<Group>,
}

impl Shared {
    /// `None` if the group must wait for disk space.
    fn write(&mut self, group: Group) -> io::Result<Option<Position>> {
        let (began, flushes) = (Instant::now(), self.writer.flushes());
        let Some(position) = self.writer.write_unless_full(slice::from_ref(&group))? else {
            self.waiting = Some(group);
            return Ok(None);
        };
        let took = began.elapsed();
        if let Some(metrics) = &self.metrics {
            metrics.written(took, self.writer.flushes() - flushes);
        }
        if took >= SLOW {
            warn!(?took, "slow fsync: all responses wait for the disk");
        }
        Ok(Some(position))
    }
}

/// The node's end of the journal.
pub(super) struct LocalJournal {
    groups: mpsc::Sender<Group>,
    shared: Arc<Mutex<Shared>>,
    written: Option<io::Result<Position>>,
    /// Outside the lock, which a hanging fsync would hold.
    is_stopping: Arc<AtomicBool>,
}

impl LocalJournal {
    /// Starts the thread, which ends when the journal is dropped.
    pub(super) fn start(
        writer: Writer,
        metrics: Option<Arc<Metrics>>,
        inbox: &Inbox,
    ) -> io::Result<(Self, JoinHandle<io::Result<()>>)> {
        let (groups, proposed) = mpsc::channel();
        let journal = Self {
            groups,
            shared: Arc::new(Mutex::new(Shared {
                writer,
                metrics,
                waiting: None,
            })),
            written: None,
            is_stopping: Arc::default(),
        };
        let (shared, node) = (Arc::clone(&journal.shared), inbox.clone());
        let is_stopping = Arc::clone(&journal.is_stopping);
        let work = move || run(&shared, &proposed, &node, &is_stopping);
        Ok((journal, guard::spawn("fencepost-journal", inbox, work)?))
    }

    /// From now on a full disk is an error, so that it cannot hold up the shutdown.
    pub(super) fn begin_shutdown(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// The result of the last proposal if it was written at once. Otherwise it arrives as a message.
    pub(super) fn take_written(&mut self) -> Option<io::Result<Position>> {
        self.written.take()
    }
}

impl Journal for LocalJournal {
    fn propose(&mut self, group: Group) {
        // The thread holds the lock during an fsync for `flush.ms`.
        let shared = self.shared.try_lock().ok();
        match shared.filter(|it| it.writer.is_quick(&group)) {
            Some(mut shared) => self.written = shared.write(group).transpose(),
            // A writer that has stopped sends `Message::Failed`.
            None => _ = self.groups.send(group),
        }
    }
}

/// Commits groups until the node stops or the disk fails.
fn run(
    shared: &Mutex<Shared>,
    groups: &mpsc::Receiver<Group>,
    node: &Inbox,
    is_stopping: &AtomicBool,
) -> io::Result<()> {
    let started = Instant::now();
    let mut was_full = false;
    loop {
        let next = groups.recv_timeout(IDLE);
        let mut shared = shared
            .lock()
            .map_err(|_| io::Error::other("a journal write panicked"))?;
        let is_retry = shared.waiting.is_some();
        let next = next.or_else(|error| match error {
            RecvTimeoutError::Timeout => shared.waiting.take().ok_or(error),
            RecvTimeoutError::Disconnected => Err(error),
        });
        match next {
            Ok(group) => {
                let written = shared.write(group)?;
                if let Some(position) = written {
                    // If the node has stopped, the next receive fails.
                    let _ = node.send(Message::Committed(position));
                }
            }
            Err(RecvTimeoutError::Timeout) => shared.writer.rest()?,
            // The last checkpoint may leave entries in the journal, and a clean shutdown is durable in every fsync mode.
            Err(RecvTimeoutError::Disconnected) => return shared.writer.flush(),
        }
        // The first retry goes to the spare file.
        let is_full = is_retry && shared.waiting.is_some();
        if is_full && is_stopping.load(Ordering::Relaxed) {
            let message = "the disk has no space for the journal's unacknowledged writes";
            return Err(io::Error::new(io::ErrorKind::StorageFull, message));
        }
        if is_full && !was_full {
            warn!("the disk is full: all responses wait until it has free space");
        }
        was_full = is_full;
        shared.writer.flush_if_due(started.elapsed())?;
    }
}
