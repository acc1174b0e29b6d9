//! Benchmarks all violation-free default scenarios as one workload: this engine on one thread, this engine with two concurrent
//! runs as in `fencepost check`, and stateright's `spawn_bfs`.

use crate::combined::{self, Combined};
use fencepost_model::args::RulesArg;
use fencepost_model::exit::Failure;
use fencepost_model::parallel::in_order;
use fencepost_model::select;
use fencepost_search::{BenchReport, BenchRow, Checks, Effort, bench_bfs, bench_spawn_bfs};
use fencepost_spec::scenario::{CATALOGUE, Profile};
use fencepost_spec::system::State;
use fencepost_spec::system::System;
use std::convert::Infallible;
use std::time::{Duration, Instant};

/// The name used in rows and ratios.
const NAME: &str = "default_set";

/// Measures the set only twice: it is slow, and most noise averages out over its many searches. The engines alternate run by run,
/// so that a slow period on the machine affects both.
pub(crate) fn measure(measured: &mut BenchReport) -> Result<(), Failure> {
    let twice = Effort {
        repeats: 2,
        turn: Duration::ZERO,
    };
    let checks = combined::checks()?;
    let models = models();
    let (mut own, mut spawn) = (Vec::new(), Vec::new());
    for model in &models {
        let [row, other] = twice.fastest([&|| bench_bfs(NAME, model, &checks, 1), &|| {
            bench_spawn_bfs(NAME, model.clone(), 1)
        }]);
        own.push(row);
        spawn.push(other);
    }
    let one = sum(&own, 1, own.iter().map(|row| row.seconds).sum());
    let spawn = sum(&spawn, 1, spawn.iter().map(|row| row.seconds).sum());
    let [two] = twice.fastest([&|| side_by_side(&models, &checks)]);
    measured.add_ratio(format!("{NAME}_vs_spawn_bfs"), &one, &spawn);
    measured.add_ratio(format!("threads_2_{NAME}"), &two, &one);
    measured.rows.extend([one, two, spawn]);
    Ok(())
}

/// The runs without violations, because `spawn_bfs` stops once every property is violated.
fn models() -> Vec<Combined> {
    let entries = CATALOGUE.iter();
    let entries = entries.filter(|entry| entry.profile == Profile::Default);
    let runs = entries.flat_map(|entry| select::runs_of(entry, RulesArg::All));
    let holding = runs.filter(|(entry, rules)| entry.known_violations(*rules).is_empty());
    holding
        .map(|(entry, rules)| Combined(System::of(&entry, rules)))
        .collect()
}

/// Searches all of them, two at a time.
fn side_by_side(models: &[Combined], checks: &Checks<Combined>) -> BenchRow {
    let started = Instant::now();
    let search = |at: usize| Ok(bench_bfs(NAME, &models[at], checks, 1));
    let Ok::<_, Infallible>(rows) = in_order(2, models.len(), search, |_| Ok(()));
    sum(&rows, 2, started.elapsed().as_secs_f64())
}

/// Combines these searches into one row with the given thread count and duration.
fn sum(rows: &[BenchRow], threads: usize, seconds: f64) -> BenchRow {
    let distinct: u64 = rows.iter().map(|row| row.distinct).sum();
    let bytes = rows
        .iter()
        .map(|row| Some(row.bytes_per_state? * row.distinct as f64))
        .sum::<Option<f64>>();
    BenchRow {
        name: NAME.to_owned(),
        tool: rows.first().map_or("", |row| row.tool),
        threads,
        distinct,
        generated: rows.iter().map(|row| row.generated).sum(),
        depth: rows.iter().map(|row| row.depth).max().unwrap_or(0),
        seconds,
        per_second: distinct as f64 / seconds.max(1e-9),
        bytes_per_state: bytes.map(|bytes| bytes / distinct as f64),
        state_type: std::any::type_name::<State>(),
        state_size: size_of::<State>(),
    }
}
