//! `fencepost rules`: lists every protocol rule with its alternative values.

use crate::args::RulesArgs;
use crate::exit::{Exit, Failure};
use crate::output::{bold, print_json, print_text};
use fencepost_spec::rules::{Rule, Rules};
use fencepost_spec::types::TransactionVersion;
use serde::Serialize;
use std::fmt::Write;

#[derive(Serialize)]
struct Report {
    rules: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    key: &'static str,
    /// In Kafka 4.4.0, under `transaction.version` 2.
    value: String,
    /// The alternative values.
    choices: Vec<String>,
    source: &'static str,
    says: &'static str,
}

/// Runs the command.
pub(super) fn run(args: &RulesArgs, json: bool) -> Result<Exit, Failure> {
    let kafkas = Rules::kafka(TransactionVersion::Tv2);
    let row = |rule: &Rule| {
        let value = rule.value(&kafkas);
        let mut choices = rule.choices();
        choices.retain(|choice| *choice != value);
        Row {
            key: rule.key,
            value,
            choices,
            source: rule.source,
            says: rule.says(),
        }
    };
    let all = || Rules::all().chain(Rules::later());
    for word in &args.words {
        if !all().any(|rule| mentions(rule, word)) {
            return Err(Failure::unknown("rule", word, all().map(|rule| rule.key)));
        }
    }
    let is_meant =
        |rule: &&Rule| args.words.is_empty() || args.words.iter().any(|word| mentions(rule, word));
    let report = Report {
        rules: all().filter(is_meant).map(row).collect(),
    };
    if json {
        print_json(true, &report)?;
    } else {
        print_text(&text(&report.rules))?;
    }
    Ok(Exit::AsExpected)
}

/// Whether the rule's key, source or description contains the word.
fn mentions(rule: &Rule, word: &str) -> bool {
    let word = word.to_lowercase();
    let texts = [rule.key, rule.source, rule.says()];
    texts.iter().any(|text| text.to_lowercase().contains(&word))
}

fn text(rules: &[Row]) -> String {
    let mut text = format!(
        "{}\n--rule KEY=VALUE changes one for check, find, explain, table, coverage and explore.\n",
        bold("The rules of Kafka 4.4.0 under transaction.version 2")
    );
    let group = |row: &Row| row.key.split_once('.').map_or("", |(group, _)| group);
    for rows in rules.chunk_by(|a, b| group(a) == group(b)) {
        text.push('\n');
        for row in rows {
            // Writing to a string does not fail.
            let _ = writeln!(
                text,
                "{}={}  (or {})\n    {} {}",
                bold(row.key),
                row.value,
                row.choices.join(", "),
                row.says,
                row.source
            );
        }
    }
    text
}
