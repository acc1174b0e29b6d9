//! One run of the application, whose results are compared with the expected ones.

use std::time::Duration;

use crate::compare::{Difference, Output};
use crate::context::{Context, Tracking};
use crate::discovery::{self, written_input};
use crate::error::{Error, Result};
use crate::experiment::Comparison;
use crate::fault::{Fault, Kind};
use crate::inject::{self, Fired};
use crate::input::Waves;
use crate::moved::Moved;
use crate::outcome::{Observation, Outcome};
use crate::report::{RESTART, Run, Status};
use crate::schedule::{Action, Schedule};
use crate::session::{MAX_EXITS, Session};
use crate::upstream::Prelude;
use crate::violation::{Violation, ViolationKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disturbance<'a> {
    None,
    /// The application is restarted once it is done, which shows whether it repeats the input that it has not committed.
    Restart,
    Fault(&'a Fault),
    Schedule(&'a Schedule),
}

impl Disturbance<'_> {
    pub(crate) fn report(self, status: Status, reason: Option<String>) -> Run {
        match self {
            Self::None | Self::Restart => Run::new(None, status, reason),
            Self::Fault(fault) => Run::new(Some(fault), status, reason),
            Self::Schedule(schedule) => Run::scheduled(schedule, status, reason),
        }
    }

    pub(crate) fn faults(self) -> Vec<Fault> {
        match self {
            Self::None | Self::Restart => Vec::new(),
            Self::Fault(fault) => vec![fault.clone()],
            Self::Schedule(schedule) => schedule.0.iter().filter_map(Action::as_fault).collect(),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Conditions<'a> {
    pub(crate) disturbance: Disturbance<'a>,
    pub(crate) waves: Waves,
    pub(crate) prelude: Prelude,
    /// How long the application must be silent before it is stopped.
    pub(crate) quiet: Duration,
    /// How long it may make no progress before it is restarted.
    pub(crate) stall: Duration,
    /// The time that an instance gets to finish another's open transaction.
    pub(crate) orphan: Duration,
    /// Whether missing external effects get the whole stall timeout, because a lease may delay them after a crash.
    pub(crate) is_patient: bool,
}

impl<'a> Conditions<'a> {
    pub(crate) fn undisturbed(context: Context<'_>) -> Self {
        Self {
            disturbance: Disturbance::None,
            waves: inject::waves(context, None),
            prelude: Prelude::Nothing,
            quiet: context.profile.quiet,
            stall: context.timeouts().stall,
            orphan: Duration::ZERO,
            is_patient: false,
        }
    }

    pub(crate) fn disturbed(context: Context<'_>, disturbance: Disturbance<'a>) -> Self {
        let is_aborted =
            matches!(disturbance, Disturbance::Fault(it) if it.kind == Kind::AbortedInput);
        let table = context.input.table;
        Self {
            disturbance,
            waves: match disturbance {
                Disturbance::None | Disturbance::Restart => inject::waves(context, None),
                Disturbance::Fault(fault) => inject::waves(context, Some(fault)),
                Disturbance::Schedule(schedule) => {
                    let cuts = schedule.cuts().map(|it| it.saturating_add(table));
                    context.input.cut(cuts.chain([table]))
                }
            },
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
    /// Whether only external effects are missing.
    pub(crate) lacks_effects: bool,
    /// Why the violations are not proven, and which option would settle it.
    pub(crate) doubt: Option<String>,
    /// The numbers of input records that were all committed before the next was sent.
    pub(crate) barriers: Vec<usize>,
    /// The first input record whose order across partitions the disturbance may have changed.
    pub(crate) first_affected: usize,
}

/// The application had to be restarted because it made no progress.
struct Stall {
    /// The error that its client library had passed on to it, if it went on consuming.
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
    /// Whether it kept exiting, or its last instance had received an error.
    is_failing: bool,
    /// Whether a two-phase transaction was left open, which hides the records after it.
    is_prepared: bool,
    /// See [`Session::diverted`].
    diverted: Vec<Output>,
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
    let mut session = Session::new(context, conditions.waves.clone(), conditions.prelude)?;
    session.timeouts.stall = conditions.stall;
    session.timeouts.orphan = conditions.orphan;
    let linger = session.timeouts.linger;
    let (fired, first_affected) = match disturbance {
        Disturbance::None => (Ok(()), 0),
        Disturbance::Fault(fault) => inject::inject(&mut session, fault)?,
        Disturbance::Schedule(schedule) => (inject::perform(&mut session, schedule)?, 0),
        Disturbance::Restart => {
            settle(&mut session, expected, quiet)?;
            session.trace.fault(1, RESTART, None);
            session.restart("is killed")?;
            quiet = linger;
            (Ok(()), context.input.records.len())
        }
    };
    let may_restart = disturbance != Disturbance::None;
    let mut ending = finish(&mut session, expected, quiet, may_restart)?;
    let before_extension = await_effects(
        &mut session,
        expected,
        &mut ending,
        may_restart || quiet >= linger,
    )?;
    let lacks_effects = |it: &Ending| {
        it.is_caught_up
            && !it.outcome.wrong_effects(expected).is_empty()
            && may_complete(&it.outcome.difference(expected))
    };
    let is_awaited = conditions.is_patient && lacks_effects(&ending);
    if is_awaited {
        let conclusive = session.timeouts.conclusive;
        session.timeouts.stall = conclusive;
        session.restart("is killed")?;
        session.recall_second_instance()?;
        ending = finish(&mut session, expected, conclusive, true)?;
    }
    if let Some(problem) = written_input(&session.trace, context.experiment) {
        return Err(Error::Setup(problem));
    }
    if session.is_void() {
        drop(session);
        return attempt(
            context,
            expected,
            Conditions {
                orphan: linger,
                ..conditions
            },
        );
    }
    let (is_extended, barriers) = (session.is_extended(), session.upstream.barriers.clone());
    // This ends the session. Another run must not overlap with it, because both may use one database.
    let mut observation = session.into_observation(Outcome::new(Vec::new(), None))?;
    if is_extended || may_be_ahead(&ending, expected, context) {
        let run = || discovery::extended(context, expected, conditions.prelude).map(Box::new);
        match (expected.extended.get_or_init(run), before_extension) {
            (Some(extended), _) => {
                ending.outcome.remove_later_results(expected, extended);
                if is_extended {
                    ending.outcome.remove_unknown_lines(expected);
                }
            }
            (None, Some(earlier)) if !is_awaited => ending = earlier,
            // More input changes the results, and no later attempt offers any.
            (None, _) if is_extended => return attempt(context, expected, conditions),
            (None, _) => {}
        }
    }
    let (mut violations, has_timed_out) = violations(&ending, expected, context, conditions.stall);
    let mut doubt = has_timed_out
        .then(|| doubt(&violations, &ending, &observation, context))
        .flatten();
    let difference = Difference::between(&expected.output, &ending.outcome.output);
    let has_failed = observation.trace.conduct.has_failed_write;
    let moved = Moved::find(
        &difference,
        &expected.output,
        &ending.diverted,
        context.input,
    )
    .filter(|_| has_failed && ending.is_caught_up);
    if let Some(moved) = &moved {
        if moved.is_only_difference {
            violations = ending.outcome.wrong_effects(expected);
        }
        let description = &moved.description;
        doubt = Some(format!(
            "{description}, which may explain the other differences; leave this fault out with --skip"
        ));
    }
    let (status, mut reason) = status(&violations, &ending, fired, conditions.stall);
    if is_awaited && status == Status::Failed {
        reason = Some(rests_on_timeout(context));
    }
    let outputs = &context.experiment.outputs;
    let unchecked = ending
        .diverted
        .iter()
        .find(|it| !outputs.contains(&it.topic));
    let unchecked = unchecked.filter(|_| status == Status::Passed).map(|it| {
        format!(
            "the fault caused writes to {:?}; only --output topics are compared",
            it.topic
        )
    });
    let lacks_effects = lacks_effects(&ending) && difference.is_empty();
    observation.outcome = ending.outcome;
    Ok(Attempt {
        lacks_effects,
        status,
        reason: reason.or(moved.map(|it| it.description)).or(unchecked),
        violations,
        has_timed_out,
        doubt,
        barriers,
        first_affected,
        observation,
    })
}

/// Nothing on the wire shows when external effects are complete, so the application gets more time, and then more input, before
/// it is blamed. Returns the ending from before that input.
fn await_effects(
    session: &mut Session<'_>,
    expected: &Outcome,
    ending: &mut Ending,
    is_last_chance: bool,
) -> Result<Option<Ending>> {
    let is_wrong = |it: &Ending| {
        is_last_chance && it.is_caught_up && !it.outcome.wrong_effects(expected).is_empty()
    };
    let linger = session.timeouts.linger;
    if is_wrong(ending) {
        session.owes_results = true;
        session.restart("is killed")?;
        session.recall_second_instance()?;
        *ending = finish(session, expected, linger, true)?;
    }
    let is_incomplete = is_wrong(ending) && may_complete(&ending.outcome.difference(expected));
    if !is_incomplete
        || session.upstream.ends.is_empty()
        || session.is_extended()
        || !may_extend(expected)
    {
        return Ok(None);
    }
    session.extend_input()?;
    session.restart("is killed")?;
    Ok(Some(std::mem::replace(
        ending,
        finish(session, expected, linger, true)?,
    )))
}

pub(crate) fn rests_on_timeout(context: Context<'_>) -> String {
    format!(
        "this rests on a timeout of {} s; if the application has a longer lease or retry delay, raise --stall-timeout",
        context.timeouts().conclusive.as_secs()
    )
}

/// Whether the results of more input could be told from the expected ones.
fn may_extend(expected: &Outcome) -> bool {
    expected.extended.get().is_none_or(Option::is_some)
}

fn may_complete(difference: &Difference) -> bool {
    !difference.lost.is_empty() && difference.duplicated.is_empty()
}

/// Whether the application may have flushed a last batch that it holds back without faults.
fn may_be_ahead(ending: &Ending, expected: &Outcome, context: Context<'_>) -> bool {
    let difference = ending.outcome.difference(expected);
    context.profile.tracking == Tracking::Fetches
        && !context.input.records.is_empty()
        && (context.profile.leaves_input || context.input.is_sample)
        && !difference.unexpected.is_empty()
        && difference.duplicated.is_empty()
}

/// Why a timeout alone proves nothing.
fn doubt(
    violations: &[Violation],
    ending: &Ending,
    run: &Observation,
    context: Context<'_>,
) -> Option<String> {
    let experiment = context.experiment;
    let is_lost = violations
        .iter()
        .any(|it| it.kind == ViolationKind::LostOutput);
    let has_evidence = is_lost && run.trace.conduct.ignored_failed_send;
    let is_stalled = violations
        .iter()
        .any(|it| it.kind == ViolationKind::NoProgress);
    let is_troubled = ending.is_caught_up || ending.is_failing;
    let text = if is_lost && ending.is_prepared {
        "a prepared transaction is still open, and may hold the missing records; if it is recovered late, raise --stall-timeout"
    } else if experiment.inputs.is_empty() && !experiment.trusts_stall_timeout && !has_evidence {
        "the application has marked records as sent too early, or it retries them later, for example when a lease expires. \
         Set --stall-timeout above its longest lease or retry delay; what is missing after that time is a violation"
    } else if is_stalled && is_troubled && !experiment.trusts_stall_timeout {
        "the application keeps exiting, or has stopped committing after an error, but nothing is lost or duplicated. It may be backing \
         off or waiting for a lock. Set --stall-timeout above its longest delay; a stall of that length is a violation"
    } else if is_troubled {
        return None;
    } else if ending.has_fetched {
        "the application has fetched its input without an error, and has not committed all of it. If it waits for a full batch, \
         --records must be a multiple of the batch size; if it is only slow, raise --stall-timeout"
    } else {
        "the application has received no error, and nothing is lost; if it waits for a lock or a lease, raise --stall-timeout"
    };
    Some(text.to_owned())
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
            // A process that has stopped fetching may be stuck in its client library, for example while it exits.
            let is_consuming = !session.upstream.ends.is_empty() && session.has_fetched();
            let error = error.filter(|_| is_consuming);
            stall = Some(Stall { error });
            if session.is_caught_up() {
                // Output that is still missing after this wait counts as lost.
                session.timeouts.stall = session.timeouts.conclusive;
            }
        }
        let is_caught_up = session.is_caught_up();
        session.restart("is killed: no progress")?;
        if is_caught_up {
            session.recall_second_instance()?;
        }
    }
    let (was_caught_up, may_trail) = (session.is_caught_up(), may_trail(session)?);
    let has_fetched = session.upstream.waves_left() == 0
        && !session.upstream.ends.is_empty()
        && session.has_fetched();
    let errors = &session.trace.conduct.surfaced_errors;
    let is_failing = session.progress.exits >= MAX_EXITS
        || session
            .instances
            .running()
            .iter()
            .any(|it| errors.contains_key(it));
    let outcome = session.outcome()?;
    let open = session.cluster.open_transactions()?;
    Ok(Ending {
        outcome,
        is_failing,
        is_prepared: open.iter().any(|it| session.trace.two_phase.contains(it)),
        diverted: session.diverted()?,
        stall,
        is_caught_up: was_caught_up || (session.tracked().is_some() && session.is_caught_up()),
        has_fetched,
        may_trail,
    })
}

/// Runs until the output is complete or cannot become so. Returns false if the application stalls before that.
fn settle(session: &mut Session<'_>, expected: &Outcome, quiet: Duration) -> Result<bool> {
    let (mut fewest_missing, mut is_wrong) = (usize::MAX, false);
    let is_starved = |it: &Session<'_>| may_extend(expected) && it.is_starved();
    loop {
        session.run_until(|it| {
            it.is_settled(quiet) || it.is_stalled() || (is_starved(it) && !it.is_caught_up())
        })?;
        if !session.is_caught_up() {
            if !is_starved(session) {
                return Ok(false);
            }
            session.extend_input()?;
            continue;
        }
        let difference = Difference::between(&expected.output, &session.output()?);
        let (missing, timeouts) = (difference.lost.len(), session.timeouts);
        session.owes_results |= missing > 0 && session.is_settled(timeouts.idle);
        // The results of more input are no surplus.
        if !session.is_extended() {
            is_wrong = is_proven_wrong(&difference, session.context);
        }
        let is_done = if missing == 0 {
            // An open transaction may hold duplicates.
            session.is_settled(timeouts.idle)
                || session.is_stalled()
                || session.cluster.open_transactions()?.is_empty()
        } else if may_trail(session)? {
            let has_moved = session.trace.conduct.has_failed_write
                && Moved::find(
                    &difference,
                    &expected.output,
                    &session.diverted()?,
                    session.context.input,
                )
                .is_some();
            if !has_moved && may_complete(&difference) && is_starved(session) {
                session.extend_input()?;
            }
            (is_wrong || has_moved) && session.is_settled(timeouts.linger)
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
    // After an error, records may take a detour through a retry topic.
    let has_detour = session.new_topics().any(|it| session.trace.has_fetched(it));
    Ok(!is_atomic || has_detour || !session.cluster.open_transactions()?.is_empty())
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
                "there was no progress for {} s, and no sign of an ignored error, so suspect the client library; \
                 nothing was lost after a restart",
                stall.as_secs()
            );
            (Status::Hung, Some(reason))
        }
        Ok(()) => (Status::Passed, None),
    }
}
