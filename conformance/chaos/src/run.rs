//! One run with a fault, and the checks that keep a slow or nondeterministic application from being blamed for it.

use std::time::{Duration, Instant};

use fencepost::types::IsolationLevel::{ReadCommitted, ReadUncommitted};
use tempfile::TempDir;

use crate::baseline::{Baseline, Input, nondeterminism};
use crate::compare::{Difference, identify};
use crate::config::{Comparison, Setup};
use crate::error::{Error, Result};
use crate::fault::Fault;
use crate::inject::inject;
use crate::report::{Run, Status};
use crate::session::{Session, Timeouts};
use crate::violation::{Violation, ViolationKind, diagnose, usual_fix};

/// How long a complete output is watched for duplicates.
const QUIET: Duration = Duration::from_millis(200);
/// A timeout is evidence only if it is this many times the longest wait in a run without faults.
const MARGIN: u32 = 5;

struct Attempt {
    run: Run,
    /// Whether waiting longer might have made it pass.
    has_timed_out: bool,
    directory: TempDir,
}

/// The application had to be restarted because it stopped committing.
struct Stall {
    /// The error that its client library had passed on to it.
    error: Option<String>,
}

pub(crate) fn run(setup: Setup<'_>, baseline: &Baseline, fault: Fault) -> Run {
    let start = Instant::now();
    let first_attempt = || attempt(setup, baseline, fault, Timeouts::for_gap(baseline.gap));
    let result = match first_attempt() {
        // Another socket can take the broker's port while it restarts.
        Err(Error::Start(_)) => first_attempt(),
        result => result,
    };
    let mut run = match result {
        Ok(mut attempt) => {
            if attempt.run.status == Status::Failed
                && let Err(doubt) = confirm(setup, baseline, fault, &mut attempt)
            {
                attempt.run.status = Status::Inconclusive;
                attempt.run.reason = Some(doubt.to_string());
                attempt.run.fix = None;
            }
            match attempt.run.status {
                Status::Passed | Status::Untested => attempt.run.events.clear(),
                Status::Failed | Status::Hung | Status::Inconclusive => {
                    attempt.run.directory = Some(attempt.directory.keep())
                }
            }
            attempt.run
        }
        Err(error @ Error::OutOfTime) => {
            Run::new(Some(fault), Status::Untested, Some(error.to_string()))
        }
        Err(error) => Run::new(Some(fault), Status::Inconclusive, Some(error.to_string())),
    };
    run.seconds = start.elapsed().as_secs_f64();
    run
}

/// Repeats a run that timed out with a longer timeout. Then checks that the application still passes, in time, without the fault.
fn confirm(
    setup: Setup<'_>,
    baseline: &Baseline,
    fault: Fault,
    failed: &mut Attempt,
) -> Result<()> {
    let timeouts = Timeouts {
        stall: setup.config.stall_timeout.max(baseline.gap * MARGIN * 2),
        ..Timeouts::for_gap(baseline.gap)
    };
    if failed.has_timed_out {
        *failed = attempt(setup, baseline, fault, timeouts)?;
        if failed.run.status != Status::Failed {
            return Ok(());
        }
    }
    let control = Baseline::run(setup, Input::InWaves)?;
    if !Difference::between(&baseline.output, &control.output).is_empty() {
        return Err(Error::Setup(nondeterminism(
            &baseline.output,
            &control.output,
        )));
    }
    if failed.has_timed_out && control.gap * MARGIN > timeouts.stall {
        return Err(Error::Setup(
            "the application has slowed down even without faults; raise --stall-timeout".to_owned(),
        ));
    }
    Ok(())
}

