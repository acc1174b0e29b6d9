//! The command line, as clap reads it.

mod bench;
mod broker;
mod chaos;
mod check;
mod client;
mod cluster;
mod conform;
mod help;
mod limits;
mod shard;
mod simulate;
mod txn;

pub use bench::{Bench, BrokerLoad, ClientArg, FsyncArg, LoadArg, Rival, Subject};
pub use broker::Serve;
pub use chaos::{Chaos, Compared};
pub use check::{Check, CheckProfile, Mode, Switch};
pub use client::ClientArgs;
pub use cluster::{Cluster, ClusterAccess, ClusterInit};
pub use conform::{Conform, ConformProfile};
pub use limits::Limits;
use limits::time;
pub use shard::Shard;
pub use simulate::Simulate;
pub use txn::{Audit, Hanging, Txn, TxnCommand};

use crate::own::Own;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use fencepost_spec::scenario::{Entry, RuleSet};
use std::path::PathBuf;
use std::time::Duration;

/// The default listen address of `fencepost explore`.
pub const DEFAULT_ADDRESS: &str = "127.0.0.1:3000";

/// A bounded model checker, conformance suite and broker for Kafka transactions.
#[derive(Debug, Parser)]
#[command(name = "fencepost", version, arg_required_else_help = true)]
#[command(help_template = help::template::<Command>())]
#[command(
    after_help = "Exit codes: 0 everything as expected, 1 a finding, 2 usage or unreadable input, \
                  3 no broker responds, 4 internal error.\nResults go to stdout, progress to stderr."
)]
pub struct Arguments {
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Print the result as JSON.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Show progress on stderr even if it is not a terminal.
    #[arg(long, global = true)]
    pub(crate) progress: bool,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Model-check scenarios against every property, within their bounds.
    #[command(after_help = "Example:\n  fencepost check leaderless --rules tv2")]
    Check(Check),
    /// List the scenarios and their bounds, or print one as a file.
    #[command(after_help = "Example:\n  fencepost scenarios timer-once")]
    Scenarios(Scenarios),
    /// List the protocol's rules, their possible values and their sources.
    #[command(after_help = "Example:\n  fencepost rules verification")]
    Rules(RulesShown),
    /// Find a short trace with few faults that satisfies a condition.
    #[command(after_help = "Example:\n  fencepost find \"EndTxn returns PRODUCER_FENCED\" zombie")]
    Find(Find),
    /// List the invariants and liveness properties.
    #[command(after_help = "Example:\n  fencepost properties S5")]
    Properties(Properties),
    /// Check that the properties detect each bug injected into the model.
    #[command(after_help = "Example:\n  fencepost mutants M08")]
    Mutants(Mutants),
    /// Find a model trace that explains a recording or Kafka tool output.
    #[command(after_help = "Example:\n  fencepost explain hanging.txt --rules tv2")]
    Explain(Explain),
    /// Print the model's decision table for a request.
    #[command(after_help = "Example:\n  fencepost table EndTxn --rules tv2")]
    Table(Table),
    /// Print the responses observed from Apache Kafka 4.4.0.
    #[command(after_help = "Example:\n  fencepost answers EndTxn v5")]
    Answers(Answers),
    /// Report which decision-table cells the scenarios reach.
    #[command(after_help = "Example:\n  fencepost coverage timer-once")]
    Coverage(Coverage),
    /// Browse scenarios, counterexamples and traces in a web browser.
    #[command(after_help = "Example:\n  fencepost explore leaderless --at S1")]
    Explore(Explore),
    /// Serve one model to `explore`.
    #[command(hide = true)]
    ServeModel(ServeModel),
    /// Replay a trace on the model, the implementation or a broker.
    #[command(after_help = "Example:\n  fencepost replay S1_leaderless_tv2.trace")]
    Replay(Replay),
    /// Record the traffic between clients and a broker, as a proxy.
    #[command(
        after_help = "Example:\n  fencepost record --bootstrap localhost:9092 --out run.jsonl"
    )]
    Record(Record),
    /// Check a broker's recorded responses against the model.
    ///
    /// Client requests are not checked. Rejected requests are counted, and a warning is printed when a transaction
    /// commits without one of its batches because that batch was rejected.
    #[command(after_help = "Example:\n  fencepost validate run.jsonl")]
    Validate(Validate),
    /// Convert a trace to an HTML page, a chart or another tool's format.
    #[command(
        after_help = "Example:\n  fencepost export S1_leaderless_tv2.trace --format html > trace.html"
    )]
    Export(Export),
    /// Test a broker, or our state machines, for conformance to the model.
    #[command(
        after_help = "Example:\n  fencepost conform --bootstrap localhost:9092 --junit report.xml"
    )]
    Conform(Conform),
    /// Run the broker in a deterministic simulation with injected faults.
    #[command(after_help = "Example:\n  fencepost simulate --seeds 100")]
    Simulate(Simulate),
    /// Run a broker for unmodified Kafka clients.
    #[command(after_help = "Example:\n  fencepost serve --data-dir data --listen 127.0.0.1:9092")]
    Serve(Serve),
    /// Test an application for exactly-once processing under injected faults.
    #[command(
        after_help = "Example:\n  fencepost chaos --input orders --output invoices --group billing -- python3 app.py\n\n\
                      Exit codes: 0 exactly once in every tested run, 1 a violation, 2 nothing was checked or inconclusive."
    )]
    Chaos(Chaos),
    /// Create a replicated cluster, and show or change its members.
    #[command(
        subcommand,
        after_help = "Example:\n  fencepost cluster status --bootstrap localhost:9092"
    )]
    Cluster(Cluster),
    /// List, describe, audit or abort a cluster's transactions.
    #[command(after_help = "Example:\n  fencepost txn hanging --bootstrap localhost:9092")]
    Txn(Txn),
    /// Benchmark the broker, the state machines or the model checker.
    #[command(after_help = "Example:\n  fencepost bench broker --producers 8 --seconds 10")]
    Bench(Bench),
    /// Print a shell completion script.
    #[command(after_help = "Example:\n  fencepost completions bash")]
    Completions(Completions),
    /// Print the manual page.
    #[command(after_help = "Example:\n  fencepost man | man -l -")]
    Man,
}

