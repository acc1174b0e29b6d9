//! JUnit XML in the Jenkins dialect.

use std::collections::BTreeSet;

use crate::case::Case;

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// What a test case contains.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Element {
    Passed,
    Failure,
    Error,
    Skipped,
}

type Row<'a> = (&'a Case, Element);

/// A document with one suite named after the command, unless cases name their own. `seconds` defaults to the sum over the cases.
pub(crate) fn document(command: &str, rows: &[Row<'_>], seconds: Option<f64>) -> String {
    if rows.iter().all(|(case, _)| case.suite.is_none()) {
        return DECLARATION.to_owned() + &suite(command, rows, seconds);
    }
    let suites = rows.chunk_by(|(one, _), (other, _)| one.suite == other.suite);
    let element =
        |rows: &[Row<'_>]| suite(rows[0].0.suite.as_deref().unwrap_or(command), rows, None);
    let (totals, body) = (
        totals(rows, seconds),
        String::from_iter(suites.map(element)),
    );
    format!("{DECLARATION}<testsuites {totals}>\n{body}</testsuites>\n")
}

fn suite(name: &str, rows: &[Row<'_>], seconds: Option<f64>) -> String {
    // GitLab shows only the first case of each name.
    let (mut body, mut names) = (String::new(), BTreeSet::new());
    for row @ (case, _) in rows {
        let (mut unique, mut number) = (case.name.clone(), 1);
        while !names.insert(unique.clone()) {
            number += 1;
            unique = format!("{} ({number})", case.name);
        }
        body += &test_case(*row, name, &unique);
    }
    let (name, totals) = (escape(name), totals(rows, seconds));
    format!("<testsuite name=\"{name}\" {totals}>\n{body}</testsuite>\n")
}

fn test_case((case, element): Row<'_>, suite: &str, name: &str) -> String {
    let [suite, name, message, details] = [suite, name, &case.reason, &case.details].map(escape);
    let start = format!(
        r#"  <testcase classname="{suite}" name="{name}" time="{:.3}""#,
        case.seconds
    );
    // GitLab shows only an element's content.
    let content = if details.is_empty() {
        &message
    } else {
        &details
    };
    let problem = |tag| format!(r#"<{tag} message="{message}">{content}</{tag}>"#);
    let child = match element {
        Element::Passed if details.is_empty() => return start + "/>\n",
        Element::Passed => format!("<system-out>{details}</system-out>"),
        Element::Failure => problem("failure"),
        Element::Error => problem("error"),
        Element::Skipped => problem("skipped"),
    };
    format!("{start}>\n    {child}\n  </testcase>\n")
}

fn totals(rows: &[Row<'_>], seconds: Option<f64>) -> String {
    let count = |wanted| {
        rows.iter()
            .filter(|(_, element)| *element == wanted)
            .count()
    };
    format!(
        r#"tests="{}" failures="{}" errors="{}" skipped="{}" time="{:.3}""#,
        rows.len(),
        count(Element::Failure),
        count(Element::Error),
        count(Element::Skipped),
        seconds.unwrap_or_else(|| rows.iter().map(|(case, _)| case.seconds).sum()),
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
