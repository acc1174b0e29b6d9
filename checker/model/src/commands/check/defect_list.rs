//! The causes of a whole profile's known violations, and what our broker's column leaves out.

use super::guarantees;
use super::report::{Report, Violation};
use super::subject::Subject;
use crate::args::{Check, CheckProfile};
use crate::defects::Summary;
use crate::numbers::several;
use crate::traces::Cause;
use crate::{program, wrap};
use fencepost_spec_models::scenarios::limits::{LIMITS, Origin};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// How many defects the summary names without `--verbose`.
const MOST_HARMFUL: usize = 4;

pub(super) fn of(args: &Check, report: &Report) -> String {
    let mut known = Vec::from_iter(report.violations().filter(|it| it.known));
    if matches!(args.profile, CheckProfile::Pairs | CheckProfile::Triples) {
        return by_cause(&known);
    }
    // The lines below the table name these.
    known.retain(|violation| violation.limit.is_none());
    let defects = guarantees::defects(args, report);
    let mut out = list(&defects, args.verbose);
    // With no defect to name, the table's violations would be left without any cause.
    if args.verbose || defects.is_empty() {
        let is_own = |it: &&Violation| Subject::of(args, it.target()) == Subject::Hybrid;
        let (own, mut others): (Vec<_>, Vec<_>) = known.into_iter().partition(is_own);
        others.retain(|violation| violation.defect.is_none());
        out += &by_scenario("Other known violations", &others);
        out += &by_scenario("Known violations in Fencepost's own runs", &own);
    }
    out
}

/// A line for the clients' own defects, and one for the settings that give up a guarantee. `is_verbose` explains each instead.
pub(super) fn limits(is_verbose: bool) -> String {
    let mut text = String::new();
    for (origin, title) in [
        (Origin::Client, "Clients' defects that no broker can see"),
        (Origin::Setting, "Settings that give up a guarantee"),
    ] {
        let rows = LIMITS.iter().filter(|it| it.origin == origin);
        if !is_verbose {
            let names = rows.map(|row| row.name).join(", ");
            text += &wrap::lines(&format!("{title}: {names}.\n"));
            continue;
        }
        text += &format!("{title}:\n");
        for row in rows {
            text += &format!("  {} ({})\n", row.name, row.scenario);
            text += &wrap::after("    ", &format!("{}.", row.cause));
        }
    }
    text
}

/// The defects with their harm, and the command that opens the first.
fn list(defects: &[&Summary], verbose: bool) -> String {
    let Some(worst) = defects.first() else {
        return String::new();
    };
    let all = several(defects.len(), "known defect");
    let reproduced = defects.iter().filter(|it| it.is_reproduced()).count();
    let reproduced = format!("{reproduced} reproduced on Kafka");
    let (mut out, shown) = match verbose || defects.len() <= MOST_HARMFUL {
        true => (format!("\n{all} ({reproduced}), by harm:\n"), defects),
        false => (
            format!("\nMost harmful of {all} ({reproduced}; --verbose lists all):\n"),
            &defects[..MOST_HARMFUL],
        ),
    };
    for defect in shown {
        let version = defect.first_result().signs.only_under;
        let version = version.map(|it| format!(", {} only", it.name().to_uppercase()));
        let version = version.unwrap_or_default();
        out += &format!("  {:<21}{defect}{version}\n", defect.harm);
        if verbose {
            out += &wrap::after("    ", defect.symptom);
        }
    }
    let (program, name) = (program::name(), worst.argument());
    out + &format!("See the worst:  {program} explore {name}\n")
}

fn grouped_by_cause<'a>(known: &[&'a Violation]) -> BTreeMap<String, Vec<&'a Violation>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for violation in known {
        let cause = Cause::known(violation.target(), violation.found.property);
        let cause = cause.map(|it| it.to_string()).unwrap_or_default();
        groups.entry(cause).or_default().push(*violation);
    }
    groups
}

/// Each cause with its scenarios, under any rule set.
fn by_scenario(title: &str, known: &[&Violation]) -> String {
    if known.is_empty() {
        return String::new();
    }
    let mut out = format!("\n{title}, by cause:\n");
    for (cause, group) in grouped_by_cause(known) {
        let scenarios = group.iter().map(|it| it.target().scenario.name.as_str());
        let scenarios = scenarios.sorted().dedup().join(", ");
        out += &wrap::after("  ", &format!("{cause}."));
        out += &wrap::after("    ", &format!("{scenarios}: {}", properties(&group)));
    }
    out
}

fn by_cause(known: &[&Violation]) -> String {
    if known.is_empty() {
        return String::new();
    }
    let groups = grouped_by_cause(known);
    let mut out = "\nKnown violations, by cause:\n".to_owned();
    for (cause, group) in groups.iter().filter(|(cause, _)| !cause.is_empty()) {
        let counterexamples = several(group.len(), "counterexample");
        out += &format!("  {cause}: {} in {counterexamples}\n", properties(group));
    }
    out
}

/// Each property once, as in "atomicity (S3), fencing (S5)".
pub(super) fn properties(violations: &[&Violation]) -> String {
    let label = |it: &&Violation| (it.found.property, it.target().labels([it.property]));
    let labels = BTreeSet::from_iter(violations.iter().map(label));
    labels.into_iter().map(|(_, label)| label).join(", ")
}
