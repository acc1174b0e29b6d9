//! `fencepost coverage`: which cells of the decision tables the scenarios reach.

use crate::args::{Coverage, RulesArg, UserInputs};
use crate::cells::Named;
use crate::exit::{Exit, Failure};
use crate::model::Target;
use crate::output::{bold, print_json, print_text};
use crate::select::{self, Run};
use crate::{grid, interrupt, program, progress, run, tables, warnings};
use fencepost_junit::{Case, Verdict};
use fencepost_spec::coverage::Cell;
use fencepost_spec::scenario::{self, CROWDS, Profile};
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
struct Pairs {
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
        match json {
            true => print_json(
                true,
                &Pairs {
                    pairs: grid::rows(),
                },
            )?,
            false => print_text(&grid::text())?,
        }
        return Ok(Exit::AsExpected);
    }
    let selected = selected(args)?;
    let mut cells: BTreeMap<Cell, u64> = BTreeMap::new();
    let mut runs = Vec::new();
    progress::begin(selected.len());
    for run in selected {
        let name = run::name(&run, None);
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
    if json {
        print_json(ok, &report)?;
    } else {
        print_text(&text(&report))?;
        // Omit the grid if the user selected scenarios.
        if args.is_of_all() {
            print_text(&format!("\n{}", grid::text()))?;
        }
    }
    Ok(Exit::of_report(ok))
}

fn selected(args: &Coverage) -> Result<Vec<Run>, Failure> {
    let mut runs = select::runs(&args.scenarios, RulesArg::All)?;
    for entry in args.inputs.entries()? {
        runs.extend(select::runs_of(&entry, RulesArg::All));
    }
    warnings::print(runs.iter().cloned().map(Target::from));
    if runs.is_empty() {
        let entries = scenario::CATALOGUE
            .iter()
            .filter(|entry| entry.profile != Profile::Nightly)
            // Crowds are too large to search.
            .filter(|entry| !CROWDS.contains(&entry.name.as_str()));
        runs.extend(entries.flat_map(|entry| select::runs_of(entry, RulesArg::All)));
    }
    let settings = args.inputs.settings()?;
    let changed = |run| UserInputs::changed(run, &settings);
    Ok(runs.into_iter().map(changed).collect())
}

fn report(runs: Vec<Searched>, counts: &BTreeMap<Cell, u64>) -> Report {
    let printed = tables::printed();
    let never = printed.iter().filter(|cell| !counts.contains_key(cell));
    Report {
        runs,
        cells: counts
            .iter()
            .map(|(cell, count)| Reached {
                cell: Named::from(cell),
                count: *count,
                printed: printed.contains(cell),
            })
            .collect(),
        never: never.map(Named::from).collect(),
        pairs: grid::rows(),
    }
}

fn text(report: &Report) -> String {
    let states: u64 = report.runs.iter().map(|run| run.distinct).sum();
    let mut text = format!(
        "{}\n",
        bold(&format!(
            "{} decision-table cells reached in {} runs with {states} states",
            report.cells.len(),
            report.runs.len()
        ))
    );
    for cell in &report.cells {
        let mark = if cell.printed {
            String::new()
        } else {
            format!("  (not listed by `{} table`)", program::name())
        };
        text.push_str(&format!("  {:>12} {}{mark}\n", cell.count, cell.cell));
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
