//! The single-node journal: a thread that commits each group with one write and one fsync.

use std::io;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use fencepost_storage::{Group, Writer};
use tracing::warn;

use super::message::Message;
use crate::commit::Journal;
use crate::metrics::Metrics;

/// After this idle time the end of the journal is marked, so that recovery can tell corruption from a torn write.
const IDLE: Duration = Duration::from_millis(50);
/// A slower commit is logged.
const SLOW: Duration = Duration::from_secs(1);

/// The node's end of the writer thread.
pub(super) struct LocalJournal(pub(super) mpsc::Sender<Group>);

impl Journal for LocalJournal {
    fn propose(&mut self, group: Group) {
        // A writer that has stopped sends `Message::Failed`.
        let _ = self.0.send(group);
    }
}

/// Commits groups until the node stops or the disk fails.
pub(super) fn run(
    mut writer: Writer,
    groups: &mpsc::Receiver<Group>,
    node: &mpsc::Sender<Message>,
    metrics: Option<&Metrics>,
) -> io::Result<()> {
    let (started, mut is_idle) = (Instant::now(), false);
    loop {
        writer.flush_if_due(started.elapsed())?;
        match groups.recv_timeout(IDLE) {
            Ok(group) => {
                is_idle = false;
                let (began, flushes) = (Instant::now(), writer.flushes());
                let position = writer.write(&[group])?;
                let took = began.elapsed();
                if let Some(metrics) = metrics {
                    metrics.written(took, writer.flushes() - flushes);
                }
                if took >= SLOW {
                    warn!(?took, "slow fsync: all responses wait for the disk");
                }
                // If the node has stopped, the next receive fails.
                let _ = node.send(Message::Committed(position));
            }
            Err(RecvTimeoutError::Timeout) if is_idle => {}
            Err(RecvTimeoutError::Timeout) => {
                is_idle = true;
                writer.rest()?;
            }
            // The last checkpoint may leave entries in the journal, and a clean shutdown is durable in every fsync mode.
            Err(RecvTimeoutError::Disconnected) => return writer.flush(),
        }
    }
}
