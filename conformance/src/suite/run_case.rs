//! Runs one case on its own thread, with a time limit.

use std::sync::mpsc;
use std::time::{Duration, Instant};

use super::case::{Case, Level};
use super::context::{Exchange, RunConfig, Stop, TestContext};
use super::guarantees::Verdicts;
use super::leftovers;
use super::steps::coordinator::DEFAULT_TIMEOUT_MS;
use super::steps::observe::Missing;
use super::steps::{cleanup, observe, setup};
use super::tour::CELL_NOT_REACHED;
use super::workload;

/// The final reads of a case that has passed so far, about two seconds, if it may give up on a guarantee that is already broken.
const READS_BEFORE_GIVING_UP: u32 = 7;

/// How often a diverted case is run again.
const MAX_REPETITIONS: u32 = 10;

/// The result of running a case.
pub(super) struct CaseRun {
    pub(super) stop: Option<Stop>,
    /// How it has violated a guarantee.
    pub(super) violation: Option<String>,
    pub(super) exchanges: Vec<Exchange>,
    pub(super) left: Vec<String>,
    /// Whether a request that was applied twice may have kept the case from the state that it tests.
    is_diverted: bool,
}

impl CaseRun {
    /// A case that did not run.
    pub(super) fn not(stop: Stop) -> Self {
        Self {
            stop: Some(stop),
            violation: None,
            exchanges: Vec::new(),
            left: Vec::new(),
            is_diverted: false,
        }
    }

    /// A case whose outcome is unknown.
    fn lost(setting: &RunConfig, case: &Case, why: String) -> Self {
        if let Some(verdicts) = &setting.verdicts {
            verdicts.could_not_read(case.id, why.clone());
        }
        Self {
            left: vec![format!(
                "resources created by {}: {why}",
                setting.name(case.id)
            )],
            ..Self::not(Stop::Unclear(why))
        }
    }
}

/// The model's transactions time out only when a case asks for it, but a real one can do so while its broker restarts.
fn allowing_for_timeout(stop: Stop, elapsed: Duration) -> Stop {
    let timeout = Duration::from_millis(DEFAULT_TIMEOUT_MS.unsigned_abs().into());
    match stop {
        Stop::Wrong(found) if elapsed >= timeout => Stop::Unclear(format!(
            "the case took {} s, so a transaction may have timed out: {found}",
            elapsed.as_secs()
        )),
        stop => stop,
    }
}

/// Reads what the case has written, and adds the result to the run's verdicts. Returns how the case has violated a guarantee.
/// If that is unknown, a case that has not stopped becomes inconclusive.
fn judge(
    s: &mut TestContext,
    case: &Case,
    is_listed: bool,
    stop: &mut Option<Stop>,
    verdicts: &Verdicts,
) -> Option<String> {
    let has_differed = matches!(stop, Some(Stop::Wrong(_)));
    // Waiting in every case for a guarantee that is already broken would exhaust the run's time. But while only known failures
    // have broken it, an unlisted case decides whether the run fails.
    let may_give_up = |guarantee, reads| {
        let is_decisive = !is_listed && !verdicts.has_unlisted_violation();
        let has_waited = match has_differed {
            true => reads > 1,
            false => reads >= READS_BEFORE_GIVING_UP && !is_decisive,
        };
        has_waited && verdicts.is_broken(guarantee)
    };
    let mut overdue = Vec::new();
    match observe::outcome(s, s.outcome_limit, may_give_up) {
        Ok(Missing::Overdue(violations)) => overdue = violations,
        Ok(Missing::NotAwaited(missing)) => {
            let reason = "the case did not wait for a guarantee that is already broken";
            stop.get_or_insert(Stop::Unclear(format!("{reason}: {}", missing.reason)));
        }
        Err(failure) => {
            let reason = format!("the final reads failed: {}", failure.reason());
            verdicts.could_not_read(case.id, reason.clone());
            stop.get_or_insert(Stop::Unclear(reason));
        }
    }
    // No other case tests what the workload does, so the guarantees are open unless it has finished.
    if let Some(stop) = stop
        && case.area() == workload::AREA
        && !s.history.has_verdict()
    {
        verdicts.could_not_read(case.id, stop.clone().reason());
    }
    // The same holds for a recovery, which a failed restart has not tested.
    if let Some(stop @ (Stop::Unclear(_) | Stop::ResponseFailure(_))) = stop
        && case.restarts()
    {
        verdicts.could_not_read(case.id, stop.clone().reason());
    }
    let violation = s.history.report(case.id, overdue, verdicts);
    if violation.is_some() && !is_listed {
        verdicts.add_unlisted_violation();
    }
    violation
}

