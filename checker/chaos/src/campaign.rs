//! The whole test: two runs without faults, then one run per fault and per schedule.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use itertools::Itertools;

use crate::attempt::Disturbance;
use crate::baseline::Baseline;
use crate::context::Tracking;
use crate::error::{Error, Result};
use crate::experiment::Experiment;
use crate::explore::{Ingredients, THEMES};
use crate::fault::{Fault, Kind, Step};
use crate::listener::Listener;
use crate::plan::{Behavior, inapplicable, plan};
use crate::report::{Report, Run, Status, Verdict};
use crate::schedule::Schedule;
use crate::selector::Selector;
use crate::situation::Situation;
use crate::trial::trial;
use crate::warnings::warnings;

/// Another fault may still prove a violation, but after this many the application is hardly testable.
const MAX_INCONCLUSIVE: usize = 3;
/// The default number of concurrent runs. They mostly wait, so it does not depend on the number of cores.
const JOBS: usize = 3;
/// A long test has more if the application is light: [`JOBS`] copies have each started and committed within this time.
const LIGHT_JOBS: usize = 12;
const LIGHT: Duration = Duration::from_secs(5);
const LONG_TEST: usize = 40;
/// Schedules alternate with single faults after this many of those.
const FIRST_FAULTS: usize = 3;
/// Fewer faults do not repay the check that concurrent runs are safe.
const MANY_FAULTS: usize = 12;
/// The default number of schedules.
const SCHEDULES: usize = 18;
/// By default, only the first schedule of each theme starts after this time.
const PROMPT: Duration = Duration::from_secs(100);
const DECIDED: &str = "an earlier run failed; pass --keep-going";

/// Reported when a run with a fault starts.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Progress {
    /// The number of finished runs.
    pub finished: usize,
    /// The number of planned runs.
    pub planned: usize,
    /// The fault's name.
    pub fault: String,
}

/// Tests an application. None of its processes outlives the call.
///
/// # Errors
/// If the runs without faults establish no expected results.
pub fn run(experiment: &Experiment, progress: &(dyn Fn(Progress) + Sync)) -> Result<Report> {
    experiment.validate()?;
    let started = Instant::now();
    let listener = experiment.listen.map(Listener::bind).transpose()?;
    let mut baseline = Baseline::discover(experiment, listener.as_ref(), started)?;
    baseline.check_verifier()?;
    let second = baseline.repeat().map_err(|error| match error {
        Error::OutOfTime => Error::Setup(format!(
            "--budget ({} s) expired during the second run without faults",
            experiment.budget.as_secs()
        )),
        other => other,
    })?;
    let mut warnings = [
        baseline.warnings.clone(),
        warnings(baseline.context(), &baseline.first, &second.trace),
    ]
    .concat();
    let input = &baseline.input;
    let (partitions, expected_records) = (input.partitions, baseline.expected().output.len());
    let (mut jobs, situations) = (1, situations(&baseline));
    let logs = input.used_partitions();
    let runs = match second.outcome.disagreement(baseline.expected(), logs) {
        Some(problem) => vec![baseline.reconcile(second, &problem)?],
        None => {
            let (faults, schedules, inapplicable) = select(&baseline)?;
            let faults = order(&faults, &schedules, experiment);
            jobs = match experiment.jobs {
                Some(jobs) => jobs.clamp(1, faults.len()),
                None if faults.len() >= MANY_FAULTS
                    && may_run_concurrently(experiment)
                    && baseline.is_isolated(JOBS, &second) =>
                {
                    let is_light = faults.len() >= LONG_TEST && baseline.profile.gap < LIGHT;
                    if is_light && baseline.is_isolated(LIGHT_JOBS, &second) {
                        LIGHT_JOBS
                    } else {
                        JOBS
                    }
                }
                None => 1,
            };
            [run_all(&baseline, &faults, jobs, progress), inapplicable].concat()
        }
    };
    for run in runs.iter().filter(|it| it.status == Status::Passed) {
        let qualification = run.fault.as_ref().zip(run.reason.as_ref());
        warnings.extend(qualification.map(|(fault, reason)| format!("{fault}: {reason}")));
    }
    let is_reached = |situation: &Situation| runs.iter().any(|it| it.reached.contains(situation));
    let (reached, not_reached): (Vec<_>, Vec<_>) = situations.into_iter().partition(is_reached);
    let must_be_complete = experiment.require_complete || experiment.is_interrupted();
    Ok(Report {
        reached: reached.iter().map(Situation::to_string).collect(),
        not_reached: not_reached.iter().map(Situation::to_string).collect(),
        verdict: Verdict::of(&runs, must_be_complete),
        partitions,
        expected_records,
        warnings,
        complete: runs
            .iter()
            .all(|it| !matches!(it.status, Status::Untested | Status::Inconclusive)),
        is_out_of_time: runs.iter().any(|it| {
            it.reason
                .as_ref()
                .is_some_and(|it| it.starts_with(&Error::OutOfTime.to_string()))
        }),
        jobs,
        runs,
        seconds: started.elapsed().as_secs_f64(),
    })
}

