//! `fencepost table`: a decision table, as the model has it.

use crate::args::user_inputs;
use crate::args::{RulesArg, Table};
use crate::exit::{Exit, Failure};
use crate::output::{bold, print_report};
use crate::tables::{Request, Row, rows};
use crate::wrap;
use fencepost_spec::rules::{ProtocolRules, Setting};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::types::TransactionVersion;
use serde::Serialize;
use std::io::{self, IsTerminal};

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
    user_inputs::agree(&settings)?;
    settings.extend(args.inputs.settings()?);
    if args.rules.variant().is_some() && args.rules != RulesArg::Tv2Fixed {
        let variant = args
            .rules
            .applied_to(&crate::select::scenario("smoke")?)
            .protocol_rules(RuleSet::Tv2);
        settings.splice(
            ..0,
            ProtocolRules::kafka(TransactionVersion::Tv2).settings_to(&variant),
        );
    }
    let tables = versions(args.rules)
        .into_iter()
        .map(|version| OneTable {
            rules: version.to_string(),
            rows: rows(request, &changed(version, &settings)),
        })
        .collect();
    let report = Report {
        request: request.name,
        tables,
    };
    // The Markdown tables are too wide for a terminal.
    let layout = if io::stdout().is_terminal() {
        list
    } else {
        markdown
    };
    print_report(json, true, &report, |report| {
        let text = text(report, layout);
        if text.contains(" 5/") {
            text + LEGEND
        } else {
            text
        }
    })
}

/// Kafka's rules at a version, with those that are changed.
fn changed(version: TransactionVersion, settings: &[Setting]) -> ProtocolRules {
    let mut rules = ProtocolRules::with_kip_939(version);
    settings.iter().for_each(|setting| rules.set(setting));
    rules
}

/// The transaction versions of these rule sets: an upgrade has both.
fn versions(rules: RulesArg) -> Vec<TransactionVersion> {
    let sets = rules.sets();
    let upgrade = sets.contains(&RuleSet::Upgrade);
    let mut versions = Vec::new();
    if upgrade || sets.contains(&RuleSet::Tv1) {
        versions.push(TransactionVersion::Tv1);
    }
    if upgrade || sets.contains(&RuleSet::Tv2) {
        versions.push(TransactionVersion::Tv2);
    }
    versions
}

fn text(report: &Report, layout: fn(&[Row]) -> String) -> String {
    let mut text = String::new();
    // Versions with identical rows share one table.
    for tables in report.tables.chunk_by(|a, b| a.rows == b.rows) {
        let rules: Vec<_> = tables.iter().map(|table| table.rules.as_str()).collect();
        let title = format!("# {} under {}", report.request, rules.join(" and "));
        text.push_str(&format!("{}\n", bold(&title)));
        for rows in tables[0].rows.chunk_by(|a, b| a.request == b.request) {
            text.push_str(&format!("\n## {}\n\n", label(&rows[0].request)));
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
    let head = [
        "state",
        "condition",
        "partition state",
        "response",
        "effect",
    ];
    let body = rows.iter().map(|row| {
        [
            row.state.as_str(),
            row.given.as_str(),
            row.partition,
            row.answer,
            row.effect.as_str(),
        ]
    });
    let lines: Vec<_> = std::iter::once(head)
        .chain(body)
        .map(|it| it.map(label))
        .collect();
    let has_partition = rows.iter().any(|row| !row.partition.is_empty());
    let columns = (0..head.len()).filter(|column| *column != 2 || has_partition);
    let widest = |column: usize| lines.iter().map(|line| line[column].len()).max();
    let columns: Vec<(usize, usize)> = columns
        .map(|column| (column, widest(column).unwrap_or(0)))
        .collect();
    let mut text = String::new();
    for (i, line) in lines.iter().enumerate() {
        for (column, width) in &columns {
            text.push_str(&format!("| {:<width$} ", line[*column]));
        }
        text.push_str("|\n");
        if i == 0 {
            for (_, width) in &columns {
                text.push_str(&format!("|{}", "-".repeat(width + 2)));
            }
            text.push_str("|\n");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_table_is_pinned() {
        for request in Request::ALL {
            let tables = versions(RulesArg::All)
                .into_iter()
                .map(|version| OneTable {
                    rules: version.to_string(),
                    rows: rows(request, &ProtocolRules::with_kip_939(version)),
                })
                .collect();
            let report = Report {
                request: request.name,
                tables,
            };
            insta::assert_snapshot!(request.name, text(&report, markdown));
        }
    }
}
