//! The grid of pairs of faults, as `coverage` prints it.

use crate::grouping::grouped;
use crate::numbers::several;
use crate::output::property_names;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::pairs::{APART, ClientSet, News, Square, reasons};
use itertools::Itertools;
use serde::Serialize;
use std::collections::BTreeMap;

/// A pair of faults in the report.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    /// The one or two faults.
    faults: Vec<&'static str>,
    /// The runs in which they interact: the clients and the rule set.
    meet: Vec<String>,
    /// Why they never interact.
    apart: Option<&'static str>,
    /// The properties that the pair violates and neither fault violates alone.
    breaks: Vec<Violated>,
}

#[derive(Debug, Serialize)]
struct Violated {
    run: String,
    properties: Vec<&'static str>,
    why: Vec<&'static str>,
}

/// The grid as data: each fault alone, and each pair.
pub(crate) fn rows() -> Vec<Row> {
    Square::grid().map(|square| Row::of(&square)).collect()
}

impl Row {
    fn of(square: &Square) -> Self {
        let meet = square.meets.iter().map(|it| run_name(square, it.0, it.1));
        let broken = |news: &News| Violated {
            run: run_name(square, news.cast, news.rules),
            properties: news.breaks.iter().map(|id| id.name()).collect(),
            why: by_reasons(square, news).iter().map(|it| it.0).collect(),
        };
        Self {
            faults: square.faults.members().map(Fault::name).collect(),
            meet: meet.collect(),
            apart: square.apart().map(|it| it.why),
            breaks: square.news.iter().map(broken).collect(),
        }
    }
}

/// Each reason once, with the properties that it explains.
fn by_reasons(square: &Square, news: &News) -> Vec<(&'static str, Vec<&'static str>)> {
    let reason = |id: &Id| reasons::cause(news.combination(square.faults), news.rules, *id);
    let explained = |id: &Id| Some((reason(id)?.0, id.name()));
    grouped(news.breaks.iter().filter_map(explained))
}

fn run_name(square: &Square, cast: ClientSet, rules: RuleSet) -> String {
    format!("{}.{} {}", cast.name(), square.faults, rules.name())
}

/// The grid as human-readable text.
pub(crate) fn text() -> String {
    let squares: Vec<_> = Square::grid().collect();
    let (alone, pairs): (Vec<_>, Vec<_>) = squares.iter().partition(|it| it.faults.count() == 1);
    let meet = pairs.iter().filter(|it| !it.meets.is_empty()).count();
    let mut text = format!(
        "{} of {}: {meet} interact, {} cannot\n\n",
        several(pairs.len(), "pair"),
        several(alone.len(), "fault"),
        pairs.len() - meet
    );
    let widths = Fault::ALL.iter().map(|it| it.name().len());
    let width = widths.max().unwrap_or(0);
    let (mut tens, mut ones) = (String::new(), String::new());
    for number in 1..=Fault::ALL.len() {
        ones += &(number % 10).to_string();
        if number % 10 == 0 {
            tens += &format!("{:>10}", number / 10);
        }
    }
    text += &format!("{0:width$}    {tens}\n{0:width$}    {ones}\n", "");
    for (number, fault) in (1..).zip(Fault::ALL.iter().copied()) {
        let of_line = |square: &&Square| square.faults.members().last() == Some(fault);
        let mut line: Vec<_> = squares.iter().filter(of_line).collect();
        // The single fault comes last in its line.
        line.sort_by_key(|square| square.faults.count() == 1);
        let signs: String = line.into_iter().map(Square::sign).collect();
        text += &format!("{number:>2} {:width$} {signs}\n", fault.name());
    }
    text += "\n. no new violation   1, 2 a new violation under that transaction.version   * under both\nu in an upgrade from 1 \
     to 2   - the faults cannot interact   Last cell of a row: the fault alone\n";
    text + &apart() + &violations(&squares)
}

fn apart() -> String {
    let mut text = "\nFaults that cannot interact:\n".to_owned();
    let names = |faults: &[Fault]| faults.iter().map(|it| it.name()).join(", ");
    for row in APART {
        let with = match (row.others, row.except) {
            ([], []) => "any other".to_owned(),
            ([], except) => format!("all but {}", names(except)),
            (others, _) => names(others),
        };
        text += &format!("  {} and {with}: {}\n", row.one.name(), row.why);
    }
    text
}

/// The violations caused by fault pairs, grouped by reason.
fn violations(squares: &[Square]) -> String {
    let mut by_reason: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for square in squares.iter().filter(|it| it.faults.count() == 2) {
        for news in &square.news {
            let run = run_name(square, news.cast, news.rules);
            for (why, ids) in by_reasons(square, news) {
                let line = format!("{run} violates {}", property_names(ids));
                by_reason.entry(why).or_default().push(line);
            }
        }
    }
    if by_reason.is_empty() {
        return String::new();
    }
    let mut text = "\nViolations that need both faults:\n".to_owned();
    for (why, runs) in by_reason {
        text += &format!("  {why}\n    {}\n", runs.join("\n    "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn no_violation_is_listed_twice() {
        let text = violations(&Vec::from_iter(Square::grid()));
        let rows = Vec::from_iter(text.lines().filter(|it| it.starts_with("    ")));
        assert!(!rows.is_empty());
        assert_eq!(BTreeSet::from_iter(&rows).len(), rows.len());
    }
}
