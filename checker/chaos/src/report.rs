//! The result of a test.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::Serialize;
use tempfile::TempDir;

use crate::fault::Fault;
use crate::files;
use crate::history::Event;
use crate::rate::Rate;
use crate::schedule::Schedule;
use crate::selector::Selector;
use crate::situation::Situation;
use crate::violation::Violation;

pub(crate) const RESTART: &str = "the application is restarted between transactions";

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
    /// What weakens the verdict, and risky behaviour that is no violation by itself.
    pub warnings: Vec<String>,
    /// Whether every selected fault was tested.
    pub complete: bool,
    /// Whether the time budget ended before the last run.
    pub is_out_of_time: bool,
    /// The number of concurrent runs.
    pub jobs: usize,
    /// The situations that at least one run has reached.
    pub reached: Vec<String>,
    /// Those that could occur in this application, and that no run has reached.
    pub not_reached: Vec<String>,
    /// One run per selected fault or schedule.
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
    pub(crate) fn of(runs: &[Run], require_complete: bool) -> Self {
        let any = |status| runs.iter().any(|it| it.status == status);
        if any(Status::Failed) {
            Self::Violation
        } else if require_complete && any(Status::Untested) {
            Self::Inconclusive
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
    /// The output is as expected, but only after a restart.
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
    /// The name of the fault or the schedule, which is also a [`Selector`]. `None` if the application failed without one.
    pub fault: Option<String>,
    /// The selector that repeats only this run. After a failure, it also names the topic that the fault hit.
    pub selector: Option<String>,
    /// Whether a rerun of the failure has passed.
    pub is_racy: bool,
    /// How often the failure recurred.
    pub rate: Option<Rate>,
    /// What was done to the application.
    pub description: &'static str,
    /// The result.
    pub status: Status,
    /// The reason for a status other than passed or failed. Those two may have a qualification.
    pub reason: Option<String>,
    /// What went wrong.
    pub violations: Vec<Violation>,
    /// The usual fix, if the run shows the cause.
    pub fix: Option<&'static str>,
    /// What happened, unless the run passed or is untested.
    pub events: Vec<Event>,
    /// Those of the events that explain the result.
    pub trail: Option<Trail>,
    /// The directory with the application's logs, for the same runs.
    pub directory: Option<PathBuf>,
    /// The last lines of each instance's log, for the same runs.
    pub logs: Vec<String>,
    /// Wall-clock time.
    pub seconds: f64,
    #[serde(skip)]
    pub(crate) reached: BTreeSet<Situation>,
}

/// The history of one damaged record or, without one, of the faults and errors.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Trail {
    /// What is followed.
    pub subject: String,
    /// Indices into [`Run::events`], each with what happens to the record there, if anything.
    pub steps: BTreeMap<usize, &'static str>,
}

impl Run {
    pub(crate) fn new(fault: Option<&Fault>, status: Status, reason: Option<String>) -> Self {
        Self {
            fault: fault.map(|it| it.to_string()),
            selector: fault.map(Fault::selector),
            is_racy: false,
            rate: None,
            trail: None,
            description: fault.map_or(RESTART, Fault::description),
            status,
            reason,
            violations: Vec::new(),
            fix: None,
            events: Vec::new(),
            directory: None,
            logs: Vec::new(),
            seconds: 0.0,
            reached: BTreeSet::new(),
        }
    }

    pub(crate) fn scheduled(schedule: &Schedule, status: Status, reason: Option<String>) -> Self {
        Self {
            fault: Some(schedule.to_string()),
            selector: Some(schedule.to_string()),
            description: "these actions happen one after another",
            ..Self::new(None, status, reason)
        }
    }

    /// A selected fault that cannot occur in the application.
    pub(crate) fn inapplicable(selector: &Selector, reason: String) -> Self {
        Self {
            fault: Some(selector.to_string()),
            selector: Some(selector.to_string()),
            description: "the fault does not apply",
            ..Self::new(None, Status::Untested, Some(reason))
        }
    }

    /// The result in one line.
    pub(crate) fn summary(&self) -> String {
        let name = self.fault.as_deref().unwrap_or("without a fault");
        let status = format!("{:?}", self.status).to_lowercase();
        let violation = self.violations.first().map(|it| &it.message);
        match violation.or(self.reason.as_ref()) {
            Some(detail) => format!("{name}: {status} ({detail})"),
            None => format!("{name}: {status}"),
        }
    }

    /// Keeps the run's directory.
    pub(crate) fn attach(&mut self, events: Vec<Event>, directory: TempDir) {
        let directory = directory.keep();
        let logs = (1..).map_while(|it| files::tail(&files::log(&directory, it), 25).ok());
        self.logs = logs.map(|it| it.join("\n")).collect();
        self.events = events;
        self.directory = Some(directory);
    }
}
