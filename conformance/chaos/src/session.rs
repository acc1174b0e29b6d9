//! Keeps the application running and supplied with input, as a process supervisor and an upstream producer would.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use fencepost::types::IsolationLevel;
use fencepost_conformance::recording::{PartitionId, RecordedRequest};

use crate::cluster::Cluster;
use crate::compare::Output;
use crate::config::Setup;
use crate::error::{Error, Result};
use crate::fault::Step;
use crate::instances::Instances;
use crate::trace::Trace;
use crate::traffic::{Body, Message};

const TICK: Duration = Duration::from_millis(25);
/// Offsets are polled at this interval even without traffic: the response to a commit may have been lost.
const POLL: Duration = Duration::from_millis(500);
const RESTART_BACKOFF: Duration = Duration::from_millis(200);

/// Time limits, scaled to the application's measured speed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    /// After this long without a commit, the application may be waiting for more input.
    pub(crate) idle: Duration,
    /// After this long without a commit, it has stalled.
    pub(crate) stall: Duration,
}

impl Timeouts {
    /// For an application that took at most `gap` to commit new input, including its start.
    pub(crate) fn for_gap(gap: Duration) -> Self {
        Self {
            idle: gap.max(Duration::from_secs(2)),
            stall: (gap * 5).max(Duration::from_secs(15)),
        }
    }
}

/// The committed offsets of the application's groups over time.
#[derive(Debug)]
pub(crate) struct Progress {
    /// The highest sum of offsets so far.
    pub(crate) committed: i64,
    pub(crate) lag: BTreeMap<PartitionId, usize>,
    /// The last commit, new input or end of a fault.
    pub(crate) since: Instant,
    last_commit: Instant,
    /// The longest wait for a commit.
    pub(crate) longest_gap: Duration,
    /// How often the application has exited since the last commit.
    pub(crate) exits: u32,
}

impl Progress {
    fn advance(&mut self, committed: i64) {
        self.longest_gap = self.longest_gap.max(self.last_commit.elapsed());
        (self.committed, self.last_commit, self.exits) = (committed, Instant::now(), 0);
        self.reset_timer();
    }

    pub(crate) fn reset_timer(&mut self) {
        self.since = Instant::now();
    }
}

pub(crate) struct Session<'a> {
    pub(crate) setup: Setup<'a>,
    pub(crate) timeouts: Timeouts,
    pub(crate) instances: Instances<'a>,
    pub(crate) cluster: Cluster<'a>,
    pub(crate) trace: Trace,
    pub(crate) progress: Progress,
    /// Waves of input that are kept for after the fault.
    pub(crate) reserved_waves: usize,
    /// The committed output when an instance first ended with any.
    pub(crate) output_before_restart: Vec<Output>,
    restart_at: Option<Instant>,
    /// Whether a dead instance may have left a transaction open.
    has_orphans: bool,
    /// The requests that have no response yet.
    awaited: BTreeMap<(usize, u64), Step>,
    next_poll: Instant,
}

impl<'a> Session<'a> {
    /// Starts the broker. The application starts with the first call of [`Self::next`].
    pub(crate) fn new(setup: Setup<'a>, timeouts: Timeouts, directory: &Path) -> Result<Self> {
        let cluster = Cluster::start(setup, directory)?;
        let (config, now) = (setup.config, Instant::now());
        let mut trace = Trace::default();
        let input = (0..setup.partitions).map(|it| (config.input.clone(), it));
        trace.consumed.insert(config.group.clone(), input.collect());
        Ok(Self {
            setup,
            timeouts,
            instances: Instances::new(&config.command, directory, cluster.address()),
            cluster,
            trace,
            progress: Progress {
                committed: 0,
                lag: BTreeMap::new(),
                since: now,
                last_commit: now,
                longest_gap: Duration::ZERO,
                exits: 0,
            },
            reserved_waves: 0,
            output_before_restart: Vec::new(),
            restart_at: Some(now),
            has_orphans: false,
            awaited: BTreeMap::new(),
            next_poll: now,
        })
    }

    /// Supervises for one tick, or until a frame arrives. The caller forwards, holds or drops the frame.
    pub(crate) fn next(&mut self) -> Result<Option<Message>> {
        if self.setup.is_out_of_time() {
            return Err(Error::OutOfTime);
        }
        if Instant::now() >= self.next_poll {
            self.poll_offsets()?;
            if self.wants_input() {
                self.cluster.feed()?;
                self.poll_offsets()?;
                self.progress.reset_timer();
            }
        }
        self.supervise()?;
        let Some(message) = self.instances.receive(TICK) else {
            return Ok(None);
        };
        self.trace.observe(&message, self.setup.config);
        self.react(&message)?;
        Ok(Some(message))
    }

    /// Forwards frames until `is_wanted` selects one, or until `is_over`.
    pub(crate) fn forward_until(
        &mut self,
        is_wanted: impl Fn(&Self, &Message) -> bool,
        is_over: impl Fn(&Self) -> bool,
    ) -> Result<Option<Message>> {
        while !is_over(self) {
            match self.next()? {
                Some(message) if is_wanted(self, &message) => return Ok(Some(message)),
                Some(message) => message.forward(),
                None => {}
            }
        }
        Ok(None)
    }

