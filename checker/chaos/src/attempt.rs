//! One run of the application, whose results are compared with the expected ones.

use std::time::Duration;

use crate::compare::Difference;
use crate::context::{Context, Tracking};
use crate::discovery::{self, written_input};
use crate::error::{Error, Result};
use crate::fault::{Fault, Kind};
use crate::inject;
use crate::input::Waves;
use crate::judge::{Ending, Evidence, Judgment, Stall, is_proven_wrong, judge, may_complete};
use crate::moved::Moved;
use crate::outcome::{Observation, Outcome};
use crate::report::{RESTART, Run, Status};
use crate::schedule::Schedule;
use crate::session::{MAX_EXITS, STALLED, Session};
use crate::upstream::Prelude;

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
    pub(crate) judgment: Judgment,
    /// The numbers of input records that were all committed before the next was sent.
    pub(crate) barriers: Vec<usize>,
    /// The first input record whose order across partitions the disturbance may have changed.
    pub(crate) first_affected: usize,
}

/// Runs the application until a run counts, and judges that run.
pub(crate) fn attempt(
    context: Context<'_>,
    expected: &Outcome,
    mut conditions: Conditions<'_>,
) -> Result<Attempt> {
    loop {
        if let Some(attempt) = run(context, expected, &mut conditions)? {
            return Ok(attempt);
        }
    }
}

/// `None` if the test's own interference has spoiled the run. The next run avoids that interference.
fn run(
    context: Context<'_>,
    expected: &Outcome,
    conditions: &mut Conditions<'_>,
) -> Result<Option<Attempt>> {
    let Conditions {
        disturbance,
        mut quiet,
        ..
    } = *conditions;
    let mut session = Session::new(context, conditions.waves.clone(), conditions.prelude)?;
    session.fault = disturbance.report(Status::Untested, None).fault;
    session.timeouts.stall = conditions.stall;
    session.timeouts.orphan = conditions.orphan;
    let linger = session.timeouts.linger;
    let (fired, first_affected) = match disturbance {
        Disturbance::None => (Ok(()), 0),
        Disturbance::Fault(fault) => inject::inject(&mut session, fault)?,
        Disturbance::Schedule(schedule) => (inject::perform(&mut session, schedule)?, 0),
        Disturbance::Restart => {
            settle(&mut session, expected, quiet)?;
            session.trace.fault(1, RESTART);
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
    let is_awaited = conditions.is_patient && ending.lacks_effects(expected);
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
        conditions.orphan = linger;
        return Ok(None);
    }
    let (has_extra_input, barriers) =
        (session.has_extra_input(), session.upstream.barriers.clone());
    // This ends the session. Another run must not overlap with it, because both may use one database.
    let mut observation = session.into_observation(Outcome::new(Vec::new(), None))?;
    if has_extra_input || may_be_ahead(&ending, expected, context) {
        let run = || discovery::extended(context, expected, conditions.prelude).map(Box::new);
        match (expected.extended.get_or_init(run), before_extension) {
            (Some(extended), _) => {
                ending.outcome.remove_later_results(expected, extended);
                if has_extra_input {
                    ending.outcome.remove_unknown_lines(expected);
                }
            }
            (None, Some(earlier)) if !is_awaited => ending = earlier,
            // More input changes the results, and no later attempt offers any.
            (None, _) if has_extra_input => return Ok(None),
            (None, _) => {}
        }
    }
    let evidence = Evidence {
        ending: &ending,
        conduct: &observation.trace.conduct,
        fired,
        stall: conditions.stall,
        is_awaited,
        is_schedule: matches!(disturbance, Disturbance::Schedule(_)),
    };
    let judgment = judge(&evidence, expected, context);
    observation.outcome = ending.outcome;
    Ok(Some(Attempt {
        observation,
        judgment,
        barriers,
        first_affected,
    }))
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
        || session.has_extra_input()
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

/// Whether the results of more input could be told from the expected ones.
fn may_extend(expected: &Outcome) -> bool {
    expected.extended.get().is_none_or(Option::is_some)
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
            stall = Some(Stall {
                error,
                is_consuming: !session.upstream.ends.is_empty() && session.has_fetched(),
                fence: running
                    .first()
                    .and_then(|it| session.trace.fenced.get(it))
                    .cloned(),
            });
            if session.is_caught_up() {
                // Output that is still missing after this wait counts as lost.
                session.timeouts.stall = session.timeouts.conclusive;
            }
        }
        let is_caught_up = session.is_caught_up();
        session.restart(STALLED)?;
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
        if !session.has_extra_input() {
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
