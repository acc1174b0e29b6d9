//! One run of the application, whose results are compared with the expected ones.

use std::time::Duration;

use crate::compare::Difference;
use crate::context::Context;
use crate::discovery::written_input;
use crate::error::{Error, Result};
use crate::experiment::Comparison;
use crate::fault::{Fault, Kind};
use crate::inject::{self, Fired};
use crate::input::Schedule;
use crate::outcome::{Observation, Outcome};
use crate::report::{RESTART, Status};
use crate::session::Session;
use crate::upstream::Prelude;
use crate::violation::{Violation, ViolationKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disturbance<'a> {
    None,
    /// The application is restarted once it is done, which shows whether it repeats the input that it has not committed.
    Restart,
    Fault(&'a Fault),
}

#[derive(Clone, Debug)]
pub(crate) struct Conditions<'a> {
    pub(crate) disturbance: Disturbance<'a>,
    pub(crate) waves: Schedule,
    pub(crate) prelude: Prelude,
    /// How long the application must be silent before it is stopped.
    pub(crate) quiet: Duration,
    /// How long it may make no progress before it is restarted.
    pub(crate) stall: Duration,
}

impl<'a> Conditions<'a> {
    pub(crate) fn undisturbed(context: Context<'_>) -> Self {
        Self {
            disturbance: Disturbance::None,
            waves: inject::waves(context, None),
            prelude: Prelude::Nothing,
            quiet: context.profile.quiet,
            stall: context.timeouts().stall,
        }
    }

    /// `None` is a restart.
    pub(crate) fn disturbed(context: Context<'_>, fault: Option<&'a Fault>) -> Self {
        let is_aborted = fault.is_some_and(|it| it.kind == Kind::AbortedInput);
        Self {
            disturbance: fault.map_or(Disturbance::Restart, Disturbance::Fault),
            waves: inject::waves(context, fault),
            prelude: if is_aborted {
                Prelude::Aborted
            } else {
                Prelude::Nothing
            },
            ..Self::undisturbed(context)
        }
    }
}

#[derive(Debug)]
pub(crate) struct Attempt {
    pub(crate) observation: Observation,
    pub(crate) status: Status,
    pub(crate) reason: Option<String>,
    pub(crate) violations: Vec<Violation>,
    /// Whether waiting longer might have made it pass.
    pub(crate) has_timed_out: bool,
    /// The numbers of input records that were all committed before the next was sent.
    pub(crate) barriers: Vec<usize>,
    /// The first input record whose order across partitions the disturbance may have changed.
    pub(crate) first_affected: usize,
}

/// The application had to be restarted because it made no progress.
struct Stall {
    /// The error that its client library had passed on to it.
    error: Option<String>,
}

/// The state in which the application was stopped.
struct Ending {
    outcome: Outcome,
    stall: Option<Stall>,
    is_caught_up: bool,
    /// Whether it was running, and had fetched all input.
    has_fetched: bool,
    may_trail: bool,
}

pub(crate) fn attempt(
    context: Context<'_>,
    expected: &Outcome,
    conditions: Conditions<'_>,
) -> Result<Attempt> {
    let Conditions {
        disturbance,
        mut quiet,
        ..
    } = conditions;
    let mut session = Session::new(context, conditions.waves, conditions.prelude)?;
    session.timeouts.stall = conditions.stall;
    let (fired, first_affected) = match disturbance {
        Disturbance::None => (Ok(()), 0),
        Disturbance::Fault(fault) => inject::inject(&mut session, fault)?,
        Disturbance::Restart => {
            settle(&mut session, expected, quiet)?;
            session.trace.fault(1, RESTART, None);
            session.restart("is killed")?;
            quiet = session.timeouts.linger;
            (Ok(()), context.input.records.len())
        }
    };
    let may_restart = disturbance != Disturbance::None;
    let mut ending = finish(&mut session, expected, quiet, may_restart)?;
    // Nothing on the wire shows when external effects are complete, so the application gets more time before it is blamed.
    if may_restart && ending.is_caught_up && !ending.outcome.wrong_effects(expected).is_empty() {
        session.restart("is killed")?;
        let linger = session.timeouts.linger;
        ending = finish(&mut session, expected, linger, may_restart)?;
    }
    if let Some(problem) = written_input(&session.trace, context.experiment) {
        return Err(Error::Setup(problem));
    }
    let (violations, has_timed_out) = violations(&ending, expected, context, conditions.stall);
    let (status, reason) = status(&violations, &ending, fired, conditions.stall);
    Ok(Attempt {
        status,
        reason,
        violations,
        has_timed_out,
        barriers: session.upstream.barriers.clone(),
        first_affected,
        observation: session.into_observation(ending.outcome)?,
    })
}