fn attempt(
    setup: Setup<'_>,
    baseline: &Baseline,
    fault: Fault,
    timeouts: Timeouts,
) -> Result<Attempt> {
    let (comparison, directory) = (&setup.config.comparison, setup.directory()?);
    let mut session = Session::new(setup, timeouts, directory.path())?;
    let fired = inject(&mut session, fault)?;
    let stall = catch_up(&mut session)?;
    let may_trail = await_output(&mut session, baseline)?;
    let output = session.finish()?;

    let mut difference = Difference::between(&baseline.output, &identify(&output, comparison)?);
    let is_final = |records: &[String]| !records.is_empty() && *comparison != Comparison::Latest;
    let has_surplus = is_final(&difference.duplicated) || is_final(&difference.unexpected);
    let is_caught_up = session.is_caught_up();
    // Input that is not committed is not lost.
    match (is_caught_up, has_surplus) {
        (true, _) => {}
        (false, true) => difference.lost.clear(),
        (false, false) => difference = Difference::default(),
    }
    let has_timed_out = difference.is_empty() || (may_trail && !has_surplus);
    let has_aborted =
        session.trace.has_aborted || session.cluster.output(ReadUncommitted)?.len() > output.len();
    let mut violations = diagnose(difference, Some(fault.kind), &session.trace, has_aborted);

    let silence = format!("no offset was committed for {} s", timeouts.stall.as_secs());
    if violations.is_empty() {
        let error = stall.as_ref().and_then(|it| it.error.as_ref());
        let message = match is_caught_up {
            true => {
                error.map(|it| format!("{silence} after {it}; nothing was lost after a restart"))
            }
            false => Some(format!("{silence}, and a restart did not help")),
        };
        violations.extend(message.map(|it| Violation::new(ViolationKind::NoProgress, it)));
    }
    let (status, reason) = match (violations.is_empty(), stall, fired) {
        (false, _, _) => (Status::Failed, None),
        (true, _, Err(reason)) => (Status::Untested, Some(reason)),
        (true, None, Ok(())) => (Status::Passed, None),
        (true, Some(_), Ok(())) => {
            let reason = format!(
                "{silence} without an abortable or fatal error, so suspect the client library; \
                 nothing was lost after a restart"
            );
            (Status::Hung, Some(reason))
        }
    };
    let run = Run {
        fix: violations
            .last()
            .map(|it| usual_fix(it.kind, Some(fault.kind), &session.trace)),
        violations,
        events: session.trace.events,
        ..Run::new(Some(fault), status, reason)
    };
    Ok(Attempt {
        run,
        has_timed_out,
        directory,
    })
}

/// Runs until all input is committed. A stalled application is restarted once, as a liveness probe would do.
fn catch_up(session: &mut Session<'_>) -> Result<Option<Stall>> {
    let mut stall = None;
    loop {
        session.run_until(|it| it.is_settled(QUIET) || it.is_stalled())?;
        if session.is_caught_up() || stall.is_some() {
            return Ok(stall);
        }
        let running = session.instances.running();
        // Two instances with one transactional ID may fence each other forever, which is not their fault.
        if running.len() < 2 {
            let error = running
                .first()
                .and_then(|it| session.trace.surfaced_errors.get(it));
            stall = Some(Stall {
                error: error.cloned(),
            });
        }
        if let Some(newest) = running.last() {
            session.kill(*newest, "is killed: no progress")?;
        }
        session.progress.reset_timer();
    }
}

/// Waits for missing output. Returns whether more might still arrive.
fn await_output(session: &mut Session<'_>, baseline: &Baseline) -> Result<bool> {
    let mut fewest_missing = usize::MAX;
    loop {
        let may_trail = baseline.output_may_trail
            || session.cluster.has_open_transaction()?
            || !session.is_caught_up();
        let output = identify(
            &session.cluster.output(ReadCommitted)?,
            &session.setup.config.comparison,
        )?;
        let missing = Difference::between(&baseline.output, &output).lost.len();
        if missing < fewest_missing && session.is_caught_up() {
            fewest_missing = missing;
            session.progress.reset_timer();
        }
        if missing == 0
            || session.is_stalled()
            || (!may_trail && session.is_settled(session.timeouts.idle))
        {
            return Ok(may_trail);
        }
        let start = Instant::now();
        session.run_until(|_| start.elapsed() > QUIET)?;
    }
}
