//! JUnit XML in the Jenkins dialect.

use std::collections::BTreeSet;
use std::time::Duration;

use quick_junit::{Report, TestCase, TestCaseStatus, TestSuite};

use crate::case::Case;

/// A document with one suite named after the command, unless cases name their own. `seconds` defaults to the sum over the cases.
pub(crate) fn document(
    command: &str,
    cases: &[Case],
    seconds: Option<f64>,
    status: impl Fn(&Case) -> TestCaseStatus,
) -> String {
    let mut report = Report::new(command);
    report.set_time(duration(cases, seconds));
    for members in cases.chunk_by(|one, other| one.suite == other.suite) {
        let name = members[0].suite.as_deref().unwrap_or(command);
        let mut suite = TestSuite::new(name);
        let is_only_suite = members.len() == cases.len();
        suite.set_time(duration(members, seconds.filter(|_| is_only_suite)));
        // GitLab shows only the first case of each name.
        let mut names = BTreeSet::new();
        for case in members {
            let (mut unique, mut number) = (case.name.clone(), 1);
            while !names.insert(unique.clone()) {
                number += 1;
                unique = format!("{} ({number})", case.name);
            }
            suite.add_test_case(test_case(case, name, &unique, status(case)));
        }
        report.add_test_suite(suite);
    }
    report.to_string().expect("writing to memory cannot fail")
}

fn test_case(case: &Case, suite: &str, name: &str, status: TestCaseStatus) -> TestCase {
    let mut test = TestCase::new(name, status);
    test.set_classname(suite);
    test.set_time(Duration::from_secs_f64(case.seconds));
    let details = Some(&case.details).filter(|details| !details.is_empty());
    if let TestCaseStatus::Success { .. } = test.status {
        test.system_out = details.map(Into::into);
    } else {
        test.status.set_message(&case.reason);
        // GitLab shows only an element's content.
        test.status.set_description(details.unwrap_or(&case.reason));
    }
    test
}

fn duration(cases: &[Case], seconds: Option<f64>) -> Duration {
    Duration::from_secs_f64(seconds.unwrap_or_else(|| cases.iter().map(|case| case.seconds).sum()))
}

/// Escapes text for SVG or HTML. Control characters, most of which XML 1.0 cannot represent, become `?`.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '&' => escaped.push_str("&amp;"),
            '"' => escaped.push_str("&quot;"),
            '\n' | '\t' => escaped.push(character),
            control if control.is_control() => escaped.push('?'),
            other => escaped.push(other),
        }
    }
    escaped
}
