//! Measures how many random mutants of the implementation the tests kill (see `README.md`).
//!
//! It draws a [sample], compiles all of it into one [copy] of the repository behind run-time [switches](switch), and
//! [searches](search) for a check that fails with each mutant.

mod copy;
mod instrument;
mod process;
mod report;
mod sample;
mod search;
mod site;
pub mod switch;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use fencepost_faults::Result;

use copy::{END_TO_END_TESTS, Repository, UNIT_TESTS};
use process::Check;
use report::{Outcome, Report};
use search::Search;

/// Measure how many random mutants of the implementation the tests kill.
#[derive(Parser)]
struct Arguments {
    /// The seed of the sample.
    #[arg(long)]
    seed: u64,
    /// The size of the sample.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..=switch::CAPACITY as i64))]
    count: u16,
    /// Draw none of the mutants in this report.
    #[arg(long, value_name = "FILE")]
    exclude: Vec<PathBuf>,
    /// Run only those mutants of the sample that survived in this report.
    #[arg(long, value_name = "FILE")]
    survivors_of: Option<PathBuf>,
    /// Run only the checks whose name contains this text, such as `unit`, `simulate`, `suite`, `conform` or `end-to-end`.
    #[arg(long, value_name = "TEXT")]
    checks: Vec<String>,
    /// How many mutants are enabled together. Larger groups are faster, but one mutant may mask another.
    #[arg(long, default_value = "20")]
    group_size: NonZero<usize>,
    /// Where to write each mutant's result [default: target/mutation/report.tsv]
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Exit with 1 if the score is below this percentage with 97.5% confidence.
    #[arg(long, value_name = "PERCENT", default_value_t = 0.0)]
    min_score: f64,
}

fn main() -> ExitCode {
    match run(&Arguments::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

fn read_ids(path: &Path, filter: fn(&str) -> bool) -> Result<BTreeSet<u64>> {
    let read = || report::ids(&fs::read_to_string(path)?, filter);
    read().map_err(|error| format!("{}: {error}", path.display()).into())
}

fn run(arguments: &Arguments) -> Result<bool> {
    let mut excluded = BTreeSet::new();
    for path in &arguments.exclude {
        excluded.extend(read_ids(path, |_| true)?);
    }
    let survivors = arguments.survivors_of.as_deref();
    let survivors = survivors.map(|it| read_ids(it, |outcome| outcome != "killed"));
    let survivors = survivors.transpose()?;

    let repository = Repository::open()?;
    let population = repository.population()?;
    let total = population.len();
    let sample = sample::draw(
        population,
        arguments.seed,
        arguments.count.into(),
        &excluded,
    );
    println!("building {} of {total} mutants", sample.len());
    let (path, unviable) = repository.build(&sample)?;
    let directory = repository.work_directory();

    let selected: Vec<_> = (0..sample.len())
        .filter(|it| {
            survivors
                .as_ref()
                .is_none_or(|ids| ids.contains(&sample[*it].id))
        })
        .collect();
    let viable = Vec::from_iter(selected.iter().copied().filter(|it| !unviable.contains(it)));
    // The cheapest come first, so that few mutants are left for the others.
    let mut checks = [
        repository.tests(&UNIT_TESTS)?,
        process::default_runs(&path)?,
        repository.tests(&END_TO_END_TESTS)?,
    ]
    .concat();
    let patterns = &arguments.checks;
    checks.retain(|check| patterns.is_empty() || patterns.iter().any(|it| check.name.contains(it)));
    if viable.is_empty() || checks.is_empty() {
        return Err("no mutant or no check is selected".into());
    }

    let runner = |check: &Check, mutants: &_| check.run(mutants, &directory);
    let mut search = Search::new(&runner, &viable, arguments.group_size.get());
    let path = arguments.report.clone();
    let path = path.unwrap_or_else(|| directory.join("report.tsv"));
    let report_of = |search: &Search<'_>| {
        let outcome = |number| match unviable.contains(&number) {
            true => Outcome::Unviable,
            false => Outcome::of(number, search),
        };
        Report(
            selected
                .iter()
                .map(|it| (&sample[*it], outcome(*it)))
                .collect(),
        )
    };
    for (done, check) in (1..).zip(&checks) {
        let before = search.kills.len();
        search.apply(check)?;
        // An interrupted run leaves its results so far.
        let table = report_of(&search).table();
        fs::write(&path, table).map_err(|error| format!("{}: {error}", path.display()))?;
        let kills = search.kills.len();
        if kills > before || done % 100 == 0 {
            eprintln!(
                "[{done}/{}] {kills} killed after {}",
                checks.len(),
                check.name
            );
        }
    }

    let report = report_of(&search);
    println!("{}report: {}", report.summary(), path.display());
    for it in &search.invalid_checks {
        println!("fails without a mutant: {}: {}", it.check, it.failure);
    }
    let (killed, viable) = report.score(None);
    let (_, at_most) = report::wilson_interval(killed, viable);
    Ok(search.invalid_checks.is_empty() && at_most >= arguments.min_score)
}
