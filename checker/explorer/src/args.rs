//! The arguments of the Explorer's commands.

use clap::{Args, Subcommand, ValueEnum};
use fencepost_model::address::DEFAULT_ADDRESS;
use fencepost_model::args::help::{self, example};
use fencepost_model::args::{RulesArg, UserInputs, time};
use std::path::PathBuf;
use std::time::Duration;

pub(crate) const DEFAULT_MODELS: u16 = 4;
pub(crate) const DEFAULT_IDLE: Duration = Duration::from_secs(5 * 60);

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Browse scenarios, counterexamples and traces in a web browser.
    #[command(after_help = example("explore leaderless --at S1"))]
    Explore(Explore),
    /// Serve one model to `explore`.
    #[command(hide = true)]
    ServeModel(ServeModel),
    /// Run one search for `explore`.
    #[command(hide = true)]
    SearchModel,
}

/// Which web UI to serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Ui {
    /// Fencepost's: every model, traces and shortest counterexamples.
    Fencepost,
    /// stateright's own Explorer, on a scenario's actor model or on a trace. A liveness violation opens as a trace.
    Stateright,
}

/// `fencepost explore`.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("What to open", "rules scenario rule mutant at"),
    ("Server", "ui address traces models idle"),
]))]
pub struct Explore {
    /// A scenario by name, or a trace, defect or ticket, which opens at its last step; without one, the start
    /// page.
    #[arg(value_name = "SCENARIO|TRACE")]
    pub target: Option<String>,
    /// The rule set; by default the scenario's last rule set.
    #[arg(long, ignore_case = true)]
    pub rules: Option<RulesArg>,
    /// A custom scenario and rules.
    #[command(flatten)]
    pub inputs: UserInputs,
    /// Enable this mutant, and open its counterexample if it has one.
    #[arg(long, value_name = "ID")]
    pub mutant: Option<String>,
    /// Find the shortest counterexample of this property, such as atomicity or S3, and open it.
    #[arg(long, value_name = "PROPERTY")]
    pub at: Option<String>,
    /// The web UI.
    #[arg(long, ignore_case = true, default_value = "fencepost")]
    pub ui: Ui,
    /// The listen address; loopback only. Port 0 picks a free port.
    #[arg(long, value_name = "HOST:PORT", default_value = DEFAULT_ADDRESS)]
    pub address: String,
    /// List the traces under this directory instead of the current one.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
    /// With --ui fencepost: the maximum number of open models, each in its own process.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MODELS, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub models: u16,
    /// With --ui fencepost: stop a model's process after this idle time, such as 90s, 5m or 1h. It restarts on demand.
    #[arg(long, value_name = "T", default_value = "5m", value_parser = time)]
    pub idle: Duration,
}

/// `fencepost serve-model`.
#[derive(Debug, Args)]
pub struct ServeModel {
    /// The scenario.
    pub scenario: String,
    /// The rules.
    pub rules: String,
    /// The mutant, or `none`.
    pub mutant: String,
    /// The web UI that the server is for.
    #[arg(long, default_value = "fencepost")]
    pub ui: Ui,
    /// With `--ui stateright`, find a counterexample of this property.
    #[arg(long)]
    pub at: Option<String>,
}
