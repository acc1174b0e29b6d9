//! What to test, and how.

use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use bytes::Bytes;
use itertools::Itertools;
use tempfile::TempDir;

use crate::fault::Selector;

/// The application and the options of a test.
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
    /// Every fault, one run at a time, on 40 numbered records.
    pub fn new(
        command: impl IntoIterator<Item: Into<String>>,
        input: &str,
        outputs: impl IntoIterator<Item: Into<String>>,
        group: &str,
    ) -> Self {
        Self {
            command: command.into_iter().map_into().collect(),
            input: input.to_owned(),
            outputs: outputs.into_iter().map_into::<String>().unique().collect(),
            group: group.to_owned(),
            records: InputRecord::numbered(40),
            partitions: None,
            comparison: Comparison::Record,
            only: Vec::new(),
            skip: Vec::new(),
            keep_going: false,
            jobs: 1,
            budget: Duration::from_secs(900),
            hold: None,
            // Clients block for up to 60 s by default (`max.block.ms`, `socket.timeout.ms`).
            stall_timeout: Duration::from_secs(75),
            broker_settings: Vec::new(),
            artifacts: std::env::temp_dir(),
        }
    }
}

/// A record of the input topic. Records with equal keys go to the same partition.
#[derive(Clone, Debug)]
pub struct InputRecord {
    pub(crate) key: Bytes,
    pub(crate) value: Bytes,
}

impl InputRecord {
    /// A record without headers.
    pub fn new(key: impl Into<Bytes>, value: impl Into<Bytes>) -> Self {
        Self {
            key: key.into(),
            value: value.into(),
        }
    }

    /// Records whose key and value are the numbers from 1, which parse as text, as integers and as JSON.
    #[must_use]
    pub fn numbered(count: u32) -> Vec<Self> {
        (1..=count)
            .map(|it| Self::new(it.to_string(), it.to_string()))
            .collect()
    }
}

/// What identifies an output record within its topic. Order, partitions, timestamps and headers are never compared.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Comparison {
    /// Key and value.
    Record,
    /// The key.
    Key,
    /// The value.
    Value,
    /// Key and value of the last record of each key, for aggregations that skip intermediate results.
    Latest,
    /// The line that this shell command prints for it. The command reads one value per line.
    Command(String),
}

/// What all runs of a test share.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup<'a> {
    pub(crate) config: &'a Config,
    pub(crate) partitions: i32,
    pub(crate) started: Instant,
    /// The timestamp of the input, so that event-time windows are the same in every run.
    pub(crate) event_time: SystemTime,
}

impl Setup<'_> {
    /// A new directory for one run.
    pub(crate) fn directory(&self) -> io::Result<TempDir> {
        TempDir::with_prefix_in("fencepost-chaos-", &self.config.artifacts)
    }

    pub(crate) fn is_out_of_time(&self) -> bool {
        self.started.elapsed() > self.config.budget
    }
}