/// Which rules to run under.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RulesArg {
    /// `transaction.version` 0 and 1.
    Tv1,
    /// `transaction.version` 2.
    Tv2,
    /// TV2 with the fixes for its known violations.
    Tv2Fixed,
    /// From TV1 to TV2 inside the run.
    Upgrade,
    /// All of Kafka's: tv1, tv2 and upgrade.
    All,
}

impl RulesArg {
    /// The scenario with the fixes applied, if they are selected.
    pub fn applied_to(self, entry: &'static Entry) -> &'static Entry {
        if self == Self::Tv2Fixed {
            entry.fixed()
        } else {
            entry
        }
    }

    /// The rule sets meant.
    pub fn sets(self) -> Vec<RuleSet> {
        match self {
            Self::Tv1 => vec![RuleSet::Tv1],
            Self::Tv2 | Self::Tv2Fixed => vec![RuleSet::Tv2],
            Self::Upgrade => vec![RuleSet::Upgrade],
            Self::All => RuleSet::ALL.to_vec(),
        }
    }
}

/// Which scenarios to run where none is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ProfileArg {
    /// The quick set.
    Default,
    /// The large set.
    Nightly,
}

/// `fencepost scenarios`.
#[derive(Debug, Args)]
pub struct Scenarios {
    /// Print these in the format of `--scenario FILE`. Journal and offsets scenarios have none: their bounds are printed.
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
    /// The condition, such as "p0 last stable offset < high watermark forever and id 0 CompleteCommit".
    #[arg(required_unless_present = "list")]
    pub condition: Option<String>,
    /// The scenarios to search; by default those of the default profile.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Save the trace in this directory.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
    /// List the forms of conditions, with examples.
    #[arg(long)]
    pub list: bool,
    /// The rule set.
    #[arg(long, ignore_case = true, default_value = "tv2")]
    pub rules: RulesArg,
    /// Custom scenarios and rules.
    #[command(flatten)]
    pub own: Own,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
    /// Print every step.
    #[arg(long, short)]
    pub verbose: bool,
}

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
    pub own: Own,
    /// The search limits; by default 50,000 states per scenario.
    #[command(flatten)]
    pub limits: Limits,
    /// Print every step.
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
    /// Try every alternative value of every rule instead; IDs then select rules by prefix.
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
    /// The rule set.
    #[arg(long, ignore_case = true, default_value = "all")]
    pub rules: RulesArg,
    /// Rule overrides, from a scenario or from `--rule`.
    #[command(flatten)]
    pub own: Own,
}

/// `fencepost answers`.
#[derive(Debug, Args)]
pub struct Answers {
    /// Words that a line must have: a request, its version, a state, an error. Without any, the areas are listed.
    #[arg(value_name = "WORD")]
    pub words: Vec<String>,
    /// The `transaction.version` at which Kafka was observed.
    #[arg(long, value_name = "N", default_value = "2", value_parser = clap::value_parser!(i16).range(0..=2))]
    pub transaction_version: i16,
    /// Show only responses that differ from the KIPs and Kafka's public sources.
    #[arg(long)]
    pub differing: bool,
}

