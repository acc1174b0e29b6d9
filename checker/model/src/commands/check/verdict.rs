//! The result of `fencepost check` in parts, for a page to lay out. The terminal's summary is made of the same parts.

use super::report::Report;
use super::selection::Selection;
use super::{invariants, outcome, summary};
use crate::args::Check;
use crate::exit::Failure;
use crate::model::Target;
use crate::names;
use crate::traces::Trace;
use fencepost_junit::{Conclusion, Outcome};
use fencepost_spec::properties::Id;

pub struct Verdict {
    pub status: Status,
    /// What was searched.
    pub targets: Vec<Target>,
    /// Its counterexamples, in the order in which the terminal lists them.
    pub findings: Vec<Finding>,
    /// The last lines of the terminal's summary, which say whether the result is the expected one.
    pub conclusion: String,
    /// The rest of that summary, apart from the counterexamples.
    pub details: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Holds,
    Violated,
    /// Nothing is violated, although the scenario declares a violation.
    NotAsDeclared,
    /// Nothing is violated in what was searched, but that is not everything.
    Inconclusive,
}

pub struct Finding {
    pub property: Id,
    pub trace: Trace,
    /// Whether the violation is that the run ends here.
    pub is_terminal: bool,
    /// Whether the scenario declares it.
    pub is_expected: bool,
}

impl Verdict {
    /// Runs the check. A name never stands for a file here, because it may come from a browser.
    pub fn of(args: &Check) -> Result<Self, Failure> {
        let selection = Selection::of(args, names::defects)?;
        let selected = selection.targets(args)?;
        let targets = Vec::from_iter(selected.iter().map(|(_, target)| target.clone()));
        let report = super::search(args, &selection, selected, false, true)?;
        let outcome = outcome::of(&report)?;
        let findings = summary::shown(args, &report).into_iter().map(|it| Finding {
            property: it.found.property,
            trace: it.found.trace.clone(),
            is_terminal: it.found.terminal,
            is_expected: it.known,
        });
        Ok(Self {
            status: Status::of(&report, &outcome),
            targets,
            findings: findings.collect(),
            conclusion: summary::conclusion(args, &report, &outcome),
            details: summary::opening(args, &report) + &summary::details(args, &report, &outcome)?,
        })
    }
}

impl Status {
    fn of(report: &Report, outcome: &Outcome) -> Self {
        if report.violations().next().is_some() {
            return Self::Violated;
        }
        match outcome.conclusion() {
            Conclusion::Passed if invariants::is_all_checked(report) => Self::Holds,
            Conclusion::Passed | Conclusion::Inconclusive => Self::Inconclusive,
            Conclusion::Failed => Self::NotAsDeclared,
        }
    }
}
