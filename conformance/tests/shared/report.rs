//! Assertions on a suite report.

use fencepost_conformance::suite::{Report, Verdict};

/// Asserts that no case failed or was inconclusive, and returns the report.
pub(crate) fn settled(report: Report) -> Report {
    println!("{}", report.summary());
    let bad: Vec<String> = report
        .cases
        .iter()
        .filter(|case| matches!(case.verdict, Verdict::Fail | Verdict::Inconclusive))
        .map(|case| case.story())
        .collect();
    assert!(bad.is_empty(), "{} cases:\n{}", bad.len(), bad.join("\n"));
    report
}
