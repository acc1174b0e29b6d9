//! `fencepost simulate` on the command line.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use fencepost_model::args::help;

/// How many seeds to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ProfileArg {
    /// The quick set.
    Default,
    /// The large set.
    Nightly,
}

fn nodes(text: &str) -> Result<u8, &'static str> {
    match text.parse() {
        Ok(nodes @ (1 | 3..=7)) => Ok(nodes),
        _ => Err("expected 1, or 3 to 7: a smaller cluster cannot survive the loss of a node"),
    }
}

/// `fencepost simulate`.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("What to simulate", "nodes shards seeds seed profile"),
    ("Histories and recordings", "judge history events"),
]))]
pub(crate) struct Simulate {
    /// The number of nodes: 1, or a replicated cluster of 3 to 7.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = nodes)]
    pub nodes: u8,
    /// The number of shards, up to 8. Each has --nodes nodes.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=8))]
    pub shards: u8,
    /// How many seeds to run; by default those of the profile, or one with --seed.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub seeds: Option<u64>,
    /// The first seed. The same seed reproduces the same run.
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// How many seeds to run without --seeds: 1,000 (100 for a cluster), or an hour's worth.
    #[arg(long, ignore_case = true, default_value = "default")]
    pub profile: ProfileArg,
    /// Check this history instead of simulating: JSON lines that --history writes, or a test of your own clients and
    /// broker.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seeds", "seed", "profile", "nodes", "shards"])]
    pub judge: Option<PathBuf>,
    /// With --seed, and one seed: write its history here, as JSON lines in the form of Jepsen's kafka workload.
    #[arg(long, value_name = "FILE", requires = "seed", conflicts_with = "seeds")]
    pub history: Option<PathBuf>,
    /// With --seed, and one seed: write the broker's requests and responses under the seed's basic workload here, as a
    /// recording for `fencepost validate`.
    #[arg(long, value_name = "FILE", requires = "seed", conflicts_with = "seeds")]
    pub events: Option<PathBuf>,
}
