//! Runs cases against a broker and collects their results.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencepost_client::{ApiVersionsResponse, Endpoint};
use fencepost_spec::rules::ProtocolRules;

use super::case::{Case, Level, Requirement};
use super::cases::fencepost_only;
use super::context::{RunConfig, Stop, rules_of};
use super::error::SuiteError;
use super::guarantees::Verdicts;
use super::known_failures::KnownFailures;
use super::managed_broker::ManagedBroker;
use super::parallel::{self, Schedule};
use super::prefix::fresh_prefix;
use super::probe::{api_versions, lacks};
use super::restart_command::RestartCommand;
use super::result::{Assessment, CaseResult, Report, Verdict};
use super::run_case::{CaseRun, run_case};
use super::walk::Walks;
use super::watchdog::{BROKER_GONE, GIVEN_UP, OUT_OF_TIME, Watchdog};
use super::{glob, seeded, workload};

/// Case selection and time limits.
#[derive(Clone, Debug)]
pub struct Options {
    /// IDs, areas or patterns; empty for every case of the level. With patterns, cases of every level that match are run
    /// unless a level is given too.
    pub globs: Vec<String>,
    /// The level; none for `core`, or for every level where there are patterns.
    pub level: Option<Level>,
    /// Failures that are known.
    pub known_failures: KnownFailures,
    /// For the connect and for each read and write.
    pub timeout: Duration,
    /// For one case, or twenty times as long at the slow level. Its outcome then has as long again to become visible.
    pub case_limit: Duration,
    /// For the run; cases that it leaves no time for are skipped.
    pub total_limit: Duration,
    /// The oracle's rules; none for those of Apache Kafka at the cluster's level.
    pub rules: Option<ProtocolRules>,
    /// Process control, if the suite started the broker.
    pub judge: Option<ManagedBroker>,
    /// Restarts a broker that the suite has not started. A run of a whole level then also has the cases that restart the broker,
    /// except those that overflow an epoch.
    pub restart: Option<RestartCommand>,
    /// Random walks, after the cases; none where their steps are 0.
    pub walks: Walks,
    /// Whether to stop at the first failed or inconclusive case.
    pub to_the_first: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            globs: Vec::new(),
            level: None,
            known_failures: KnownFailures::default(),
            timeout: Duration::from_secs(10),
            case_limit: Duration::from_secs(30),
            total_limit: Duration::from_secs(600),
            rules: None,
            judge: None,
            restart: None,
            walks: Walks::default(),
            to_the_first: false,
        }
    }
}

/// Runs the selected cases sequentially, calling `progress` with each result.
///
/// # Errors
/// [`SuiteError`] if no case matches or no broker responds. If the broker stops responding later, a few cases are
/// inconclusive and the rest are skipped.
pub fn run(
    bootstrap: SocketAddr,
    options: &Options,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    run_concurrently(bootstrap, options, 1, progress)
}

/// Runs cases concurrently, except those that pause or kill the broker. `progress` gets results in completion order, and
/// the report in case order.
///
/// # Errors
/// [`SuiteError`] if no case matches or no broker responds.
pub fn run_concurrently(
    bootstrap: SocketAddr,
    options: &Options,
    at_once: usize,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    run_on(&bootstrap.into(), options, at_once, progress)
}

/// Runs cases concurrently on a listener of any security protocol.
///
/// # Errors
/// [`SuiteError`] if no case matches or no broker responds.
pub fn run_on(
    bootstrap: &Endpoint,
    options: &Options,
    at_once: usize,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    run_cases(
        bootstrap.clone(),
        chosen(options)?,
        options,
        None,
        at_once,
        progress,
    )
}

/// Runs cases concurrently, and judges the guarantees. Cases therefore continue after a difference, and a run of the whole core
/// level ends with a workload of concurrent clients.
///
/// # Errors
/// [`SuiteError`] if no case matches or no broker responds.
pub fn assess(
    bootstrap: &Endpoint,
    options: &Options,
    at_once: usize,
    progress: impl FnMut(&CaseResult),
) -> Result<Assessment, SuiteError> {
    let verdicts = Arc::default();
    let (broker, cases) = (bootstrap.clone(), assessed(options)?);
    let report = run_cases(broker, cases, options, Some(&verdicts), at_once, progress)?;
    Ok(Assessment::new(report, &verdicts))
}

