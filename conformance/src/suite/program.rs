//! Runs the suite on a broker process that cases can kill and restart.
//!
//! Cases that block the log or markers run on an in-process node instead.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use super::case::{Case, Need};
use super::error::SuiteError;
use super::managed_broker::{Configuration, ManagedBroker};
use super::result::{Assessment, CaseResult, Report};
use super::runner::{Options, assessed, run_cases};
use super::walk::Walks;

/// Starts `program`, which accepts the arguments of `fencepost serve`, and runs the selected cases concurrently.
///
/// # Errors
/// [`SuiteError`] where no case matches, or the program does not start.
pub fn run_on_program(
    program: &Path,
    transaction_version: i16,
    options: &Options,
    at_once: usize,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    Ok(assess_program(program, transaction_version, options, at_once, progress)?.report)
}

/// Starts `program`, runs the selected cases concurrently, and judges the guarantees.
///
/// # Errors
/// [`SuiteError`] if no case matches, or the program does not start.
pub fn assess_program(
    program: &Path,
    transaction_version: i16,
    options: &Options,
    at_once: usize,
    mut progress: impl FnMut(&CaseResult),
) -> Result<Assessment, SuiteError> {
    let verdicts = Arc::default();
    let mut groups: BTreeMap<Configuration, Vec<Case>> = BTreeMap::new();
    // The process comes first, and runs the walks even if it has no case.
    groups.insert(Configuration::OneNode, Vec::new());
    for case in assessed(options)? {
        groups
            .entry(required_configuration(&case))
            .or_default()
            .push(case);
    }
    let mut whole: Option<Report> = None;
    for (configuration, cases) in groups {
        let broker = match configuration {
            Configuration::OneNode => ManagedBroker::serve(program, transaction_version),
            held => ManagedBroker::beside_serve(held, transaction_version),
        };
        let broker = broker.map_err(|error| {
            SuiteError::NoBroker(format!("{} failed to start: {error}", program.display()))
        })?;
        let walks = match configuration {
            Configuration::OneNode => options.walks,
            Configuration::TwoBrokers | Configuration::ReplicatedLog => Walks::default(),
        };
        let bootstrap = broker.bootstrap();
        let options = Options {
            judge: Some(broker),
            walks,
            ..options.clone()
        };
        let report = run_cases(
            bootstrap,
            cases,
            &options,
            Some(&verdicts),
            at_once,
            &mut progress,
        )?;
        whole = Some(match whole {
            Some(before) => before.and(report),
            None => report,
        });
    }
    let report = whole.ok_or_else(|| SuiteError::NoCase(options.globs.join(" ")))?;
    Ok(Assessment::new(report, &verdicts))
}

/// The configuration that supports the case's faults.
fn required_configuration(case: &Case) -> Configuration {
    let needed = case.needs.iter().find_map(|need| match need {
        Need::Judge(configuration) => Some(*configuration),
        Need::Restart | Need::SecondBroker | Need::Api { .. } | Need::TransactionVersion(_) => None,
    });
    needed.unwrap_or(Configuration::OneNode)
}
