//! Keeps the application running and supplied with input, as a process supervisor and an upstream producer would.

use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use fencepost::types::IsolationLevel;
use fencepost_broker::node::FaultCommand;
use fencepost_conformance::recording::RecordedRequest;
use tempfile::TempDir;

use crate::cluster::Cluster;
use crate::compare::{Output, compared};
use crate::context::{self, Context, Subscriptions, Timeouts, Tracking};
use crate::error::{Error, Result};
use crate::files;
use crate::history::Fact;
use crate::hook::{Finished, Shell};
use crate::input::Waves;
use crate::instances::Instances;
use crate::outcome::{Observation, Outcome, Verification};
use crate::progress::Progress;
use crate::situation::Situation;
use crate::trace::Trace;
use crate::traffic::{Body, Message};
use crate::upstream::{Prelude, Upstream};

const TICK: Duration = Duration::from_millis(25);
/// Offsets are polled at this interval even without traffic: the response to a commit may have been lost.
const POLL: Duration = Duration::from_millis(500);
const RESTART_BACKOFF: Duration = Duration::from_millis(200);
/// An application that takes longer to commit what it has fetched is assumed to commit periodically.
const TIMER_COMMIT: Duration = Duration::from_millis(1500);
/// An application that exits this often without progress is not going to make any.
pub(crate) const MAX_EXITS: u32 = 5;
pub(crate) const STALLED: &str = "is killed: no progress";

/// The fields are dropped in this order, so that nothing loses what it still uses.
pub(crate) struct Session<'a> {
    pub(crate) context: Context<'a>,
    /// The name of the run's fault or schedule.
    pub(crate) fault: Option<String>,
    pub(crate) timeouts: Timeouts,
    pub(crate) instances: Instances<'a>,
    setup: Option<Finished>,
    pub(crate) cluster: Cluster,
    pub(crate) upstream: Upstream<'a>,
    pub(crate) trace: Trace,
    pub(crate) progress: Progress,
    /// Waves of input that are kept for after the fault.
    pub(crate) reserved_waves: usize,
    /// The number of records that `--setup` has written to the output topics.
    pub(crate) initial_output: usize,
    /// When the markers that a fault delays are released.
    pub(crate) markers_due: Option<Instant>,
    /// Whether the application has consumed its input and gone quiet without all of its results.
    pub(crate) owes_results: bool,
    /// What `--setup` has created in `{dir}`.
    initial_files: Vec<PathBuf>,
    output_before_restart: Vec<Output>,
    restart_at: Option<Instant>,
    last_start: Instant,
    /// Since when a running instance would wait for the transactions of dead ones.
    awaits_orphans: Option<Instant>,
    /// Whether a transaction was aborted before any successor could have finished it.
    has_aborted_early: bool,
    next_poll: Instant,
    directory: TempDir,
}

impl<'a> Session<'a> {
    /// Starts the broker and runs `--setup`. The application starts with the first call of [`Self::next`].
    pub(crate) fn new(context: Context<'a>, waves: Waves, prelude: Prelude) -> Result<Self> {
        let (experiment, input) = (context.experiment, context.input);
        if experiment.is_interrupted() {
            return Err(Error::Interrupted);
        }
        let directory = context::directory(experiment)?;
        let mut cluster = Cluster::start(experiment, input.partitions, directory.path())?;
        for group in experiment
            .group
            .iter()
            .filter(|_| context.profile.needs_offsets)
        {
            experiment
                .inputs
                .iter()
                .try_for_each(|it| cluster.commit_start(group, it))?;
        }
        let (trace, now) = (Trace::default(), Instant::now());
        let details = trace.shared_details.clone();
        let mut session = Self {
            context,
            timeouts: context.timeouts(),
            instances: Instances::new(context, directory.path(), cluster.address(), details),
            fault: None,
            setup: None,
            upstream: Upstream::start(input, waves, prelude, &mut cluster)?,
            cluster,
            trace,
            progress: Progress::new(),
            reserved_waves: 0,
            initial_output: 0,
            markers_due: None,
            owes_results: false,
            initial_files: Vec::new(),
            output_before_restart: Vec::new(),
            restart_at: Some(now),
            last_start: now,
            awaits_orphans: None,
            has_aborted_early: false,
            next_poll: now,
            directory,
        };
        if let Some(script) = &experiment.setup {
            session.setup = Some(session.shell().run("setup", script)?.require_success()?);
            session.initial_output = session.read(IsolationLevel::ReadUncommitted)?.len();
            session.initial_files = files::entries(&session.instances.state())?;
            session.progress = Progress::new();
        }
        session.send_wave()?;
        Ok(session)
    }

