//! The result of a test.

use std::path::PathBuf;

use serde::Serialize;

use crate::fault::Fault;
use crate::trace::Event;
use crate::violation::Violation;

/// The result of all runs.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The overall result.
    pub verdict: Verdict,
    /// The number of partitions per topic.
    pub partitions: i32,
    /// The number of compared records in a run without faults.
    pub expected_records: usize,
    /// Risky behaviour that is no violation by itself.
    pub warnings: Vec<String>,
    /// One run per selected fault.
    pub runs: Vec<Run>,
    /// Wall-clock time.
    pub seconds: f64,
}

/// The overall result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Verdict {
    /// At least one fault was tested, and no run has a violation.
    ExactlyOnce,
    /// A run has a violation.
    Violation,
    /// No fault was tested, or a run failed for a reason that could not be established.
    Inconclusive,
}

impl Verdict {
    pub(crate) fn of(runs: &[Run]) -> Self {
        let any = |status| runs.iter().any(|it| it.status == status);
        if any(Status::Failed) {
            Self::Violation
        } else if !any(Status::Inconclusive) && (any(Status::Passed) || any(Status::Hung)) {
            Self::ExactlyOnce
        } else {
            Self::Inconclusive
        }
    }
}

/// The result of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Status {
    /// The fault fired, and the output is as expected.
    Passed,
    /// The output is as expected, but only after a restart. No error had reached the application, so its client library is suspect.
    Hung,
    /// There is a violation.
    Failed,
    /// The fault did not fire, or the run was not completed.
    Untested,
    /// The run failed, but the fault may not be the cause.
    Inconclusive,
}

/// One execution of the application on a new broker.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Run {
    /// The fault's name, which is also a [`Selector`](crate::Selector). `None` if the application failed without one.
    pub fault: Option<String>,
    /// What was done to the application.
    pub description: &'static str,
    /// The result.
    pub status: Status,
    /// The reason for a status other than passed or failed.
    pub reason: Option<String>,
    /// What went wrong.
    pub violations: Vec<Violation>,
    /// The usual fix.
    pub fix: Option<&'static str>,
    /// What happened, unless the run passed or is untested.
    pub events: Vec<Event>,
    /// The directory with the application's logs, for the same runs.
    pub directory: Option<PathBuf>,
    /// Wall-clock time.
    pub seconds: f64,
}

impl Run {
    pub(crate) fn new(fault: Option<Fault>, status: Status, reason: Option<String>) -> Self {
        Self {
            fault: fault.map(|it| it.to_string()),
            description: fault.map_or("the application is restarted between transactions", |it| {
                it.description
            }),
            status,
            reason,
            violations: Vec::new(),
            fix: None,
            events: Vec::new(),
            directory: None,
            seconds: 0.0,
        }
    }
}
