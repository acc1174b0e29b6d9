//! `fencepost bench search`: this engine against stateright's, on the identical model and state, and on the actor model.
//! Not a stable API.
//!
//! The measured searches are compiled here, with full optimization. In their own crates, `fencepost-model` would wait for them.

#![doc(hidden)]

mod combined;
mod default_set;

use crate::combined::Combined;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{bold, print_json, print_verbatim};
use fencepost_search::{
    BenchReport, BenchRow, Checks, Effort, bench_bfs, bench_known_models, bench_spawn_bfs,
};
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::scenario::{CATALOGUE, Profile, RuleSet};
use fencepost_spec::system::System;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// The benchmark scenarios: large enough to be meaningful, small enough to finish quickly.
const MEASURED: [(&str, RuleSet); 3] = [
    ("markers", RuleSet::Tv2),
    ("election", RuleSet::Tv2),
    ("offsets", RuleSet::Tv2),
];

#[derive(Serialize)]
struct Report {
    results: Vec<Row>,
    ratios: BTreeMap<String, f64>,
}

#[derive(Serialize)]
struct Row {
    name: String,
    tool: &'static str,
    threads: usize,
    distinct: u64,
    generated: u64,
    depth: u32,
    seconds: f64,
    per_second: f64,
    bytes_per_state: Option<f64>,
    state_type: &'static str,
    state_size: usize,
}

/// A search that finishes sooner than this is repeated.
const TURN: Duration = Duration::from_secs(1);

/// Runs the command. With `large`, it also measures a model of ten million states.
pub fn run(repeats: usize, large: bool, json: bool) -> Result<Exit, Failure> {
    let effort = Effort {
        repeats,
        turn: TURN,
    };
    let mut measured =
        bench_known_models(effort, large).map_err(|error| Failure::Internal(error.to_string()))?;
    let mut table = Table {
        is_shown: !json,
        printed_rows: 0,
    };
    table.print_new_rows(&measured)?;
    let checks = combined::checks()?;
    for (name, rules) in MEASURED {
        let model = Combined(system(name, rules)?);
        let name = format!("{name}_{}", rules.name());
        measured.compare(&name, &model, &checks, effort);
        table.print_new_rows(&measured)?;
    }
    against_actors(&mut measured, &checks, effort)?;
    table.print_new_rows(&measured)?;
    default_set::measure(&mut measured)?;
    table.print_new_rows(&measured)?;
    let report = Report {
        results: measured.rows.into_iter().map(Row::from).collect(),
        ratios: measured.ratios.into_iter().collect(),
    };
    if json {
        print_json(true, &report)?;
    } else {
        for (name, ratio) in &report.ratios {
            print_verbatim(&format!("{name}: {ratio:.2}\n"))?;
        }
    }
    Ok(Exit::AsExpected)
}

/// The model of a scenario of the default set.
fn system(name: &str, rules: RuleSet) -> Result<System, Failure> {
    let entry = CATALOGUE
        .iter()
        .find(|entry| entry.name == name && entry.profile != Profile::Nightly);
    let gone = || {
        Failure::Internal(format!(
            "the benchmark scenario {name} is not in the catalogue"
        ))
    };
    Ok(System::of(entry.ok_or_else(gone)?, rules))
}

/// This engine against stateright's search of the actor model: the same step functions, and the same properties.
fn against_actors(
    measured: &mut BenchReport,
    checks: &Checks<Combined>,
    effort: Effort,
) -> Result<(), Failure> {
    let actors = ActorSystem::from_system(&system("retry", RuleSet::Tv2)?);
    // The same scenario without the reductions, which the actors lack.
    let combined = Combined(actors.system().clone());
    let name = "retry_unpruned_tv2";
    let [own, spawn] = effort.fastest([&|| bench_bfs(name, &combined, checks, 1), &|| {
        bench_spawn_bfs(name, actors.clone(), 1)
    }]);
    measured.add_ratio("world_vs_actor_model".to_owned(), &own, &spawn);
    measured.rows.extend([own, spawn]);
    Ok(())
}

impl From<BenchRow> for Row {
    fn from(row: BenchRow) -> Self {
        Self {
            name: row.name,
            tool: row.tool,
            threads: row.threads,
            distinct: row.distinct,
            generated: row.generated,
            depth: row.depth,
            seconds: row.seconds,
            per_second: row.per_second,
            bytes_per_state: row.bytes_per_state,
            state_type: row.state_type,
            state_size: row.state_size,
        }
    }
}

/// The text report. It is printed in parts, so that an interrupted run shows what it has measured.
struct Table {
    is_shown: bool,
    printed_rows: usize,
}

impl Table {
    fn print_new_rows(&mut self, measured: &BenchReport) -> Result<(), Failure> {
        if !self.is_shown {
            return Ok(());
        }
        if self.printed_rows == 0 {
            print_verbatim(&header())?;
        }
        for row in &measured.rows[self.printed_rows..] {
            print_verbatim(&line(row))?;
        }
        self.printed_rows = measured.rows.len();
        Ok(())
    }
}

fn header() -> String {
    let titles = format!(
        "{:<18} {:<10} {:>7} {:>11} {:>12} {:>6} {:>8} {:>11} {:>9}",
        "search",
        "tool",
        "threads",
        "distinct",
        "generated",
        "depth",
        "seconds",
        "states/s",
        "B/state"
    );
    bold(&titles) + "\n"
}

fn line(row: &BenchRow) -> String {
    let bytes = match row.bytes_per_state {
        Some(bytes) => format!("{bytes:.1}"),
        None => "-".to_owned(),
    };
    format!(
        "{:<18} {:<10} {:>7} {:>11} {:>12} {:>6} {:>8.2} {:>11.0} {bytes:>9}\n",
        row.name,
        row.tool,
        row.threads,
        row.distinct,
        row.generated,
        row.depth,
        row.seconds,
        row.per_second
    )
}
