//! The broker's machine: a disk that outlives processes, and at most one process, with the real node and the real storage.
//!
//! The server's threads take turns here. A turn is one call of what its thread would call, so that a process can end, and the
//! power fail, between any two of them; inside a turn it is at an operation of the disk.

mod process;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::node::{Clock, Node, NodeConfig, StartError};
use fencepost_storage::{OpenError, Options, Random, SimDisk, Storage};

use crate::client::BEGIN;
use crate::observer::SharedObserver;
use crate::plan::Plan;
use crate::report::Counts;
pub(crate) use process::{Process, Step, schedule, soon};

/// The machine.
#[derive(Debug)]
pub(crate) struct Machine {
    pub(crate) disk: SimDisk,
    options: Options,
    config: NodeConfig,
    random: Random,
    /// How many processes there have been.
    pub(crate) starts: u64,
    pub(crate) process: Option<Process>,
    /// How far the time of day is off, in milliseconds, and the most that it has been.
    offset: (i64, i64),
    /// The operation of the disk that is to fail.
    fails_at: Option<u64>,
    /// The fault by which an operation is to end the process, and how.
    pub(crate) armed: Option<(usize, Ending)>,
    /// The fault that waits for the next write of the journal.
    pub(crate) in_journal: Option<usize>,
    /// How long after the next start the power fails, if it is to.
    pub(crate) after_start: Option<Duration>,
    flush: Duration,
    observer: SharedObserver,
    is_full: bool,
    pub(crate) counts: Counts,
}

/// How a process ends against its will.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Alone: what it has written stays.
    Killed,
    /// With everything that was not flushed.
    PowerLoss,
}

/// Why a broker does not run.
#[derive(Debug)]
pub(crate) enum NotStarted {
    /// Something else went wrong, and it may be tried again.
    Interrupted,
    /// It refuses what its disk holds.
    Refused(String),
}

impl Machine {
    pub(crate) fn new(plan: &Plan, random: Random, observer: SharedObserver) -> Self {
        Self {
            disk: SimDisk::new(plan.seed),
            options: options(plan),
            config: config(plan),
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
            counts: Counts::default(),
        }
    }

    /// What the broker's process takes for the time.
    pub(crate) fn clock(&self, now: Duration) -> Clock {
        let passed = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        Clock {
            now: BEGIN.plus_millis(passed + self.offset.0),
            elapsed: now,
        }
    }

    /// Begins a process, and says under which epoch it leads its partitions.
    pub(crate) fn start(&mut self, now: Duration) -> Result<i32, NotStarted> {
        self.starts += 1;
        self.config.seed = self.random.number();
        let clock = self.clock(now);
        let opened = Storage::open(Arc::new(self.disk.clone()), self.options);
        let (storage, recovered) = match opened {
            Ok(opened) => opened,
            Err(error) => return Err(self.not_started(is_io(&error), error.to_string())),
        };
        self.counts.cut_off += u64::from(recovered.torn.is_some());
        let leader_epoch = recovered.leader_epoch.get();
        let watch = self.observer.borrow_mut().begins(storage.journal.last());
        let ends = (storage.journal, storage.reader);
        let node = match Node::open(self.config.clone(), clock, watch, ends, recovered) {
            Ok(node) => node,
            Err(error) => {
                let is_io = matches!(error, StartError::Io(_));
                return Err(self.not_started(is_io, error.to_string()));
            }
        };
        let disk = (storage.writer, storage.background);
        let around = (self.flush, Rc::clone(&self.observer));
        self.process = Some(Process::new(self.starts, node, disk, around, now));
        Ok(leader_epoch)
    }

    fn not_started(&mut self, is_io: bool, why: String) -> NotStarted {
        if self.disk.is_off() || is_io && self.is_excused() {
            NotStarted::Interrupted
        } else {
            NotStarted::Refused(why)
        }
    }

    /// Whether an error of the disk is the disk's: an operation has failed since this was last asked, or nothing more fits.
    pub(crate) fn is_excused(&mut self) -> bool {
        let has = self.fails_at.is_some_and(|at| self.disk.operations() >= at);
        if has {
            self.fails_at = None;
            self.counts.io_errors += 1;
        }
        has || self.is_full
    }

    /// How the process has ended in the middle of an operation, if it has.
    pub(crate) fn is_interrupted(&self) -> Option<Ending> {
        let armed = self.armed.filter(|_| self.disk.is_off());
        armed.map(|(_, how)| how)
    }

    /// Ends the process, if there is one.
    pub(crate) fn end(&mut self, how: Ending) -> Option<u64> {
        let process = self.process.take().map(|it| it.number);
        match how {
            Ending::Killed => self.disk.kill_instead(),
            Ending::PowerLoss => {
                self.disk.lose_power();
                self.counts.torn_writes = self.disk.torn();
                self.fails_at = None;
            }
        }
        match how {
            Ending::Killed => self.counts.crashes += 1,
            Ending::PowerLoss => self.counts.power_losses += 1,
        }
        self.armed = None;
        process
    }

    /// The next operation of the disk but so many ends the process. No, where another one is to do that already.
    pub(crate) fn arm(&mut self, fault: usize, how: Ending, operations: u64) -> bool {
        if self.armed.is_some() {
            return false;
        }
        self.armed = Some((fault, how));
        self.disk
            .cut_power_at(self.disk.operations() + 1 + operations);
        true
    }

    /// The next operation of the disk but so many fails.
    pub(crate) fn fail(&mut self, operations: u64) {
        let at = self.disk.operations() + 1 + operations;
        self.fails_at = Some(at);
        self.disk.fail_at(at);
    }

    /// Nothing more fits on the disk but so many bytes.
    pub(crate) fn fill(&mut self, left: u64) {
        let used: u64 = self.disk.files().iter().map(|(_, length)| length).sum();
        self.disk.set_capacity(used + left);
        self.is_full = true;
        self.counts.full_disks += 1;
    }

    /// There is room again.
    pub(crate) fn make_room(&mut self) {
        self.disk.set_capacity(u64::MAX);
        self.is_full = false;
    }

    /// The time of day moves.
    pub(crate) fn step_clock(&mut self, millis: i64) {
        let offset = self.offset.0 + millis;
        self.offset = (offset, self.offset.1.max(offset));
        self.counts.clock_steps += 1;
    }

    /// The time of day goes on where it was latest: what has a deadline meets it.
    pub(crate) fn mend_clock(&mut self) {
        self.offset.0 = self.offset.1;
    }
}

pub(crate) fn config(plan: &Plan) -> NodeConfig {
    let advertised = ("broker".to_owned(), 9092);
    let mut config = NodeConfig::new(advertised, plan.transaction_version);
    config.coordinator.transaction_log_partitions = 2;
    config.coordinator.offsets_partitions = 2;
    // Nobody waits for longer than a transaction may last.
    config.timeouts_every = Duration::from_millis(100);
    config.group.initial_rebalance_delay_ms = 0;
    config.group.min_session_timeout_ms = 100;
    config.consumer_groups.session_timeout_ms = 1500;
    config.consumer_groups.assignment_interval_ms = 50;
    config.producer_id_block = 3;
    config.held_bytes = plan.held_bytes;
    config.tamper = plan.tamper;
    config
}

pub(crate) fn options(plan: &Plan) -> Options {
    Options {
        fsync: plan.fsync,
        journal_file_bytes: 48 << 10,
        segment_bytes: 4000,
        ..Options::default()
    }
}

fn is_io(error: &OpenError) -> bool {
    matches!(error, OpenError::Io { .. })
}
