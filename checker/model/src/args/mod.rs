//! The arguments of the commands that need only the model. Both binaries flatten [`Command`] into their own.

mod check;
pub mod help;
mod limits;
mod shard;
pub mod user_inputs;

pub use check::{Check, CheckProfile, Engine, Mode, Switch};
pub use limits::{Limits, time};
pub use shard::Shard;
pub use user_inputs::UserInputs;

use clap::{Args, Subcommand, ValueEnum};
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec_models::scenarios::Edit;
use help::example;
use std::path::PathBuf;

/// The options of every command.
#[derive(Clone, Copy, Debug, Args)]
pub struct OutputOptions {
    /// Print the result as JSON.
    #[arg(long, global = true)]
    pub json: bool,
    /// Show progress on stderr even if it is not a terminal.
    #[arg(long, global = true)]
    pub progress: bool,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Model-check scenarios against every property, within their bounds.
    #[command(after_help = example("check leaderless --rules tv2"))]
    Check(Check),
    /// List the scenarios and their bounds, or print one as a file.
    #[command(after_help = example("scenarios timer-once"))]
    Scenarios(Scenarios),
    /// List the protocol's rules, their possible values and the evidence for their defaults.
    #[command(after_help = example("rules verification"))]
    Rules(RulesArgs),
    /// Find a short trace with few faults that satisfies a condition.
    #[command(after_help = format!("{}\n\n{FIND_HELP}", example("find \"EndTxn returns PRODUCER_FENCED\" zombie")))]
    Find(Find),
    /// List the invariants and liveness properties.
    #[command(after_help = example("properties S5"))]
    Properties(Properties),
    /// Check that the properties detect each bug injected into the model.
    #[command(after_help = example("mutants M08"))]
    Mutants(Mutants),
    /// Print the model's decision table for a request.
    #[command(after_help = example("table EndTxn --rules tv2"))]
    Table(Table),
    /// Report which decision-table cells the scenarios reach.
    #[command(after_help = example("coverage timer-once"))]
    Coverage(Coverage),
    /// Convert a trace to an HTML page, a chart or another tool's format, or write test vectors.
    #[command(
        after_help = example("export S1_leaderless_tv2.trace --format html > trace.html")
    )]
    Export(Export),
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
    /// TV2 with the changes merged into Kafka since 4.4.0.
    Trunk,
    /// The rules of Fencepost's broker with its default settings, under TV1, TV2 and an upgrade.
    Fencepost,
    /// The same under TV1 only.
    FencepostTv1,
    /// The same in an upgrade only.
    FencepostUpgrade,
    /// From TV1 to TV2 inside the run.
    Upgrade,
    /// All of Kafka's: tv1, tv2 and upgrade.
    All,
}

impl RulesArg {
    /// The values of `--rules`.
    pub fn names() -> Vec<String> {
        let values = Self::value_variants().iter();
        let values = values.filter_map(ValueEnum::to_possible_value);
        values.map(|it| it.get_name().to_owned()).collect()
    }

    /// The value of `--rules` with this name, in any letter case.
    pub fn named(name: &str) -> Option<Self> {
        Self::from_str(name, true).ok()
    }

    /// The scenario under a variant of Kafka's rules, if one is selected.
    pub fn applied_to(self, entry: &Entry) -> Entry {
        match self {
            Self::Tv2Fixed => entry.fixed(),
            Self::Trunk => entry.on_trunk(),
            Self::Fencepost | Self::FencepostTv1 | Self::FencepostUpgrade => entry.on_fencepost(),
            Self::Tv1 | Self::Tv2 | Self::Upgrade | Self::All => entry.clone(),
        }
    }

    /// The name of the variant of Kafka 4.4.0's rules, if it selects one.
    pub fn variant(self) -> Option<&'static str> {
        match self {
            Self::Tv2Fixed => Some("tv2-fixed"),
            Self::Trunk => Some("trunk"),
            Self::Fencepost | Self::FencepostTv1 | Self::FencepostUpgrade => Some("fencepost"),
            Self::Tv1 | Self::Tv2 | Self::Upgrade | Self::All => None,
        }
    }

    /// Whether it selects the rules of our broker.
    pub fn is_fencepost(self) -> bool {
        self.variant() == Some("fencepost")
    }

    /// The rule sets meant.
    pub fn sets(self) -> Vec<RuleSet> {
        match self {
            Self::Tv1 | Self::FencepostTv1 => vec![RuleSet::Tv1],
            Self::Tv2 | Self::Tv2Fixed | Self::Trunk => vec![RuleSet::Tv2],
            Self::Upgrade | Self::FencepostUpgrade => vec![RuleSet::Upgrade],
            Self::All | Self::Fencepost => RuleSet::ALL.to_vec(),
        }
    }
}

