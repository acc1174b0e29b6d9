//! Writes JUnit XML in the Jenkins dialect, for every command that has `--junit`. Not a stable API.

#![doc(hidden)]

use std::collections::BTreeSet;

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Passed,
    Failed,
    Error,
    Skipped,
}

#[derive(Debug)]
pub struct Case {
    pub name: String,
    pub seconds: f64,
    pub status: Status,
    /// Why it did not pass.
    pub message: String,
    /// For a case that passed, this becomes `system-out`.
    pub details: String,
}

impl Case {
    /// A case that passed, or failed with this message.
    pub fn new(name: String, seconds: f64, failure: Option<String>) -> Self {
        Self {
            name,
            seconds,
            status: failure.as_ref().map_or(Status::Passed, |_| Status::Failed),
            message: failure.unwrap_or_default(),
            details: String::new(),
        }
    }

    fn element(&self, suite: &str, name: &str) -> String {
        let [suite, name, message, details] =
            [suite, name, &self.message, &self.details].map(escape);
        let start = format!(
            r#"  <testcase classname="{suite}" name="{name}" time="{:.3}""#,
            self.seconds
        );
        let problem = |tag| format!(r#"<{tag} message="{message}">{details}</{tag}>"#);
        let child = match self.status {
            Status::Passed if details.is_empty() => return start + "/>\n",
            Status::Passed => format!("<system-out>{details}</system-out>"),
            Status::Failed => problem("failure"),
            Status::Error => problem("error"),
            Status::Skipped => problem("skipped"),
        };
        format!("{start}>\n    {child}\n  </testcase>\n")
    }
}

/// A document with one suite. `seconds` defaults to the sum over its cases.
pub fn report(suite: &str, cases: &[Case], seconds: Option<f64>) -> String {
    DECLARATION.to_owned() + &suite_element(suite, cases, seconds)
}

/// A document with several named suites.
pub fn report_suites(suites: &[(&str, Vec<Case>)], seconds: f64) -> String {
    let totals = totals(suites.iter().flat_map(|(_, cases)| cases), Some(seconds));
    let suites = suites
        .iter()
        .map(|(name, cases)| suite_element(name, cases, None));
    let body = String::from_iter(suites);
    format!("{DECLARATION}<testsuites {totals}>\n{body}</testsuites>\n")
}

/// Whether a document of this crate has a failure or an error. Its text is escaped, so it cannot imitate a tag.
pub fn is_failing(document: &str) -> bool {
    document.contains("<failure ") || document.contains("<error ")
}

fn suite_element(name: &str, cases: &[Case], seconds: Option<f64>) -> String {
    // GitLab shows only the first case of each name.
    let (mut body, mut names) = (String::new(), BTreeSet::new());
    for case in cases {
        let (mut unique, mut number) = (case.name.clone(), 1);
        while !names.insert(unique.clone()) {
            number += 1;
            unique = format!("{} ({number})", case.name);
        }
        body += &case.element(name, &unique);
    }
    let (name, totals) = (escape(name), totals(cases.iter(), seconds));
    format!("<testsuite name=\"{name}\" {totals}>\n{body}</testsuite>\n")
}

fn totals<'a>(cases: impl Iterator<Item = &'a Case> + Clone, seconds: Option<f64>) -> String {
    let count = |status| cases.clone().filter(|it| it.status == status).count();
    format!(
        r#"tests="{}" failures="{}" errors="{}" skipped="{}" time="{:.3}""#,
        cases.clone().count(),
        count(Status::Failed),
        count(Status::Error),
        count(Status::Skipped),
        seconds.unwrap_or_else(|| cases.map(|it| it.seconds).sum()),
    )
}

/// Escapes text for XML or HTML. Control characters, most of which XML 1.0 cannot represent, become `?`.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_counted_and_escaped() {
        let case = |failure| Case::new("a<b".to_owned(), 0.5, failure);
        let xml = report("check", &[case(None), case(Some("S1 & S2".into()))], None);
        for expected in [
            r#"tests="2" failures="1" errors="0" skipped="0" time="1.000""#,
            r#"name="a&lt;b" time="0.500"/>"#,
            r#"name="a&lt;b (2)" time="0.500">"#,
            r#"<failure message="S1 &amp; S2">"#,
        ] {
            assert!(xml.contains(expected), "{xml}");
        }
    }
}
