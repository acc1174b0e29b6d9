//! The command line, as clap reads it.

mod backup;
mod broker;
mod chaos;
mod cluster;
mod conform;
mod simulate;
mod txn;

pub(crate) use backup::{Backup, Restore};
pub(crate) use broker::{LogFormat, Serve};
pub(crate) use chaos::{Chaos, Compared, RecordsFormat};
pub(crate) use cluster::{Cluster, ClusterAccess, ClusterInit, ClusterRecover};
pub(crate) use conform::{Conform, ConformProfile};
pub(crate) use simulate::{ProfileArg, Simulate};
pub(crate) use txn::{Audit, Hanging, Txn, TxnCommand};

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use fencepost_bench::Bench;
use fencepost_incident::Explain;
use fencepost_model::args::{OutputOptions, help};
use fencepost_model::wrap;
use std::path::PathBuf;

/// A bounded model checker, conformance suite and broker for Kafka transactions.
#[derive(Debug, Parser)]
#[command(name = "fencepost", version, arg_required_else_help = true)]
#[command(help_template = help::template::<Command>(), max_term_width = wrap::COLUMNS)]
#[command(
    after_help = "Exit codes: 0 everything as expected, 1 a finding, 2 usage or unreadable input, \
                  3 no broker responds, 4 internal error.\nResults go to stdout, progress to stderr."
)]
pub struct Arguments {
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
    #[command(flatten)]
    pub(crate) output: OutputOptions,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Model(fencepost_model::args::Command),
    /// Prove atomicity, fencing and exactly-once offsets for systems of any size. Needs z3.
    #[command(after_help = "Example:\n  fencepost prove --mutant M19b\n\n\
        The solver is `z3` on the PATH, or the program that the variable Z3 names.\n\
        Exit codes: 0 proved, 1 a step breaks the induction, a refinement or a theorem, 2 no solver or no result.")]
    Prove(Prove),
    #[command(flatten)]
    Explorer(fencepost_explorer::Command),
    /// Find a model trace that explains a recording or Kafka tool output.
    #[command(after_help = "Example:\n  fencepost explain hanging.txt --rules tv2")]
    Explain(Explain),
    /// Print the responses observed from Apache Kafka 4.4.0.
    #[command(after_help = "Example:\n  fencepost answers EndTxn v5")]
    Answers(Answers),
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
        after_help = "Example:\n  fencepost chaos --input orders --output invoices --group billing \\\n    -- python3 app.py\n\n\
                      Exit codes: 0 exactly once in every tested run, 1 a violation, 2 nothing was checked or inconclusive."
    )]
    Chaos(Chaos),
    /// Create a replicated cluster, and show or change its members.
    #[command(
        subcommand,
        after_help = "Example:\n  fencepost cluster status --bootstrap localhost:9092"
    )]
    Cluster(Cluster),
    /// Take a consistent backup of a running broker or cluster.
    ///
    /// Each run adds a generation to the directory, and copies only what has changed. With an authorizer, it needs a super user.
    #[command(after_help = "Example:\n  fencepost backup --bootstrap localhost:9092 --to backup")]
    Backup(Backup),
    /// Verify a backup, and make a new broker or cluster from it.
    ///
    /// The result has another cluster ID and cannot contact the original. Exits with 1 if the backup is corrupt.
    #[command(after_help = "Example:\n  fencepost restore --from backup --to restored")]
    Restore(Restore),
    /// List, describe, audit or abort a cluster's transactions.
    #[command(after_help = "Example:\n  fencepost txn hanging --bootstrap localhost:9092")]
    Txn(Txn),
    /// Benchmark the broker, the state machines or the model checker.
    #[command(after_help = "Example:\n  fencepost bench broker --producers 8 --seconds 10")]
    Bench(Bench),
    /// Print a shell completion script.
    #[command(after_help = "Example:\n  fencepost completions bash")]
    Completions {
        /// The shell.
        shell: Shell,
    },
    /// Print the manual page.
    #[command(after_help = "Example:\n  fencepost man | man -l -")]
    Man,
}

/// The arguments that every command with `--bootstrap` shares.
#[derive(Clone, Debug, Args)]
pub(crate) struct ClientArgs {
    /// A client properties file with the TLS and SASL settings, under Java's or librdkafka's names.
    #[arg(long, value_name = "FILE", global = true)]
    pub command_config: Option<PathBuf>,
}

/// `fencepost answers`.
#[derive(Debug, Args)]
pub(crate) struct Answers {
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

/// The replay target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum On {
    /// The model.
    Spec,
    /// The implementation.
    Impl,
}

/// `fencepost replay`.
#[derive(Debug, Args)]
#[command(mut_arg("command_config", |it| it.requires("bootstrap")))]
pub(crate) struct Replay {
    /// A trace file, or the name of a built-in trace, a scenario, a defect or a ticket.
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
pub(crate) struct Record {
    /// The bootstrap broker of the cluster to record.
    #[arg(long, value_name = "HOST:PORT")]
    pub bootstrap: String,
    /// TLS and SASL.
    #[command(flatten)]
    pub client: ClientArgs,
    /// The bootstrap address for clients; port 0 picks a free port. Each further broker gets a free port. Clients
    /// connect without TLS. With --command-config this must be a loopback address. Clients act as the principal of
    /// that file, if it has one, and must then run as your Unix user.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:0")]
    pub listen: String,
    /// The output file: one JSON event per line, without record keys or values. An existing one is saved as FILE.1, FILE.2 and so on.
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
}

/// `fencepost validate`.
#[derive(Debug, Args)]
pub(crate) struct Validate {
    /// A recording written by `fencepost record`; `-` for stdin.
    pub recording: PathBuf,
    /// The cluster's finalized `transaction.version`.
    #[arg(long, value_name = "N", default_value = "2", value_parser = clap::value_parser!(u8).range(0..=2))]
    pub transaction_version: u8,
    /// Accept that idle transactional IDs, producer state and committed offsets expire, and that compaction removes batches. Recordings have
    /// no timestamps or keys, so this also accepts a broker that loses them.
    #[arg(long)]
    pub allow_expiry: bool,
}

/// `fencepost prove`.
#[derive(Debug, Args)]
pub(crate) struct Prove {
    /// Enable this mutant, and show the step that breaks the proof.
    #[arg(long, value_name = "ID")]
    pub mutant: Option<String>,
    /// Print an execution that violates a theorem without this assumption. Needs no solver.
    #[arg(long, value_name = "ASSUMPTION", conflicts_with = "mutant")]
    pub without: Option<String>,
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
            let example = example.replace("\\\n", "");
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