const FIND_HELP: &str = "\
Exit codes: 0 found, 1 not found. If the search was inconclusive, `incomplete` in --json gives the reasons.";

/// `fencepost scenarios`.
#[derive(Debug, Args)]
pub struct Scenarios {
    /// Print these in the format of `--scenario FILE`. Journal and offsets scenarios have none: their bounds are printed.
    #[arg(value_name = "SCENARIO")]
    pub names: Vec<String>,
    /// Instead, list the faults that a scenario can have.
    #[arg(long, conflicts_with = "names")]
    pub faults: bool,
    /// Instead, list the variables that a condition or an invariant can name, in one scenario or in any.
    #[arg(long, conflicts_with = "faults")]
    pub variables: bool,
}

/// `fencepost rules`.
#[derive(Debug, Args)]
pub struct RulesArgs {
    /// Only rules with these words in their names, as in `verification` or `end_txn`; by default all of them.
    #[arg(value_name = "WORD")]
    pub words: Vec<String>,
}

/// `fencepost find`.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("What to search", "rules mutant scenario rule"),
    ("Reports", "verbose traces"),
]))]
pub struct Find {
    /// The condition, such as "p0 last stable offset < high watermark forever and id 0 CompleteCommit".
    #[arg(required_unless_present = "list")]
    pub condition: Option<String>,
    /// The scenarios to search; by default those of the default profile.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Save the trace and its HTML page in this directory.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
    /// List the forms of conditions, with examples.
    #[arg(long)]
    pub list: bool,
    /// The rule set.
    #[arg(long, ignore_case = true, default_value = "tv2")]
    pub rules: RulesArg,
    /// Enable this mutant.
    #[arg(long, value_name = "ID")]
    pub mutant: Option<String>,
    /// Custom scenarios and rules.
    #[command(flatten)]
    pub inputs: UserInputs,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
    /// Print every step.
    #[arg(long, short)]
    pub verbose: bool,
}

/// `fencepost properties`.
#[derive(Debug, Args)]
pub struct Properties {
    /// Only these, by name or ID, as in atomicity or S3; by default all of them.
    #[arg(value_name = "PROPERTY")]
    pub ids: Vec<String>,
    /// Save the shortest witness of each as a trace and an HTML page.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
}

/// `fencepost mutants`.
#[derive(Debug, Args)]
pub struct Mutants {
    /// Mutants by ID, or by a word of their description such as PrevProducerId; by default all of them.
    #[arg(value_name = "ID")]
    pub ids: Vec<String>,
    /// Only list them.
    #[arg(long)]
    pub list: bool,
    /// Try every alternative value of every rule instead; IDs then select rules by prefix. This leaves out the faults inside a
    /// broker, such as paused-handler, and "no handler throws" (S15).
    #[arg(long, conflicts_with_all = ["list", "traces"])]
    pub values: bool,
    /// The bounds.
    #[command(flatten)]
    pub limits: Limits,
    /// Save the shortest counterexamples as traces and HTML pages.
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
    pub inputs: UserInputs,
}

/// `fencepost coverage`.
#[derive(Debug, Args)]
pub struct Coverage {
    /// Scenarios by name; by default those of the default profile and those that mutants name.
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Custom scenarios and rules whose coverage to report.
    #[command(flatten)]
    pub inputs: UserInputs,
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
        self.scenarios.is_empty() && self.inputs.files.is_empty() && self.inputs.changes.is_empty()
    }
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
    /// Steps, responses, states and changes as JSON.
    Json,
    /// Test vectors for a coordinator, a partition or a group, as JSON Lines.
    Vectors,
}

/// `fencepost export`.
#[derive(Debug, Args)]
pub struct Export {
    /// A trace file, or the name of a built-in trace, a scenario, a defect or a ticket. Test vectors take a scenario, or nothing
    /// for the default set.
    pub trace: Option<PathBuf>,
    /// The output format.
    #[arg(long, ignore_case = true)]
    pub format: Format,
}

#[cfg(test)]
impl Check {
    /// Parses the words that follow `check`.
    pub(crate) fn from_flags(flags: &str) -> Self {
        use clap::FromArgMatches;
        let command = Self::augment_args(clap::Command::new("check").no_binary_name(true));
        let matches = command.try_get_matches_from(flags.split(' '));
        Self::from_arg_matches(&matches.expect(flags)).expect(flags)
    }
}
