//! The arguments of `fencepost explain`.

use clap::Args;
use fencepost_model::args::{Limits, RulesArg, UserInputs};
use std::path::PathBuf;

/// `fencepost explain`.
#[derive(Debug, Args)]
pub struct Explain {
    /// A recording, or the output of kafka-transactions.sh, kafka-dump-log.sh or TransactionLogMessageFormatter; `-` for stdin.
    pub file: PathBuf,
    /// The scenarios to search; by default those of the default profile, fewest faults first.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// The rule set.
    #[arg(long, ignore_case = true, default_value = "all")]
    pub rules: RulesArg,
    /// Custom scenarios and rules.
    #[command(flatten)]
    pub inputs: UserInputs,
    /// The search limits; by default 50,000 states per scenario.
    #[command(flatten)]
    pub limits: Limits,
    /// Print every step.
    #[arg(long, short)]
    pub verbose: bool,
}
