//! The command line, as clap reads it.

mod bench;
mod broker;
mod check;
mod conform;
mod limits;
mod simulate;
mod txn;

pub use bench::{Bench, BrokerLoad, FsyncArg, LoadArg, Rival, Subject};
pub use broker::Serve;
pub use check::{Check, CheckProfile, Mode, Switch};
pub use conform::{Conform, ConformProfile};
pub use limits::Limits;
use limits::time;
pub use simulate::Simulate;
pub use txn::{Audit, Hanging, Txn, TxnCommand};

use crate::own::Own;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use fencepost_spec::scenario::RuleSet;
use std::path::PathBuf;
use std::time::Duration;

/// Where `fencepost explore` listens unless it is told otherwise.
pub const DEFAULT_ADDRESS: &str = "127.0.0.1:3000";

/// Kafka transactions with a proof beside them.
#[derive(Debug, Parser)]
#[command(name = "fencepost", version, arg_required_else_help = true)]
#[command(
    after_help = "Exit codes: 0 everything as expected, 1 a finding, 2 usage or unreadable input, \
                  3 no broker answers, 4 internal error.\nResults go to stdout, progress to stderr."
)]
pub struct Arguments {
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
    /// Print the result as JSON.
    #[arg(long, global = true)]
    pub json: bool,
    /// Show progress on stderr even where it is no terminal.
    #[arg(long, global = true)]
    pub progress: bool,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Search the scenarios exhaustively and judge every property.
    Check(Check),
    /// List the scenarios, with their bounds, or print some as files.
    Scenarios(Scenarios),
    /// List the rules of the protocol, each with its value, what else it may be, and its source.
    Rules(RulesShown),
    /// Search the likeliest way to a state that you describe: little goes wrong on it, and it is short.
    Find(Find),
    /// List the properties, with their sources, witnesses and mutants.
    Properties(Properties),
    /// Judge the ledger of mutants.
    Mutants(Mutants),
    /// Show how it can have come to what a recording or Kafka's own tools show.
    Explain(Explain),
    /// Print a decision table, as the model has it.
    Table(Table),
    /// Print what Apache Kafka 4.4.0 answered, request by request.
    Answers(Answers),
    /// Say which cells of the decision tables the scenarios reach.
    Coverage(Coverage),
    /// Open scenarios, mutants and traces in stateright's Explorer.
    Explore(Explore),
    /// Serve one model to `explore`.
    #[command(hide = true)]
    ServeModel(ServeModel),
    /// Replay a trace.
    Replay(Replay),
    /// Record what clients and a broker say to each other, as a proxy between them.
    Record(Record),
    /// Judge the broker of a recorded run: is what it answered a behaviour of the model?
    ///
    /// Whatever clients ask is taken as it is. Requests that were refused are counted, and a commit without a batch
    /// that was refused is warned of.
    Validate(Validate),
    /// Turn a trace into a chart or into another tool's format.
    Export(Export),
    /// Run the production cores in lockstep with the model, or judge a broker case by case.
    Conform(Conform),
    /// Run the broker's own code on a simulated disk, clock and network, and judge what clients see.
    Simulate(Simulate),
    /// Run a broker that unmodified Kafka clients use.
    Serve(Serve),
    /// List the transactions of a cluster, describe one, or end it by force.
    Txn(Txn),
    /// Measure.
    Bench(Bench),
    /// Print the script with which a shell completes these commands.
    Completions(Completions),
    /// Print the manual page: `fencepost man | man -l -` shows it.
    Man,
}

/// Which rules to run under.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RulesArg {
    /// `transaction.version` 0 and 1.
    Tv1,
    /// `transaction.version` 2.
    Tv2,
    /// From TV1 to TV2 inside the run.
    Upgrade,
    /// All of them.
    All,
}

impl RulesArg {
    /// The rule sets meant.
    pub fn sets(self) -> Vec<RuleSet> {
        match self {
            Self::Tv1 => vec![RuleSet::Tv1],
            Self::Tv2 => vec![RuleSet::Tv2],
            Self::Upgrade => vec![RuleSet::Upgrade],
            Self::All => RuleSet::ALL.to_vec(),
        }
    }
}