/// The runs, the most productive first. Each comes with whether it also runs after [`PROMPT`].
fn order<'a>(
    faults: &'a [Fault],
    schedules: &'a [Schedule],
    experiment: &Experiment,
) -> Vec<(Disturbance<'a>, bool)> {
    let given = experiment.only.iter().filter(|it| it.schedule.is_some());
    let early = given.count() + THEMES.len();
    // The plan ends with the many errors that client libraries absorb.
    let errors = faults.iter().rposition(|it| it.kind != Kind::Error);
    let schedules = schedules
        .iter()
        .enumerate()
        .map(|(index, it)| match index < early {
            true => (FIRST_FAULTS + index, (Disturbance::Schedule(it), true)),
            false => (
                errors.unwrap_or(0).max(FIRST_FAULTS + index),
                (Disturbance::Schedule(it), experiment.schedules.is_some()),
            ),
        });
    let faults = faults.iter().map(|it| (Disturbance::Fault(it), true));
    let all = faults.enumerate().chain(schedules).sorted_by_key(|it| it.0);
    all.map(|it| it.1).collect()
}

/// A fixed address, or a shell command that does not use the run's own directory, suggests resources that all runs share.
fn may_run_concurrently(experiment: &Experiment) -> bool {
    let mut commands = experiment.setup.iter().chain(&experiment.verify);
    commands.all(|command| command.contains("{dir}")) && experiment.listen.is_none()
}

/// The situations that can occur in the application.
fn situations(baseline: &Baseline<'_>) -> Vec<Situation> {
    use Situation::*;
    let (trace, has_input) = (&baseline.first.trace, !baseline.input.records.is_empty());
    let (has_group, has_transactions) = (trace.has_joined, trace.has_sent(Step::EndTxn));
    let sends = trace.steps.keys().any(|it| *it != Step::Fetch);
    let has_files = baseline.first.has_files;
    let fixed = [
        (Handover, has_group),
        (Return, has_group),
        (BusyRebalance, has_group),
        (Survivor, has_group),
        (Zombie, has_group || has_transactions),
        (Orphan, has_transactions),
        (AfterAbort, has_transactions),
        (LargerRetry, has_input),
        (InputInFlight, has_input && sends),
        (SeveralFaults, true),
        (InterruptedRestore, !trace.state_topics().is_empty()),
        (
            LostDir,
            has_files && has_input && baseline.context().experiment.verify.is_none(),
        ),
    ];
    let writes = trace.produced.keys().cloned().map(FaultedWrite);
    fixed
        .into_iter()
        .filter(|it| it.1)
        .map(|it| it.0)
        .chain(writes)
        .collect()
}

/// The schedules that the user has given, and the seeded ones.
fn schedules(baseline: &Baseline<'_>, behavior: &Behavior) -> Vec<Schedule> {
    let (experiment, trace) = (baseline.context().experiment, &baseline.first.trace);
    let (only, skip) = (&experiment.only, &experiment.skip);
    let is_replay = only.iter().any(|it| it.schedule.is_some());
    let is_selected = only.is_empty()
        || only.iter().any(Selector::is_seeded_schedules)
        || (experiment.loses_dir && !is_replay);
    let count = match experiment.schedules {
        _ if skip.iter().any(Selector::is_seeded_schedules) => 0,
        Some(count) => count,
        None if !is_selected => 0,
        None => SCHEDULES,
    };
    let faults = plan(behavior, experiment.seed, &[], skip).into_iter();
    let ingredients = Ingredients {
        faults: faults
            .map(|it| it.by(None))
            .filter(|it| it.failure.is_none())
            .collect(),
        topics: trace.produced.keys().cloned().collect(),
        state_topics: trace.state_topics(),
        records: baseline.input.records.len() - baseline.input.table,
        producers: trace.owners.len(),
        loses_dir: experiment.loses_dir,
    };
    let given = only.iter().filter_map(|it| it.schedule.clone());
    let all = given.chain(ingredients.schedules(experiment.seed, count));
    all.filter(|schedule| skip.iter().all(|it| it.schedule.as_ref() != Some(schedule)))
        .collect()
}