    /// Supervises for one tick, or until a frame arrives. The caller forwards, holds or drops the frame.
    pub(crate) fn next(&mut self) -> Result<Option<Message>> {
        if self.context.experiment.is_interrupted() {
            return Err(Error::Interrupted);
        }
        if self.context.is_out_of_time() {
            return Err(match self.owes_results {
                true => Error::Setup(format!(
                    "{} while results are missing; raise --budget",
                    Error::OutOfTime
                )),
                false => Error::OutOfTime,
            });
        }
        if Instant::now() >= self.next_poll {
            self.poll()?;
        }
        if self
            .markers_due
            .take_if(|it| *it <= Instant::now())
            .is_some()
        {
            self.cluster.control.operate(FaultCommand::LetGo)?;
            self.trace
                .history
                .add(self.instances.newest(), Fact::MarkerArrived);
        }
        if self.wants_input() {
            self.send_wave()?;
        }
        self.supervise()?;
        let Some(message) = self.instances.receive(TICK) else {
            return Ok(None);
        };
        self.observe(&message)?;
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

    /// Forwards frames until `is_wanted` selects one of an instance, that instance ends, or the limit expires.
    pub(crate) fn next_of(
        &mut self,
        instance: usize,
        limit: Duration,
        is_wanted: impl Fn(&Message) -> bool,
    ) -> Result<Option<Message>> {
        let start = Instant::now();
        self.forward_until(
            |_, it| it.instance == instance && is_wanted(it),
            |it| start.elapsed() > limit || !it.instances.is_running(instance),
        )
    }

    pub(crate) fn run_until(&mut self, is_over: impl Fn(&Self) -> bool) -> Result<()> {
        self.forward_until(|_, _| false, is_over).map(drop)
    }

    pub(crate) fn run_for(&mut self, time: Duration) -> Result<()> {
        let start = Instant::now();
        self.run_until(|_| start.elapsed() >= time)
    }

    pub(crate) fn send_wave(&mut self) -> Result<()> {
        let is_all_committed = self.tracked().is_some() && self.progress.lag.is_empty();
        self.upstream.send(&mut self.cluster, is_all_committed)?;
        self.progress.reset_timer();
        self.poll()
    }

    /// The committed offsets that show the application's progress, if any do. Those of a group that is new in every process do not.
    pub(crate) fn tracked(&self) -> Option<&'a Subscriptions> {
        let Tracking::Commits(known) = &self.context.profile.tracking else {
            return None;
        };
        let inputs = &self.context.experiment.inputs;
        let mut new_groups = self
            .trace
            .committed
            .iter()
            .filter(|it| !known.contains_key(it.0));
        (!new_groups.any(|it| inputs.iter().any(|input| it.1.contains(input)))).then_some(known)
    }

    /// Whether the running instances have fetched the input so far.
    pub(crate) fn has_fetched(&self) -> bool {
        let running = self.instances.running();
        self.upstream
            .ends
            .iter()
            .all(|it| self.progress.is_at(&running, it))
    }

    /// Whether the application has committed the input so far or, where it commits none, fetched it.
    fn has_consumed(&self) -> bool {
        let Some(tracked) = self.tracked() else {
            // Without input, only the time since its start shows that it has looked for work.
            let has_started =
                !self.upstream.ends.is_empty() || self.last_start.elapsed() > self.timeouts.idle;
            let is_running = !self.instances.running().is_empty();
            return self.restart_at.is_none()
                && (!is_running || (has_started && self.has_fetched()));
        };
        let is_tracked = |topic| tracked.values().any(|it| it.contains(topic));
        let mut ends = self.upstream.ends.iter();
        self.progress.lag.is_empty()
            && ends.all(|it| is_tracked(&it.0.0) || self.progress.has_reached(it))
    }

    /// Whether it has processed the input so far.
    pub(crate) fn is_ready(&self) -> bool {
        self.has_consumed()
            && (self.tracked().is_some() || self.silence() >= self.context.profile.pace)
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.upstream.waves_left() == 0 && self.has_consumed()
    }

    /// The time since the last sign of work.
    pub(crate) fn silence(&self) -> Duration {
        let trace = &self.trace;
        let fetches = trace
            .first_fetch
            .values()
            .copied()
            .chain(trace.last_delivery);
        let fetches = fetches.filter(|_| self.tracked().is_none());
        fetches
            .chain(trace.last_output)
            .fold(self.progress.since, Instant::max)
            .elapsed()
    }

