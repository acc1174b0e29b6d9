//! The verdict on each of a scenario's own invariants.

use crate::model::Target;
use crate::search::Searched;
use fencepost_junit::{Case, Verdict as CaseVerdict};
use fencepost_spec::condition::Coverage;
use fencepost_spec::scenario::Invariant;
use serde::Serialize;
use std::iter::zip;

/// An application leaves this state in the step that enters it, unless a request is in flight.
const UNSEEN_STATE: &str = "a producer usually passes through AbortableError within one step";

/// One invariant in one run.
#[derive(Serialize)]
pub(super) struct InvariantReport {
    pub property: &'static str,
    pub name: String,
    /// The invariant's condition, printed from its parsed form.
    pub condition: String,
    verdict: Verdict,
    /// Why it is inconclusive or not exercised.
    reasons: Vec<String>,
    /// The numbers that were unset in the states where it was neither true nor false.
    unset: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Verdict {
    Holds,
    Violated,
    /// No state violates it, but a part of it has never been put to the test.
    NotExercised,
    /// The search may have missed a violation.
    Inconclusive,
}

impl InvariantReport {
    /// One for each invariant of the target; none for a search of cycles.
    pub(super) fn all(target: &Target, searched: &Searched, is_sampled: bool) -> Vec<Self> {
        let covered = zip(target.invariants(), &searched.observed.invariants);
        let report = |(invariant, coverage): (&Invariant, &Coverage)| {
            let (verdict, reasons) = if searched.trace(invariant.id()).is_some() {
                (Verdict::Violated, Vec::new())
            } else if let Some(reason) = limitation(invariant, searched, is_sampled) {
                (Verdict::Inconclusive, vec![reason.to_owned()])
            } else if !coverage.gaps.is_empty() {
                (Verdict::NotExercised, coverage.gaps.clone())
            } else {
                (Verdict::Holds, Vec::new())
            };
            Self {
                property: invariant.id().name(),
                name: invariant.name().to_owned(),
                condition: invariant.condition().to_string(),
                verdict,
                reasons,
                unset: coverage.unset.clone(),
            }
        };
        covered.map(report).collect()
    }

    /// Whether it holds or is violated.
    pub(super) fn is_decided(&self) -> bool {
        matches!(self.verdict, Verdict::Holds | Verdict::Violated)
    }

    pub(super) fn holds(&self) -> bool {
        matches!(self.verdict, Verdict::Holds)
    }

    /// A skipped case, if the run has not decided it.
    pub(super) fn case(&self, run: &str) -> Option<Case> {
        let name = format!("{run} {} ({})", self.name, self.property);
        (!self.is_decided()).then(|| Case::new(name, CaseVerdict::Skipped, &self.result()))
    }

    /// Its verdict with the reasons, as a clause.
    pub(super) fn result(&self) -> String {
        let reasons = self.reasons.join("; ");
        match self.verdict {
            Verdict::Holds if self.unset.is_empty() => "holds".to_owned(),
            Verdict::Holds => format!(
                "holds, but says nothing while `{}` is unset",
                self.unset.join("` or `")
            ),
            Verdict::Violated => "violated".to_owned(),
            Verdict::NotExercised => format!("not exercised: {reasons}"),
            Verdict::Inconclusive => format!("inconclusive: {reasons}"),
        }
    }
}

/// Why a search that has found no violation does not show that there is none.
fn limitation(
    invariant: &Invariant,
    searched: &Searched,
    is_sampled: bool,
) -> Option<&'static str> {
    if is_sampled {
        return Some("random walks visit only some states");
    }
    if searched.stats.incomplete.is_some() {
        return Some("the search stopped early");
    }
    if invariant.condition().names_abortable_error() {
        return Some(UNSEEN_STATE);
    }
    None
}
