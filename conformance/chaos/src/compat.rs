//! The interface of earlier releases.

use std::path::PathBuf;
use std::time::Duration;

use itertools::Itertools;

use crate::campaign::{Progress, run};
use crate::error::Result;
use crate::experiment::{Comparison, Experiment};
use crate::input::InputRecord;
use crate::report::Report;
use crate::selector::Selector;

/// An [`Experiment`] with one input topic and a consumer group.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The program and its arguments. `{bootstrap}`, `{dir}` and `{instance}` are replaced.
    pub command: Vec<String>,
    /// The topic that the application consumes.
    pub input: String,
    /// The topics whose committed records are compared.
    pub outputs: Vec<String>,
    /// The group under which the application commits offsets.
    pub group: String,
    /// The input.
    pub records: Vec<InputRecord>,
    /// Partitions per topic. By default 2, or 1 if the application consumes only partition 0.
    pub partitions: Option<i32>,
    /// What must be equal in the output of two runs.
    pub comparison: Comparison,
    /// The faults to inject; all if empty.
    pub only: Vec<Selector>,
    /// The faults to leave out.
    pub skip: Vec<Selector>,
    /// Whether to continue after a violation.
    pub keep_going: bool,
    /// The number of concurrent runs.
    pub jobs: usize,
    /// Faults that are not finished after this time are reported as untested.
    pub budget: Duration,
    /// The longest delay of a response. By default 35 s for EndTxn and 3 s for other requests.
    pub hold: Option<Duration>,
    /// The minimum time without a committed offset that counts as no progress.
    pub stall_timeout: Duration,
    /// Broker settings, as `KEY=VALUE`.
    pub broker_settings: Vec<String>,
    /// Where each run gets a directory. Those of failed runs are kept.
    pub artifacts: PathBuf,
}

impl Config {
    /// The defaults of [`Experiment::new`], with one run at a time.
    pub fn new(
        command: impl IntoIterator<Item: Into<String>>,
        input: &str,
        outputs: impl IntoIterator<Item: Into<String>>,
        group: &str,
    ) -> Self {
        let defaults = Experiment::new(command);
        Self {
            command: defaults.command,
            input: input.to_owned(),
            outputs: outputs.into_iter().map_into::<String>().unique().collect(),
            group: group.to_owned(),
            records: defaults.records,
            partitions: defaults.partitions,
            comparison: defaults.comparison,
            only: defaults.only,
            skip: defaults.skip,
            keep_going: defaults.keep_going,
            jobs: 1,
            budget: defaults.budget,
            hold: defaults.hold,
            stall_timeout: defaults.stall_timeout,
            broker_settings: defaults.broker_settings,
            artifacts: defaults.artifacts,
        }
    }
}

impl From<Config> for Experiment {
    fn from(config: Config) -> Self {
        Self {
            inputs: vec![config.input],
            outputs: config.outputs,
            group: Some(config.group),
            records: config.records,
            partitions: config.partitions,
            comparison: config.comparison,
            only: config.only,
            skip: config.skip,
            keep_going: config.keep_going,
            jobs: Some(config.jobs),
            budget: config.budget,
            hold: config.hold,
            stall_timeout: config.stall_timeout,
            broker_settings: config.broker_settings,
            artifacts: config.artifacts,
            ..Self::new(config.command)
        }
    }
}

/// As [`run`].
///
/// # Errors
/// As [`run`].
pub fn test(config: &Config, progress: &(dyn Fn(Progress) + Sync)) -> Result<Report> {
    run(&config.clone().into(), progress)
}