/// Runs a case, and repeats it under new names if a retry has diverted it. `is_listed` says whether the case is a known failure.
pub(super) fn run_case(
    case: Case,
    is_listed: bool,
    setting: &RunConfig,
    time: Duration,
) -> CaseRun {
    let mut run = run_once(case, is_listed, setting, time);
    for repetition in 1..=MAX_REPETITIONS {
        if !run.is_diverted || run.violation.is_some() {
            break;
        }
        let renamed = RunConfig {
            prefix: format!("{}-{repetition}", setting.prefix),
            ..setting.clone()
        };
        let left = run.left;
        run = run_once(case, is_listed, &renamed, time);
        run.left.extend(left);
    }
    run
}

/// Runs a case on its own thread. After the time limit, the thread is left to its socket timeout.
fn run_once(case: Case, is_listed: bool, setting: &RunConfig, time: Duration) -> CaseRun {
    let is_workload = case.area() == workload::AREA;
    let (timeout, may_restart_slowly) = match case.level {
        // It waits for a transaction timeout, and has limits of its own.
        Level::Core if is_workload => (20, false),
        // 32,766 sequential epoch bumps, each with an fsync.
        Level::Slow => (20, false),
        Level::Fault if case.area() == "epoch" => (20, false),
        // A restart can take half a minute on a loaded machine.
        Level::Fault if setting.judge.is_some() || case.restarts() => (4, true),
        Level::Core | Level::Full | Level::Admin | Level::Fault | Level::TwoPhase => (1, false),
    };
    let case_limit = (setting.case_limit * timeout).min(time);
    let config = RunConfig {
        case_limit,
        ..setting.clone()
    };
    // The context's own deadline comes first; this one is for a broker that drips bytes.
    let visibility = setting
        .verdicts
        .as_ref()
        .map_or(Duration::ZERO, |_| setting.outcome_limit);
    let grace = case_limit + visibility + setting.timeout * 4;
    let (sender, receiver) = mpsc::channel();
    let thread = std::thread::Builder::new()
        .name(case.id.to_owned())
        .spawn(move || {
            let mut s = TestContext::new(&config, case.id);
            leftovers::add(s.topics.name());
            let started = Instant::now();
            let outcome = setup::create_topic(&mut s).and_then(|()| case.body.execute(&mut s));
            let (exchanges, mut stop) = s.finish(outcome);
            if may_restart_slowly {
                stop = stop.map(|it| allowing_for_timeout(it, started.elapsed()));
            }
            let is_diverted = s.has_unknown_outcome
                && matches!(&stop, Some(Stop::Unclear(reason)) if reason == CELL_NOT_REACHED);
            let verdicts = config.verdicts.as_ref();
            let violation = verdicts.and_then(|it| judge(&mut s, &case, is_listed, &mut stop, it));
            let left = cleanup::remove_resources(&mut s);
            if left.is_empty() {
                leftovers::remove(s.topics.name());
            }
            // The receiver is gone if the case timed out.
            let _ = sender.send(CaseRun {
                stop,
                violation,
                exchanges,
                left,
                is_diverted,
            });
        });
    if let Err(error) = thread {
        return CaseRun::not(Stop::Unclear(format!("cannot start a thread: {error}")));
    }
    match receiver.recv_timeout(grace) {
        Ok(case_result) => case_result,
        Err(mpsc::RecvTimeoutError::Timeout) => {
            let why = format!("not finished within {} s", grace.as_secs());
            CaseRun::lost(setting, &case, why)
        }
        Err(mpsc::RecvTimeoutError::Disconnected) => {
            let why = "internal error: the case's thread ended without a verdict";
            CaseRun::lost(setting, &case, why.to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_after_the_transaction_timeout_is_inconclusive() {
        let wrong = Stop::Wrong("(P,2)".to_owned());
        let after = |seconds| allowing_for_timeout(wrong.clone(), Duration::from_secs(seconds));
        assert_eq!(after(59), wrong);
        assert!(matches!(after(60), Stop::Unclear(reason) if reason.ends_with("(P,2)")));
    }
}
