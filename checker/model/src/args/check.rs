//! The arguments of `fencepost check`.

use super::{Limits, RulesArg, Shard, UserInputs, help};
use crate::program;
use clap::{Args, FromArgMatches, ValueEnum};
use fencepost_spec::scenario::overflow;
use std::path::PathBuf;

/// Which scenarios `fencepost check` runs where none is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum CheckProfile {
    /// The quick set.
    Default,
    /// The large set.
    Nightly,
    /// Every pair of faults.
    Pairs,
    /// Simulate every fault triple, adding walks, up to a limit, until one injects all three.
    Triples,
}

/// How to search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Mode {
    /// Breadth first: every state, shortest counterexamples.
    Bfs,
    /// Depth first: every state, in less memory; counterexamples are minimised, not the shortest.
    Dfs,
    /// Random walks: can find violations but not rule them out; counterexamples are minimised.
    Simulate,
}

impl Mode {
    /// Its word on the command line and in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Bfs => "bfs",
            Self::Dfs => "dfs",
            Self::Simulate => "simulate",
        }
    }
}

/// Which model checker searches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Engine {
    /// Fencepost's: fast, with shortest counterexamples and liveness.
    Fencepost,
    /// stateright's, on the actor model and without reductions: safety only. --max-states counts generated states, by default
    /// 20,000,000.
    Stateright,
}

/// Whether to do something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    /// Enabled.
    On,
    /// Disabled.
    Off,
}

/// `fencepost check`.
#[derive(Clone, Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("What to check", "rules mutant scenario rule profile shard"),
    ("How to search", "engine mode seed walks symmetry"),
    ("Long searches", "checkpoint resume spill visited-memory"),
    ("Reports", "verbose junit traces"),
]))]
pub struct Check {
    /// Scenarios, traces, defects or tickets by name, or `overflow` for all that reach the last epochs; by default those of the profile.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// The rule set.
    #[arg(long, ignore_case = true, default_value = "all")]
    pub rules: RulesArg,
    #[arg(long, value_name = "ID")]
    #[arg(help = format!("Enable this mutant; `{} mutants --list` lists them", program::name()))]
    pub mutant: Option<String>,
    /// Custom scenarios and rules.
    #[command(flatten)]
    pub inputs: UserInputs,
    /// Which set of scenarios.
    #[arg(long, ignore_case = true, default_value = "default")]
    pub profile: CheckProfile,
    /// The model checker.
    #[arg(long, ignore_case = true, default_value = "fencepost")]
    pub engine: Engine,
    /// How to search.
    #[arg(long, ignore_case = true, default_value = "bfs")]
    pub mode: Mode,
    /// With --mode simulate: the seed of the walks; 0 if it is not given.
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// With --mode simulate: how many walks each run takes; 2000 if it is not given.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub walks: Option<u64>,
    /// Enable symmetry reduction.
    #[arg(long, ignore_case = true, default_value = "off")]
    pub symmetry: Switch,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
    /// With --mode bfs: write a checkpoint to this directory after each level.
    #[arg(long, value_name = "DIR", conflicts_with = "resume")]
    pub checkpoint: Option<PathBuf>,
    /// With --mode bfs: resume from the checkpoints in this directory, and keep updating them.
    #[arg(long, value_name = "DIR")]
    pub resume: Option<PathBuf>,
    /// With --mode bfs: keep at most N states of each of two levels in memory; the rest spill to disk, in the folder of
    /// the checkpoint or a temporary one.
    #[arg(long, value_name = "N")]
    pub spill: Option<usize>,
    /// With --mode bfs: keep the visited set within this much memory, as in 8GiB; the rest spills to disk.
    #[arg(long, value_name = "SIZE", value_parser = super::limits::size)]
    pub visited_memory: Option<u64>,
    /// Execute only every Nth run, starting with the Ith, as in 1/4.
    #[arg(long, value_name = "I/N")]
    pub shard: Option<Shard>,
    /// Print each run's bounds, full counterexamples, and uncovered actions.
    #[arg(long, short)]
    pub verbose: bool,
    /// Write a JUnit report.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Save the shortest counterexamples as traces and HTML pages.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
}

impl Default for Check {
    /// The arguments of a bare `fencepost check`.
    fn default() -> Self {
        let matches = Self::augment_args(clap::Command::new("check")).get_matches_from(["check"]);
        Self::from_arg_matches(&matches).expect("no argument is required")
    }
}

impl Check {
    /// Whether no scenario is named, so that all of the profile are searched.
    pub fn is_of_all(&self) -> bool {
        // `overflow` has as many runs as a profile, and is summarized like one.
        let is_overflow =
            |name: &String| overflow::is_selected_by(name) && self.profile == CheckProfile::Default;
        self.scenarios.iter().all(is_overflow) && self.inputs.files.is_empty()
    }

    /// The search mode. Fault triples are too large for exhaustive search, so they use random walks.
    pub fn mode(&self) -> Mode {
        match self.is_of_all() && self.profile == CheckProfile::Triples {
            true => Mode::Simulate,
            false => self.mode,
        }
    }
}
