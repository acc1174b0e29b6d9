//! `fencepost coverage`: which cells of the decision tables the scenarios reach.

use super::find::runs_or;
use crate::args::{Coverage, RulesArg};
use crate::cells::Named;
use crate::exit::{Exit, Failure};
use crate::output::{bold, print_list, print_report};
use crate::{grid, interrupt, program, progress, run, tables};
use fencepost_junit::{Case, Verdict};
use fencepost_spec::coverage::Cell;
use fencepost_spec::scenario::{CROWDS, Entry, Profile};
use fencepost_spec::system::System;
use serde::Serialize;
use std::collections::BTreeMap;

#[derive(Serialize)]
struct Report {
    runs: Vec<Searched>,
    cells: Vec<Reached>,
    never: Vec<Named>,
    /// Each fault alone, and each pair.
    pairs: Vec<grid::Row>,
}

#[derive(Serialize)]
struct Searched {
    scenario: String,
    rules: &'static str,
    distinct: u64,
    incomplete: Option<String>,
}

#[derive(Serialize)]
struct Reached {
    #[serde(flatten)]
    cell: Named,
    count: u64,
    printed: bool,
}

/// Runs the command.
pub(super) fn run(args: &Coverage, json: bool, progress: bool) -> Result<Exit, Failure> {
    if args.pairs {
        return print_list(json, true, "pairs", &grid::rows(), |_| grid::text());
    }
    // Crowds are too large to search.
    let is_default = |it: &&Entry| it.profile != Profile::Nightly && !CROWDS.contains(&&*it.name);
    let selected = runs_or(&args.scenarios, RulesArg::All, &args.inputs, is_default)?;
    let mut cells: BTreeMap<Cell, u64> = BTreeMap::new();
    let mut runs = Vec::new();
    progress::begin(selected.len());
    for run in selected {
        let name = run::name(&run);
        let options = run::options(&name, &args.limits, args.limits.thread_count(), progress);
        let model = System::of(&run.0, run.1);
        let (found, seen) = fencepost_runs::protocol::cells(&model, &options);
        let reached = format!("{} cells reached", seen.len());
        interrupt::finished([match &found.incomplete {
            None => Case::new(&name, Verdict::Held, &reached),
            Some(limit) => Case::new(&name, Verdict::Inconclusive, &format!("{reached}; {limit}")),
        }]);
        for (cell, count) in seen {
            *cells.entry(cell).or_default() += count;
        }
        runs.push(Searched {
            scenario: run.0.name,
            rules: run.1.name(),
            distinct: found.distinct,
            incomplete: found.incomplete.map(|reason| reason.to_string()),
        });
        progress::done();
    }
    let report = report(runs, &cells);
    // If scenarios are omitted or a rule is changed, an unreached cell is not a failure.
    let ok = !args.is_of_all() || report.never.is_empty();
    print_report(json, ok, &report, |report| match args.is_of_all() {
        true => format!("{}\n{}", text(report), grid::text()),
        false => text(report),
    })
}

fn report(runs: Vec<Searched>, counts: &BTreeMap<Cell, u64>) -> Report {
    let printed = tables::printed();
    let never = printed.iter().filter(|cell| !counts.contains_key(cell));
    let reached = |(cell, &count)| Reached {
        cell: Named::from(cell),
        count,
        printed: printed.contains(cell),
    };
    Report {
        runs,
        cells: counts.iter().map(reached).collect(),
        never: never.map(Named::from).collect(),
        pairs: grid::rows(),
    }
}

fn text(report: &Report) -> String {
    let states: u64 = report.runs.iter().map(|run| run.distinct).sum();
    let (cells, runs) = (report.cells.len(), report.runs.len());
    let title = format!("{cells} decision-table cells reached in {runs} runs with {states} states");
    let mut text = bold(&title) + "\n";
    for cell in &report.cells {
        text += &format!("  {:>12} {}", cell.count, cell.cell);
        if !cell.printed {
            text += &format!("  (not listed by `{} table`)", program::name());
        }
        text.push('\n');
    }
    text.push_str(&format!("{}\n", bold("Unreached cells")));
    if report.never.is_empty() {
        text.push_str("  none\n");
    }
    text.extend(report.never.iter().map(|cell| format!("  {}\n", cell)));
    for run in &report.runs {
        if let Some(reason) = &run.incomplete {
            text.push_str(&format!(
                "The search of {} under {} is incomplete: {reason}.\n",
                run.scenario, run.rules
            ));
        }
    }
    text
}
