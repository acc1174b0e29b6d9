//! Rewrites a source file so that each mutant is behind a [switch](crate::switch). Line numbers do not change.

use std::ops::Range;

use crate::site::{Operator, Site};

const MODULE: &str = "::fencepost::mutant";

/// The text around a site, and the replacement of its operator.
struct Wrapper {
    bytes: Range<usize>,
    before: String,
    operator: Option<(Range<usize>, String)>,
    after: String,
}

fn wrapper(source: &str, number: usize, site: &Site) -> Wrapper {
    let on = format!("{MODULE}::on({number})");
    let call = |function: &str| format!("{MODULE}::{function}({number}, ");
    let (before, operator, after) = match &site.operator {
        Operator::Delete => (format!("if !{on} {{ "), None, " }".to_owned()),
        Operator::Force(value) => (call("force"), None, format!(", {value})")),
        Operator::NeverMatch => (String::new(), None, format!(" && !{on}")),
        Operator::Negate => (format!("({on} ^ ("), None, "))".to_owned()),
        Operator::Boundary(function, text) => (
            call(function) + "&(",
            Some((text.clone(), "), &(".to_owned())),
            "))".to_owned(),
        ),
        // By De Morgan's laws, which keeps the evaluation lazy.
        Operator::Logical(text) => (
            format!("({on} ^ (({on} ^ ("),
            Some((
                text.clone(),
                format!(")) {} ({on} ^ (", &source[text.clone()]),
            )),
            "))))".to_owned(),
        ),
        Operator::Extremum(function, text) => (
            call(function),
            Some((text.clone(), ", ::std::convert::identity".to_owned())),
            ")".to_owned(),
        ),
        Operator::OffByOne(function) => (call(function), None, ")".to_owned()),
    };
    Wrapper {
        bytes: site.bytes.clone(),
        before,
        operator,
        after,
    }
}

/// Sites may be nested, and several may share an expression.
pub(crate) fn instrumented(source: &str, mutants: &[(usize, &Site)]) -> String {
    let mut wrappers = Vec::from_iter(mutants.iter().map(|(n, it)| wrapper(source, *n, it)));
    // Innermost first. A wrapper that splits its expression at the operator must be inside the others of that expression.
    wrappers.sort_by_key(|it| (it.bytes.len(), it.operator.is_none()));
    let ends = wrappers
        .iter()
        .map(|it| (it.bytes.end..it.bytes.end, &it.after));
    let operators = wrappers.iter().filter_map(|it| it.operator.as_ref());
    let starts = wrappers.iter().rev();
    let mut edits: Vec<_> = ends
        .chain(operators.map(|(bytes, text)| (bytes.clone(), text)))
        .chain(starts.map(|it| (it.bytes.start..it.bytes.start, &it.before)))
        .collect();
    edits.sort_by_key(|(bytes, _)| bytes.start);
    let (mut text, mut copied) = (String::new(), 0);
    for (bytes, replacement) in edits {
        text += &source[copied..bytes.start];
        text += replacement;
        copied = bytes.end;
    }
    text + &source[copied..]
}
