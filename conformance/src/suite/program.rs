//! The suite on a broker's program, which it starts itself: cases kill the process and start it again on its data.
//!
//! What takes a log or markers that are held no process does when it is told: the broker's own node is asked that inside
//! this one, in memory.

use std::collections::BTreeMap;
use std::path::Path;

use super::case::{Case, Need};
use super::error::SuiteError;
use super::judge::{Configuration, Judge};
use super::result::{CaseResult, Report};
use super::runner::{Options, chosen, run_cases};
use super::walk::Walks;

/// Starts `program`, which takes what `fencepost serve` takes, and runs the chosen cases, so many at the same time.
///
/// # Errors
/// [`SuiteError`] where no case matches, or the program does not start.
pub fn judge_program(
    program: &Path,
    transaction_version: i16,
    options: &Options,
    at_once: usize,
    mut progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    let mut groups: BTreeMap<Configuration, Vec<Case>> = BTreeMap::new();
    // The process comes first, and is asked even where only its walks are wanted.
    groups.insert(Configuration::OneNode, Vec::new());
    for case in chosen(options)? {
        groups.entry(asked_in(&case)).or_default().push(case);
    }
    let mut whole: Option<Report> = None;
    for (configuration, cases) in groups {
        let judge = match configuration {
            Configuration::OneNode => Judge::serve(program, transaction_version),
            held => Judge::beside_serve(held, transaction_version),
        };
        let judge = judge.map_err(|error| {
            SuiteError::NoBroker(format!("{} failed to start: {error}", program.display()))
        })?;
        let walks = match configuration {
            Configuration::OneNode => options.walks,
            Configuration::TwoBrokers | Configuration::ReplicatedLog => Walks::default(),
        };
        let bootstrap = judge.bootstrap();
        let options = Options {
            judge: Some(judge),
            walks,
            ..options.clone()
        };
        let report = run_cases(bootstrap, cases, &options, at_once, &mut progress)?;
        whole = Some(match whole {
            Some(before) => before.and(report),
            None => report,
        });
    }
    whole.ok_or_else(|| SuiteError::NoCase(options.globs.join(" ")))
}

/// The configuration in which somebody can do to the broker what the case needs.
fn asked_in(case: &Case) -> Configuration {
    let needed = case.needs.iter().find_map(|need| match need {
        Need::Judge(configuration) => Some(*configuration),
        Need::SecondBroker | Need::Api { .. } | Need::TransactionVersion(_) => None,
    });
    needed.unwrap_or(Configuration::OneNode)
}
