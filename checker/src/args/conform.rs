//! The arguments of `fencepost conform`.

use super::ClientArgs;
use clap::{Args, ValueEnum};
use fencepost_conformance::suite::{Configuration, Format, Level, UnknownFormat};
use fencepost_model::args::{RulesArg, Shard, help};
use std::path::PathBuf;

/// Which scenarios `conform` takes where none is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ConformProfile {
    /// The default scenarios of `check`: every transition in lockstep, and a sample of the larger replays on the broker.
    Default,
    /// A few small scenarios that cover every action, random walks through large ones, and the wire-level cases against
    /// an in-process broker.
    Mutation,
    /// Every state of every default scenario of `check`.
    Nightly,
    /// Every pair of faults on one producer.
    Pairs,
}

/// `fencepost conform`.
#[derive(Clone, Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("Compare our state machines with the model", "scenario rules profile traces verbose"),
    ("Compare Kafka's coordinator with the model", "kafka-classes rule"),
    ("Test a broker over the wire", "bootstrap command-config restart kafka serve transaction-version probe"),
    ("Select a broker's cases", "walk seed parallel level list"),
    ("A broker's verdict and reports", "known-failures write-known-failures guarantees report"),
]))]
pub(crate) struct Conform {
    /// Scenarios: names, files, or lines joined by `;`. With a broker or --list: case IDs, areas or glob patterns, such as 'end/1?' or 'tour/*'.
    /// `overflow` selects those that reach the last epochs, and 'workload/N' runs concurrent clients with seed N.
    #[arg(value_name = "NAME")]
    pub names: Vec<String>,
    /// Read a scenario from a file.
    #[arg(long = "scenario", value_name = "FILE", conflicts_with_all = ["broker", "list", "probe"])]
    pub files: Vec<PathBuf>,
    /// The rule set of in-process runs: by default `fencepost`, the broker as it ships, and `all` with --kafka-classes. Kafka's
    /// rule sets omit what the broker does around its state machines, such as the connection fence.
    #[arg(long, ignore_case = true)]
    pub rules: Option<RulesArg>,
    /// Compare the model with Apache Kafka's coordinator classes, and search its Java producer (needs a JDK).
    /// Maven resolves a version, which may also be a classpath entry, as in patched/classes:4.4.0.
    #[arg(long, value_name = "VERSION|CLASSPATH", conflicts_with_all = ["names", "files", "profile", "shard", "traces", "broker",
          "command_config", "transaction_version", "walk", "seed", "parallel", "level", "known_failures", "report", "list", "probe"])]
    pub kafka_classes: Option<String>,
    /// With --kafka-classes: change a rule of the model, as the patch under test should; `fencepost rules` lists them.
    #[arg(long, value_name = "KEY=VALUE")]
    pub rule: Vec<String>,
    /// The scenario set of in-process runs.
    #[arg(long, ignore_case = true, default_value = "default")]
    pub profile: ConformProfile,
    /// In the summary of in-process runs, list the deliberate differences from Kafka and what was not compared.
    #[arg(long, conflicts_with_all = ["broker", "list", "probe", "kafka_classes"])]
    pub verbose: bool,
    /// Execute only every Nth run or case, starting with the Ith, as in 1/4.
    #[arg(long, value_name = "I/N", conflicts_with_all = ["list", "probe", "walk"])]
    pub shard: Option<Shard>,
    /// Write a JUnit report.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Save each in-process divergence as a trace and an HTML page in this directory.
    #[arg(long, value_name = "DIR")]
    pub traces: Option<PathBuf>,
    /// Test this broker, or the first reachable one of a comma-separated list. Exits 2 if every case is skipped.
    #[arg(long, group = "broker", value_name = "HOST:PORT", conflicts_with_all = ["list", "probe"])]
    pub bootstrap: Option<String>,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
    /// With --bootstrap: also run the recovery cases. This shell command must kill that broker, start it again on its data, and exit.
    #[arg(long, value_name = "COMMAND", requires = "bootstrap", conflicts_with_all = ["kafka", "serve", "list", "probe", "kafka_classes"])]
    pub restart: Option<String>,
    /// Start Apache Kafka (needs Java and Maven) and test it: one-node, two-brokers or replicated-log.
    #[arg(long, value_name = "CONFIGURATION", value_parser = configuration, group = "broker",
          conflicts_with_all = ["bootstrap", "list", "probe"])]
    pub kafka: Option<Configuration>,
    /// Start `fencepost serve` and test it, including the cases that kill and restart it.
    #[arg(long, group = "broker", conflicts_with_all = ["bootstrap", "list", "probe"])]
    pub serve: bool,
    /// The `transaction.version` of the broker that --serve or --kafka starts (default 2). With --bootstrap, exit 2 unless the
    /// broker has this version.
    #[arg(long, value_name = "N", requires = "broker",
          value_parser = clap::value_parser!(i16).range(0..=2))]
    pub transaction_version: Option<i16>,
    /// Run random walks of the model against the broker, for at least this many requests.
    #[arg(long, value_name = "EXCHANGES")]
    pub walk: Option<u32>,
    /// The seed of the first walk; later walks increment it.
    #[arg(long, value_name = "N", default_value = "1", requires = "walk")]
    pub seed: u64,
    /// How many cases and walks run concurrently; by default 1 case and 4 walks.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub parallel: Option<u16>,
    /// Which cases to run against the broker: core, full, admin, fault, 2pc or slow.
    #[arg(long, value_name = "LEVEL", value_parser = level)]
    pub level: Option<Level>,
    /// Expected failures, one `ID  # reason` per line. A listed case that passes fails the run.
    #[arg(long, value_name = "FILE")]
    pub known_failures: Option<PathBuf>,
    /// Write the cases that did not pass to a file for --known-failures.
    #[arg(long, value_name = "FILE", requires = "broker")]
    pub write_known_failures: Option<PathBuf>,
    /// Exit 1 only if a guarantee is broken, whatever the differences from Kafka, and 2 if the run cannot tell.
    #[arg(long, requires = "broker")]
    pub guarantees: bool,
    /// Write a report of the cases: junit, json, csv, html or text.
    #[arg(long, value_name = "FORMAT=FILE", value_parser = report_file)]
    pub report: Vec<ReportFile>,
    /// List the cases.
    #[arg(long, conflicts_with = "probe")]
    pub list: bool,
    /// Report which levels this broker can run, and what it lacks for the others.
    #[arg(long, value_name = "HOST:PORT")]
    pub probe: Option<String>,
}