/// Runs these cases, then the walks.
pub(super) fn run_cases(
    bootstrap: impl Into<Endpoint>,
    cases: Vec<Case>,
    options: &Options,
    verdicts: Option<&Arc<Verdicts>>,
    at_once: usize,
    mut progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    let bootstrap = bootstrap.into();
    let response = api_versions(&bootstrap, options.timeout)?;
    let rules = options
        .rules
        .clone()
        .unwrap_or_else(|| rules_of(response.transaction_version()));
    let setting = RunConfig {
        bootstrap,
        timeout: options.timeout,
        case_limit: options.case_limit,
        outcome_limit: options.case_limit,
        prefix: fresh_prefix(),
        apis: response.apis.clone(),
        transaction_version: response.transaction_version(),
        rules,
        judge: options.judge.clone(),
        restart: options.restart.clone(),
        verifications: Default::default(),
        verdicts: None,
    };
    let begun = Instant::now();
    let watchdog = Watchdog::new(at_once);
    let listed = super::all();
    let run_one = |case: Case| {
        // Walks and unlisted cases delete records, advance the clock, and need the model to choose their steps.
        let is_judged =
            case.area() == workload::AREA || listed.iter().any(|other| other.id == case.id);
        let setting = RunConfig {
            verdicts: verdicts.filter(|_| is_judged).cloned(),
            ..setting.clone()
        };
        let left = options.total_limit.saturating_sub(begun.elapsed());
        one(case, &setting, &response, options, (left, &watchdog))
    };
    let pace = Schedule {
        at_once,
        to_the_first: options.to_the_first,
    };
    let mut results = parallel::cases(cases, pace, run_one, &mut progress);
    let is_over = options.to_the_first && results.iter().any(|it| it.verdict.is_bad());
    if !is_over {
        let walks = parallel::walks(&options.walks, options.to_the_first, run_one, progress);
        results.extend(walks);
    }
    let mut report = summed(&setting, results, begun.elapsed());
    report.ok &= !watchdog.is_over();
    Ok(report)
}

/// The levels that a run of a whole level leaves out, each with the option that runs it.
#[must_use]
pub fn other_levels(options: &Options) -> Option<String> {
    if !options.globs.is_empty() || options.level.is_none() && options.walks.steps > 0 {
        return None;
    }
    let ran = options.level.unwrap_or(Level::Core);
    let mut all = super::all();
    all.retain(|case| !is_added_by_restart(case, options));
    let others = Level::ALL.into_iter().filter(|it| !ran.includes(*it));
    let others = others.map(|level| {
        let cases = all.iter().filter(|case| case.level == level).count();
        format!("{cases} cases of --level {}", level.name())
    });
    let others: Vec<String> = others.collect();
    Some(format!("not run: {}", others.join(", ")))
}

/// The IDs of the cases that [`run`] would execute, in order.
///
/// # Errors
/// [`SuiteError::NoCase`] if there is none.
pub fn selected_ids(options: &Options) -> Result<Vec<String>, SuiteError> {
    Ok(chosen(options)?
        .iter()
        .map(|case| case.id.to_owned())
        .collect())
}

/// The IDs of the cases that [`assess`] would execute, in order.
///
/// # Errors
/// [`SuiteError::NoCase`] if there is none.
#[doc(hidden)]
pub fn assessed_ids(options: &Options) -> Result<Vec<String>, SuiteError> {
    let cases = assessed(options)?;
    Ok(cases.iter().map(|case| case.id.to_owned()).collect())
}

/// The chosen cases, and the workload if they include the whole core level.
pub(super) fn assessed(options: &Options) -> Result<Vec<Case>, SuiteError> {
    let mut cases = chosen(options)?;
    if options.globs.is_empty() && cases.iter().any(|case| case.level == Level::Core) {
        cases.extend(workload::named(workload::AREA));
    }
    Ok(cases)
}

