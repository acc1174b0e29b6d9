//! The arguments of `fencepost backup` and `fencepost restore`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};

use super::ClientArgs;
use fencepost_model::args::time;

/// `fencepost backup`.
#[derive(Debug, Args)]
pub(crate) struct Backup {
    /// Client addresses of one or more brokers.
    #[arg(long, value_name = "HOST:PORT,...", default_value = "127.0.0.1:9092")]
    pub bootstrap: String,
    /// A new directory, or an earlier backup of this cluster, which gets a new generation.
    #[arg(long, value_name = "DIR", value_parser = directory())]
    pub to: PathBuf,
    /// How far back generations reach, as in 12h or 30d; a week by default. Beyond the last day, one a day is kept. The last two always stay.
    #[arg(long, value_name = "DURATION", value_parser = history_length)]
    pub keep: Option<Duration>,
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
    #[arg(long, value_name = "DIR", value_parser = directory())]
    pub from: PathBuf,
    /// List the generations with their times and sizes, without verifying them.
    #[arg(long, conflicts_with_all = ["to", "generation", "peers", "drop_corrupt_records", "dry_run"])]
    pub list: bool,
    /// The generation to verify or restore. Defaults to the newest.
    #[arg(long, value_name = "N")]
    pub generation: Option<u64>,
    /// An empty or new directory, which receives one data directory for each shard.
    #[arg(long, value_name = "DIR", value_parser = directory(), required_unless_present_any = ["dry_run", "list"])]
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

/// Rejects a URL or rsync's `host:path`, which would become a local directory. A name may still hold a time, such as `12:30`.
fn directory() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| {
        let text = path.to_string_lossy();
        let (host, rest) = text.split_once(':').unwrap_or(("/", ""));
        let is_time = rest.starts_with(|next: char| next.is_ascii_digit());
        if !host.contains('/') && !is_time && (rest.starts_with('/') || !path.exists()) {
            return Err("expected a directory, not a URL or a remote path. Mount the storage, or copy a local backup with rsync or rclone");
        }
        Ok(path)
    })
}

/// A misread duration would delete the history. "7" could mean days, and "1m" a month.
fn history_length(text: &str) -> Result<Duration, &'static str> {
    let duration = match text.strip_suffix('d') {
        Some(days) => time(&format!("{days}h"))
            .ok()
            .map(|hours| hours.saturating_mul(24)),
        None if text.ends_with(['h', 's']) => time(text).ok(),
        None => None,
    };
    duration.ok_or("expected days, hours or seconds, as in 30d, 12h or 90s")
}

fn peer(text: &str) -> Result<String, String> {
    let member = fencepost_cluster::parse_member(&format!("0@{}", text.trim()));
    member
        .ok()
        .filter(|_| !text.contains('@'))
        .map(|(_, address)| address)
        .ok_or_else(|| "expected HOST:PORT".to_owned())
}
