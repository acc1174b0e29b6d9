//! The runs of a `conform` profile on one screen.

use fencepost_lockstep::Deviation;
use fencepost_model::model::Kind;
use fencepost_model::numbers::several;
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
    /// Whether paths were replayed on a whole broker, instead of in lockstep.
    pub is_replay: bool,
    pub scenario: &'a str,
    pub coverage: Coverage,
    /// Whether lockstep compared every transition, and no response differed.
    pub is_bisimilar: bool,
    pub states: u64,
    pub reachable_states: u64,
    pub transitions: u64,
    pub crashes: u64,
    pub deviations: &'a [Deviation],
    pub exclusions: Vec<&'a str>,
}

impl Row<'_> {
    fn heading(&self) -> &'static str {
        // The row above has the same model's runs in lockstep.
        if self.kind == Kind::Connections && self.is_replay {
            return "  on the broker";
        }
        self.kind.name()
    }
}

/// The counts, and the deliberate differences: in one line, unless `is_verbose`. `built_in` are those that the rule set has already.
pub(super) fn text(rows: &[Row<'_>], built_in: &[Deviation], is_verbose: bool) -> String {
    let of_runs = rows.iter().flat_map(|row| row.deviations);
    let mut deviations = Vec::from_iter(of_runs.chain(built_in).copied());
    deviations.sort_by_key(|deviation| (deviation.reason, deviation.rule));
    deviations.dedup();
    let mut text = table(rows) + "\n";
    if is_verbose {
        text += &left_out(rows);
        text += &differences(&deviations);
    } else if !deviations.is_empty() {
        let rules = several(deviations.len(), "rule");
        let _ = writeln!(
            text,
            "Both sides deliberately differ from Kafka in {rules} (--verbose lists them)."
        );
    }
    text
}

/// What the runs establish if none has failed.
pub(super) fn established(rows: &[Row<'_>]) -> String {
    let mut text = "\nEstablished, within the bounds of each scenario:\n".to_owned();
    let claims = [
        (
            Coverage::Complete,
            true,
            "equivalent (bisimilar). In every reachable state, each step gives\n            both sides the same messages and the same next state.",
        ),
        (
            Coverage::Complete,
            false,
            "agreement on every transition, but with a known difference in a\n            response, or by replaying paths on a whole broker.",
        ),
        (
            Coverage::Excluded,
            false,
            "agreement up to a fault that Fencepost's design rules out.",
        ),
        (
            Coverage::Partial,
            false,
            "agreement on a sample of the paths.",
        ),
    ];
    for (coverage, is_bisimilar, claim) in claims {
        let runs = rows
            .iter()
            .filter(|row| row.coverage == coverage && row.is_bisimilar == is_bisimilar)
            .count();
        if runs > 0 {
            let _ = writeln!(text, "{:>10}: {claim}", several(runs, "run"));
        }
    }
    let compared: u64 = rows.iter().map(|row| row.states).sum();
    let reachable: u64 = rows.iter().map(|row| row.reachable_states).sum();
    // Rounded down, so that only all states are 100%.
    let percent = 100 * compared / reachable.max(1);
    text + &format!("That covers {percent}% of the model's reachable states in these runs.\n")
}

fn table(rows: &[Row<'_>]) -> String {
    let line = |model: &str, cells: [String; 6]| {
        let cells = cells.iter().zip([5, 10, 11, 11, 13, 14]);
        let cells = String::from_iter(cells.map(|(cell, width)| format!("{cell:>width$}")));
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
    for rows in rows.chunk_by(|one, other| one.heading() == other.heading()) {
        text += &line(rows[0].heading(), sums(rows));
    }
    text + &line("total", sums(rows))
}

fn left_out(rows: &[Row<'_>]) -> String {
    let mut text =
        "Left out (`conform SCENARIO --verbose` and --json have the details):\n".to_owned();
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

fn differences(deviations: &[Deviation]) -> String {
    if deviations.is_empty() {
        return String::new();
    }
    let mut text = "Deliberate differences, for which the model follows Fencepost:\n".to_owned();
    for group in deviations.chunk_by(|one, other| one.reason == other.reason) {
        let _ = writeln!(text, "  {}:", group[0].reason);
        for deviation in group {
            let _ = writeln!(text, "    {}", deviation.rule);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_summary_fits_80_columns_and_counts_each_run_under_one_claim() {
        let deviations = Vec::from_iter(Deviation::default_fixes());
        let coverages = [
            Coverage::Complete,
            Coverage::Complete,
            Coverage::Excluded,
            Coverage::Partial,
        ];
        let rows = Vec::from_iter((0..400).map(|run| Row {
            kind: Kind::ConsumerGroup,
            is_replay: false,
            scenario: "smoke",
            coverage: coverages[run % 4],
            is_bisimilar: run % 4 == 0,
            states: 999_999,
            reachable_states: 1_000_000,
            transitions: 9_000_000,
            crashes: 9_000_000,
            deviations: &deviations,
            exclusions: Vec::new(),
        }));
        let summary = text(&rows, &[], false) + &established(&rows);
        assert!(summary.lines().all(|line| line.len() <= 80), "{summary}");
        assert_eq!(summary.matches("100 runs: ").count(), 4, "{summary}");
        assert!(summary.contains(" 99% "), "{summary}");
        for deviation in &deviations {
            assert!(!summary.contains(deviation.rule));
            assert!(text(&rows, &[], true).contains(deviation.rule));
        }
    }
}