    pub(crate) fn is_settled(&self, quiet: Duration) -> bool {
        self.is_caught_up() && self.silence() >= quiet
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.progress.since.elapsed() >= self.timeouts.stall || self.is_void()
    }

    /// Whether the run proves nothing, because it has aborted a transaction that the application could have recovered in time.
    pub(crate) fn is_void(&self) -> bool {
        self.has_aborted_early && self.trace.recovers_transactions()
    }

    /// Whether the application has fetched all input and is silent, as if it were waiting for more.
    pub(crate) fn is_starved(&self) -> bool {
        self.upstream.waves_left() == 0
            && !self.upstream.ends.is_empty()
            && !self.has_extra_input()
            && self.has_fetched()
            && self.silence() >= self.timeouts.linger.min(self.timeouts.idle * 2)
    }

    /// Sends records after the end of the input.
    pub(crate) fn extend_input(&mut self) -> Result<()> {
        self.trace
            .note(self.instances.newest(), "is offered more input");
        self.upstream.extend(&mut self.cluster)?;
        self.progress.reset_timer();
        Ok(())
    }

    pub(crate) fn has_extra_input(&self) -> bool {
        !self.upstream.extra.is_empty()
    }

    /// The topics that the application has written in this run, but not without faults.
    pub(crate) fn new_topics(&self) -> impl Iterator<Item = &String> {
        let written = self.trace.produced.keys();
        written.filter(|it| !self.context.profile.topics.contains_key(*it))
    }

    /// The committed records of the topics that have more of them than without faults, and that the application does not consume.
    pub(crate) fn diverted(&mut self) -> Result<Vec<Output>> {
        let (profile, mut diverted) = (self.context.profile, Vec::new());
        for topic in self.trace.produced.keys() {
            // More input causes more output, and status records depend on the time.
            let varies = self.has_extra_input() || profile.plain_topics.contains(topic);
            let usual = profile.topics.get(topic);
            if self.trace.has_fetched(topic) || varies && usual.is_some() {
                continue;
            }
            let records = self
                .cluster
                .read(std::slice::from_ref(topic), IsolationLevel::ReadCommitted)?;
            if Some(&records.len()) > usual {
                diverted.extend(records);
            }
        }
        Ok(diverted)
    }

    pub(crate) fn start_instance(&mut self) -> Result<usize> {
        let instance = self.instances.start()?;
        self.trace.note(instance, "starts");
        self.last_start = Instant::now();
        Ok(instance)
    }

    /// Kills an instance. The last one is restarted.
    pub(crate) fn kill(&mut self, instance: usize, note: &str) -> Result<()> {
        self.instances.kill(instance);
        self.progress.remove(instance);
        self.trace
            .history
            .add(instance, Fact::Ended(note.to_owned()));
        self.trace.end(instance);
        // Saves the wait for `session.timeout.ms`. A surviving instance must keep its membership, and with it its state.
        let members = self
            .trace
            .details()
            .members
            .remove(&instance)
            .unwrap_or_default();
        if self.instances.running().is_empty() || members.is_incomplete {
            self.cluster.control.expire_sessions()?;
        } else {
            members
                .known
                .iter()
                .try_for_each(|it| self.cluster.evict(it))?;
        }
        self.awaits_orphans = (!self.instances.running().is_empty()).then(Instant::now);
        if self.awaits_orphans.is_none() {
            self.restart_at = Some(Instant::now() + RESTART_BACKOFF * self.progress.exits.min(10));
        }
        if self.output_before_restart.is_empty() {
            self.output_before_restart = self.read(IsolationLevel::ReadCommitted)?;
        }
        self.poll()
    }

    /// Deletes what the application has added to `{dir}`. No instance may be running.
    pub(crate) fn lose_dir(&mut self) -> Result<()> {
        self.trace
            .history
            .add(self.instances.newest(), Fact::LostDir);
        for path in files::entries(&self.instances.state())? {
            // A database's journal, such as `app.db-wal`, belongs to it.
            let name = path.as_os_str().as_encoded_bytes();
            let is_part = |it: &PathBuf| {
                let rest = name.strip_prefix(it.as_os_str().as_encoded_bytes());
                rest.is_some_and(|it| matches!(it, [] | [b'-' | b'.', ..]))
            };
            if !self.initial_files.iter().any(is_part) {
                files::remove(&path)?;
                self.trace.reached.insert(Situation::LostDir);
            }
        }
        Ok(())
    }

