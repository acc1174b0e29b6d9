//! The log maintenance scheduler: checkpoints, retention, compaction and free-space checks.
//!
//! It has no thread or clock. The server and the simulator both run it, each as its own [`Host`].

mod lease;

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use fencepost::types::Offset;
use fencepost_storage::{Background, PartitionId};

use crate::clock::{Clock, Interval};
#[doc(hidden)]
pub use lease::DeletionLease;

/// When maintenance tasks run.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Schedule {
    /// The longest pause between two calls of [`Scheduler::tick`].
    pub tick: Duration,
    /// Journal entries are moved to segments when they reach this many bytes.
    pub checkpoint_bytes: usize,
    /// They are also moved when they have waited this long.
    pub checkpoint_age: Duration,
    /// `log.retention.check.interval.ms`.
    pub retention: Duration,
    /// `log.cleaner.backoff.ms`. `None` disables compaction.
    pub compaction: Option<Duration>,
}

impl Default for Schedule {
    fn default() -> Self {
        Self {
            tick: Duration::from_millis(250),
            checkpoint_bytes: 64 << 20,
            checkpoint_age: Duration::from_secs(10),
            retention: Duration::from_secs(60),
            compaction: Some(Duration::from_secs(60)),
        }
    }
}

/// A result of maintenance, for `Node::maintained`.
#[derive(Debug)]
#[non_exhaustive]
pub enum Report {
    /// Segments hold everything below these offsets.
    Stored(BTreeMap<PartitionId, Offset>),
    /// Retention allows these log start offsets.
    Expired(Vec<(PartitionId, Offset)>),
    /// Whether the disk is nearly full.
    LowOnSpace(bool),
}

/// The environment of the scheduler.
pub trait Host {
    /// The node's time, including `clock.offset.ms`.
    fn clock(&self) -> Clock;
    /// Delivers a result to the node.
    fn report(&mut self, report: Report);
    /// Whether a running compaction or series of checkpoint steps should be abandoned.
    fn is_stopping(&self) -> bool;
}

/// Decides which maintenance task is due, and runs it.
#[derive(Debug)]
pub struct Scheduler {
    schedule: Schedule,
    /// When uncheckpointed journal entries were first seen.
    backlog_since: Option<Duration>,
    has_failed_checkpoint: bool,
    retention: Interval,
    compaction: Interval,
    lease: Option<DeletionLease>,
}

impl Scheduler {
    /// A scheduler whose intervals start at monotonic time `elapsed`.
    #[must_use]
    pub fn new(schedule: Schedule, elapsed: Duration) -> Self {
        Self {
            schedule,
            backlog_since: None,
            has_failed_checkpoint: false,
            lease: None,
            retention: Interval::new(schedule.retention, elapsed),
            compaction: Interval::new(schedule.compaction.unwrap_or(Duration::MAX), elapsed),
        }
    }

    /// With a lease, retention and compaction wait until it is held.
    #[doc(hidden)]
    #[must_use]
    pub fn with_lease(self, lease: Option<DeletionLease>) -> Self {
        Self { lease, ..self }
    }

    fn may_delete(&self, host: &impl Host) -> bool {
        self.lease
            .as_ref()
            .is_none_or(|lease| lease.is_held(host.clock().elapsed))
    }

    /// How long the host may wait before the next [`Self::tick`]. Fast producers fill the backlog within one ordinary pause, and
    /// would then wait while the disk is idle.
    #[must_use]
    pub fn pause(&self, storage: &Background) -> Duration {
        let is_filling = storage.new_bytes() >= self.schedule.checkpoint_bytes / 8;
        if is_filling && !self.has_failed_checkpoint {
            return self.schedule.tick / 25;
        }
        self.schedule.tick
    }

    /// Runs the tasks that are due. A task that fails is logged and retried later.
    ///
    /// # Errors
    /// The state of the disk is unknown, so the broker must stop.
    pub fn tick(&mut self, storage: &mut Background, host: &mut impl Host) -> io::Result<()> {
        self.run_short_tasks(storage, host)?;
        if self.may_delete(host) && self.compaction.fire(host.clock().elapsed) {
            // The node serves uncompacted batches from memory until it learns that segments hold them.
            if storage.is_waiting() {
                self.checkpoint(storage, host)?;
            }
            self.compact(storage, host)?;
        }
        Ok(())
    }

    /// Writes one last checkpoint step. The next start replays any remaining partitions from the journal.
    ///
    /// # Errors
    /// As [`Self::tick`].
    pub fn shut_down(self, storage: &mut Background, host: &mut impl Host) -> io::Result<()> {
        tolerate(checkpoint_step(storage, host), storage, "writing segments")
    }

    fn run_short_tasks(
        &mut self,
        storage: &mut Background,
        host: &mut impl Host,
    ) -> io::Result<()> {
        let Clock { now, elapsed } = host.clock();
        self.backlog_since = storage
            .is_waiting()
            .then(|| self.backlog_since.unwrap_or(elapsed));
        let is_old = self
            .backlog_since
            .is_some_and(|since| elapsed >= since + self.schedule.checkpoint_age);
        let has_reclaimed = storage.reclaim_from_backups();
        if has_reclaimed {
            tracing::warn!(
                "the disk is nearly full, so a slow backup no longer keeps deleted records; it must begin a new round"
            );
        }
        if is_old
            || has_reclaimed
            || storage.has_export_request()
            || storage.new_bytes() >= self.schedule.checkpoint_bytes
        {
            self.checkpoint(storage, host)?;
        }
        if self.may_delete(host) && self.retention.fire(elapsed) {
            host.report(Report::Expired(storage.expired(now)));
        }
        let checked = storage
            .is_low_on_space()
            .map(|is_low| host.report(Report::LowOnSpace(is_low)));
        tolerate(checked, storage, "checking free space")
    }

    fn checkpoint(&mut self, storage: &mut Background, host: &mut impl Host) -> io::Result<()> {
        self.backlog_since = None;
        let mut stored = checkpoint_step(storage, host);
        while stored.is_ok() && storage.has_more_steps() && !host.is_stopping() {
            stored = checkpoint_step(storage, host);
        }
        self.has_failed_checkpoint = stored.is_err();
        tolerate(stored, storage, "writing segments")
    }

    /// Compaction can take long, so the short tasks keep running between its steps.
    fn compact(&mut self, storage: &mut Background, host: &mut impl Host) -> io::Result<()> {
        let Clock { now, elapsed } = host.clock();
        let mut tick = Interval::new(self.schedule.tick, elapsed);
        let mut short_tasks = Ok(());
        let compacted = storage.compact_while(now, |storage| {
            if short_tasks.is_ok() && tick.fire(host.clock().elapsed) {
                short_tasks = self.run_short_tasks(storage, host);
            }
            short_tasks.is_ok() && !host.is_stopping() && self.may_delete(host)
        });
        short_tasks?;
        tolerate(compacted, storage, "compacting")
    }
}

fn checkpoint_step(storage: &mut Background, host: &mut impl Host) -> io::Result<()> {
    let stored = storage.checkpoint_step(host.clock().now)?;
    host.report(Report::Stored(stored.below));
    Ok(())
}

/// Logs an error that a retry can repair. A failed rename or directory fsync is fatal: a second fsync could succeed falsely.
fn tolerate(result: io::Result<()>, storage: &Background, task: &str) -> io::Result<()> {
    if let Err(error) = result {
        if storage.is_in_doubt() {
            return Err(io::Error::new(error.kind(), format!("{task}: {error}")));
        }
        tracing::error!("{task}: {error}");
    }
    Ok(())
}

#[cfg(test)]
mod tests;