pub(super) fn chosen(options: &Options) -> Result<Vec<Case>, SuiteError> {
    let level = match (options.level, options.globs.is_empty()) {
        (None, true) => Some(Level::Core),
        (level, _) => level,
    };
    // Without a level, only the walks run.
    if options.walks.steps > 0 && options.level.is_none() && options.globs.is_empty() {
        return Ok(Vec::new());
    }
    let mut cases = matching(super::all(), &options.globs);
    // Cases for Fencepost's broker are unlisted, but run on any broker when only they match a pattern.
    let matches_any =
        |glob: &str, cases: &[Case]| cases.iter().any(|it| glob::matches(glob, it.id));
    let mut unlisted = options.globs.clone();
    unlisted.retain(|glob| !matches_any(glob, &cases));
    if !unlisted.is_empty() {
        cases.extend(matching(fencepost_only::all(), &unlisted));
    }
    cases.retain(|case| {
        level.is_none_or(|level| level.includes(case.level)) || is_added_by_restart(case, options)
    });
    // A mistyped pattern must not pass because another one matches.
    let mut unmatched = options.globs.clone();
    unmatched.retain(|glob| !matches_any(glob, &cases) && seeded(glob).is_none());
    if !unmatched.is_empty() {
        let level = level.map_or("any level", Level::name);
        return Err(SuiteError::NoCase(format!(
            "{} at {level}",
            unmatched.join(" ")
        )));
    }
    cases.extend(options.globs.iter().filter_map(|id| seeded(id)));
    Ok(cases)
}

/// Whether a restart command adds the case to a run of a whole level.
fn is_added_by_restart(case: &Case, options: &Options) -> bool {
    options.restart.is_some()
        && options.globs.is_empty()
        && case.restarts()
        && case.area() != "epoch"
}

/// Those of the cases that the patterns name; all of them where there is no pattern.
pub(super) fn matching(mut cases: Vec<Case>, globs: &[String]) -> Vec<Case> {
    cases.retain(|case| globs.is_empty() || globs.iter().any(|it| glob::matches(it, case.id)));
    cases
}

fn one(
    case: Case,
    setting: &RunConfig,
    response: &ApiVersionsResponse,
    options: &Options,
    (time, watchdog): (Duration, &Watchdog),
) -> CaseResult {
    let begun = Instant::now();
    let configuration = options.judge.as_ref().map(ManagedBroker::configuration);
    let known = options.known_failures.reason(case.id);
    let outcome =
        if let Some(need) = lacks(&case, response, configuration, options.restart.is_some()) {
            CaseRun::not(Stop::Skip(format!("the broker lacks {need}")))
        } else if time.is_zero() {
            CaseRun::not(Stop::Skip(OUT_OF_TIME.to_owned()))
        } else if watchdog.is_over() {
            CaseRun::not(Stop::Skip(GIVEN_UP.to_owned()))
        } else {
            run_case(case, known.is_some(), setting, time)
        };
    watchdog.record(outcome.stop.as_ref());
    // A broker that dies closes its connections, and so does a proxy in front of it. That is no response to compare.
    let is_gone = outcome.stop.as_ref().is_some_and(Stop::lacks_response)
        && setting.judge.is_none()
        && !responds(setting);
    if is_gone {
        watchdog.give_up();
    }
    let stop = match outcome.stop {
        // Only cases that act as a broker need a permission on the cluster.
        Some(Stop::Wrong(found))
            if setting.judge.is_none() && found.contains("CLUSTER_AUTHORIZATION_FAILED") =>
        {
            Some(Stop::Skip("the principal lacks ClusterAction".to_owned()))
        }
        // The principal lacks a permission, which says nothing about the broker.
        Some(Stop::Wrong(found))
            if setting.bootstrap.config().is_secured()
                && found.contains("_AUTHORIZATION_FAILED") =>
        {
            Some(Stop::Unclear(found))
        }
        other => other,
    };
    let (verdict, reason) = match outcome.violation {
        Some(violation) => verdict_of_violation(violation, stop, known),
        None if is_gone => (Verdict::Inconclusive, BROKER_GONE.to_owned()),
        None => verdict_of(&case, stop, known),
    };
    let steps = outcome
        .exchanges
        .iter()
        .filter(|exchange| !exchange.is_retried())
        .count();
    let kept = match verdict {
        Verdict::Fail | Verdict::Known | Verdict::Inconclusive => outcome.exchanges,
        Verdict::Pass | Verdict::Skip | Verdict::UnexpectedPass => Vec::new(),
    };
    CaseResult {
        reason,
        seconds: begun.elapsed().as_secs_f64(),
        steps,
        exchanges: kept,
        left: outcome.left,
        reproduce: reproduce(setting, &case),
        ..CaseResult::new(&case, verdict)
    }
}

