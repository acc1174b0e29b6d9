//! The arguments of `fencepost backup` and `fencepost restore`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::client::ClientArgs;
use fencepost_model::args::time;

/// `fencepost backup`.
#[derive(Debug, Args)]
pub(crate) struct Backup {
    /// Client addresses of one or more brokers.
    #[arg(long, value_name = "HOST:PORT,...", default_value = "127.0.0.1:9092")]
    pub bootstrap: String,
    /// A new directory, or an earlier backup of this cluster, which is replaced once the new one is complete.
    #[arg(long, value_name = "DIR")]
    pub to: PathBuf,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
    /// How long to retry without progress.
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = time)]
    pub timeout: Duration,
}

/// `fencepost restore`.
#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// The backup. It is not changed.
    #[arg(long, value_name = "DIR")]
    pub from: PathBuf,
    /// An empty or new directory, which receives one data directory for each shard.
    #[arg(long, value_name = "DIR", required_unless_present = "dry_run")]
    pub to: Option<PathBuf>,
    /// The peer address of each shard's first voter, in the order of the shards. Defaults to 127.0.0.1, from port 19191.
    #[arg(long, value_name = "HOST:PORT,...", value_delimiter = ',', value_parser = peer)]
    pub peers: Vec<String>,
    /// Give up the unreadable records of a corrupt backup, which can leave their transactions incomplete.
    #[arg(long)]
    pub drop_corrupt_records: bool,
    /// Verify every batch and describe the backup, but write nothing.
    #[arg(long)]
    pub dry_run: bool,
}

fn peer(text: &str) -> Result<String, String> {
    let member = fencepost_cluster::parse_member(&format!("0@{}", text.trim()));
    member
        .ok()
        .filter(|_| !text.contains('@'))
        .map(|(_, address)| address)
        .ok_or_else(|| "expected HOST:PORT".to_owned())
}
