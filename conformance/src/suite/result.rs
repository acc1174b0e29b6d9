//! The results of a run: a verdict for each case, and totals.

use std::collections::BTreeMap;

use serde::Serialize;

use super::case::{Case, Requirement};
use super::context::Exchange;
use super::guarantees::{GuaranteeResult, Status, Verdicts};
use super::watchdog::{BROKER_GONE, GIVEN_UP, OUT_OF_TIME};

/// The outcome of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// The model allows every response.
    Pass,
    /// The model does not allow a response, or the case violates a guarantee.
    Fail,
    /// A prerequisite is missing, or the run reached its time limit.
    Skip,
    /// It failed, and is listed as a known failure.
    Known,
    /// It passed although it is on the list of known failures.
    UnexpectedPass,
    /// It timed out, or optional behaviour (MAY) differs.
    Inconclusive,
}

impl Verdict {
    /// Its name in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Fail => "fail",
            Self::Skip => "skip",
            Self::Known => "known",
            Self::UnexpectedPass => "unexpected-pass",
            Self::Inconclusive => "inconclusive",
        }
    }

    /// Whether the verdict fails the run.
    #[must_use]
    pub const fn is_bad(self) -> bool {
        match self {
            Self::Fail | Self::UnexpectedPass | Self::Inconclusive => true,
            Self::Pass | Self::Skip | Self::Known => false,
        }
    }
}

/// A case's row in the report.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct CaseResult {
    /// `area/nn`.
    pub id: String,
    /// A short name.
    pub name: String,
    /// The level's command-line name.
    pub level: String,
    /// MUST, SHOULD or MAY.
    pub requirement: String,
    /// The rule's source.
    pub source: String,
    /// The rule.
    pub title: String,
    /// The verdict.
    pub verdict: Verdict,
    /// Why, where it did not simply pass; empty otherwise.
    pub reason: String,
    /// Seconds that it took.
    pub seconds: f64,
    /// The number of responses checked.
    pub steps: usize,
    /// The last exchanges, where the case failed or is inconclusive.
    pub exchanges: Vec<Exchange>,
    /// Resources that could not be cleaned up, each with the reason.
    pub left: Vec<String>,
    /// One line that runs this case again.
    pub reproduce: String,
}

impl CaseResult {
    /// A result without a reason or any steps.
    pub(super) fn new(case: &Case, verdict: Verdict) -> Self {
        Self {
            id: case.id.to_owned(),
            name: case.name.to_owned(),
            level: case.level.name().to_owned(),
            requirement: case.requirement.name().to_owned(),
            source: case.source.to_owned(),
            title: case.title.to_owned(),
            verdict,
            reason: String::new(),
            seconds: 0.0,
            steps: 0,
            exchanges: Vec::new(),
            left: Vec::new(),
            reproduce: String::new(),
        }
    }

    /// Whether the result is conclusive, or concerns only optional behaviour (MAY).
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.verdict != Verdict::Inconclusive || self.requirement == Requirement::May.name()
    }

    /// Whether the run ended before this case, or during it.
    #[doc(hidden)]
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        [BROKER_GONE, GIVEN_UP, OUT_OF_TIME].contains(&&*self.reason)
    }
}

/// The results of a run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Report {
    /// Version of these fields.
    pub schema_version: u32,
    /// Whether there is no failure, unexpected pass, or inconclusive MUST or SHOULD.
    pub ok: bool,
    /// HOST:PORT.
    pub broker: String,
    /// The finalized `transaction.version`.
    pub transaction_version: i16,
    /// Cases that passed.
    pub passed: usize,
    /// Cases that failed, and known failures that passed.
    pub failed: usize,
    /// Cases that were not run.
    pub skipped: usize,
    /// Known failures.
    pub known: usize,
    /// The number of inconclusive cases.
    pub inconclusive: usize,
    /// The number of responses checked.
    pub steps: usize,
    /// Seconds of the whole run.
    pub seconds: f64,
    /// The name prefix of all created resources.
    pub prefix: String,
    /// Resources that remain, each with the reason.
    pub left: Vec<String>,
    /// The cases, in order.
    pub cases: Vec<CaseResult>,
}

impl Report {
    /// Merges the report of another broker, which ran the cases that this one could not.
    pub(super) fn and(mut self, other: Self) -> Self {
        self.ok &= other.ok;
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
        self.known += other.known;
        self.inconclusive += other.inconclusive;
        self.steps += other.steps;
        self.seconds += other.seconds;
        self.left.extend(other.left);
        self.cases.extend(other.cases);
        self
    }
}

/// The verdicts on the guarantees, and the comparison with Kafka.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Assessment {
    /// Every guarantee. Known failures do not affect these.
    pub guarantees: Vec<GuaranteeResult>,
    /// The cases whose outcome could not be read, so that they may hide a broken guarantee.
    pub unread: Vec<&'static str>,
    /// Why each of those could not be read.
    unread_reasons: BTreeMap<&'static str, String>,
    /// The cases.
    #[serde(flatten)]
    pub report: Report,
    /// Whether reports present differences from Kafka as information, not as failures.
    #[serde(skip)]
    pub guarantees_only: bool,
    /// Whether a run for the guarantees must reach all of them.
    #[doc(hidden)]
    #[serde(skip)]
    pub needs_every_guarantee: bool,
}

impl Assessment {
    pub(super) fn new(report: Report, verdicts: &Verdicts) -> Self {
        let unread_reasons = verdicts.unread();
        Self {
            guarantees: verdicts.results(),
            unread: unread_reasons.keys().copied().collect(),
            unread_reasons,
            report,
            guarantees_only: false,
            needs_every_guarantee: false,
        }
    }

    /// Why the outcome of this case could not be read.
    pub(super) fn unread_reason(&self, case: &CaseResult) -> Option<&str> {
        self.unread_reasons.get(&*case.id).map(String::as_str)
    }

    /// Whether the run ended before it had tried every case.
    #[must_use]
    pub fn is_partial(&self) -> bool {
        self.report.cases.iter().any(CaseResult::is_cut_off)
    }

    /// The guarantees with this verdict.
    pub fn with(&self, verdict: Status) -> impl Iterator<Item = &GuaranteeResult> {
        self.guarantees
            .iter()
            .filter(move |row| row.verdict == verdict)
    }
}
