//! `fencepost rules`: lists every protocol rule with its alternative values and the evidence for its default.

mod evidence;

use crate::args::RulesArgs;
use crate::exit::{Exit, Failure};
use crate::output::{bold, print_list};
use crate::wrap;
use evidence::{Evidence, Status};
use fencepost_spec::rules::{ProtocolRules, Rule};
use fencepost_spec::types::TransactionVersion;
use serde::Serialize;

#[derive(Serialize)]
struct Row {
    key: &'static str,
    /// In Kafka 4.4.0, under `transaction.version` 2.
    value: String,
    /// The alternative values.
    choices: Vec<String>,
    source: &'static str,
    #[serde(rename = "says")]
    description: &'static str,
    evidence: Evidence,
}

/// Runs the command.
pub(super) fn run(args: &RulesArgs, json: bool) -> Result<Exit, Failure> {
    let kafkas = ProtocolRules::kafka(TransactionVersion::Tv2);
    let row = |rule: &Rule| {
        let value = kafkas.value(rule);
        let mut choices = rule.choices();
        choices.retain(|choice| *choice != value);
        Row {
            key: rule.key,
            evidence: Evidence::of(rule.key, &value),
            value,
            choices,
            source: rule.source,
            description: rule.description(),
        }
    };
    for word in &args.words {
        if !Rule::all().any(|rule| mentions(rule, word)) {
            let keys = Rule::all().map(|rule| rule.key);
            return Err(Failure::unlisted("rule", word, keys, "rules"));
        }
    }
    let is_meant =
        |rule: &&Rule| args.words.is_empty() || args.words.iter().any(|word| mentions(rule, word));
    let rules = Vec::from_iter(Rule::all().filter(is_meant).map(row));
    print_list(json, true, "rules", &rules, |all| wrap::lines(&text(all)))
}

/// Whether the rule's key, source or description contains the word.
fn mentions(rule: &Rule, word: &str) -> bool {
    let word = word.to_lowercase();
    let texts = [rule.key, rule.source, rule.description()];
    texts.iter().any(|text| text.to_lowercase().contains(&word))
}

fn text(rules: &[Row]) -> String {
    let mut text = format!(
        "{}\n--rule KEY=VALUE changes one for check, find, explain, table, coverage and\nexplore.\n",
        bold("The rules of Kafka 4.4.0 under transaction.version 2")
    );
    let group = |row: &Row| row.key.split_once('.').map_or("", |(group, _)| group);
    for rows in rules.chunk_by(|a, b| group(a) == group(b)) {
        text.push('\n');
        for row in rows {
            text += &format!(
                "{}={}  (or {})\n    {} {}\n    {}\n",
                bold(row.key),
                row.value,
                row.choices.join(", "),
                row.description,
                row.source,
                evidence_text(&row.evidence)
            );
        }
    }
    let statuses = rules.iter().map(|it| it.evidence.status);
    let with = |status| statuses.clone().filter(|it| *it == status).count();
    text + &format!(
        "\nDefaults: {} confirmed in Kafka's code, {} assumed, {} different from Kafka.\n",
        with(Status::Confirmed),
        with(Status::Assumed),
        with(Status::Differs)
    )
}

fn evidence_text(evidence: &Evidence) -> String {
    let label = match evidence.status {
        Status::Confirmed => "Kafka:".to_owned(),
        Status::Assumed => bold("ASSUMED:"),
        Status::Differs => bold("DIFFERS from Kafka:"),
    };
    let words = [Some(&*label), evidence.kafka, Some(evidence.note)];
    Vec::from_iter(words.into_iter().flatten()).join(" ")
}