/// Runs the application until it is done. A stalled one is restarted once, as a liveness probe would do.
fn finish(
    session: &mut Session<'_>,
    expected: &Outcome,
    quiet: Duration,
    may_restart: bool,
) -> Result<Ending> {
    let mut stall = None;
    while !settle(session, expected, quiet)? && may_restart && stall.is_none() {
        let running = session.instances.running();
        // Two instances with one transactional ID may fence each other forever, which is not their fault.
        if running.len() < 2 {
            let errors = &session.trace.conduct.surfaced_errors;
            let error = running.first().and_then(|it| errors.get(it)).cloned();
            stall = Some(Stall { error });
            if session.is_caught_up() {
                // Output that is still missing after this wait counts as lost.
                session.timeouts.stall = session.timeouts.conclusive;
            }
        }
        session.restart("is killed: no progress")?;
    }
    let (was_caught_up, may_trail) = (session.is_caught_up(), may_trail(session)?);
    let has_fetched = session.upstream.waves_left() == 0
        && !session.upstream.ends.is_empty()
        && session.has_fetched();
    Ok(Ending {
        outcome: session.outcome()?,
        stall,
        is_caught_up: was_caught_up || (session.tracked().is_some() && session.is_caught_up()),
        has_fetched,
        may_trail,
    })
}

/// Runs until the output is complete or cannot become so. Returns false if the application stalls before that.
fn settle(session: &mut Session<'_>, expected: &Outcome, quiet: Duration) -> Result<bool> {
    let mut fewest_missing = usize::MAX;
    loop {
        session.run_until(|it| it.is_settled(quiet) || it.is_stalled())?;
        if !session.is_caught_up() {
            return Ok(false);
        }
        let difference = Difference::between(&expected.output, &session.output()?);
        let (missing, timeouts) = (difference.lost.len(), session.timeouts);
        let is_done = if missing == 0 {
            // An open transaction may hold duplicates.
            session.is_settled(timeouts.idle)
                || session.is_stalled()
                || session.cluster.open_transactions()?.is_empty()
        } else if may_trail(session)? {
            is_proven_wrong(&difference, session.context) && session.is_settled(timeouts.linger)
        } else {
            session.is_settled(timeouts.idle)
        };
        if is_done {
            return Ok(true);
        }
        if missing < fewest_missing {
            fewest_missing = missing;
            session.progress.reset_timer();
        } else if session.is_stalled() {
            return Ok(false);
        }
        session.run_for(Duration::from_millis(200))?;
    }
}

/// Whether more output might arrive although the input is consumed.
fn may_trail(session: &mut Session<'_>) -> Result<bool> {
    let is_atomic = session.context.profile.is_atomic && session.tracked().is_some();
    Ok(!is_atomic || !session.cluster.open_transactions()?.is_empty())
}

/// Whether no further output could make up for the difference.
fn is_proven_wrong(difference: &Difference, context: Context<'_>) -> bool {
    difference.has_surplus() && context.experiment.comparison != Comparison::Latest
}

/// Also returns whether they rest on a timeout.
fn violations(
    ending: &Ending,
    expected: &Outcome,
    context: Context<'_>,
    stall: Duration,
) -> (Vec<Violation>, bool) {
    let mut difference = Difference::between(&expected.output, &ending.outcome.output);
    let mut effects = ending.outcome.wrong_effects(expected);
    let is_as_expected = difference.is_empty() && effects.is_empty();
    let is_proven = is_proven_wrong(&difference, context);
    // Input that is not consumed is not lost.
    match (ending.is_caught_up, is_proven) {
        (true, _) => {}
        (false, true) => difference.lost.clear(),
        (false, false) => difference = Difference::default(),
    }
    if !ending.is_caught_up {
        effects.clear();
    }
    let is_waiting = ending.may_trail && !is_proven && !difference.is_empty();
    let violations = [Violation::of_output(difference), effects].concat();
    if !violations.is_empty() {
        return (violations, is_waiting);
    }
    let silence = format!("there was no progress for {} s", stall.as_secs());
    let error = ending.stall.as_ref().and_then(|it| it.error.as_ref());
    let message = match ending.is_caught_up {
        true => error.map(|it| format!("{silence} after {it}; nothing was lost after a restart")),
        // An application that stores its position itself may leave its last commit out.
        false if ending.has_fetched && is_as_expected => None,
        false => Some(format!("{silence}, and a restart did not help")),
    };
    let violation = message.map(|it| Violation::new(ViolationKind::NoProgress, it));
    (violation.into_iter().collect(), true)
}

fn status(
    violations: &[Violation],
    ending: &Ending,
    fired: Fired,
    stall: Duration,
) -> (Status, Option<String>) {
    match fired {
        _ if !violations.is_empty() => (Status::Failed, None),
        Err(reason) => (Status::Untested, Some(reason)),
        Ok(()) if ending.stall.is_some() && ending.is_caught_up => {
            let reason = format!(
                "there was no progress for {} s without an abortable or fatal error, so suspect the client library; \
                 nothing was lost after a restart",
                stall.as_secs()
            );
            (Status::Hung, Some(reason))
        }
        Ok(()) => (Status::Passed, None),
    }
}
