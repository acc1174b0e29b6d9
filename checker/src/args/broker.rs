//! The arguments of `fencepost serve`.

use clap::Args;
use std::path::PathBuf;

/// `fencepost serve`.
///
/// Settings have Kafka's names. The command line wins over the environment, and that over the file.
#[derive(Debug, Args)]
pub struct Serve {
    /// Where the data is kept; by default in a temporary directory, which goes as the broker ends.
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Where to listen; port 0 for a free one. By default 127.0.0.1:9092.
    #[arg(long, value_name = "HOST:PORT")]
    pub listen: Option<String>,
    /// A properties file, as Kafka's server.properties.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// What an answer waits for: `group` (the flush) survives a power cut, `never` the end of the process.
    #[arg(long, value_name = "group|never")]
    pub fsync: Option<String>,
    /// The level of `transaction.version` in a new data directory.
    #[arg(long, value_name = "0|1|2")]
    pub transaction_version: Option<String>,
    /// What is logged on stderr: `off`, `error`, `warn`, `info`, `debug`, `trace`, or TARGET=LEVEL with commas between. By
    /// default what RUST_LOG says, or `info`.
    #[arg(long, value_name = "LEVEL|FILTER")]
    pub log: Option<String>,
    /// Where Prometheus reads /metrics, for example 127.0.0.1:9464; a port alone is for this machine. By default nowhere.
    #[arg(long, value_name = "HOST:PORT")]
    pub metrics: Option<String>,
    /// Take orders on stdin, a line each, for tests of clients: `coordinator away` and `coordinator back`. The broker stops where
    /// stdin ends.
    #[arg(long)]
    pub orders: bool,
    /// A setting.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// List every setting with its value, and start nothing.
    #[arg(long)]
    pub settings: bool,
}