    /// Kills the newest instance, or starts one if none is running.
    pub(crate) fn restart(&mut self, note: &str) -> Result<()> {
        match self.instances.running().last() {
            Some(newest) => self.kill(*newest, note)?,
            None => self.restart_at = Some(Instant::now()),
        }
        self.progress.reset_timer();
        Ok(())
    }

    /// Follows [`Self::restart`] when results are missing. They may wait in the files of a second instance that has not come back.
    pub(crate) fn recall_second_instance(&mut self) -> Result<()> {
        let has_files = !files::snapshot(&self.instances.state()).is_empty();
        if self.instances.has_paired && has_files && self.instances.running().is_empty() {
            self.start_instance()?;
        }
        Ok(())
    }

    /// The transactional IDs with an open transaction that can time out.
    pub(crate) fn expirable_transactions(&mut self) -> Result<Vec<String>> {
        let mut open = self.cluster.open_transactions()?;
        open.retain(|it| !self.trace.two_phase.contains(it));
        Ok(open)
    }

    /// Lets every open transaction time out, at a request of this instance.
    pub(crate) fn expire_transactions(&mut self, instance: usize) -> Result<()> {
        self.trace.history.add(instance, Fact::TimedOut(None));
        Ok(self.cluster.control.expire_transactions()?)
    }

    pub(crate) fn terminate(&mut self, instance: usize) {
        self.trace.history.add(instance, Fact::Sigterm);
        self.instances.terminate(instance);
    }

    /// Lets the open transactions of the selected instances time out, and no other.
    pub(crate) fn abort_transactions(&mut self, is_selected: impl Fn(usize) -> bool) -> Result<()> {
        if self.trace.owners.values().any(|it| is_selected(*it)) {
            for id in self.expirable_transactions()? {
                if let Some(&owner) = self.trace.owners.get(&id).filter(|it| is_selected(**it)) {
                    self.cluster.abort_transaction(&id)?;
                    self.trace.history.add(owner, Fact::TimedOut(Some(id)));
                    self.has_aborted_early |= self.timeouts.orphan.is_zero();
                }
            }
        }
        Ok(())
    }

    pub(crate) fn read(&mut self, isolation: IsolationLevel) -> Result<Vec<Output>> {
        self.cluster
            .read(&self.context.experiment.outputs, isolation)
    }

    /// The compared part of each committed record.
    pub(crate) fn output(&mut self) -> Result<Vec<String>> {
        compared(
            self.read(IsolationLevel::ReadCommitted)?,
            self.context.experiment,
        )
    }

    /// Stops the application.
    pub(crate) fn stop(&mut self) -> Result<()> {
        for instance in self.instances.running() {
            self.instances.kill(instance);
            self.progress.remove(instance);
            self.trace.stop(instance);
        }
        self.cluster.control.expire_sessions()?;
        // An open transaction would hide the committed records after it.
        self.cluster.control.expire_transactions()?;
        self.poll()
    }

    /// Stops the application, whose locks could get in the way of `--verify`, and collects its results.
    pub(crate) fn outcome(&mut self) -> Result<Outcome> {
        self.stop()?;
        let output = self.output()?;
        let verify = |script: &String| {
            Verification::of(self.shell().run("verify", script)?, &self.instances.state())
        };
        let verification = self.context.experiment.verify.as_ref().map(verify);
        Ok(Outcome::new(output, verification.transpose()?))
    }

    pub(crate) fn into_observation(mut self, outcome: Outcome) -> Result<Observation> {
        self.trace.history.sort();
        Ok(Observation {
            outcome,
            input: self.upstream.sent,
            has_aborted_input: self.upstream.prelude == Prelude::Aborted,
            has_files: !files::snapshot(&self.instances.state()).is_empty(),
            uniform_topics: Vec::new(),
            unsupported: self.cluster.unsupported(&self.trace.details().versions)?,
            trace: self.trace,
            progress: self.progress,
            output_before_restart: compared(self.output_before_restart, self.context.experiment)?,
            directory: self.directory,
        })
    }