/// Which scenarios to run where none is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ProfileArg {
    /// The set of less than a minute.
    Default,
    /// The large set.
    Nightly,
}

/// `fencepost scenarios`.
#[derive(Debug, Args)]
pub struct Scenarios {
    /// Print these as files, which `--scenario FILE` reads; of those that no file describes, what the list says.
    #[arg(value_name = "SCENARIO")]
    pub names: Vec<String>,
}

/// `fencepost rules`.
#[derive(Debug, Args)]
pub struct RulesShown {
    /// Only rules with these words in their names, as in `verification` or `end_txn`; by default all of them.
    #[arg(value_name = "WORD")]
    pub words: Vec<String>,
}

/// `fencepost find`.
#[derive(Debug, Args)]
pub struct Find {
    /// What the state is like, as in "p0 last stable offset < high watermark forever and id 0 CompleteCommit".
    #[arg(required_unless_present = "list")]
    pub condition: Option<String>,
    /// Where to look: scenarios by name; by default all of the default profile.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// List what can be asked, with examples.
    #[arg(long)]
    pub list: bool,
    /// Under which rules.
    #[arg(long, ignore_case = true, default_value = "tv2")]
    pub rules: RulesArg,
    /// Scenarios and rules of one's own.
    #[command(flatten)]
    pub own: Own,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
    /// Tell every step.
    #[arg(long, short)]
    pub verbose: bool,
}

/// `fencepost explain`.
#[derive(Debug, Args)]
pub struct Explain {
    /// A file of `fencepost record`, or what `kafka-transactions.sh` or `kafka-dump-log.sh` printed.
    pub file: PathBuf,
    /// Where to look: scenarios by name; by default all of the default profile, those with the fewest faults first.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Under which rules.
    #[arg(long, ignore_case = true, default_value = "all")]
    pub rules: RulesArg,
    /// Scenarios and rules of one's own.
    #[command(flatten)]
    pub own: Own,
    /// The bounds; without any a run is stopped at 50,000 states.
    #[command(flatten)]
    pub limits: Limits,
    /// Tell every step.
    #[arg(long, short)]
    pub verbose: bool,
}

/// `fencepost properties`.
#[derive(Debug, Args)]
pub struct Properties {
    /// Only these, by id, as in S2; by default all of them.
    #[arg(value_name = "PROPERTY")]
    pub ids: Vec<String>,
    /// Save the shortest witness of each as a trace.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
}

/// `fencepost mutants`.
#[derive(Debug, Args)]
pub struct Mutants {
    /// Mutants by id; by default all of them.
    #[arg(value_name = "ID")]
    pub ids: Vec<String>,
    /// Only list them.
    #[arg(long)]
    pub list: bool,
    /// In place of the mutants, try every other value of every rule; with names, of the rules that begin so.
    #[arg(long, conflicts_with_all = ["list", "traces"])]
    pub values: bool,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
    /// Save the shortest counterexamples as traces.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
}

/// `fencepost table`.
#[derive(Debug, Args)]
pub struct Table {
    /// The request, by Kafka's name or as a trace writes it: EndTxn or end_txn.
    #[arg(value_name = "REQUEST")]
    pub request: String,
    /// Under which rules.
    #[arg(long, ignore_case = true, default_value = "all")]
    pub rules: RulesArg,
    /// Rules of one's own: those that a scenario changes, and those changed by hand.
    #[command(flatten)]
    pub own: Own,
}

/// `fencepost answers`.
#[derive(Debug, Args)]
pub struct Answers {
    /// Words that a line must have: a request, its version, a state, an error. Without any, the areas are listed.
    #[arg(value_name = "WORD")]
    pub words: Vec<String>,
    /// The `transaction.version` of the Kafka that was asked.
    #[arg(long, value_name = "N", default_value = "2", value_parser = clap::value_parser!(i16).range(0..=2))]
    pub transaction_version: i16,
    /// Only where Kafka does not do what the KIPs and its public sources promise.
    #[arg(long)]
    pub differing: bool,
}

