//! What the server's connection, worker and maintenance threads do around the node, through the entry points that they use.

use std::cell::Cell;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::maintenance::{Host, Report};
use fencepost_broker::node::{Clock, Job, JobDone, Node, Request, Unchecked};
use fencepost_storage::{Random, ReadAhead};

/// Longer than a checkpoint, a retention check and a compaction pass take to follow each other.
const LONGEST_STALL_MICROS: u64 = 1_500_000;

/// A seed's choices.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Threads {
    /// Whether connections validate records. Otherwise the node starts a job, as it does when a topic has changed meanwhile.
    pub validate_early: bool,
    /// Whether background work sometimes waits for whole runs of other tasks.
    pub stall: bool,
}

impl Threads {
    pub(crate) fn receive(self, frame: Bytes, node: &Node, clock: Clock) -> Request {
        match Unchecked::read(frame.clone()) {
            Ok(unchecked) if self.validate_early => node.checks().check(unchecked, clock.now),
            Ok(_) | Err(_) => frame.into(),
        }
    }

    /// Returns the result, and how long the worker holds it.
    pub(crate) fn run(self, job: Job, now: Duration, random: &mut Random) -> (JobDone, Duration) {
        let delay = self.delay(&job, now, random);
        let (done, ahead) = job.run_and_plan();
        // Otherwise the next fetch comes first, and does the planned read itself.
        if delay.is_zero() {
            ahead.into_iter().for_each(ReadAhead::run);
        }
        (done, delay)
    }

    /// How long a worker stalls at either end of a job.
    pub(crate) fn delay(self, job: &Job, now: Duration, random: &mut Random) -> Duration {
        // A consumer with small fetches needs quiet periods to meet its deadline.
        let is_quiet = now.as_secs() % 20 >= 6;
        match self.stall && !is_quiet && job.takes_disk() && random.chance(20) {
            true => Duration::from_micros(random.below(LONGEST_STALL_MICROS)),
            false => Duration::ZERO,
        }
    }
}

/// One turn of the maintenance thread, during which time stands still.
pub(crate) struct Maintenance {
    pub reports: Vec<Report>,
    clock: Clock,
    /// The number of steps until other work interrupts a checkpoint or a compaction.
    steps: Cell<u64>,
}

impl Maintenance {
    pub(crate) fn new(clock: Clock, steps: u64) -> Self {
        Self {
            reports: Vec::new(),
            clock,
            steps: steps.into(),
        }
    }
}

impl Host for Maintenance {
    fn clock(&self) -> Clock {
        self.clock
    }

    fn report(&mut self, report: Report) {
        self.reports.push(report);
    }

    fn is_stopping(&self) -> bool {
        self.steps.replace(self.steps.get().saturating_sub(1)) == 0
    }
}