    fn shell(&self) -> Shell<'_> {
        Shell {
            directory: self.directory.path(),
            broker: self.cluster.address(),
            listener: self.context.listener,
            timeout: self.timeouts.conclusive,
        }
    }

    fn supervise(&mut self) -> Result<()> {
        if let Some((instance, status)) = self.instances.exited()? {
            let is_voluntary = status.success() && !self.instances.is_terminating(instance);
            self.kill(instance, &format!("exits ({status})"))?;
            self.progress.exits += 1;
            self.trace.exit_status = Some(status);
            if self.progress.exits == MAX_EXITS {
                self.report_crash_loop(instance, status);
            }
            if is_voluntary && self.has_run_out_of_work(instance) {
                self.restart_at = None;
            }
        } else if self
            .restart_at
            .take_if(|it| *it <= Instant::now())
            .is_some()
        {
            self.start_instance()?;
        }
        Ok(())
    }

    /// The run continues, because an application may also exit until a lock or a lease expires.
    fn report_crash_loop(&self, instance: usize, status: ExitStatus) {
        let error = self.trace.conduct.surfaced_errors.get(&instance);
        if let Some(fault) = &self.fault
            && (error.is_some() || !status.success())
        {
            let error = error.map_or(String::new(), |it| format!(" after {it}"));
            let log = files::tail(&files::log(self.directory.path(), instance), 4);
            (self.context.experiment.notify)(&format!(
                "{fault}: the application cannot restart\n  It keeps exiting ({status}){error}.{}\n  \
                 Waiting in case it recovers. Press Ctrl-C to stop.",
                files::quoted(&log.unwrap_or_default())
            ));
        }
    }

    /// Whether a batch job need not start again.
    fn has_run_out_of_work(&self, instance: usize) -> bool {
        let ends = &self.upstream.ends;
        let is_repeating = !ends.is_empty() && self.progress.exits >= MAX_EXITS;
        let is_idle = !self.trace.busy.contains(&instance) || is_repeating;
        match self.tracked() {
            Some(_) => self.is_caught_up() && (is_idle || self.context.profile.is_atomic),
            None => {
                is_idle
                    && self.upstream.waves_left() == 0
                    && ends.iter().all(|it| self.progress.has_reached(it))
            }
        }
    }

    fn observe(&mut self, message: &Message) -> Result<()> {
        let (experiment, had_work) = (self.context.experiment, !self.trace.busy.is_empty());
        let completed = self.trace.observe(message, experiment);
        if let Some(all) = message.frame.owned(&self.instances.topic_names) {
            self.trace
                .history
                .add(message.instance, Fact::Assigned(all));
        }
        self.progress.observe(message, &experiment.inputs);
        if !had_work && !self.trace.busy.is_empty() {
            self.progress.note_start(Instant::now());
            self.progress.reset_timer();
        }
        // A successor with the same transactional ID aborts the orphan itself. Any other would wait for its timeout.
        let would_wait = match (&completed, &message.body) {
            (Some(RecordedRequest::EndTxn { .. } | RecordedRequest::OffsetCommit { .. }), _) => {
                self.next_poll = self.next_poll.min(Instant::now() + TICK);
                false
            }
            (Some(RecordedRequest::InitProducerId { id, .. }), _) => id.is_some(),
            (
                _,
                Body::Request(RecordedRequest::Fetch {
                    committed: true,
                    partitions,
                }),
            ) => partitions
                .iter()
                .any(|it| self.trace.produced.contains_key(&it.0.0)),
            _ => message.is_offset_fetch(),
        };
        if would_wait && self.awaits_orphans.is_none() {
            self.awaits_orphans = Some(Instant::now());
            self.poll()?;
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        if self
            .awaits_orphans
            .is_some_and(|it| it.elapsed() >= self.timeouts.orphan)
        {
            let running = self.instances.running();
            self.abort_transactions(|it| !running.contains(&it))?;
        }
        let subscriptions = self.tracked().unwrap_or(&self.trace.committed);
        self.progress.poll(&mut self.cluster, subscriptions)?;
        let extra = |partition: &_| self.upstream.extra.get(partition).copied().unwrap_or(0);
        self.progress
            .lag
            .retain(|(_, partition), lag| *lag > extra(partition));
        self.next_poll = Instant::now() + POLL;
        Ok(())
    }

    /// An idle application may be filling a batch, or may have dropped records that only its next commit will skip.
    fn wants_input(&self) -> bool {
        let running = self.instances.running();
        let first_fetch = running.last().and_then(|it| self.trace.first_fetch.get(it));
        let is_idle = first_fetch
            .is_some_and(|it| self.progress.since.max(*it).elapsed() >= self.timeouts.idle);
        // Only the last wave waits for a commit that comes on a timer.
        let is_waiting_for_timer = !self.context.profile.is_atomic
            && self.upstream.waves_left() > 1
            && self.has_fetched()
            && self.silence() >= TIMER_COMMIT;
        self.upstream.waves_left() > self.reserved_waves
            && (self.is_ready() || is_idle || is_waiting_for_timer || self.progress.exits > 1)
    }
}
