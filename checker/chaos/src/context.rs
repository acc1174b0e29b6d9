//! What all runs of an experiment share.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::experiment::Experiment;
use crate::fault::Step;
use crate::input::Input;
use crate::listener::Listener;
use crate::producers::Producer;

/// The topics on which each group commits offsets.
pub(crate) type Subscriptions = BTreeMap<String, BTreeSet<String>>;

/// How a run tells that the application has processed its input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Tracking {
    /// The first run finds out.
    #[default]
    Unknown,
    /// It commits all records of these topics. It only fetches the other inputs.
    Commits(Subscriptions),
    /// It stores its position elsewhere, holds offsets back or has no input, so it is done when it has fetched everything and
    /// is quiet.
    Fetches,
}

/// What the runs without faults have shown about the application.
#[derive(Clone, Debug, Default)]
pub(crate) struct Profile {
    pub(crate) tracking: Tracking,
    /// Whether it skips existing records unless its group has offsets.
    pub(crate) needs_offsets: bool,
    /// Whether its output is complete as soon as its offsets are committed.
    pub(crate) is_atomic: bool,
    /// The longest wait for progress, including its start.
    pub(crate) gap: Duration,
    /// The time that it needs for a wave after fetching it.
    pub(crate) pace: Duration,
    /// The time that it needs after its last request.
    pub(crate) quiet: Duration,
    /// How many requests of each type it sends.
    pub(crate) requests: BTreeMap<Step, usize>,
    /// Whether it leaves the end of its input uncommitted.
    pub(crate) leaves_input: bool,
    /// The number of records that it writes to each topic.
    pub(crate) topics: BTreeMap<String, usize>,
    /// The topics that it writes outside a transaction.
    pub(crate) plain_topics: BTreeSet<String>,
    pub(crate) producers: Vec<Producer>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Context<'a> {
    pub(crate) experiment: &'a Experiment,
    pub(crate) input: &'a Input,
    pub(crate) profile: &'a Profile,
    pub(crate) listener: Option<&'a Listener>,
    pub(crate) started: Instant,
    /// Set once a failure has ended the test. The other runs then have no time left.
    pub(crate) is_decided: &'a AtomicBool,
}

/// A timeout is evidence only if it is this many times the longest wait in a run without faults.
pub(crate) const MARGIN: u32 = 5;

/// Time limits, scaled to the application's measured speed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    /// After this long without progress, the application may be waiting for more input.
    pub(crate) idle: Duration,
    /// After this long without any activity, its results are final.
    pub(crate) linger: Duration,
    /// After this long without progress, it is restarted.
    pub(crate) stall: Duration,
    /// After this long without progress, it may be blamed.
    pub(crate) conclusive: Duration,
    /// The time that an instance gets to finish another's open transaction, before that is aborted.
    pub(crate) orphan: Duration,
}

impl Timeouts {
    pub(crate) fn new(experiment: &Experiment, gap: Duration) -> Self {
        let idle = gap.max(Duration::from_secs(2));
        let conclusive = experiment.stall_timeout.max(gap * MARGIN * 2);
        // By default longer than `auto.commit.interval.ms`.
        let linger = (experiment.stall_timeout / 10).max(gap * 2).max(idle);
        let stall = (gap * MARGIN).max(linger * 2).max(Duration::from_secs(15));
        Self {
            idle,
            linger,
            stall,
            conclusive: conclusive.max(stall),
            orphan: Duration::ZERO,
        }
    }
}

impl Context<'_> {
    pub(crate) fn timeouts(&self) -> Timeouts {
        Timeouts::new(self.experiment, self.profile.gap)
    }

    pub(crate) fn is_out_of_time(&self) -> bool {
        let Experiment { budget, repeat, .. } = *self.experiment;
        self.is_decided.load(Ordering::SeqCst)
            || self.started.elapsed() > budget.saturating_mul(repeat.max(1))
    }
}

/// A new directory for one run.
pub(crate) fn directory(experiment: &Experiment) -> io::Result<TempDir> {
    TempDir::with_prefix_in("fencepost-chaos-", &experiment.artifacts)
}