impl Conform {
    /// The rules under which our implementation is compared.
    pub(crate) fn own_rules(&self) -> RulesArg {
        self.rules.unwrap_or(RulesArg::Fencepost)
    }
}

/// A report to write: `FORMAT=FILE`.
#[derive(Clone, Debug)]
pub(crate) struct ReportFile {
    pub format: Format,
    pub path: PathBuf,
}

/// Reads `FORMAT=FILE`.
pub(super) fn report_file(text: &str) -> Result<ReportFile, String> {
    let (format, path) = text
        .split_once('=')
        .ok_or_else(|| format!("`{text}` is not FORMAT=FILE"))?;
    Ok(ReportFile {
        format: format.parse().map_err(|e: UnknownFormat| e.to_string())?,
        path: PathBuf::from(path),
    })
}

/// Parses a level name.
pub(super) fn level(word: &str) -> Result<Level, String> {
    Level::parse(word).ok_or_else(|| {
        let words = Level::ALL.map(Level::name).join(", ");
        format!("no level `{word}`; expected one of {words}")
    })
}

/// Parses a configuration name.
pub(super) fn configuration(word: &str) -> Result<Configuration, String> {
    Configuration::parse(word).ok_or_else(|| {
        let words = Configuration::ALL.map(Configuration::name).join(", ");
        format!("no configuration `{word}`; expected one of {words}")
    })
}
