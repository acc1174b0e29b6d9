//! `fencepost chaos`: tests an application for exactly-once processing.

mod chart;
mod report;

use std::path::Path;

use fencepost_chaos::{Comparison, Config, InputRecord, Progress, Verdict};

use crate::args::{Chaos, Compared};
use crate::open_files;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{print_json, print_text};
use fencepost_model::progress::{self, Pace};
use fencepost_model::{input, traces};

pub(super) fn run(args: &Chaos, json: bool, shows_progress: bool) -> Result<Exit, Failure> {
    let config = config(args)?;
    open_files::allow_many();
    progress::note("Running the application without faults to learn its requests and output.");
    let pace = Pace::of(shows_progress);
    // The first call only starts the timer.
    pace.report(String::new);
    let result = fencepost_chaos::test(&config, &|it| pace.report(|| bar(&it)));
    let result = result.map_err(|error| Failure::Usage(format!("nothing was checked: {error}")))?;
    match json {
        true => print_json(
            result.verdict == Verdict::ExactlyOnce,
            &report::json(&result, args),
        )?,
        false => print_text(&report::text(&result, args))?,
    }
    for run in &result.runs {
        if let Some(directory) = &run.directory {
            traces::write(&directory.join("chart.svg"), &chart::svg(run))?;
        }
    }
    if let Some(path) = &args.junit {
        traces::write(path, &report::junit(&result, args))?;
    }
    Ok(match result.verdict {
        Verdict::ExactlyOnce => Exit::AsExpected,
        Verdict::Violation => Exit::Finding,
        _ => Exit::Usage,
    })
}

fn bar(
    Progress {
        finished,
        planned,
        fault,
        ..
    }: &Progress,
) -> String {
    let filled = "#".repeat(20 * finished / planned);
    format!("[{filled:<20}] {finished}/{planned} {fault}")
}

fn config(args: &Chaos) -> Result<Config, Failure> {
    let mut config = Config::new(&args.command, &args.input, &args.output, &args.group);
    if let Some(count) = args.records {
        config.records = InputRecord::numbered(count);
    }
    if let Some(path) = &args.records_from {
        config.records = records(path, args.key_separator.as_deref())?;
    }
    config.comparison = match (&args.compare_with, args.compare) {
        (Some(command), _) => Comparison::Command(command.clone()),
        (None, Compared::Record) => Comparison::Record,
        (None, Compared::Key) => Comparison::Key,
        (None, Compared::Value) => Comparison::Value,
        (None, Compared::Latest) => Comparison::Latest,
    };
    config.partitions = args.partitions;
    config.only = args.fault.clone();
    config.skip = args.skip.clone();
    config.keep_going = args.keep_going;
    config.jobs = args.jobs.into();
    config.budget = args.budget.unwrap_or(config.budget);
    config.hold = args.hold;
    config.stall_timeout = args.stall_timeout.unwrap_or(config.stall_timeout);
    config.broker_settings = args.set.clone();
    config.artifacts = args.artifacts.clone().unwrap_or(config.artifacts);
    Ok(config)
}

fn records(path: &Path, separator: Option<&str>) -> Result<Vec<InputRecord>, Failure> {
    let text = input::small_text(path)?;
    let lines = (1..)
        .zip(text.lines())
        .filter(|(_, it)| !it.trim().is_empty());
    let record =
        |(number, line): (usize, &str)| match separator.map(|it| line.split_once(it).ok_or(it)) {
            None => Ok(InputRecord::new(number.to_string(), line.to_owned())),
            Some(Ok((key, value))) => Ok(InputRecord::new(key.to_owned(), value.to_owned())),
            Some(Err(separator)) => Err(Failure::Usage(format!(
                "{}, line {number}: the key separator {separator:?} is missing",
                path.display()
            ))),
        };
    lines.map(record).collect()
}
