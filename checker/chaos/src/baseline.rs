//! The runs without faults, which establish the application's requests, speed and expected results.

use std::sync::atomic::AtomicBool;
use std::thread;
use std::time::{Duration, Instant};

use itertools::Itertools;

use crate::attempt::{Conditions, attempt};
use crate::cluster::Cluster;
use crate::compare::Difference;
use crate::context::{self, Context, Profile, Subscriptions, Tracking};
use crate::discovery::{Obstacle, discover, is_atomic};
use crate::error::{Error, Result};
use crate::experiment::Experiment;
use crate::hook::Shell;
use crate::input::{Input, InputRecord};
use crate::listener::Listener;
use crate::outcome::{Observation, Outcome};
use crate::report::{Run, Status};
use crate::session::Session;
use crate::upstream::{Prelude, capture};
use crate::violation::Violation;
use crate::{diagnosis, files, producers};

const DEFAULT_PARTITIONS: i32 = 2;
/// How long a complete output is watched for duplicates.
const QUIET: Duration = Duration::from_millis(200);
const MIN_PACE: Duration = Duration::from_millis(400);
const MAX_PACE: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct Baseline<'a> {
    experiment: &'a Experiment,
    listener: Option<&'a Listener>,
    started: Instant,
    is_decided: AtomicBool,
    pub(crate) input: Input,
    pub(crate) profile: Profile,
    pub(crate) first: Observation,
    pub(crate) warnings: Vec<String>,
}

impl<'a> Baseline<'a> {
    /// Runs the application once, and again whenever the test can adapt to what kept it from finishing.
    pub(crate) fn discover(
        experiment: &'a Experiment,
        listener: Option<&'a Listener>,
        started: Instant,
    ) -> Result<Self> {
        let records = records(experiment, listener)?;
        let highest = records
            .iter()
            .filter_map(|it| it.partition)
            .max()
            .unwrap_or(0);
        let mut partitions = experiment
            .partitions
            .unwrap_or(DEFAULT_PARTITIONS.max(highest + 1));
        let mut warnings = Vec::new();
        let mut profile = Profile {
            pace: MAX_PACE,
            ..Profile::default()
        };
        loop {
            let input = Input::new(&records, &experiment.inputs, partitions)?;
            let context = Context {
                experiment,
                input: &input,
                profile: &profile,
                is_decided: &AtomicBool::default(),
                listener,
                started,
            };
            let (first, obstacle) = discover(context, Prelude::Nothing)?;
            let trace = &first.trace;
            let can_commit = experiment.group.is_some() && !profile.needs_offsets;
            // This is how `auto.offset.reset=none` looks.
            let lacks_offsets = trace.fetched.is_empty()
                && !trace.assigned.is_empty()
                && first.unsupported.is_empty();
            let is_first_only =
                experiment.partitions.is_none() && trace.fetched.keys().all(|it| it.1 == 0);
            match obstacle {
                None => {
                    return Self {
                        experiment,
                        listener,
                        started,
                        input,
                        is_decided: AtomicBool::default(),
                        profile: learn(profile, &first, experiment),
                        first,
                        warnings,
                    }
                    .checked();
                }
                Some(Obstacle::SkipsInput) if can_commit => profile.needs_offsets = true,
                Some(Obstacle::Incomplete) if can_commit && lacks_offsets => {
                    profile.needs_offsets = true
                }
                Some(Obstacle::IgnoresPartitions) if is_first_only => {
                    warnings.push("the application consumes only partition 0, so it was tested with --partitions 1".to_owned());
                    partitions = 1;
                }
                Some(obstacle) => {
                    let problem = obstacle.explain(&first, experiment);
                    return Err(first.into_error(&problem));
                }
            }
        }
    }