/// `fencepost coverage`.
#[derive(Debug, Args)]
pub struct Coverage {
    /// Scenarios by name; by default those of the default profile and those that mutants name.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Scenarios and rules of one's own: which cells they reach.
    #[command(flatten)]
    pub own: Own,
    /// Search nothing: only print the grid of pairs of faults.
    #[arg(long, conflicts_with_all = ["scenarios", "files", "changes"])]
    pub pairs: bool,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
}

impl Coverage {
    /// Whether nothing is chosen or changed, so that every cell has to be reached.
    pub fn is_of_all(&self) -> bool {
        self.scenarios.is_empty() && self.own.files.is_empty() && self.own.changes.is_empty()
    }
}

/// `fencepost explore`.
#[derive(Debug, Args)]
pub struct Explore {
    /// A scenario by name, or a trace file, which opens at its last step; without one, the start
    /// page with all there is.
    #[arg(value_name = "SCENARIO|TRACE")]
    pub target: Option<String>,
    /// Under which rules; by default the scenario's last rule set.
    #[arg(long, ignore_case = true)]
    pub rules: Option<RulesArg>,
    /// A scenario and rules of one's own.
    #[command(flatten)]
    pub own: Own,
    /// With this mutant on, at the end of its counterexample where the ledger has one.
    #[arg(long, value_name = "ID")]
    pub mutant: Option<String>,
    /// Search the shortest counterexample of this property and open it.
    #[arg(long, value_name = "PROPERTY")]
    pub at: Option<String>,
    /// Where to listen; loopback only. Port 0 takes a free one.
    #[arg(long, value_name = "HOST:PORT", default_value = DEFAULT_ADDRESS)]
    pub address: String,
    /// List the traces under this folder, in place of the current one.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
    /// How many models are open at a time, each in a process of its own.
    #[arg(long, value_name = "N", default_value = "4", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub models: u16,
    /// Close a model that was not asked for this long, as in 90s, 5m or 1h. It opens again by itself.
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
}

/// On what to replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum On {
    /// The model.
    Spec,
    /// The implementation.
    Impl,
}

/// `fencepost replay`.
#[derive(Debug, Args)]
pub struct Replay {
    /// The trace: a file, or one of those that --list names.
    #[arg(required_unless_present = "list")]
    pub trace: Option<PathBuf>,
    /// List the traces that the program has with it.
    #[arg(long, conflicts_with_all = ["trace", "on", "bootstrap"])]
    pub list: bool,
    /// On what.
    #[arg(long, ignore_case = true, default_value = "spec")]
    pub on: On,
    /// Drive its requests over the wire and judge the answers of this broker, where a client can cause every step.
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "on")]
    pub bootstrap: Option<String>,
}

/// `fencepost record`.
#[derive(Debug, Args)]
pub struct Record {
    /// The broker.
    #[arg(long, value_name = "HOST:PORT")]
    pub bootstrap: String,
    /// Where clients connect. Port 0 takes a free one.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:0")]
    pub listen: String,
    /// The recording: one event a line, as JSON.
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
}

/// `fencepost validate`.
#[derive(Debug, Args)]
pub struct Validate {
    /// A file of `fencepost record`.
    pub recording: PathBuf,
    /// The cluster's finalized `transaction.version`.
    #[arg(long, value_name = "N", default_value = "2", value_parser = clap::value_parser!(u8).range(0..=2))]
    pub transaction_version: u8,
}

/// What to export to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// A Mermaid sequence diagram.
    Mermaid,
    /// An SVG sequence chart.
    Svg,
    /// Apalache's Informal Trace Format.
    Itf,
    /// Graphviz.
    Dot,
    /// Steps, states and changes as JSON.
    Json,
}

/// `fencepost export`.
#[derive(Debug, Args)]
pub struct Export {
    /// The trace: a file, or one of those that `fencepost replay --list` names.
    pub trace: PathBuf,
    /// To what.
    #[arg(long, ignore_case = true)]
    pub format: Format,
}

/// `fencepost completions`.
#[derive(Debug, Args)]
pub struct Completions {
    /// The shell.
    pub shell: Shell,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        use clap::CommandFactory;
        Arguments::command().debug_assert();
    }
}
