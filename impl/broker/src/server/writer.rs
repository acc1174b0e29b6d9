//! The single-node journal. Its thread commits each group with one write and one fsync. A small group that needs no fsync is
//! written by the node itself, because waking that thread and being woken by it would cost more than the write.

use std::io;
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
}

impl Shared {
    fn write(&mut self, group: Group) -> io::Result<Position> {
        let (began, flushes) = (Instant::now(), self.writer.flushes());
        let position = self.writer.write(&[group])?;
        let took = began.elapsed();
        if let Some(metrics) = &self.metrics {
            metrics.written(took, self.writer.flushes() - flushes);
        }
        if took >= SLOW {
            warn!(?took, "slow fsync: all responses wait for the disk");
        }
        Ok(position)
    }
}

/// The node's end of the journal.
pub(super) struct LocalJournal {
    groups: mpsc::Sender<Group>,
    shared: Arc<Mutex<Shared>>,
    written: Option<io::Result<Position>>,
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
            shared: Arc::new(Mutex::new(Shared { writer, metrics })),
            written: None,
        };
        let (shared, node) = (Arc::clone(&journal.shared), inbox.clone());
        let work = move || run(&shared, &proposed, &node);
        Ok((journal, guard::spawn("fencepost-journal", inbox, work)?))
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
            Some(mut shared) => self.written = Some(shared.write(group)),
            // A writer that has stopped sends `Message::Failed`.
            None => _ = self.groups.send(group),
        }
    }
}

/// Commits groups until the node stops or the disk fails.
fn run(shared: &Mutex<Shared>, groups: &mpsc::Receiver<Group>, node: &Inbox) -> io::Result<()> {
    let started = Instant::now();
    loop {
        let next = groups.recv_timeout(IDLE);
        let mut shared = shared
            .lock()
            .map_err(|_| io::Error::other("a journal write panicked"))?;
        match next {
            Ok(group) => {
                let position = shared.write(group)?;
                // If the node has stopped, the next receive fails.
                let _ = node.send(Message::Committed(position));
            }
            Err(RecvTimeoutError::Timeout) => shared.writer.rest()?,
            // The last checkpoint may leave entries in the journal, and a clean shutdown is durable in every fsync mode.
            Err(RecvTimeoutError::Disconnected) => return shared.writer.flush(),
        }
        shared.writer.flush_if_due(started.elapsed())?;
    }
}