    fn checked(self) -> Result<Self> {
        let groups = self.first.trace.committed.keys().collect_vec();
        let is_other = |it: &&String| !groups.is_empty() && !groups.contains(it);
        let problem = if let Some(group) = self.experiment.group.as_ref().filter(is_other) {
            format!(
                "without faults, the application did not commit its input as group {group:?}; it used {groups:?}."
            )
        } else if let Some(Violation {
            message, records, ..
        }) = self.first.outcome.failure()
        {
            format!(
                "without faults, {message}. If the application writes late, raise --stall-timeout.{}",
                files::quoted(&records[..records.len().min(10)])
            )
        } else {
            return Ok(self);
        };
        Err(self.first.into_error(&problem))
    }

    pub(crate) fn context(&self) -> Context<'_> {
        Context {
            experiment: self.experiment,
            input: &self.input,
            profile: &self.profile,
            listener: self.listener,
            started: self.started,
            is_decided: &self.is_decided,
        }
    }

    /// Runs the application again with its input in waves, and finds out how long its external effects take.
    pub(crate) fn repeat(&mut self) -> Result<Observation> {
        let linger = self.context().timeouts().linger;
        loop {
            let second = attempt(
                self.context(),
                &self.first.outcome,
                Conditions::undisturbed(self.context()),
            )?
            .observation;
            let (profile, expected) = (&mut self.profile, &self.first.outcome);
            if profile.quiet < linger && !second.outcome.wrong_effects(expected).is_empty() {
                profile.quiet = linger.min(profile.quiet * 4);
                profile.pace = profile.pace.max(profile.quiet.min(MAX_PACE));
                continue;
            }
            profile.gap = profile.gap.max(second.progress.longest_gap);
            profile.producers = producers::distinct(&second.trace.producers);
            profile.is_atomic &= is_final_at_commit(&second, self.experiment);
            for (step, count) in &second.trace.steps {
                let known = profile.requests.entry(*step).or_insert(*count);
                *known = (*count).min(*known);
            }
            return Ok(second);
        }
    }

    /// Whether this many concurrent runs without faults behave as `alone` did. Copies that share a port or a file do not.
    pub(crate) fn is_isolated(&mut self, jobs: usize, alone: &Observation) -> bool {
        let (context, expected) = (self.context(), self.expected());
        let gap = || {
            let run = attempt(context, expected, Conditions::undisturbed(context)).ok()?;
            let Observation {
                trace, progress, ..
            } = &run.observation;
            // A copy that has crashed may pass once the others are gone.
            let has_exited = trace
                .exit_status
                .is_some_and(|it| !it.success() || alone.trace.exit_status.is_none());
            (run.judgment.status == Status::Passed && !has_exited).then_some(progress.longest_gap)
        };
        let gaps: Vec<_> = thread::scope(|scope| {
            let runs = (0..jobs).map(|_| scope.spawn(gap)).collect_vec();
            runs.into_iter().map(|it| it.join().ok()?).collect()
        });
        let Some(gaps) = gaps.into_iter().collect::<Option<Vec<_>>>() else {
            return false;
        };
        self.profile.gap = gaps.into_iter().fold(self.profile.gap, Duration::max);
        true
    }

    /// Checks that `--verify` can tell an application that has run from one that has not.
    pub(crate) fn check_verifier(&mut self) -> Result<()> {
        if self.experiment.verify.is_none() {
            return Ok(());
        }
        let outcome = {
            let mut session =
                Session::new(self.context(), self.input.waves(1, None), Prelude::Nothing)?;
            session.send_wave()?;
            session.outcome()
        };
        // A command that crashes or hangs without the application's data has noticed that it is missing.
        if !outcome.is_ok_and(|it| it.wrong_effects(&self.first.outcome).is_empty()) {
            return Ok(());
        }
        let problem = "--verify has the same result if the application does not run at all, so it cannot detect loss. \
             Make it print or count the expected data, and reset data outside {dir} with --setup";
        if self.experiment.outputs.is_empty() {
            return Err(Error::Setup(problem.to_owned()));
        }
        self.warnings.push(problem.to_owned());
        Ok(())
    }

    /// Explains two runs that differ: a violation if a batch job's restart has repeated output.
    pub(crate) fn reconcile(self, second: Observation, problem: &str) -> Result<Run> {
        let (first, context) = (&self.first, self.context());
        // Equal records prove nothing if the application also writes them without a restart.
        let is_distinct = |records: &[String]| records.len() > 1 && records.iter().all_unique();
        let has_distinct_input = context
            .input
            .records
            .iter()
            .map(|it| &it.1.value)
            .all_unique();
        let before = &second.output_before_restart;
        let duplicated = Difference::between(before, &second.outcome.output).duplicated;
        let is_repeated = match is_distinct(&first.outcome.output) {
            true => before.iter().all(|it| duplicated.contains(it)),
            false => {
                has_distinct_input
                    && is_distinct(&first.output_before_restart)
                    && !first.progress.lag.is_empty()
            }
        };
        if duplicated.is_empty() || !is_distinct(before) || !is_repeated {
            return Err(second.into_error(problem));
        }
        let mut run = Run::new(None, Status::Failed, None);
        run.violations = Violation::of_output(Difference {
            duplicated,
            ..Difference::default()
        });
        diagnosis::diagnose(&mut run, &second, first, self.experiment);
        run.attach(second.trace.history.events(), second.directory);
        Ok(run)
    }

    pub(crate) fn expected(&self) -> &Outcome {
        &self.first.outcome
    }
}

