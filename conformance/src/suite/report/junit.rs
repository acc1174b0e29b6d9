//! The report as JUnit XML, with one suite per area.

use super::text::LEGEND;
use crate::suite::guarantees;
use crate::suite::junit::{self, Case, Status};
use crate::suite::result::{Assessment, CaseResult, Report, Verdict};

pub(super) fn render(report: &Report) -> String {
    junit::report_suites(&suites(report), report.seconds)
}

/// The same, after a suite of the guarantees.
pub(super) fn render_assessment(assessment: &Assessment) -> String {
    let mut suites = suites(&assessment.report);
    for case in suites.iter_mut().flat_map(|(_, cases)| cases) {
        if assessment.guarantees_only && case.status == Status::Failed {
            case.status = Status::Skipped;
        }
    }
    let guarantees = assessment.guarantees.iter().map(|row| {
        let (status, message, details) = match row.verdict {
            guarantees::Status::Held => (Status::Passed, "", String::new()),
            guarantees::Status::NotReached => (Status::Skipped, "not reached", String::new()),
            guarantees::Status::Broken => (Status::Failed, &*row.reason, assessment.history(row)),
        };
        Case {
            name: row.name.to_owned(),
            seconds: 0.0,
            status,
            message: message.to_owned(),
            details,
        }
    });
    let gap = assessment.gap().filter(|_| !assessment.report.ok);
    let gap = gap.map(|reason| Case {
        status: Status::Error,
        ..Case::new("every case is judged".to_owned(), 0.0, Some(reason))
    });
    suites.insert(0, ("guarantees", guarantees.chain(gap).collect()));
    junit::report_suites(&suites, assessment.report.seconds)
}

fn suites(report: &Report) -> Vec<(&str, Vec<Case>)> {
    let areas = report.cases.chunk_by(|a, b| area(a) == area(b));
    Vec::from_iter(areas.map(|it| (area(&it[0]), it.iter().map(case).collect())))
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