/// `fencepost coverage`.
#[derive(Debug, Args)]
pub struct Coverage {
    /// Scenarios by name; by default those of the default profile and those that mutants name.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Custom scenarios and rules whose coverage to report.
    #[command(flatten)]
    pub own: Own,
    /// Print the grid of fault pairs without searching.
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
    /// page.
    #[arg(value_name = "SCENARIO|TRACE")]
    pub target: Option<String>,
    /// The rule set; by default the scenario's last rule set.
    #[arg(long, ignore_case = true)]
    pub rules: Option<RulesArg>,
    /// A custom scenario and rules.
    #[command(flatten)]
    pub own: Own,
    /// Enable this mutant, and open its counterexample if it has one.
    #[arg(long, value_name = "ID")]
    pub mutant: Option<String>,
    /// Find the shortest counterexample of this property and open it.
    #[arg(long, value_name = "PROPERTY")]
    pub at: Option<String>,
    /// The listen address; loopback only. Port 0 picks a free port.
    #[arg(long, value_name = "HOST:PORT", default_value = DEFAULT_ADDRESS)]
    pub address: String,
    /// List the traces under this directory instead of the current one.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
    /// The maximum number of open models, each in its own process.
    #[arg(long, value_name = "N", default_value = "4", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub models: u16,
    /// Stop a model's process after this idle time, such as 90s, 5m or 1h. It restarts on demand.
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

/// The replay target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum On {
    /// The model.
    Spec,
    /// The implementation.
    Impl,
}

/// `fencepost replay`.
#[derive(Debug, Args)]
#[command(mut_arg("command_config", |it| it.requires("bootstrap")))]
pub struct Replay {
    /// The trace: a file, or one of those that --list names.
    #[arg(required_unless_present = "list")]
    pub trace: Option<PathBuf>,
    /// List the built-in traces.
    #[arg(long, conflicts_with_all = ["trace", "on", "bootstrap"])]
    pub list: bool,
    /// What to replay it on.
    #[arg(long, ignore_case = true, default_value = "spec")]
    pub on: On,
    /// Send its requests to this broker and check the responses. Clients must be able to cause every step.
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "on")]
    pub bootstrap: Option<String>,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
}

/// `fencepost record`.
#[derive(Debug, Args)]
pub struct Record {
    /// The bootstrap broker of the cluster to record.
    #[arg(long, value_name = "HOST:PORT")]
    pub bootstrap: String,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
    /// The bootstrap address for clients; port 0 picks a free port. Each further broker gets a free port. Clients
    /// connect without TLS. With --command-config they act as its principal, so this must be a loopback address.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:0")]
    pub listen: String,
    /// The output file: one JSON event per line, without record keys or values.
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
}

/// `fencepost validate`.
#[derive(Debug, Args)]
pub struct Validate {
    /// A recording written by `fencepost record`; `-` for stdin.
    pub recording: PathBuf,
    /// The cluster's finalized `transaction.version`.
    #[arg(long, value_name = "N", default_value = "2", value_parser = clap::value_parser!(u8).range(0..=2))]
    pub transaction_version: u8,
    /// Accept that idle transactional IDs and committed offsets expire, and that compaction removes batches. Recordings have
    /// no timestamps or keys, so this also accepts a broker that loses them.
    #[arg(long)]
    pub allow_expiry: bool,
}

/// What to export to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// A self-contained page to step through in a browser.
    Html,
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
    /// The output format.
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

    #[test]
    fn every_command_is_listed_and_has_an_example_that_parses() {
        let program = <Arguments as clap::CommandFactory>::command();
        let help = program.clone().render_help().to_string();
        for command in program.get_subcommands().filter(|it| !it.is_hide_set()) {
            let name = command.get_name();
            assert!(help.contains(&format!("\n  {name} ")), "{name}");
            let example = command.get_after_help().expect(name).to_string();
            let line = example.split(['\n', '>', '|']).nth(1).expect(name);
            let words = line
                .split('"')
                .enumerate()
                .flat_map(|(at, part)| match at % 2 {
                    0 => part.split_whitespace().collect(),
                    _ => vec![part],
                });
            let parsed = program.clone().try_get_matches_from(words).expect(line);
            assert_eq!(parsed.subcommand_name(), Some(name));
        }
    }
}