/// The user's records, or those that the seeding command writes to a broker of its own.
fn records(experiment: &Experiment, listener: Option<&Listener>) -> Result<Vec<InputRecord>> {
    let Some(script) = &experiment.records_command else {
        return Ok(experiment.records.clone());
    };
    let directory = context::directory(experiment)?;
    let partitions = experiment.partitions.unwrap_or(DEFAULT_PARTITIONS);
    let mut cluster = Cluster::start(experiment, partitions, directory.path())?;
    let shell = Shell {
        directory: directory.path(),
        broker: cluster.address(),
        listener,
        timeout: experiment.stall_timeout,
    };
    shell.run("records-command", script)?.require_success()?;
    match capture(&mut cluster)? {
        records if records.is_empty() => Err(Error::Setup(
            "--records-command committed no records; it must produce to KAFKA_BOOTSTRAP_SERVERS, and flush".to_owned(),
        )),
        records => Ok(records),
    }
}

fn learn(profile: Profile, run: &Observation, experiment: &Experiment) -> Profile {
    let (trace, progress) = (&run.trace, &run.progress);
    let is_input = |topic: &String| experiment.inputs.contains(topic);
    let mut complete: Subscriptions = trace.committed.clone();
    for (group, (topic, _)) in progress.lag.keys() {
        complete.get_mut(group).map(|it| it.remove(topic));
    }
    let commits_input = complete.values().flatten().any(is_input)
        && !progress.lag.keys().any(|it| is_input(&it.1.0));
    let first_result = trace
        .first_output
        .into_iter()
        .chain(progress.first_commit)
        .min();
    let latency = first_result
        .zip(trace.first_delivery)
        .map(|(to, from)| to - from);
    let pace = (latency.unwrap_or_default() * 3 / 2).clamp(MIN_PACE, MAX_PACE);
    Profile {
        tracking: if commits_input {
            Tracking::Commits(complete)
        } else {
            Tracking::Fetches
        },
        is_atomic: is_final_at_commit(run, experiment),
        gap: progress.longest_gap,
        pace,
        quiet: if commits_input { QUIET } else { pace },
        requests: trace.steps.clone(),
        leaves_input: !progress.lag.is_empty(),
        topics: trace.produced.clone(),
        plain_topics: trace.plain.keys().cloned().collect(),
        ..profile
    }
}

fn is_final_at_commit(run: &Observation, experiment: &Experiment) -> bool {
    is_atomic(&run.trace, experiment)
        && run.progress.lag.is_empty()
        && run.trace.last_output <= run.progress.last_commit
}
