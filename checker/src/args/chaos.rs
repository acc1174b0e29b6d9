//! The options of `fencepost chaos`.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum, value_parser};
use fencepost_chaos::Selector;

use fencepost_model::args::time;

/// `fencepost chaos`.
#[derive(Debug, Args)]
pub(crate) struct Chaos {
    /// The topic that the application consumes.
    #[arg(long, value_name = "TOPIC")]
    pub input: String,
    /// A topic that the application writes (repeatable).
    #[arg(long, value_name = "TOPIC", required = true, value_delimiter = ',')]
    pub output: Vec<String>,
    /// The application's consumer group.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    pub group: String,
    /// The number of input records. Keys and values are the numbers from 1 [default: 40].
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=100_000))]
    pub records: Option<u32>,
    /// Read the input from a file of up to 4 MiB: one value per line, with the line number as its key.
    #[arg(long, value_name = "FILE", conflicts_with = "records")]
    pub records_from: Option<PathBuf>,
    /// Split each line of --records-from into key and value at this text.
    #[arg(long, value_name = "TEXT", requires = "records_from", value_parser = NonEmptyStringValueParser::new())]
    pub key_separator: Option<String>,
    /// Partitions per topic [default: 2, or 1 if the application consumes only partition 0].
    #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..=100))]
    pub partitions: Option<i32>,
    /// What must be equal in the output of two runs.
    #[arg(long, value_name = "PART", default_value = "record")]
    pub compare: Compared,
    /// Compare what this shell command prints. It reads one value per line and prints one line for each.
    #[arg(long, value_name = "COMMAND", conflicts_with = "compare")]
    pub compare_with: Option<String>,
    /// Inject only these faults: a kind (kill), a request (EndTxn) or both (kill@EndTxn).
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    pub fault: Vec<Selector>,
    /// Leave these faults out.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    pub skip: Vec<Selector>,
    /// Continue after a violation.
    #[arg(long)]
    pub keep_going: bool,
    /// Concurrent runs. Copies of the application must share no files, ports or databases.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u8).range(1..=64))]
    pub jobs: u8,
    /// Stop after this time, and count the remaining faults as untested [default: 15m].
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub budget: Option<Duration>,
    /// The longest delay of a held response [default: 35s for EndTxn, otherwise 3s].
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub hold: Option<Duration>,
    /// The minimum time without a committed offset that counts as no progress [default: 75s].
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub stall_timeout: Option<Duration>,
    /// Set a broker setting (repeatable), such as transaction.version=1.
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Keep the logs and charts of failed runs here [default: the temporary directory].
    #[arg(long, value_name = "DIR")]
    pub artifacts: Option<PathBuf>,
    /// Write a JUnit report.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// The application. It gets KAFKA_BOOTSTRAP_SERVERS, FENCEPOST_DIR (empty at the start of each run) and FENCEPOST_INSTANCE
    /// (1 beside another instance, otherwise 0), which also replace {bootstrap}, {dir} and {instance} in its arguments.
    #[arg(last = true, required = true)]
    pub command: Vec<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Compared {
    /// Keys and values.
    Record,
    /// Keys.
    Key,
    /// Values.
    Value,
    /// The last value of each key.
    Latest,
}