/// The faults and schedules to run, and an untested run for each selector that matches none.
fn select(baseline: &Baseline<'_>) -> Result<(Vec<Fault>, Vec<Schedule>, Vec<Run>)> {
    let (experiment, trace) = (baseline.context().experiment, &baseline.first.trace);
    let is_checked =
        |topic: &String| experiment.verify.is_some() || experiment.outputs.contains(topic);
    // The first write of all has a fault already.
    let is_first_write = |topic: &String| {
        trace.produced.len() == 1
            && trace
                .plain
                .get(topic)
                .is_none_or(|it| *it == trace.produced[topic])
    };
    let topics = trace.produced.keys().filter(|it| !is_first_write(it));
    let (topics, other_topics) = topics.cloned().partition(is_checked);
    let members = trace.details().members.into_values();
    let behavior = Behavior {
        steps: baseline.profile.requests.keys().copied().collect(),
        joins_group: trace.has_joined,
        is_static_member: members
            .flat_map(|it| it.known)
            .any(|it| it.static_id.is_some()),
        versions: trace.versions.clone(),
        producers: baseline.profile.producers.len(),
        gets_any_error: false,
        has_plain_writes: !trace.plain.is_empty(),
        has_hidden_effects: experiment.verify.is_some() || !baseline.profile.is_atomic,
        topics,
        other_topics,
        records: match baseline.input.records.len() {
            0 => trace.produced.values().sum(),
            count => count,
        },
    };
    let (seed, only, skip) = (experiment.seed, &experiment.only, &experiment.skip);
    let faults = plan(&behavior, seed, only, skip);
    let inapplicable = inapplicable(&behavior, seed, only, skip).into_iter();
    let schedules = schedules(baseline, &behavior);
    if faults.is_empty() && schedules.is_empty() {
        let reasons = inapplicable.map(|(selector, reason)| format!("{selector} ({reason})"));
        return Err(Error::Setup(match reasons.format(", ").to_string() {
            reasons if reasons.is_empty() => "--skip leaves no fault to inject".to_owned(),
            reasons => format!("no selected fault applies to the application: {reasons}"),
        }));
    }
    let runs = inapplicable.map(|(selector, reason)| Run::inapplicable(selector, reason));
    Ok((faults, schedules, runs.collect()))
}

fn run_all(
    baseline: &Baseline<'_>,
    faults: &[(Disturbance<'_>, bool)],
    jobs: usize,
    progress: &(dyn Fn(Progress) + Sync),
) -> Vec<Run> {
    let context = baseline.context();
    // Such an application could be wrong without any fault, which would otherwise be blamed on the first that restarts it.
    let has_uncommitted =
        context.profile.tracking == Tracking::Fetches && !context.experiment.outputs.is_empty();
    let restart = has_uncommitted.then(|| trial(baseline, Disturbance::Restart));
    let restart = restart.filter(|it| it.status != Status::Passed);
    let results: Vec<OnceLock<Run>> = vec![OnceLock::new(); faults.len()];
    let finished = || results.iter().filter_map(OnceLock::get);
    let has_spare_time = || context.started.elapsed() < PROMPT && !context.is_out_of_time();
    let run_or_skip = |fault: Disturbance<'_>| {
        let untested = fault.report(Status::Untested, None);
        let count = |status| {
            restart
                .iter()
                .chain(finished())
                .filter(|it| it.status == status)
                .count()
        };
        let has_failed =
            count(Status::Failed) > 0 || count(Status::Inconclusive) >= MAX_INCONCLUSIVE;
        let reason = if has_failed && !context.experiment.keep_going {
            DECIDED.to_owned()
        } else if context.experiment.is_interrupted() {
            Error::Interrupted.to_string()
        } else if context.is_out_of_time() {
            Error::OutOfTime.to_string()
        } else {
            let planned = faults.iter().zip(&results);
            progress(Progress {
                finished: finished().count(),
                planned: planned
                    .filter(|((_, is_required), result)| {
                        *is_required || result.get().is_some() || has_spare_time()
                    })
                    .count(),
                fault: untested.fault.clone().unwrap_or_default(),
            });
            let run = trial(baseline, fault);
            let decides = run.status == Status::Failed && !context.experiment.keep_going;
            let was_cut_short = context.is_decided.fetch_or(decides, Ordering::SeqCst);
            if !was_cut_short || run.status == Status::Failed {
                return run;
            }
            DECIDED.to_owned()
        };
        Run {
            reason: Some(reason),
            ..untested
        }
    };
    let next = AtomicUsize::new(0);
    let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|it| *it < faults.len());
    thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                while let Some(index) = take() {
                    let (fault, is_required) = faults[index];
                    // After a failure, the report lists the runs that the progress has counted.
                    let is_decided = context.is_decided.load(Ordering::SeqCst);
                    if is_required
                        || has_spare_time()
                        || is_decided && context.started.elapsed() < PROMPT
                    {
                        results[index].get_or_init(|| run_or_skip(fault));
                    }
                }
            });
        }
    });
    let results = results.into_iter().filter_map(OnceLock::into_inner);
    restart.into_iter().chain(results).collect()
}