    pub(crate) fn run_until(&mut self, is_over: impl Fn(&Self) -> bool) -> Result<()> {
        self.forward_until(|_, _| false, is_over).map(drop)
    }

    /// Whether all input is committed.
    pub(crate) fn is_caught_up(&self) -> bool {
        self.cluster.waves_left() == 0
            && self.progress.committed > 0
            && self.progress.lag.is_empty()
    }

    /// Whether all input is committed, and there has been no commit and no output for `quiet`.
    pub(crate) fn is_settled(&self, quiet: Duration) -> bool {
        let mut activity = self
            .trace
            .last_output
            .into_iter()
            .chain([self.progress.since]);
        self.is_caught_up() && activity.all(|it| it.elapsed() >= quiet)
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.progress.since.elapsed() >= self.timeouts.stall
    }

    pub(crate) fn start_instance(&mut self) -> Result<usize> {
        let instance = self.instances.start()?;
        self.trace.note(instance, "starts");
        Ok(instance)
    }

    /// Kills an instance. The last one is restarted.
    pub(crate) fn kill(&mut self, instance: usize, note: &str) -> Result<()> {
        self.instances.kill(instance);
        self.trace.note(instance, note);
        // Saves the wait for `session.timeout.ms`.
        self.cluster.control.expire_sessions()?;
        if self.instances.running().is_empty() {
            self.has_orphans = true;
            self.restart_at = Some(Instant::now() + RESTART_BACKOFF * self.progress.exits.min(10));
        } else {
            self.cluster.control.expire_transactions()?;
        }
        if self.output_before_restart.is_empty() {
            self.output_before_restart = self.cluster.output(IsolationLevel::ReadCommitted)?;
        }
        self.poll_offsets()
    }

    /// Stops the application, and returns its committed output.
    pub(crate) fn finish(&mut self) -> Result<Vec<Output>> {
        for instance in self.instances.running() {
            self.instances.kill(instance);
        }
        // An open transaction would hide the committed records after it.
        self.cluster.control.expire_transactions()?;
        self.poll_offsets()?;
        self.cluster.output(IsolationLevel::ReadCommitted)
    }

    fn supervise(&mut self) -> Result<()> {
        if let Some((instance, status)) = self.instances.exited()? {
            self.kill(instance, &format!("exits ({status})"))?;
            self.progress.exits += 1;
            self.trace.exit_status = Some(status);
            if status.success() && self.is_caught_up() {
                self.restart_at = None;
            }
            // A batch job finds the next wave when it starts again.
            self.next_poll = Instant::now();
        } else if self
            .restart_at
            .take_if(|it| *it <= Instant::now())
            .is_some()
        {
            self.start_instance()?;
        }
        Ok(())
    }

    fn react(&mut self, message: &Message) -> Result<()> {
        let completed = match message.body {
            Body::Response(error) => message
                .exchange
                .and_then(|it| self.awaited.remove(&it))
                .filter(|_| error == 0),
            Body::Request(_) | Body::Join(_) | Body::OtherRequest => {
                self.awaited.extend(message.exchange.zip(message.step()));
                None
            }
        };
        if matches!(completed, Some(Step::EndTxn | Step::OffsetCommit)) {
            self.next_poll = self.next_poll.min(Instant::now() + TICK);
        }
        // A successor with the same transactional ID aborts the orphan itself. Any other would wait for its timeout.
        let would_wait = completed == Some(Step::InitProducerId)
            || matches!(
                message.body,
                Body::Request(RecordedRequest::OffsetFetch { .. })
            );
        if would_wait && std::mem::take(&mut self.has_orphans) {
            self.cluster.control.expire_transactions()?;
        }
        Ok(())
    }

    fn poll_offsets(&mut self) -> Result<()> {
        let progress = &mut self.progress;
        let mut committed = 0_i64;
        progress.lag.clear();
        for (group, partitions) in &self.trace.consumed {
            let position = self.cluster.position(group, partitions)?;
            committed = committed.saturating_add(position.committed);
            progress.lag.extend(position.lag);
        }
        if committed > progress.committed {
            progress.advance(committed);
        }
        self.next_poll = Instant::now() + POLL;
        Ok(())
    }

    /// An idle application may be filling a batch, or may have dropped records that only its next commit will skip.
    fn wants_input(&self) -> bool {
        let idle = self.timeouts.idle;
        let running = self.instances.running();
        let first_fetch = running.last().and_then(|it| self.trace.first_fetch.get(it));
        let is_idle = first_fetch.is_some_and(|it| self.progress.since.max(*it).elapsed() >= idle);
        let wants_input = self.progress.lag.is_empty() || is_idle || self.progress.exits > 1;
        wants_input && self.cluster.waves_left() > self.reserved_waves
    }
}
