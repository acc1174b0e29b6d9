//! The broker's machine: a disk that outlives processes, and at most one process running the production node and storage.
//!
//! The server's threads take turns. A turn is one call that the real thread would make. A crash or power loss can occur between
//! any two turns, or at a disk operation within a turn.

mod process;
mod settings;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::node::{Clock, Node, Position, StartError};
use fencepost_storage::{OpenError, Random, SimDisk, Storage};

use crate::event_queue::BEGIN;
use crate::observer::SharedObserver;
use crate::plan::Plan;
use crate::report::Counts;
pub(crate) use process::{Process, Step, soon};
pub(crate) use settings::Settings;

/// The machine.
#[derive(Debug)]
pub(crate) struct Machine {
    pub(crate) disk: SimDisk,
    settings: Settings,
    random: Random,
    /// The number of processes started so far.
    pub(crate) starts: u64,
    pub(crate) process: Option<Process>,
    /// The wall clock's current and maximum offset, in milliseconds.
    offset: (i64, i64),
    /// The number of the disk operation that will fail.
    fails_at: Option<u64>,
    /// The fault that will end the process at a disk operation, and how.
    pub(crate) armed: Option<(usize, CrashKind)>,
    /// The fault that waits for the next journal write.
    pub(crate) in_journal: Option<usize>,
    /// The delay from the next start to a power loss, if one is planned.
    pub(crate) after_start: Option<Duration>,
    flush: Duration,
    observer: SharedObserver,
    is_full: bool,
    has_io_fault: bool,
    pub(crate) counts: Counts,
}

/// How a process crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CrashKind {
    /// Only the process dies, so its writes survive.
    Killed,
    /// Writes that were not fsynced may be lost.
    PowerLoss,
}

/// Why the broker failed to start.
#[derive(Debug)]
pub(crate) enum NotStarted {
    /// An injected fault interrupted startup, which can be retried.
    Interrupted,
    /// The broker rejected the contents of its disk.
    Refused(String),
}

impl Machine {
    pub(crate) fn new(
        plan: &Plan,
        settings: Settings,
        random: Random,
        observer: SharedObserver,
    ) -> Self {
        Self {
            disk: SimDisk::with_varied_buffers(plan.seed),
            settings,
            random,
            starts: 0,
            process: None,
            offset: (0, 0),
            fails_at: None,
            armed: None,
            in_journal: None,
            after_start: None,
            flush: plan.flush,
            observer,
            is_full: false,
            has_io_fault: false,
            counts: Counts::default(),
        }
    }

    /// The time as the broker process sees it.
    pub(crate) fn clock(&self, now: Duration) -> Clock {
        let passed = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        Clock {
            now: BEGIN.plus_millis(passed + self.offset.0),
            elapsed: now,
        }
    }

    /// Starts a process and returns its partitions' leader epoch and the journal position that it has recovered.
    pub(crate) fn start(&mut self, now: Duration) -> Result<(i32, Position), NotStarted> {
        self.starts += 1;
        self.settings.node.seed = self.random.number();
        let clock = self.clock(now);
        let opened = Storage::open(Arc::new(self.disk.clone()), self.settings.storage);
        let (mut storage, recovered) = match opened {
            Ok(opened) => opened,
            Err(error) => return Err(self.not_started(is_io(&error), error.to_string())),
        };
        self.counts.cut_off += u64::from(recovered.torn.is_some());
        let leader_epoch = recovered.leader_epoch.get();
        let position = storage.journal.last();
        let watch = self.observer.borrow_mut().begins(position);
        self.settings.apply_to(&mut storage.background);
        let ends = (storage.journal, storage.reader);
        let node = match Node::open(self.settings.node.clone(), clock, watch, ends, recovered) {
            Ok(node) => node,
            Err(error) => {
                let is_io = matches!(error, StartError::Io(_));
                return Err(self.not_started(is_io, error.to_string()));
            }
        };
        let disk = (storage.writer, storage.background, self.settings.schedule);
        let around = (
            self.flush,
            self.settings.swarm.threads,
            Rc::clone(&self.observer),
        );
        self.process = Some(Process::new(self.starts, node, disk, around, now));
        Ok((leader_epoch, position))
    }

    fn not_started(&mut self, is_io: bool, why: String) -> NotStarted {
        if self.disk.is_off() || is_io && self.is_excused() {
            NotStarted::Interrupted
        } else {
            NotStarted::Refused(why)
        }
    }

    /// Whether an injected fault explains an I/O error: an operation has failed since the last call, or the disk is full.
    pub(crate) fn is_excused(&mut self) -> bool {
        let has = self.fails_at.is_some_and(|at| self.disk.operations() >= at);
        if has {
            self.fails_at = None;
            self.counts.io_errors += 1;
        }
        has || self.is_full
    }

    /// Whether the disk has failed or been full, or is about to fail.
    pub(crate) fn has_disk_fault(&self) -> bool {
        self.has_io_fault || self.counts.full_disks > 0
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// How the process crashed during a disk operation, if it did.
    pub(crate) fn is_interrupted(&self) -> Option<CrashKind> {
        let armed = self.armed.filter(|_| self.disk.is_off());
        armed.map(|(_, how)| how)
    }

    /// Ends the process, if there is one.
    pub(crate) fn end(&mut self, how: CrashKind) -> Option<u64> {
        let process = self.process.take().map(|it| it.number);
        match how {
            CrashKind::Killed => self.disk.kill_instead(),
            CrashKind::PowerLoss => {
                self.disk.lose_power();
                self.counts.torn_writes = self.disk.torn();
                self.fails_at = None;
            }
        }
        match how {
            CrashKind::Killed => self.counts.crashes += 1,
            CrashKind::PowerLoss => self.counts.power_losses += 1,
        }
        self.armed = None;
        process
    }

    /// Arms a crash after `operations` more disk operations. Returns `false` if one is already armed.
    pub(crate) fn arm(&mut self, fault: usize, how: CrashKind, operations: u64) -> bool {
        if self.armed.is_some() {
            return false;
        }
        self.armed = Some((fault, how));
        self.disk
            .cut_power_at(self.disk.operations() + 1 + operations);
        true
    }

    /// Injects one I/O error after `operations` more disk operations.
    pub(crate) fn fail(&mut self, operations: u64) {
        let at = self.disk.operations() + 1 + operations;
        (self.fails_at, self.has_io_fault) = (Some(at), true);
        self.disk.fail_at(at);
    }

    /// Limits the disk's free space to `left` bytes.
    pub(crate) fn fill(&mut self, left: u64) {
        let used: u64 = self.disk.files().iter().map(|(_, length)| length).sum();
        self.disk.set_capacity(used + left);
        self.is_full = true;
        self.counts.full_disks += 1;
    }

    /// Lifts the limit on disk space.
    pub(crate) fn lift_disk_limit(&mut self) {
        self.disk.set_capacity(u64::MAX);
        self.is_full = false;
    }

    /// Steps the wall clock.
    pub(crate) fn step_clock(&mut self, millis: i64) {
        let offset = self.offset.0 + millis;
        self.offset = (offset, self.offset.1.max(offset));
        self.counts.clock_steps += 1;
    }

    /// Restores the wall clock's maximum offset, so that pending deadlines expire on time.
    pub(crate) fn mend_clock(&mut self) {
        self.offset.0 = self.offset.1;
    }
}

fn is_io(error: &OpenError) -> bool {
    matches!(error, OpenError::Io { .. })
}
