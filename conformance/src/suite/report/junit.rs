//! The report as JUnit XML, with one suite per area.

use super::text::LEGEND;
use crate::suite::junit::{self, Case, Status};
use crate::suite::result::{CaseResult, Report, Verdict};

pub(super) fn render(report: &Report) -> String {
    let areas = report.cases.chunk_by(|a, b| area(a) == area(b));
    let suites = areas.map(|it| (area(&it[0]), it.iter().map(case).collect()));
    junit::report_suites(&Vec::from_iter(suites), report.seconds)
}

fn case(result: &CaseResult) -> Case {
    let transcript = || result.story() + LEGEND;
    let skipped = format!("{}: {}", result.verdict.name(), result.reason);
    let (status, message, details) = match result.verdict {
        Verdict::Pass => (Status::Passed, String::new(), String::new()),
        Verdict::Fail | Verdict::UnexpectedPass => {
            (Status::Failed, result.reason.clone(), transcript())
        }
        Verdict::Inconclusive => (Status::Skipped, skipped, transcript()),
        Verdict::Skip | Verdict::Known => (Status::Skipped, skipped, String::new()),
    };
    Case {
        name: format!("{} {}", result.id, result.name),
        seconds: result.seconds,
        status,
        message,
        details,
    }
}

fn area(case: &CaseResult) -> &str {
    case.id.split('/').next().unwrap_or_default()
}
