//! `fencepost simulate` on the command line.

use std::path::PathBuf;

use clap::Args;

use super::ProfileArg;

/// `fencepost simulate`.
#[derive(Debug, Args)]
pub struct Simulate {
    /// How many seeds to run; by default those of the profile, or one with --seed.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub seeds: Option<u64>,
    /// The first seed. The same seed reproduces the same run.
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// How many seeds to run without --seeds: 1,000, or an hour's worth.
    #[arg(long, ignore_case = true, default_value = "default")]
    pub profile: ProfileArg,
    /// Check this history instead of simulating: JSON lines that --history writes, or a test of your own clients and
    /// broker.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seeds", "seed", "profile"])]
    pub judge: Option<PathBuf>,
    /// With --seed, and one seed: write its history here, as JSON lines in the form of Jepsen's kafka workload.
    #[arg(long, value_name = "FILE", requires = "seed", conflicts_with = "seeds")]
    pub history: Option<PathBuf>,
    /// With --seed, and one seed: write the broker's requests and responses here, as a recording for `fencepost validate`.
    #[arg(long, value_name = "FILE", requires = "seed", conflicts_with = "seeds")]
    pub events: Option<PathBuf>,
}
