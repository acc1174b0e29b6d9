//! One fault's verdict, with the checks that keep a slow or nondeterministic application from being blamed for it.

use std::time::{Duration, Instant};

use itertools::Itertools;

use crate::attempt::{Attempt, Conditions, Disturbance, attempt};
use crate::backlog;
use crate::baseline::Baseline;
use crate::context::{Context, MARGIN, Tracking};
use crate::diagnosis::diagnose;
use crate::discovery::discover;
use crate::error::{Error, Result};
use crate::input::Order;
use crate::judge::rests_on_timeout;
use crate::outcome::Outcome;
use crate::rate::Rate;
use crate::report::{Run, Status};
use crate::schedule::Schedule;
use crate::upstream::Prelude;
use crate::violation::{Violation, ViolationKind};

/// No smaller schedule is tried after this time.
const SHRINK_TIME: Duration = Duration::from_secs(40);
/// No rerun of a failure starts after this time, or after three times as long if none has failed yet.
const RERUN_TIME: Duration = Duration::from_secs(60);

/// Runs a fault until it fails, or as often as the user has asked. Returns the worst result.
pub(crate) fn trial(baseline: &Baseline<'_>, disturbance: Disturbance<'_>) -> Run {
    let mut worst = trial_once(baseline, disturbance);
    for _ in 1..baseline.context().experiment.repeat {
        // Each repetition of a stall would wait for the same timeouts again.
        if worst.status == Status::Failed || worst.violations.iter().any(is_stall) {
            break;
        }
        let run = trial_once(baseline, disturbance);
        let order = [
            Status::Passed,
            Status::Hung,
            Status::Untested,
            Status::Inconclusive,
            Status::Failed,
        ];
        worst = std::cmp::max_by_key(run, worst, |run| {
            order.iter().position(|it| *it == run.status)
        });
    }
    worst
}

fn is_stall(violation: &Violation) -> bool {
    violation.kind == ViolationKind::NoProgress
}

fn trial_once(baseline: &Baseline<'_>, disturbance: Disturbance<'_>) -> Run {
    let start = Instant::now();
    let result = match run_and_check(baseline, disturbance) {
        // Another socket can take the broker's port while it restarts.
        Err(Error::Start(_)) => run_and_check(baseline, disturbance),
        result => result,
    };
    let mut run = result.unwrap_or_else(|error| {
        let status = match error {
            Error::OutOfTime | Error::Interrupted => Status::Untested,
            _ => Status::Inconclusive,
        };
        disturbance.report(status, Some(error.to_string()))
    });
    run.seconds = start.elapsed().as_secs_f64();
    // A failure was announced before its reruns. Once it has ended the test, the other runs do not count.
    let context = baseline.context();
    if !matches!(run.status, Status::Failed | Status::Untested) && !context.is_out_of_time() {
        (context.experiment.notify)(&run.summary());
    }
    run
}

fn run_and_check(baseline: &Baseline<'_>, disturbance: Disturbance<'_>) -> Result<Run> {
    let (context, mut expected) = (baseline.context(), baseline.expected());
    let mut usual = &baseline.first;
    let mut conditions = Conditions::disturbed(context, disturbance);
    conditions.is_patient = true;
    let mut result = attempt(context, expected, conditions.clone())?;
    let shifted;
    if result.judgment.status == Status::Failed && conditions.prelude == Prelude::Aborted {
        // The aborted records have shifted the input's offsets, which the results may contain.
        shifted = discover(context, Prelude::Gap)?;
        if shifted.1.is_some() || shifted.0.outcome.failure().is_some() {
            let reason = "the application or --verify fails on gaps in the input's offsets, even without aborted records";
            return Ok(disturbance.report(Status::Untested, Some(reason.to_owned())));
        }
        if shifted.0.outcome.disagreement(expected, 0).is_some() {
            (usual, expected) = (&shifted.0, &shifted.0.outcome);
            result = attempt(context, expected, conditions.clone())?;
        }
    }
    let reached = result.observation.trace.reached.clone();
    let shrunk;
    if let Disturbance::Schedule(schedule) = disturbance {
        shrunk = shrink(context, expected, schedule, &mut result);
        conditions = Conditions::disturbed(context, Disturbance::Schedule(&shrunk));
        conditions.is_patient = true;
    }
    let disturbance = conditions.disturbance;
    let confirmation = confirm(context, expected, conditions.clone(), &mut result);
    let mut run = disturbance.report(result.judgment.status, result.judgment.reason);
    run.reached = reached;
    run.violations = result.judgment.violations;
    if let Err(cause) = confirmation {
        (run.status, run.reason) = (Status::Inconclusive, Some(cause.to_string()));
    }
    let failed = result.observation;
    if matches!(run.status, Status::Passed | Status::Untested) {
        return Ok(run);
    }
    diagnose(&mut run, &failed, usual, context.experiment);
    run.violations = Violation::with_wrong_values(run.violations, &context.experiment.comparison);
    let pinned;
    if let Disturbance::Fault(fault) = disturbance
        && fault.target().is_none()
        && usual.trace.produced.len() > 1
    {
        pinned = fault.on(failed.trace.faulted_topic.clone());
        run.selector = Some(pinned.selector());
        conditions.disturbance = Disturbance::Fault(&pinned);
    }
    if run.status == Status::Failed {
        (context.experiment.notify)(&run.summary());
        run.rate = Some(measure(context, expected, &conditions));
    }
    run.is_racy = run.rate.is_some_and(|it| it.failures < it.reruns);
    run.attach(failed.trace.history.events(), failed.directory);
    Ok(run)
}

