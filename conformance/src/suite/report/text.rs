//! For a terminal.

use std::fmt::Write;

use crate::suite::result::{CaseResult, Report, Verdict};
use crate::suite::watchdog::GIVEN_UP;

impl CaseResult {
    /// One line: verdict, ID, name, and why.
    #[must_use]
    pub fn line(&self) -> String {
        let mut line = format!("{:<15} {:<10} {}", self.verdict.name(), self.id, self.name);
        if !self.reason.is_empty() {
            line.push_str(": ");
            line.push_str(&self.reason);
        }
        line
    }

    /// Every exchange of a case that did not pass. The allowed responses follow the first wrong one.
    #[must_use]
    pub fn story(&self) -> String {
        self.story_with(|_| String::new())
    }

    /// The [story](Self::story), with a number before each request.
    pub(super) fn numbered_story(&self) -> String {
        self.story_with(|number| format!("{number:>3}. "))
    }

    fn story_with(&self, label: impl Fn(usize) -> String) -> String {
        let mut text = format!(
            "{} {} ({}, {})\n",
            self.id, self.name, self.requirement, self.source
        );
        let _ = writeln!(text, "  {}", self.title);
        let difference = self.difference();
        for (index, exchange) in self.exchanges.iter().enumerate() {
            let label = label(index + 1);
            let indent = " ".repeat(label.len());
            let _ = writeln!(text, "  {label}> {}", exchange.request);
            let _ = writeln!(text, "  {indent}< {}", exchange.answer);
            if Some(index) == difference && !exchange.allowed.is_empty() {
                let _ = writeln!(
                    text,
                    "    {indent}allowed: {}",
                    exchange.allowed.join(" | ")
                );
                let _ = writeln!(text, "    {indent}rule: {}", exchange.rule);
            }
        }
        let _ = writeln!(text, "  {}", self.reason);
        let _ = writeln!(text, "  reproduce: {}", self.reproduce);
        text
    }

    /// The index of the exchange that failed the case. Later ones were not compared.
    pub(super) fn difference(&self) -> Option<usize> {
        self.exchanges.iter().position(|exchange| {
            let text = format!("{}: {}", exchange.request, exchange.answer);
            !exchange.allowed.contains(&exchange.answer) && self.reason.contains(&text)
        })
    }

    /// Whether the report includes the case's exchanges.
    #[must_use]
    pub const fn is_told(&self) -> bool {
        match self.verdict {
            Verdict::Fail | Verdict::Inconclusive => true,
            Verdict::Pass | Verdict::Skip | Verdict::Known | Verdict::UnexpectedPass => false,
        }
    }
}

/// Explains the notation for producer IDs.
pub(super) const LEGEND: &str = "(P,2) is a producer ID and epoch. P, Q and R are IDs in order of assignment; X was never assigned.\n";

/// One line a case, then what [`Report::told`] has.
pub(super) fn render(report: &Report) -> String {
    let mut text = String::new();
    for case in &report.cases {
        let _ = writeln!(text, "{}", case.line());
    }
    text.push_str(&report.told());
    text
}

impl Report {
    /// The failed exchanges, the totals, leftover resources, and whether the run was abandoned.
    #[must_use]
    pub fn told(&self) -> String {
        let detailed = self.cases.iter().filter(|case| case.is_told());
        let mut text: String = detailed.map(|case| format!("\n{}", case.story())).collect();
        if text.contains("(P,") || text.contains("(X,") {
            let _ = write!(text, "\n{LEGEND}");
        }
        text + &self.totals()
    }

    pub(super) fn totals(&self) -> String {
        let mut text = format!("\n{}\n{}", self.summary(), self.leftovers());
        if self.cases.iter().any(|it| it.reason == GIVEN_UP) {
            let _ = writeln!(text, "The run was {GIVEN_UP}.");
        }
        if !self.cases.is_empty() && self.cases.iter().all(|it| it.verdict == Verdict::Skip) {
            text.push_str("Nothing was checked: every case was skipped.\n");
        }
        text
    }

    /// What the run leaves on the broker, a line each. There is no request that deletes a transactional ID.
    #[must_use]
    pub fn leftovers(&self) -> String {
        if self.cases.iter().all(|it| it.verdict == Verdict::Skip) {
            return String::new();
        }
        let prefix = &self.prefix;
        let mut text =
            format!("left behind until they expire: transactional IDs that begin with {prefix}\n");
        for what in &self.left {
            let _ = writeln!(text, "left behind: {what}");
        }
        text
    }

    /// The totals in one line.
    #[must_use]
    pub fn summary(&self) -> String {
        // The workload takes no steps of the model.
        let steps = match self.steps {
            0 => String::new(),
            steps => format!("{steps} steps in "),
        };
        format!(
            "{}, transaction.version {}: {} passed, {} failed, {} skipped, {} known, {} \
             inconclusive; {steps}{:.1} s",
            self.broker,
            self.transaction_version,
            self.passed,
            self.failed,
            self.skipped,
            self.known,
            self.inconclusive,
            self.seconds
        )
    }
}
