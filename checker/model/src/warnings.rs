//! Warnings that several commands share: about a scenario's text, and about an unoptimized build.

use crate::args::RulesArg;
use crate::model::Target;
use crate::progress;
use itertools::Itertools;
use std::collections::BTreeSet;

/// The only rule that belongs to a property instead of the protocol.
pub(crate) const S7_RULE: &str = "later.late_commit_must_be_fenced";

/// The contradictions in these scenarios and the rule changes that they cannot test, each once, as sentences without a full stop.
pub fn of_scenarios(targets: impl IntoIterator<Item = Target>) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut untested = BTreeSet::new();
    let mut has_reader = false;
    for target in targets {
        let Some((entry, rules)) = target.entry() else {
            continue;
        };
        let contradictions = entry.contradictions().into_iter();
        warnings.extend(contradictions.map(|it| format!("in {}, {it}", entry.name)));
        let changed = target.changed_rules().into_iter();
        let exemptions = changed.clone().filter(|rule| rule.starts_with(S7_RULE));
        warnings.extend(exemptions.map(|rule| {
            format!(
                "{rule} changes which errors count as accurate responses (S7), not the protocol"
            )
        }));
        untested
            .extend(changed.filter(|it| it.starts_with("fetch.") || it.starts_with("consumer.")));
        has_reader |= !entry.scenario(rules).consumers.is_empty();
    }
    if !has_reader {
        warnings.extend(untested.iter().map(|it| {
            format!("{it} is not fully tested without a consumer that fetches in steps; add the line `reader: p0 read_committed`")
        }));
    }
    warnings.into_iter().unique().collect()
}

/// A warning if `--rules` names rules of Kafka's release, but the scenario's `rules:` line has selected others.
pub fn of_overridden_rules(selected: RulesArg, target: &Target) -> Option<String> {
    let (name, used) = (&target.scenario.name, target.rules_name());
    let is_release = selected != RulesArg::All && selected.variant().is_none();
    if !is_release || used == target.rules.name() {
        return None;
    }
    Some(format!(
        "the `rules:` line of {name} selects {used}, so this result says nothing about Kafka's {}",
        target.rules.name()
    ))
}

/// One line for each.
pub fn text(warnings: &[String]) -> String {
    let lines = warnings.iter().map(|it| format!("Warning: {it}.\n"));
    lines.collect()
}

/// Prints them on stderr, for a command whose report has no place for them.
pub fn print(targets: impl IntoIterator<Item = Target>) {
    text(&of_scenarios(targets))
        .lines()
        .for_each(progress::note);
}

/// Tells the user of plain `cargo run` that a search or a benchmark will be slow.
pub fn print_if_unoptimized() {
    if cfg!(debug_assertions) {
        progress::note(
            "Note: this is a slow development build. For full speed, build with --release.",
        );
    }
}
