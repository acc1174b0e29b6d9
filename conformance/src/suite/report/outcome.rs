//! What the cases and guarantees of a run amount to.

use fencepost_junit::{Case, Outcome, Verdict as Judged, numbered};

use super::text::LEGEND;
use crate::suite::guarantees::{GuaranteeResult, Status};
use crate::suite::result::{Assessment, CaseResult, Report, Verdict};
use crate::suite::watchdog::GIVEN_UP;

const COMMAND: &str = "fencepost conform";
/// The JUnit suite of the guarantees.
const GUARANTEES: &str = "guarantees";

impl CaseResult {
    /// The case as part of an outcome in which differences count.
    #[doc(hidden)]
    #[must_use]
    pub fn judged(&self) -> Case {
        self.judged_as(self.judgment())
    }

    fn judgment(&self) -> Judged {
        match self.verdict {
            Verdict::Pass => Judged::Held,
            Verdict::Fail | Verdict::UnexpectedPass => Judged::Differs,
            Verdict::Known => Judged::Known,
            Verdict::Inconclusive if !self.is_settled() => Judged::Inconclusive,
            Verdict::Skip if self.is_cut_off() => Judged::Inconclusive,
            Verdict::Inconclusive | Verdict::Skip => Judged::Skipped,
        }
    }

    fn judged_as(&self, verdict: Judged) -> Case {
        let area = self.id.split('/').next().unwrap_or_default();
        let case = Case::new(format!("{} {}", self.id, self.name), verdict, &self.reason);
        let case = case.in_suite(area).with_seconds(self.seconds);
        match self.is_told() {
            true => case.with_details(&(self.numbered_story() + LEGEND)),
            false => case,
        }
    }
}

impl Report {
    /// The outcome of the cases.
    #[doc(hidden)]
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        let cases = self.cases.iter().map(CaseResult::judged);
        let cases = cases.chain(self.abandonment()).collect();
        Outcome::new(COMMAND, cases).with_seconds(self.seconds)
    }

    /// A broker may stop responding during the last cases, and those may be known failures.
    fn abandonment(&self) -> Option<Case> {
        let is_bad =
            |case: &CaseResult| matches!(case.judgment(), Judged::Differs | Judged::Inconclusive);
        let is_unexplained = !self.ok && !self.cases.iter().any(is_bad);
        is_unexplained.then(|| Case::new("the run", Judged::Inconclusive, GIVEN_UP))
    }
}

impl Assessment {
    /// The outcome of the guarantees and the cases.
    #[doc(hidden)]
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        let mut cases = Vec::from_iter(self.guarantees.iter().map(|it| self.judge_guarantee(it)));
        cases.extend(
            self.report
                .cases
                .iter()
                .filter_map(|it| self.judge_reads(it)),
        );
        cases.extend(self.report.cases.iter().map(|it| self.judge_case(it)));
        if !self.guarantees_only {
            cases.extend(self.report.abandonment());
        } else if self.with(Status::NotReached).count() == self.guarantees.len() {
            let reason = "no case has reached a guarantee";
            cases.push(Case::new("the run", Judged::Inconclusive, reason));
        }
        Outcome::new(COMMAND, cases).with_seconds(self.report.seconds)
    }

    fn judge_guarantee(&self, row: &GuaranteeResult) -> Case {
        let is_known = |id: &&str| {
            let mut cases = self.report.cases.iter();
            cases.any(|case| case.id == *id && case.verdict == Verdict::Known)
        };
        let case = match row.verdict {
            Status::Held => Case::held(row.name),
            Status::NotReached if self.guarantees_only && self.needs_every_guarantee => {
                Case::new(row.name, Judged::Inconclusive, "not reached")
            }
            Status::NotReached => Case::new(row.name, Judged::Skipped, "not reached"),
            Status::Broken if !self.guarantees_only && row.cases.iter().all(is_known) => {
                Case::new(row.name, Judged::Known, &row.reason)
            }
            Status::Broken => Case::new(row.name, Judged::Violated, &row.reason),
        };
        let details = numbered(&row.history) + &self.origin(row);
        case.with_details(&details).in_suite(GUARANTEES)
    }

    fn judge_case(&self, case: &CaseResult) -> Case {
        let is_violation = self.broken_by(case).next().is_some();
        let hides_nothing = !case.is_cut_off() && self.unread_reason(case).is_none();
        case.judged_as(match (case.judgment(), self.guarantees_only) {
            (Judged::Differs, _) | (Judged::Known, true) if is_violation => Judged::Violated,
            (Judged::Differs, true) => Judged::Skipped,
            (Judged::Inconclusive, true) if hides_nothing => Judged::Skipped,
            (verdict, _) => verdict,
        })
    }

    /// An outcome that could not be read may hide a violation, whatever the verdict on the case's responses.
    fn judge_reads(&self, case: &CaseResult) -> Option<Case> {
        let reason = self.unread_reason(case)?;
        let is_covered = match case.judgment() {
            Judged::Inconclusive => true,
            Judged::Known | Judged::Skipped => !self.guarantees_only,
            Judged::Held | Judged::Violated | Judged::Differs => false,
        };
        let name = format!("the outcome of {}", case.id);
        (!is_covered).then(|| Case::new(name, Judged::Inconclusive, reason).in_suite(GUARANTEES))
    }
}
