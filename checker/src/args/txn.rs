//! The arguments of `fencepost txn`.

use clap::{Args, Subcommand};
use std::path::PathBuf;
use std::time::Duration;

use super::ClientArgs;
use fencepost_model::args::time;

/// `fencepost txn`.
#[derive(Debug, Args)]
pub(crate) struct Txn {
    /// The subcommand.
    #[command(subcommand)]
    pub command: TxnCommand,
    /// Bootstrap brokers, separated by commas.
    #[arg(
        long,
        value_name = "HOST:PORT",
        global = true,
        default_value = "127.0.0.1:9092"
    )]
    pub bootstrap: String,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
    /// How long to wait for unavailable leaders and coordinators. After that, each broker has a second to respond; 0 only
    /// disables retries.
    #[arg(long, value_name = "TIME", global = true, default_value = "10s", value_parser = time_or_zero)]
    pub timeout: Duration,
}

/// The subcommands of `fencepost txn`.
#[derive(Debug, Subcommand)]
pub(crate) enum TxnCommand {
    /// List transactional IDs with their states, the oldest open transaction first.
    #[command(after_help = "Example:\n  fencepost txn list --bootstrap localhost:9092")]
    List,
    /// Show the state, producer ID, epoch and partitions of a transactional ID.
    #[command(after_help = "Example:\n  fencepost txn describe checkout-1")]
    Describe {
        /// The transactional ID.
        id: String,
    },
    /// Find transactions that a partition holds open and no coordinator will end.
    ///
    /// A hanging transaction stalls the last stable offset, and with it every read_committed consumer of the partition. In
    /// __consumer_offsets it blocks a group, whose OffsetFetch returns UNSTABLE_OFFSET_COMMIT; the output names that group. If
    /// the coordinator is unavailable, or ACLs may hide the transactional ID, the result is inconclusive and nothing is aborted.
    #[command(
        after_help = "Example:\n  fencepost txn hanging --abort --min-age 1h\n\n\
                            Exit codes: 0 none remains, 1 some remain, 2 inconclusive, 3 a leader is unreachable."
    )]
    Hanging(Hanging),
    /// Scan partition logs for split transactions, missing markers, writes of fenced producers and duplicate batches.
    #[command(after_help = "Examples:\n  fencepost txn audit orders --last 2h\n  \
                            fencepost txn audit --files /var/lib/kafka/orders-0")]
    Audit(Audit),
    /// Fence the producer of a transactional ID and abort its open transaction.
    ///
    /// A transaction in PrepareCommit still commits. One that an external coordinator such as Flink has prepared is Ongoing
    /// for the broker, and is aborted.
    #[command(after_help = "Example:\n  fencepost txn abort checkout-1")]
    Abort {
        /// The transactional ID.
        id: String,
    },
}

/// `fencepost txn hanging`.
#[derive(Debug, Args)]
pub(crate) struct Hanging {
    /// Write abort markers. read_committed consumers will never receive the aborted records.
    #[arg(long)]
    pub abort: bool,
    /// Abort a transaction only if the timestamp of its last record is at least this old.
    #[arg(long, value_name = "TIME", default_value = "15m", value_parser = time_or_zero)]
    pub min_age: Duration,
    /// Abort this producer's transactions even if they may have committed or the coordinator's state is unknown. Can lose
    /// committed records.
    #[arg(long, value_name = "PRODUCER_ID", requires = "abort")]
    pub force: Vec<i64>,
}

/// `fencepost txn audit`.
#[derive(Debug, Args)]
pub(crate) struct Audit {
    /// The topics to scan; by default all.
    #[arg(value_name = "TOPIC")]
    pub topics: Vec<String>,
    /// Audit only this recent period, such as 90s, 5m or 2h. Earlier records are read as far as its transactions need them.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub last: Option<Duration>,
    /// Scan the segment files in these partition directories of one cluster instead of connecting to a broker.
    #[arg(long, value_name = "DIR", num_args = 1.., conflicts_with_all = ["topics", "last"])]
    pub files: Vec<PathBuf>,
}

fn time_or_zero(text: &str) -> Result<Duration, String> {
    match text {
        "0" | "0s" | "0m" | "0h" => Ok(Duration::ZERO),
        _ => time(text),
    }
}
