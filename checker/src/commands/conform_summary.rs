//! The runs of a `conform` profile on one screen.

use fencepost_lockstep::Deviation;
use fencepost_model::model::Kind;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

/// How much of a run was compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Coverage {
    /// Every transition.
    Complete,
    /// Every transition that needs no fault which Fencepost's design rules out.
    Excluded,
    /// A sample of its paths, or those up to a divergence or a limit of the harness.
    Partial,
}

/// What the summary needs of a run in lockstep or of a replay.
pub(super) struct Row<'a> {
    pub kind: Kind,
    pub scenario: &'a str,
    pub coverage: Coverage,
    pub states: u64,
    pub reachable_states: u64,
    pub transitions: u64,
    pub crashes: u64,
    pub deviations: &'a [Deviation],
    pub exclusions: Vec<&'a str>,
}

pub(super) fn text(rows: &[Row<'_>]) -> String {
    table(rows) + &left_out(rows) + &differences(rows)
}

/// The share of the states that `check` explores, as a sentence.
pub(super) fn share(rows: &[Row<'_>]) -> String {
    let compared: u64 = rows.iter().map(|row| row.states).sum();
    let reachable: u64 = rows.iter().map(|row| row.reachable_states).sum();
    // Rounded down, so that only all states are 100%.
    let percent = 100 * compared / reachable.max(1);
    format!(
        "Compared {percent}% of the states that `check` explores in these runs under Fencepost's rules."
    )
}

fn table(rows: &[Row<'_>]) -> String {
    let line = |model: &str, cells: [String; 6]| {
        let cells = String::from_iter(cells.map(|cell| format!("{cell:>13}")));
        format!("{model:<15}{cells}\n")
    };
    let sums = |rows: &[Row<'_>]| {
        let columns: [fn(&Row<'_>) -> u64; 6] = [
            |_| 1,
            |row| u64::from(row.coverage == Coverage::Complete),
            |row| row.reachable_states,
            |row| row.states,
            |row| row.transitions,
            |row| row.crashes,
        ];
        columns.map(|column| rows.iter().map(column).sum::<u64>().to_string())
    };
    let headings = [
        "Runs",
        "Complete",
        "States",
        "Compared",
        "Transitions",
        "Crash points",
    ];
    let mut text = line("Model", headings.map(str::to_owned));
    for rows in rows.chunk_by(|one, other| one.kind == other.kind) {
        text += &line(rows[0].kind.name(), sums(rows));
    }
    text + &line("total", sums(rows))
}

fn left_out(rows: &[Row<'_>]) -> String {
    let mut text =
        "Left out (`fencepost conform SCENARIO` and --json have the details):\n".to_owned();
    let with = |coverage| rows.iter().filter(move |row| row.coverage == coverage);
    let excluded = BTreeSet::from_iter(with(Coverage::Excluded).map(|row| row.scenario));
    if !excluded.is_empty() {
        let names = Vec::from_iter(excluded).join(", ");
        let _ = writeln!(
            text,
            "  excluded by design, and compared up to the fault: {names}"
        );
    }
    let mut partial = BTreeMap::new();
    with(Coverage::Partial).for_each(|row| *partial.entry(row.kind).or_insert(0) += 1);
    if !partial.is_empty() {
        let counts = partial
            .iter()
            .map(|(kind, runs)| format!("{runs} {}", kind.name()));
        let counts = Vec::from_iter(counts).join(", ");
        let _ = writeln!(text, "  runs compared on only some paths: {counts}");
    }
    let kinds = BTreeSet::from_iter(rows.iter().flat_map(|row| &row.exclusions)).len();
    text + &format!(
        "  {kinds} kinds of fields, responses and steps that the two sides do not share, such as ghost variables\n"
    )
}

fn differences(rows: &[Row<'_>]) -> String {
    let mut all = Vec::from_iter(rows.iter().flat_map(|row| row.deviations).copied());
    all.sort_by_key(|deviation| (deviation.reason, deviation.rule));
    all.dedup();
    if all.is_empty() {
        return String::new();
    }
    let mut text = "Deliberate differences, for which the model follows Fencepost:\n".to_owned();
    for group in all.chunk_by(|one, other| one.reason == other.reason) {
        let more = match group.len() - 1 {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let _ = writeln!(text, "  {}{more}: {}", group[0].rule, group[0].reason);
    }
    text
}
