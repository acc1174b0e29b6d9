//! The conclusion from a command's cases, and its renderings.

use quick_junit::{NonSuccessKind, TestCaseStatus};
use serde::Serialize;

use crate::case::{Case, Verdict};
use crate::xml;

/// How many cases the text names.
const LISTED: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Conclusion {
    Passed,
    Failed,
    Inconclusive,
}

impl Conclusion {
    /// The conclusion that one case forces.
    const fn of(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Violated | Verdict::Differs => Self::Failed,
            Verdict::Inconclusive => Self::Inconclusive,
            Verdict::Held | Verdict::Known | Verdict::Skipped => Self::Passed,
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct Outcome {
    #[serde(skip)]
    command: String,
    conclusion: Conclusion,
    cases: Vec<Case>,
    /// Wall-clock time, if cases overlap.
    #[serde(skip)]
    seconds: Option<f64>,
    #[serde(skip)]
    is_search: bool,
}

impl Outcome {
    /// A failure outweighs an inconclusive case. A run that has judged nothing is inconclusive.
    pub fn new(command: &str, mut cases: Vec<Case>) -> Self {
        if cases.iter().all(|case| case.verdict == Verdict::Skipped) {
            let reason = "nothing was checked";
            cases.push(Case::new("the run", Verdict::Inconclusive, reason));
        }
        let is_forced =
            |it: &Conclusion| cases.iter().any(|case| Conclusion::of(case.verdict) == *it);
        let worst = [Conclusion::Failed, Conclusion::Inconclusive]
            .into_iter()
            .find(is_forced);
        Self {
            command: command.to_owned(),
            conclusion: worst.unwrap_or(Conclusion::Passed),
            cases,
            seconds: None,
            is_search: false,
        }
    }

    /// The outcome of a model checker's search, which must find exactly the known violations. Finding one is therefore a
    /// passed test, and an inconclusive search is a finding.
    pub fn of_search(command: &str, cases: Vec<Case>) -> Self {
        Self {
            is_search: true,
            ..Self::new(command, cases)
        }
    }

    #[must_use]
    pub fn with_seconds(self, seconds: f64) -> Self {
        let seconds = Some(seconds);
        Self { seconds, ..self }
    }

    pub fn conclusion(&self) -> Conclusion {
        self.conclusion
    }

    pub fn is_ok(&self) -> bool {
        self.conclusion == Conclusion::Passed
    }

    pub fn exit_code(&self) -> u8 {
        match self.conclusion {
            Conclusion::Passed => 0,
            Conclusion::Failed => 1,
            Conclusion::Inconclusive if self.is_search => 1,
            Conclusion::Inconclusive => 2,
        }
    }

    /// The last paragraph of a report that has not passed: the conclusion, and the cases that force it. Empty after a pass, which
    /// each command words as what it has established.
    pub fn text(&self) -> String {
        let forces = |case: &&Case| Conclusion::of(case.verdict) == self.conclusion;
        let cases = Vec::from_iter(self.cases.iter().filter(forces));
        let mut text = match self.conclusion {
            Conclusion::Passed => return String::new(),
            Conclusion::Failed => "\nFAILED:\n".to_owned(),
            Conclusion::Inconclusive => "\nINCONCLUSIVE:\n".to_owned(),
        };
        for case in cases.iter().take(LISTED) {
            text += &format!("  {}: {}\n", case.name, case.reason);
        }
        if cases.len() > LISTED {
            text += &format!("  and {} more\n", cases.len() - LISTED);
        }
        text
    }

    /// A command's own JSON fields, followed by the field `outcome`.
    pub fn after<'a>(&'a self, report: &'a impl Serialize) -> impl Serialize + 'a {
        #[derive(Serialize)]
        struct Json<'a, R> {
            #[serde(flatten)]
            report: &'a R,
            outcome: &'a Outcome,
        }
        Json {
            report,
            outcome: self,
        }
    }

    /// JUnit XML. It has a failure exactly if the exit code is 1, and otherwise an error exactly if that is 2.
    pub fn junit(&self) -> String {
        let status = |case: &Case| match (case.verdict, self.is_search) {
            (Verdict::Held, _) | (Verdict::Known, true) => TestCaseStatus::success(),
            (Verdict::Violated | Verdict::Differs, _) | (Verdict::Inconclusive, true) => {
                TestCaseStatus::non_success(NonSuccessKind::Failure)
            }
            (Verdict::Inconclusive, false) => TestCaseStatus::non_success(NonSuccessKind::Error),
            (Verdict::Skipped, _) | (Verdict::Known, false) => TestCaseStatus::skipped(),
        };
        xml::document(&self.command, &self.cases, self.seconds, status)
    }
}
