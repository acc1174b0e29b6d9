//! The arguments of `fencepost cluster`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use fencepost_cluster::{parse_member, parse_members};

use super::ClientArgs;
use fencepost_model::args::{help, time};

/// `fencepost cluster`.
#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    /// Make a data directory a member of a cluster.
    ///
    /// Run it once on each founding node, with the same voters, then start all of them with `fencepost serve`. A single
    /// node's directory keeps its data if that node is the only voter; this cannot be undone.
    #[command(
        override_usage = "fencepost cluster init [OPTIONS] --data-dir <DIR> --cluster-id <NAME>\n         --node-id <N> --voters <ID@HOST:PORT,...>",
        after_help = "Example:\n  fencepost cluster init --data-dir n1 --cluster-id shop --node-id 1 \\\n    --voters 1@127.0.0.1:9191,2@127.0.0.1:9192,3@127.0.0.1:9193"
    )]
    Init(ClusterInit),
    /// Make a stopped member the only voter of a new cluster, after a majority is lost or has moved.
    ///
    /// Writes that had not reached this member are lost, even if they were acknowledged. The other members cannot join with
    /// their data: add them again on empty directories.
    #[command(
        after_help = "Example:\n  fencepost cluster recover --data-dir n1 --voters 1@127.0.0.1:9191 \\\n    --accept-data-loss"
    )]
    Recover(ClusterRecover),
    /// Show each shard's leader, its members and their lag. Exits with 1 if a shard has no leader.
    #[command(after_help = "Example:\n  fencepost cluster status --bootstrap localhost:9092")]
    Status {
        /// Wait until every voter runs and has caught up, and exit with 1 if that takes longer.
        #[arg(long, value_name = "TIME", value_parser = time)]
        wait: Option<Duration>,
        /// The connection.
        #[command(flatten)]
        access: ClusterAccess,
    },
    /// Add a running node as a voter once it has caught up. It replaces a stopped member with the same ID, or changes a
    /// member's peer address.
    #[command(
        after_help = "Example:\n  fencepost cluster add 4@127.0.0.1:9194 --bootstrap localhost:9092"
    )]
    Add {
        /// The node's ID and peer address.
        #[arg(value_name = "ID@HOST:PORT", value_parser = parse_member)]
        member: (i32, String),
        /// The shard that it joins. Defaults to the shard that has this node ID, or else to 0.
        #[arg(long, value_name = "S")]
        shard: Option<u16>,
        /// The connection.
        #[command(flatten)]
        access: ClusterAccess,
    },
    /// Remove a member.
    #[command(after_help = "Example:\n  fencepost cluster remove 4 --bootstrap localhost:9092")]
    Remove {
        /// The node's ID.
        #[arg(value_name = "ID")]
        node: i32,
        /// The connection.
        #[command(flatten)]
        access: ClusterAccess,
    },
    /// Hand leadership to another voter.
    #[command(
        after_help = "Example:\n  fencepost cluster transfer-leader 2 --bootstrap localhost:9092"
    )]
    TransferLeader {
        /// The next leader's ID. Defaults to the most up-to-date follower.
        #[arg(value_name = "ID")]
        node: Option<i32>,
        /// The shard whose leader hands over. Defaults to the next leader's shard, or else to 0.
        #[arg(long, value_name = "S")]
        shard: Option<u16>,
        /// The connection.
        #[command(flatten)]
        access: ClusterAccess,
    },
    /// Spread the shards' leaders evenly over the hosts, with as few transfers as possible.
    ///
    /// Members share a host if their peer addresses name the same one. Only voters that respond become leaders. Exits with 1 if
    /// a shard has no leader, after balancing the others.
    #[command(after_help = "Example:\n  fencepost cluster balance --bootstrap localhost:9092")]
    Balance {
        /// The connection.
        #[command(flatten)]
        access: ClusterAccess,
    },
}

/// `fencepost cluster init`.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("Shards", "shard shards controllers"),
]))]
pub(crate) struct ClusterInit {
    /// Data directory. It is created if it does not exist.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// The same name on all members.
    #[arg(long, value_name = "NAME", allow_hyphen_values = true)]
    pub cluster_id: String,
    /// This node's broker ID.
    #[arg(long, value_name = "N")]
    pub node_id: i32,
    /// The founding voters with their peer addresses, including this node.
    #[arg(long, value_name = "ID@HOST:PORT,...", value_parser = parse_members)]
    pub voters: BTreeMap<i32, String>,
    /// Do not found a cluster, but wait for `cluster add`. Only this node's entry in --voters is used.
    #[arg(long)]
    pub join: bool,
    /// This node's shard, whose founders --voters lists. Shard 0 is the controller.
    #[arg(long, value_name = "S", default_value_t = 0)]
    pub shard: u16,
    /// On the founders of shard 0: spread the coordinators over this many shards. Shards that are added later get none.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub shards: u16,
    /// On the other shards: the voters of shard 0.
    #[arg(long, value_name = "ID@HOST:PORT,...", value_parser = parse_members, requires = "shard")]
    pub controllers: Option<BTreeMap<i32, String>>,
}

/// `fencepost cluster recover`.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("Inspect first", "dry-run verify bootstrap command-config"),
]))]
pub(crate) struct ClusterRecover {
    /// The member's data directory, or a copy of it. For the output of `fencepost backup`, use `fencepost restore`.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// This member with its peer address, which may be a new one.
    #[arg(long, value_name = "ID@HOST:PORT", value_parser = parse_members)]
    #[arg(required_unless_present_any = ["dry_run", "drop_corrupt_records"])]
    pub voters: Option<BTreeMap<i32, String>>,
    /// Give the member another cluster ID, so that it and the original cluster ignore each other: for testing a backup.
    #[arg(long, value_name = "NAME", allow_hyphen_values = true)]
    pub cluster_id: Option<String>,
    /// Change no file, and print the member's last entry, topics and log end offsets.
    #[arg(long)]
    pub dry_run: bool,
    /// With --dry-run: also read every batch, and list the corrupt segments. Exits with 1 if there is one, and with 2 if the
    /// member could not start.
    #[arg(long, requires = "dry_run")]
    pub verify: bool,
    /// With --dry-run: also print the topics, topic configs and offsets that this running cluster would lose. Exits with 3 if a
    /// partition could not be compared.
    #[arg(long, value_name = "HOST:PORT,...", requires = "dry_run")]
    pub bootstrap: Option<String>,
    /// TLS and SASL for --bootstrap.
    #[command(flatten)]
    pub client: ClientArgs,
    /// Give up the records of each missing or corrupt segment, from its first unreadable batch on. With --dry-run: only list them.
    /// This also repairs a single broker's directory, which needs no --voters.
    #[arg(long)]
    pub drop_corrupt_records: bool,
    /// Confirm that no member of the old cluster runs, and that writes which this member lacks may be lost.
    #[arg(long, required_unless_present = "dry_run")]
    pub accept_data_loss: bool,
}

/// How the other subcommands reach the cluster.
#[derive(Debug, Args)]
pub(crate) struct ClusterAccess {
    /// Client addresses of one or more members.
    #[arg(long, value_name = "HOST:PORT,...", default_value = "127.0.0.1:9092")]
    pub bootstrap: String,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
    /// How long to wait for responses, and to retry a change. Time in which a new member catches up does not count.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = time)]
    pub timeout: Duration,
}
