//! `fencepost table`: a decision table, as the model has it.

use crate::args::{RulesArg, Table};
use crate::exit::{Exit, Failure};
use crate::output::{bold, print_report};
use crate::tables::{Request, Row, rows};
use crate::{select, wrap};
use fencepost_spec::rules::{ProtocolRules, Setting};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::types::TransactionVersion;
use serde::Serialize;
use std::io::{self, IsTerminal};
use std::iter::once;

#[derive(Serialize)]
struct Report {
    request: &'static str,
    tables: Vec<OneTable>,
}

#[derive(Serialize)]
struct OneTable {
    rules: String,
    rows: Vec<Row>,
}

/// Scripts select `--json` rows by their labels, so only the text output uses these replacements.
const TERMS: [(&str, &str); 17] = [
    ("the stored identity", "the current epoch"),
    ("the identity before it", "the previous epoch"),
    ("expected identity", "expected producer ID and epoch"),
    (
        "an id that it may not use",
        "an unauthorized transactional ID",
    ),
    ("a partition that is there", "a partition already added"),
    ("a remembered sequence", "a duplicate sequence"),
    (
        "a member whose instance id was taken over",
        "a fenced static member",
    ),
    ("a coordinator that was replaced", "a stale coordinator"),
    ("the coordinator says", "verification returns"),
    (
        "the coordinator does not answer",
        "verification gets no response",
    ),
    ("asks the coordinator", "verifies"),
    ("an offset is staged", "a pending transactional offset"),
    ("nothing is staged", "no pending offset"),
    ("nothing of the producer", "no producer state"),
    ("its open transaction", "an open transaction"),
    ("nothing", "none"),
    ("producer id", "producer ID"),
];

fn label(text: &str) -> String {
    TERMS
        .iter()
        .fold(text.to_owned(), |text, (key, term)| text.replace(key, term))
}

const LEGEND: &str = "5/3 is the current producer ID and epoch; 5/4 is the same ID after a bump.\n";

/// Runs the command.
pub(super) fn run(args: &Table, json: bool) -> Result<Exit, Failure> {
    let request = Request::find(&args.request).ok_or_else(|| {
        let names = Request::ALL.iter().map(|request| request.name);
        Failure::unknown("table", &args.request, names)
    })?;
    let mut settings: Vec<Setting> = Vec::new();
    for entry in args.inputs.entries()? {
        settings.extend(entry.settings().iter().cloned());
    }
    Setting::agree(&settings).map_err(Failure::usage)?;
    settings.extend(args.inputs.settings()?);
    if args.rules.variant().is_some() && args.rules != RulesArg::Tv2Fixed {
        let variant = args.rules.applied_to(&select::scenario("smoke")?);
        let kafkas = ProtocolRules::kafka(TransactionVersion::Tv2);
        let differences = kafkas.settings_to(&variant.protocol_rules(RuleSet::Tv2));
        settings.splice(..0, differences);
    }
    let report = report(request, args.rules, &settings);
    // The Markdown tables are too wide for a terminal.
    let layout = if io::stdout().is_terminal() {
        list
    } else {
        markdown
    };
    let mut text = text(&report, layout);
    if text.contains(" 5/") {
        text += LEGEND;
    }
    print_report(json, true, &report, |_| text)
}

/// A table for each transaction version of these rule sets: an upgrade has both.
fn report(request: Request, selected: RulesArg, settings: &[Setting]) -> Report {
    let versions = match selected.sets()[..] {
        [RuleSet::Tv1] => vec![TransactionVersion::Tv1],
        [RuleSet::Tv2] => vec![TransactionVersion::Tv2],
        _ => vec![TransactionVersion::Tv1, TransactionVersion::Tv2],
    };
    let table = |version: TransactionVersion| {
        let mut rules = ProtocolRules::with_kip_939(version);
        settings.iter().for_each(|setting| rules.set(setting));
        OneTable {
            rules: version.to_string(),
            rows: rows(request, &rules),
        }
    };
    Report {
        request: request.name,
        tables: versions.into_iter().map(table).collect(),
    }
}

fn text(report: &Report, layout: fn(&[Row]) -> String) -> String {
    let mut text = String::new();
    // Versions with identical rows share one table.
    for tables in report.tables.chunk_by(|a, b| a.rows == b.rows) {
        let rules: Vec<_> = tables.iter().map(|table| table.rules.as_str()).collect();
        let title = format!("# {} under {}", report.request, rules.join(" and "));
        text.push_str(&format!("{}\n", bold(&title)));
        for rows in tables[0].rows.chunk_by(|a, b| a.request == b.request) {
            text.push_str(&format!("\n## {}\n\n", label(rows[0].request)));
            text.push_str(&layout(rows));
        }
        text.push('\n');
    }
    text
}

/// One line for each row, under the name of its state.
fn list(rows: &[Row]) -> String {
    let mut text = String::new();
    for rows in rows.chunk_by(|a, b| a.state == b.state) {
        text += &format!("{}\n", label(&rows[0].state));
        for row in rows {
            let mut conditions = vec![row.given.as_str(), row.partition];
            conditions.retain(|it| !it.is_empty());
            let mut line = format!("  {} -> {}", conditions.join(", "), row.answer);
            if !row.effect.is_empty() {
                line += &format!(", {}", row.effect);
            }
            line.push('\n');
            text += &wrap::lines(&label(&line));
        }
    }
    text
}

fn markdown(rows: &[Row]) -> String {
    let column = |heading, cell: fn(&Row) -> &str| {
        Vec::from_iter(once(heading).chain(rows.iter().map(cell)).map(label))
    };
    let mut columns = vec![
        column("state", |row| &row.state),
        column("condition", |row| &row.given),
        column("response", |row| row.answer),
        column("effect", |row| &row.effect),
    ];
    if rows.iter().any(|row| !row.partition.is_empty()) {
        columns.insert(2, column("partition state", |row| row.partition));
    }
    let (mut lines, mut rule) = (vec![String::new(); rows.len() + 1], String::new());
    for cells in columns {
        let width = cells.iter().map(String::len).max().unwrap_or(0);
        rule += &format!("|{}", "-".repeat(width + 2));
        for (line, cell) in lines.iter_mut().zip(cells) {
            *line += &format!("| {cell:<width$} ");
        }
    }
    lines.insert(1, rule);
    lines.join("|\n") + "|\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_table_is_pinned() {
        for request in Request::ALL {
            let report = report(request, RulesArg::All, &[]);
            insta::assert_snapshot!(request.name, text(&report, markdown));
        }
    }
}