/// Whether the broker responds on a new connection.
fn responds(setting: &RunConfig) -> bool {
    api_versions(&setting.bootstrap, setting.timeout).is_ok()
}

fn reproduce(setting: &RunConfig, case: &Case) -> String {
    let (bootstrap, id) = (&setting.bootstrap, case.id);
    let arguments = match (&setting.judge, &setting.restart) {
        (Some(broker), _) => broker.arguments(setting.transaction_version, id),
        (None, Some(command)) if case.restarts() => {
            format!("--bootstrap {bootstrap} {} {id}", command.option())
        }
        (None, _) => format!("--bootstrap {bootstrap} {id}"),
    };
    format!("fencepost conform {arguments}")
}

/// A violation fails a case whatever else has happened, even one for optional behaviour. The reason is the first difference, if
/// there is one.
fn verdict_of_violation(
    violation: String,
    stop: Option<Stop>,
    known: Option<&str>,
) -> (Verdict, String) {
    let found = match stop {
        Some(Stop::Wrong(difference)) => difference,
        Some(Stop::Skip(_) | Stop::Unclear(_) | Stop::ResponseFailure(_)) | None => violation,
    };
    match known {
        Some(reason) => (Verdict::Known, format!("{found} ({reason})")),
        None => (Verdict::Fail, found),
    }
}

fn verdict_of(case: &Case, stop: Option<Stop>, known: Option<&str>) -> (Verdict, String) {
    match (stop, known) {
        (None, None) => (Verdict::Pass, String::new()),
        (None, Some(reason)) => (
            Verdict::UnexpectedPass,
            format!("passes, but is listed as a known failure: {reason}"),
        ),
        (Some(Stop::Skip(reason)), _) => (Verdict::Skip, reason),
        (Some(Stop::Unclear(reason)), None) => (Verdict::Inconclusive, reason),
        (Some(Stop::Wrong(found) | Stop::Unclear(found)), Some(reason)) => {
            (Verdict::Known, format!("{found} ({reason})"))
        }
        (Some(Stop::Wrong(found)), None) => match case.requirement {
            Requirement::Must | Requirement::Should => (Verdict::Fail, found),
            Requirement::May => (
                Verdict::Inconclusive,
                format!("optional behaviour (MAY) differs: {found}"),
            ),
        },
        (Some(Stop::ResponseFailure(unread)), known) => {
            verdict_of(case, Some(unread.into_verdict()), known)
        }
    }
}

fn summed(setting: &RunConfig, cases: Vec<CaseResult>, taken: Duration) -> Report {
    let count = |verdict| cases.iter().filter(|case| case.verdict == verdict).count();
    let failed = count(Verdict::Fail) + count(Verdict::UnexpectedPass);
    Report {
        schema_version: super::report::SCHEMA_VERSION,
        ok: failed == 0 && cases.iter().all(CaseResult::is_settled),
        broker: setting.bootstrap.to_string(),
        transaction_version: setting.transaction_version,
        passed: count(Verdict::Pass),
        failed,
        skipped: count(Verdict::Skip),
        known: count(Verdict::Known),
        inconclusive: count(Verdict::Inconclusive),
        steps: cases.iter().map(|case| case.steps).sum(),
        seconds: taken.as_secs_f64(),
        prefix: setting.prefix.clone(),
        left: cases.iter().flat_map(|case| case.left.clone()).collect(),
        cases,
    }
}

#[cfg(test)]
mod tests;