/// Reruns a failure as its replay would.
fn measure(context: Context<'_>, expected: &Outcome, conditions: &Conditions<'_>) -> Rate {
    let (mut rate, start) = (Rate::default(), Instant::now());
    while !rate.is_measured()
        && start.elapsed() < RERUN_TIME * if rate.failures == 0 { 3 } else { 1 }
        && let Ok(Attempt { judgment, .. }) = attempt(context, expected, conditions.clone())
    {
        rate.reruns += 1;
        rate.failures += u32::from(judgment.status == Status::Failed && judgment.doubt.is_none());
    }
    rate
}

/// Returns a smaller schedule that fails too, and replaces `result` with its run. One that the user has given stays as it is.
fn shrink(
    context: Context<'_>,
    expected: &Outcome,
    schedule: &Schedule,
    result: &mut Attempt,
) -> Schedule {
    let is_proven = |Attempt { judgment: it, .. }: &Attempt| {
        it.status == Status::Failed && !it.has_timed_out && it.doubt.is_none()
    };
    let mut given = context
        .experiment
        .only
        .iter()
        .filter_map(|it| it.schedule.as_ref());
    if !is_proven(result) || given.contains(schedule) {
        return schedule.clone();
    }
    let start = Instant::now();
    schedule.clone().shrink(|smaller| {
        let conditions = Conditions::disturbed(context, Disturbance::Schedule(smaller));
        let run =
            (start.elapsed() < SHRINK_TIME).then(|| attempt(context, expected, conditions).ok());
        run.flatten()
            .filter(is_proven)
            .map(|it| *result = it)
            .is_some()
    })
}

/// Repeats a run that made no progress with a longer timeout. Then checks that the application passes, in time, without the fault.
fn confirm(
    context: Context<'_>,
    expected: &Outcome,
    conditions: Conditions<'_>,
    failed: &mut Attempt,
) -> Result<()> {
    let conclusive = context.timeouts().conclusive;
    let prelude = conditions.prelude.without_fault();
    let calm = match conditions.disturbance {
        Disturbance::Schedule(schedule) => Some(schedule.calm()),
        Disturbance::None | Disturbance::Restart | Disturbance::Fault(_) => None,
    };
    if failed.judgment.violations.iter().any(is_stall) {
        let patient = Conditions {
            stall: conclusive,
            ..conditions
        };
        *failed = attempt(context, expected, patient)?;
    }
    if failed.judgment.status != Status::Failed {
        return Ok(());
    }
    if let Some(request) = failed
        .observation
        .unsupported
        .first()
        .filter(|_| failed.judgment.has_timed_out)
    {
        return Err(Error::Setup(format!("the application sent {request}")));
    }
    if failed.judgment.lacks_effects
        && failed.judgment.doubt.is_none()
        && !context.experiment.trusts_stall_timeout
    {
        failed.judgment.doubt = backlog::evidence(context)?.map(|evidence| {
            format!(
                "{evidence}, so the missing effects may be waiting for a lease or a lock. Set --stall-timeout above its longest \
                 lease or retry delay; what is missing after that time is a violation"
            )
        });
    }
    if let Some(doubt) = failed.judgment.doubt.take() {
        for violation in &mut failed.judgment.violations {
            violation.message = violation.message.replace(" lost record", " missing record");
        }
        return Err(Error::Setup(doubt));
    }
    if failed.judgment.has_timed_out {
        failed.judgment.reason = Some(rests_on_timeout(context));
    }
    let partitions = context.input.used_partitions();
    // The results may depend on the batches in which a schedule sends the input.
    let calm = calm
        .iter()
        .map(|it| Conditions::disturbed(context, Disturbance::Schedule(it)));
    for control in calm.chain(controls(context, failed, prelude)) {
        let control = attempt(context, expected, control)?.observation;
        if let Some(problem) = control.outcome.disagreement(expected, partitions) {
            return Err(Error::Setup(problem));
        }
        // An application that holds input back spends its gaps waiting for the next wave.
        let is_slow =
            !context.profile.leaves_input && control.progress.longest_gap * MARGIN > conclusive;
        if failed.judgment.has_timed_out && is_slow {
            return Err(Error::Setup(
                "the application has slowed down even without faults; raise --stall-timeout"
                    .to_owned(),
            ));
        }
    }
    Ok(())
}

/// A fault may change the order in which the application meets its partitions. Kafka promises none, so the control runs vary it.
fn controls<'a>(context: Context<'_>, failed: &Attempt, prelude: Prelude) -> Vec<Conditions<'a>> {
    let mut usual = Conditions {
        prelude,
        ..Conditions::undisturbed(context)
    };
    if context.experiment.verify.is_some() {
        usual.quiet = context.timeouts().linger;
    }
    let orders = [Order::Descending, Order::Ascending].into_iter();
    let schedules = orders.map(|it| {
        context
            .input
            .by_partition(&failed.barriers, failed.first_affected, it)
    });
    let control = |waves| Conditions {
        waves,
        ..usual.clone()
    };
    let mut controls = schedules.dedup().map(control).collect_vec();
    // The runs without faults may have ended before a timer that the disturbance has brought forward.
    let may_be_late = |it: &Violation| match it.kind {
        ViolationKind::UnexpectedOutput => !context.profile.is_atomic,
        ViolationKind::ExternalEffect => context.profile.tracking == Tracking::Fetches,
        _ => false,
    };
    if failed.judgment.violations.iter().any(may_be_late) {
        controls[0].quiet = usual.stall;
    }
    controls
}
