//! `fencepost chaos`: tests an application for exactly-once processing.

mod chart;
mod html;
mod report;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, process, thread};

use fencepost_chaos::{Comparison, Experiment, InputRecord, Progress};
use itertools::Itertools;
use tokio::{runtime, signal};

use crate::args::{Chaos, Compared, RecordsFormat};
use crate::open_files;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::interrupt::EXIT_CODE as INTERRUPTED;
use fencepost_model::progress::{self, Pace};
use fencepost_model::reports::{self, Destination};
use fencepost_model::{input, traces, wrap};

pub(super) fn run(args: &Chaos, json: bool, shows_progress: bool) -> Result<Exit, Failure> {
    let experiment = experiment(args)?;
    let interrupt = Arc::clone(&experiment.interrupt);
    thread::spawn(move || handle_ctrl_c(&interrupt));
    open_files::allow_many();
    progress::note("Running the application without faults to learn its requests and output.");
    let pace = Pace::of(shows_progress);
    let result = fencepost_chaos::run(&experiment, &|it| pace.report(|| bar(&it)));
    if let Some(path) = &args.html {
        let page = match &result {
            Ok(report) => html::report(report, args),
            Err(error) => html::error(&error.to_string(), args),
        };
        traces::write(path, &page)?;
    }
    let is_interrupted = experiment.interrupt.load(Ordering::SeqCst);
    if is_interrupted && let Err(error) = &result {
        progress::note(&format!("nothing was checked: {error}"));
        process::exit(INTERRUPTED);
    }
    let result = result.map_err(|error| Failure::Usage(format!("nothing was checked: {error}")))?;
    let (outcome, fields) = (report::outcome(&result, args), report::json(&result, args));
    let junit = args.junit.as_deref();
    let exit = reports::publish(&outcome, Destination { json, junit }, &fields, || {
        Ok(report::text(&result, args))
    })?;
    for run in &result.runs {
        if let Some(directory) = &run.directory {
            traces::write(&directory.join("chart.svg"), &chart::svg(run, "chaos"))?;
            traces::write(&directory.join("report.html"), &html::report(&result, args))?;
        }
    }
    if is_interrupted {
        process::exit(INTERRUPTED);
    }
    Ok(exit)
}

/// The first Ctrl-C ends the test with a report. The second does not wait, for example for a slow `--verify`.
fn handle_ctrl_c(interrupt: &AtomicBool) -> io::Result<()> {
    let runtime = runtime::Builder::new_current_thread().enable_io().build()?;
    runtime.block_on(signal::ctrl_c())?;
    interrupt.store(true, Ordering::SeqCst);
    progress::note("Stopping. Press Ctrl-C again to exit without a report.");
    runtime.block_on(signal::ctrl_c())?;
    process::exit(INTERRUPTED)
}

fn bar(progress: &Progress) -> String {
    let (finished, planned) = (progress.finished, progress.planned);
    let filled = "#".repeat(20 * finished / planned);
    format!("[{filled:<20}] {finished}/{planned} {:.48}", progress.fault)
}

fn experiment(args: &Chaos) -> Result<Experiment, Failure> {
    let mut experiment = Experiment::new(&args.command);
    experiment.inputs = args.input.iter().unique().cloned().collect();
    experiment.outputs = args.output.iter().unique().cloned().collect();
    experiment.group = args.group.clone();
    experiment.topics = args.topic.clone();
    experiment.repeat = args.repeat.unwrap_or(experiment.repeat);
    if let Some(count) = args.records {
        experiment.records = InputRecord::sample(count);
    }
    if let Some(path) = &args.records_from {
        experiment.records = match args.records_format {
            None | Some(RecordsFormat::Lines) => lines(path, args.key_separator.as_deref())?,
            Some(RecordsFormat::Json) => InputRecord::from_json(&text(path)?)
                .map_err(|error| Failure::in_file(path, error))?,
        };
    }
    experiment.records_command = args.records_command.clone();
    experiment.value_filter = args.compare.and(args.compare_with.clone());
    experiment.comparison = match args.compare {
        None => args
            .compare_with
            .clone()
            .map_or(Comparison::Record, Comparison::Command),
        Some(Compared::Record) => Comparison::Record,
        Some(Compared::Key) => Comparison::Key,
        Some(Compared::Value) => Comparison::Value,
        Some(Compared::Latest) => Comparison::Latest,
        Some(Compared::Distinct) => Comparison::Distinct,
    };
    experiment.setup = args.setup.clone();
    experiment.verify = args.verify.clone();
    experiment.listen = args.listen;
    experiment.seed = args.seed.unwrap_or(experiment.seed);
    experiment.schedules = args.schedules.map(usize::from);
    experiment.loses_dir = args.lose_dir;
    experiment.require_complete = args.require_complete;
    experiment.partitions = args.partitions;
    experiment.only = args.fault.clone();
    experiment.skip = args.skip.clone();
    experiment.keep_going = args.keep_going;
    experiment.jobs = args.jobs.map(usize::from);
    experiment.budget = args.budget.unwrap_or(experiment.budget);
    experiment.hold = args.hold;
    experiment.stall_timeout = args.stall_timeout.unwrap_or(experiment.stall_timeout);
    experiment.trusts_stall_timeout = args.stall_timeout.is_some();
    experiment.broker_settings = args.set.clone();
    experiment.artifacts = args.artifacts.clone().unwrap_or(experiment.artifacts);
    experiment.notify = |text| progress::note(&wrap::for_stream(&io::stderr(), text));
    Ok(experiment)
}

fn text(path: &Path) -> Result<String, Failure> {
    input::small_text(path).map_err(|failure| match failure {
        Failure::File { ref source, .. } if source.raw_os_error().is_none() => Failure::Usage(format!(
            "{failure}. Binary records need --records-format json with value_base64, or --records-command"
        )),
        _ => failure,
    })
}

fn lines(path: &Path, separator: Option<&str>) -> Result<Vec<InputRecord>, Failure> {
    let text = text(path)?;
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
