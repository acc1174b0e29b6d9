//! What to test, and how.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use itertools::Itertools;

use crate::error::{Error, Result};
use crate::input::InputRecord;
use crate::selector::Selector;

/// The application and the options of a test.
///
/// The shell commands get `KAFKA_BOOTSTRAP_SERVERS` and `FENCEPOST_DIR`, which also replace `{bootstrap}` and `{dir}`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Experiment {
    /// The program and its arguments. `{bootstrap}`, `{dir}` and `{instance}` are replaced.
    pub command: Vec<String>,
    /// The topics that the application consumes. An outbox relay has none.
    pub inputs: Vec<String>,
    /// The topics whose committed records are compared. A sink has none.
    pub outputs: Vec<String>,
    /// Further topics to create, each with its number of partitions if that differs.
    pub topics: Vec<(String, Option<i32>)>,
    /// The application's consumer group. Only `auto.offset.reset=latest` requires it.
    pub group: Option<String>,
    /// The input. A record without a topic is sent to every input topic.
    pub records: Vec<InputRecord>,
    /// A shell command that produces the input once. Its records replace [`Self::records`].
    pub records_command: Option<String>,
    /// Partitions per topic. By default 2, or 1 if the application consumes only partition 0.
    pub partitions: Option<i32>,
    /// What must be equal in the output of two runs.
    pub comparison: Comparison,
    /// A shell command that rewrites the output values before the comparison, one per line.
    pub value_filter: Option<String>,
    /// A shell command that prepares each run. Processes that it starts end with the run.
    pub setup: Option<String>,
    /// A shell command that checks external effects after each run. It must succeed and print the same lines as without faults.
    pub verify: Option<String>,
    /// A fixed address at which the application also reaches the broker.
    pub listen: Option<SocketAddr>,
    /// The faults to inject; all if empty.
    pub only: Vec<Selector>,
    /// The faults to leave out.
    pub skip: Vec<Selector>,
    /// The number of seeded schedules. By default 8, and up to 18 in the first 100 s, or
    /// none if [`Self::only`] selects other faults.
    pub schedules: Option<usize>,
    /// Whether schedules also delete what the application has added to `{dir}`.
    pub loses_dir: bool,
    /// Selects the schedules, and the positions of faults in the input.
    pub seed: u64,
    /// How often each fault runs unless it fails. [`Self::budget`] is multiplied by it.
    pub repeat: u32,
    /// Whether to continue after a violation.
    pub keep_going: bool,
    /// Whether an untested fault makes the verdict inconclusive.
    pub require_complete: bool,
    /// The number of concurrent runs. By default 3 to 8 if there are many faults, no shell command or fixed address suggests shared
    /// resources, and three copies of the application run correctly side by side; otherwise 1.
    pub jobs: Option<usize>,
    /// Faults that are not finished after this time are reported as untested.
    pub budget: Duration,
    /// The longest delay of a response. By default 35 s for EndTxn and 3 s for other requests, or 70 s with
    /// [`Self::require_complete`].
    pub hold: Option<Duration>,
    /// The minimum time that counts as no progress. A tenth of it is allowed for results that follow the last request.
    pub stall_timeout: Duration,
    /// Whether [`Self::stall_timeout`] is known to exceed the application's leases and retry delays. Only then does waiting prove
    /// a stall, or that an application without input has lost records.
    pub trusts_stall_timeout: bool,
    /// Broker settings, as `KEY=VALUE`.
    pub broker_settings: Vec<String>,
    /// Where each run gets a directory. Those of failed runs are kept.
    pub artifacts: PathBuf,
    /// Receives a description of each result as soon as it is known.
    #[doc(hidden)]
    pub notify: fn(&str),
    /// Setting it ends the test, which then reports the results so far.
    #[doc(hidden)]
    pub interrupt: Arc<AtomicBool>,
}

impl Experiment {
    /// Every fault, on 40 [sample](InputRecord::sample) records. The caller adds the topics.
    pub fn new(command: impl IntoIterator<Item: Into<String>>) -> Self {
        Self {
            command: command.into_iter().map_into().collect(),
            inputs: Vec::new(),
            outputs: Vec::new(),
            topics: Vec::new(),
            group: None,
            records: InputRecord::sample(40),
            records_command: None,
            partitions: None,
            comparison: Comparison::Record,
            value_filter: None,
            setup: None,
            verify: None,
            listen: None,
            only: Vec::new(),
            skip: Vec::new(),
            schedules: None,
            loses_dir: false,
            seed: 0,
            repeat: 1,
            keep_going: false,
            require_complete: false,
            jobs: None,
            budget: Duration::from_secs(900),
            hold: None,
            // Clients block for up to 60 s by default (`max.block.ms`, `socket.timeout.ms`).
            stall_timeout: Duration::from_secs(75),
            trusts_stall_timeout: false,
            broker_settings: Vec::new(),
            artifacts: std::env::temp_dir(),
            notify: |_| {},
            interrupt: Arc::default(),
        }
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.interrupt.load(Ordering::SeqCst)
    }

    pub(crate) fn validate(&self) -> Result<()> {
        let further = || self.topics.iter().map(|it| &it.0);
        let topics = || self.inputs.iter().chain(&self.outputs).chain(further());
        let problem = if self.outputs.is_empty() && self.verify.is_none() {
            "there is nothing to compare; pass --output, or --verify for a sink".to_owned()
        } else if let Some(topic) = topics().duplicates().next() {
            format!(
                "the topic {topic:?} is named twice; an input cannot also be an output, and neither needs --topic"
            )
        } else if self.partitions.is_some_and(|it| it < 1) {
            "a topic needs at least one partition".to_owned()
        } else if self.listen.is_some() && self.jobs > Some(1) {
            "concurrent runs cannot share the address of --listen; omit --jobs".to_owned()
        } else if let Err(error) = fs::create_dir_all(&self.artifacts) {
            format!("cannot create {}: {error}", self.artifacts.display())
        } else {
            return Ok(());
        };
        Err(Error::Setup(problem))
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
    /// Key and value, ignoring repeats, for at-least-once output that its consumers deduplicate.
    Distinct,
}
