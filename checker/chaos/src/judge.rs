//! Judges a run from its evidence alone. Nothing here runs, reads or waits for anything.

use std::time::Duration;

use crate::compare::{Difference, Output};
use crate::conduct::Conduct;
use crate::context::Context;
use crate::experiment::Comparison;
use crate::inject::Fired;
use crate::moved::Moved;
use crate::outcome::Outcome;
use crate::report::Status;
use crate::violation::{Violation, ViolationKind};

/// The application had to be restarted because it made no progress.
pub(crate) struct Stall {
    /// The error that its client library had passed on to it.
    pub(crate) error: Option<String>,
    pub(crate) is_consuming: bool,
    /// The setting through which a second instance had fenced it.
    pub(crate) fence: Option<String>,
}

/// The state in which the application was stopped.
pub(crate) struct Ending {
    pub(crate) outcome: Outcome,
    pub(crate) stall: Option<Stall>,
    pub(crate) is_caught_up: bool,
    /// Whether it was running, and had fetched all input.
    pub(crate) has_fetched: bool,
    pub(crate) may_trail: bool,
    /// Whether it kept exiting, or its last instance had received an error.
    pub(crate) is_failing: bool,
    /// Whether a two-phase transaction was left open, which hides the records after it.
    pub(crate) is_prepared: bool,
    /// The records of topics that the fault has added to, and that may be dead letters.
    pub(crate) diverted: Vec<Output>,
}

impl Ending {
    pub(crate) fn lacks_effects(&self, expected: &Outcome) -> bool {
        self.is_caught_up
            && !self.outcome.wrong_effects(expected).is_empty()
            && may_complete(&self.outcome.difference(expected))
    }
}

pub(crate) struct Evidence<'a> {
    pub(crate) ending: &'a Ending,
    pub(crate) conduct: &'a Conduct,
    pub(crate) fired: Fired,
    /// How long the application could make no progress before it was restarted.
    pub(crate) stall: Duration,
    /// Whether missing effects have had the whole stall timeout.
    pub(crate) is_awaited: bool,
    pub(crate) is_schedule: bool,
}

#[derive(Debug)]
pub(crate) struct Judgment {
    pub(crate) status: Status,
    pub(crate) reason: Option<String>,
    pub(crate) violations: Vec<Violation>,
    /// Whether waiting longer might have made it pass.
    pub(crate) has_timed_out: bool,
    /// Whether only external effects are missing.
    pub(crate) lacks_effects: bool,
    /// Why the violations are not proven, and which option would settle it.
    pub(crate) doubt: Option<String>,
}

pub(crate) fn judge(evidence: &Evidence<'_>, expected: &Outcome, context: Context<'_>) -> Judgment {
    let (ending, conduct) = (evidence.ending, evidence.conduct);
    let difference = Difference::between(&expected.output, &ending.outcome.output);
    let moved = Moved::find(
        &difference,
        &expected.output,
        &ending.diverted,
        context.input,
    )
    .filter(|_| conduct.has_failed_write && ending.is_caught_up);
    let (violations, has_timed_out) = match &moved {
        Some(it) if it.is_only_difference => (ending.outcome.wrong_effects(expected), false),
        _ => violations(evidence, expected, context),
    };
    let moved = moved.map(|it| it.description);
    let doubt = match &moved {
        Some(it) => Some(format!(
            "{it}, which may explain the other differences; leave this fault out with --skip"
        )),
        None => doubt(&violations, ending, conduct, context).filter(|_| has_timed_out),
    };
    let (status, reason) = status(&violations, evidence, context);
    let mut diverted = ending.diverted.iter().map(|it| &it.topic);
    let unchecked = diverted
        .find(|it| status == Status::Passed && !context.experiment.outputs.contains(it))
        .map(|it| format!("the fault caused writes to {it:?}; only --output topics are compared"));
    Judgment {
        status,
        reason: reason.or(moved).or(unchecked),
        violations,
        has_timed_out,
        lacks_effects: ending.lacks_effects(expected) && difference.is_empty(),
        doubt,
    }
}

