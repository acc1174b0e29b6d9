//! The whole test: two runs without faults, then one run per fault.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Instant, SystemTime};
use std::{fs, thread};

use itertools::Itertools;

use crate::baseline::{Baseline, Input};
use crate::compare::Difference;
use crate::config::{Config, Setup};
use crate::error::{Error, Result};
use crate::fault::{self, Fault, Kind, Step};
use crate::report::{Report, Run, Status, Verdict};
use crate::run::run;

/// Reported when a run with a fault starts.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Progress {
    /// The number of finished runs.
    pub finished: usize,
    /// The number of planned runs.
    pub planned: usize,
    /// The fault's name.
    pub fault: String,
}

/// Tests an application. None of its processes outlives the call.
///
/// # Errors
/// If the runs without faults establish no expected output.
pub fn test(config: &Config, progress: &(dyn Fn(Progress) + Sync)) -> Result<Report> {
    validate(config)?;
    let mut setup = Setup {
        config,
        partitions: config.partitions.unwrap_or(2),
        started: Instant::now(),
        event_time: SystemTime::now(),
    };
    let mut baseline = Baseline::run(setup, Input::InWaves)?;
    let mut warnings = Vec::new();
    if config.partitions.is_none() && baseline.consumes_only_partition_0(config) {
        warnings.push(
            "the application consumes only partition 0, so it was tested with --partitions 1"
                .to_owned(),
        );
        setup.partitions = 1;
        baseline = Baseline::run(setup, Input::InWaves)?;
    }
    if baseline.trace.steps.contains(&Step::OffsetCommit) {
        warnings.push("the application commits offsets outside a transaction".to_owned());
    }
    let unchecked = baseline
        .trace
        .produced
        .iter()
        .filter(|it| !config.outputs.contains(it))
        .collect_vec();
    if !unchecked.is_empty() {
        warnings.push(format!(
            "the application also writes to {unchecked:?}; only --output topics are compared"
        ));
    }
    let expected_records = baseline.output.len();
    let runs = runs(setup, baseline, progress)?;
    Ok(Report {
        verdict: Verdict::of(&runs),
        partitions: setup.partitions,
        expected_records,
        warnings,
        runs,
        seconds: setup.started.elapsed().as_secs_f64(),
    })
}

fn validate(config: &Config) -> Result<()> {
    let problem = if config.records.is_empty() {
        "the input has no records".to_owned()
    } else if config.outputs.contains(&config.input) {
        "the input topic cannot also be an output topic".to_owned()
    } else if config.partitions.is_some_and(|it| it < 1) {
        "a topic needs at least one partition".to_owned()
    } else if let Err(error) = fs::create_dir_all(&config.artifacts) {
        format!("cannot create {}: {error}", config.artifacts.display())
    } else {
        return Ok(());
    };
    Err(Error::Setup(problem))
}

fn runs(
    setup: Setup<'_>,
    mut baseline: Baseline,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<Vec<Run>> {
    let config = setup.config;
    if !baseline.is_complete() {
        return Ok(vec![baseline.into_failure(None, config)?]);
    }
    let faults = select(config, &baseline)?;
    let second = Baseline::run(setup, Input::AtOnce)?;
    if !second.is_complete() {
        return Ok(vec![second.into_failure(None, config)?]);
    }
    if !Difference::between(&baseline.output, &second.output).is_empty() {
        return Ok(vec![baseline.into_failure(Some(&second), config)?]);
    }
    baseline.gap = baseline.gap.max(second.gap);
    baseline.output_may_trail |= second.output_may_trail;
    drop(second);
    Ok(run_all(setup, &baseline, &faults, progress))
}

fn select(config: &Config, baseline: &Baseline) -> Result<Vec<Fault>> {
    let steps = &baseline.trace.steps;
    let mut faults = fault::plan(steps);
    faults.retain(|fault| {
        let needs_group = matches!(fault.kind, Kind::Rebalance | Kind::SessionTimeout);
        (baseline.trace.has_joined || !needs_group)
            && (config.only.is_empty() || config.only.iter().any(|it| it.matches(fault)))
            && !config.skip.iter().any(|it| it.matches(fault))
    });
    if faults.is_empty() {
        let steps = steps.iter().format(", ");
        return Err(Error::Setup(format!(
            "no selected fault applies to the application, which sends {steps:?}"
        )));
    }
    Ok(faults)
}

fn run_all(
    setup: Setup<'_>,
    baseline: &Baseline,
    faults: &[Fault],
    progress: &(dyn Fn(Progress) + Sync),
) -> Vec<Run> {
    let results: Vec<OnceLock<Run>> = vec![OnceLock::new(); faults.len()];
    let finished = || results.iter().filter_map(OnceLock::get);
    let run_or_skip = |fault: Fault| {
        let has_failed =
            finished().any(|it| matches!(it.status, Status::Failed | Status::Inconclusive));
        let reason = if has_failed && !setup.config.keep_going {
            "an earlier run failed; pass --keep-going".to_owned()
        } else if setup.is_out_of_time() {
            Error::OutOfTime.to_string()
        } else {
            progress(Progress {
                finished: finished().count(),
                planned: faults.len(),
                fault: fault.to_string(),
            });
            return run(setup, baseline, fault);
        };
        Run::new(Some(fault), Status::Untested, Some(reason))
    };
    let next = AtomicUsize::new(0);
    let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|it| *it < faults.len());
    thread::scope(|scope| {
        for _ in 0..setup.config.jobs.clamp(1, faults.len()) {
            scope.spawn(|| {
                while let Some(index) = take() {
                    results[index].get_or_init(|| run_or_skip(faults[index]));
                }
            });
        }
    });
    results
        .into_iter()
        .filter_map(OnceLock::into_inner)
        .collect()
}
