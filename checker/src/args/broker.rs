//! The arguments of `fencepost serve`.

use clap::Args;
use fencepost_model::args::help;
use std::path::PathBuf;

/// `fencepost serve`.
///
/// Settings have Kafka's names. The command line overrides the environment, which overrides the file.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("Settings", "config kafka-env add-scram fsync transaction-version set settings"),
    ("Monitoring", "log log-format metrics"),
    ("Testing", "temporary nodes shards orders in-memory"),
]))]
pub(crate) struct Serve {
    /// Data directory. Defaults to the setting log.dirs, or else ./fencepost-data.
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Address of the first listener; port 0 picks a free port. Defaults to 127.0.0.1:9092.
    #[arg(long, value_name = "HOST:PORT")]
    pub listen: Option<String>,
    /// Run a replicated cluster of this many nodes in one process, on consecutive ports, for trying and testing.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub nodes: u16,
    /// Run this many shards in one process, each with --nodes brokers, so that transactions cross brokers.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=16), conflicts_with = "in_memory")]
    pub shards: u16,
    /// Read settings from a Java properties file, such as Kafka's server.properties.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Also read settings from KAFKA_* variables, as Kafka's container images do. They override only --config.
    #[arg(long)]
    pub kafka_env: bool,
    /// Create a SCRAM credential if the broker has none (repeatable): `SCRAM-SHA-256=[name=NAME,password=PASSWORD]`. The
    /// setting sasl.scram.initial.credentials does the same without showing the password in the process list.
    #[arg(long, value_name = "CREDENTIAL")]
    pub add_scram: Vec<String>,
    /// `group` (the default) responds after fsync, so acknowledged writes survive power loss. `never` responds after the
    /// write, so they survive only a process crash.
    #[arg(long, value_name = "group|never")]
    pub fsync: Option<String>,
    /// The `transaction.version` feature level of a new data directory. Defaults to 2.
    #[arg(long, value_name = "0|1|2")]
    pub transaction_version: Option<String>,
    /// Log filter for stderr: `off`, `error`, `warn`, `info`, `debug`, `trace`, or a comma-separated list of TARGET=LEVEL.
    /// Defaults to RUST_LOG, or else `info`.
    #[arg(long, value_name = "LEVEL|FILTER")]
    pub log: Option<String>,
    /// The format of the log: text, or one JSON object per line.
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// Serve /metrics for Prometheus, /livez and /readyz on this address; a bare port binds 127.0.0.1. Disabled by default.
    #[arg(long, value_name = "HOST:PORT")]
    pub metrics: Option<String>,
    /// Use a temporary data directory without fsync, and delete it on exit. If no data directory is set, --orders, port 0 and
    /// FENCEPOST_TEMPORARY=1 do the same.
    #[arg(long, conflicts_with = "data_dir")]
    pub temporary: bool,
    /// Read fault-injection commands from stdin, one per line; `help` lists them. The broker stops when stdin closes.
    #[arg(long)]
    pub orders: bool,
    /// Use no data directory. This enables the orders that simulate restarts, and disables retention and compaction.
    #[arg(long, requires = "orders", conflicts_with = "data_dir")]
    pub in_memory: bool,
    /// Set a broker setting (repeatable). Overrides FENCEPOST_BROKER_* variables, which override --config.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Print every setting with its effective value, then exit.
    #[arg(long)]
    pub settings: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}