pub(crate) fn rests_on_timeout(context: Context<'_>) -> String {
    format!(
        "this rests on a timeout of {} s; if the application has a longer lease or retry delay, raise --stall-timeout",
        context.timeouts().conclusive.as_secs()
    )
}

pub(crate) fn may_complete(difference: &Difference) -> bool {
    !difference.lost.is_empty() && difference.duplicated.is_empty()
}

/// Why a timeout alone proves nothing.
fn doubt(
    violations: &[Violation],
    ending: &Ending,
    conduct: &Conduct,
    context: Context<'_>,
) -> Option<String> {
    let experiment = context.experiment;
    let is_lost = violations
        .iter()
        .any(|it| it.kind == ViolationKind::LostOutput);
    let has_evidence = is_lost && conduct.ignored_failed_send;
    let is_stalled = violations
        .iter()
        .any(|it| it.kind == ViolationKind::NoProgress);
    let is_troubled = ending.is_caught_up || ending.is_failing;
    let text = if is_lost && ending.is_prepared {
        "a prepared transaction is still open, and may hold the missing records; if it is recovered late, raise --stall-timeout"
    } else if experiment.inputs.is_empty() && !experiment.trusts_stall_timeout && !has_evidence {
        "the application may retry the missing records later, for example when a lease expires, or it has marked them as sent too early. \
         Set --stall-timeout above its longest lease or retry delay; what is missing after that time is a violation"
    } else if is_stalled && is_troubled && !experiment.trusts_stall_timeout {
        "the application keeps exiting, or has stopped committing after an error, but nothing is lost or duplicated. Look for a crash \
         in its log. If it is only backing off or waiting for a lock, set --stall-timeout above its longest delay; a stall of that \
         length is a violation"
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

/// Whether no further output could make up for the difference.
pub(crate) fn is_proven_wrong(difference: &Difference, context: Context<'_>) -> bool {
    difference.has_surplus() && context.experiment.comparison != Comparison::Latest
}

/// Also returns whether they rest on a timeout.
fn violations(
    evidence: &Evidence<'_>,
    expected: &Outcome,
    context: Context<'_>,
) -> (Vec<Violation>, bool) {
    let Evidence { ending, stall, .. } = evidence;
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
    // A process that has stopped fetching may be stuck in its client library. A schedule may fence one, and then end its successor.
    let is_to_blame =
        |it: &&Stall| it.is_consuming && !(evidence.is_schedule && it.fence.is_some());
    let error = ending
        .stall
        .as_ref()
        .filter(is_to_blame)
        .and_then(|it| it.error.as_ref());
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
    evidence: &Evidence<'_>,
    context: Context<'_>,
) -> (Status, Option<String>) {
    let stall = match (&evidence.fired, &evidence.ending.stall) {
        _ if !violations.is_empty() => {
            return (
                Status::Failed,
                evidence.is_awaited.then(|| rests_on_timeout(context)),
            );
        }
        (Err(reason), _) => return (Status::Untested, Some(reason.clone())),
        (Ok(()), Some(stall)) if evidence.ending.is_caught_up => stall,
        (Ok(()), _) => return (Status::Passed, None),
    };
    const NO_ERROR: &str =
        "and no sign of an ignored error (librdkafka may need metadata.recovery.strategy=none)";
    let cause = match (&stall.fence, &stall.error) {
        (Some(setting), _) => {
            format!("after a second instance with the same {setting} had fenced this one")
        }
        (None, Some(error)) => format!("after {error}"),
        (None, None) if context.experiment.inputs.is_empty() => {
            "(harmless if it was waiting for a lease to expire)".to_owned()
        }
        (None, None) => NO_ERROR.to_owned(),
    };
    let seconds = evidence.stall.as_secs();
    let reason =
        format!("there was no progress for {seconds} s {cause}; nothing was lost after a restart");
    (Status::Hung, Some(reason))
}
