//! The `fencepost-model` binary: the commands of `fencepost` that need only the model, without its build time.

use clap::error::ContextKind;
use clap::{Parser, Subcommand};
use fencepost_model::args::{OutputOptions, help};
use fencepost_model::exit::{self, Exit, Failure};
use fencepost_model::interrupt::LongWork;
use fencepost_model::progress::Heartbeat;
use fencepost_model::{commands, reports, wrap};
use std::path::PathBuf;
use std::process::ExitCode;

/// A bounded model checker for Kafka transactions. `fencepost` adds the broker and the tools for real clusters.
#[derive(Debug, Parser)]
#[command(name = "fencepost-model", version, arg_required_else_help = true)]
#[command(help_template = help::template::<Command>(), max_term_width = wrap::COLUMNS)]
#[command(
    after_help = "Exit codes: 0 everything as expected, 1 a finding, 2 usage or unreadable input, \
                  4 internal error.\nResults go to stdout, progress to stderr."
)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    output: OutputOptions,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Model(fencepost_model::args::Command),
    #[command(flatten)]
    Explorer(fencepost_explorer::Command),
    /// Replay a trace on the model.
    #[command(after_help = help::example("replay S1_leaderless_tv2.trace"))]
    Replay {
        /// A trace file, or the name of a built-in trace, a scenario, a defect or a ticket.
        #[arg(required_unless_present = "list")]
        trace: Option<PathBuf>,
        /// List the built-in traces.
        #[arg(long, conflicts_with = "trace")]
        list: bool,
    },
}

fn parse() -> Result<Arguments, Failure> {
    Arguments::try_parse().map_err(|error| {
        if error.use_stderr() {
            reports::fail_unparsed(error.to_string());
        }
        let unknown = error.get(ContextKind::InvalidSubcommand);
        match unknown.map(ToString::to_string) {
            Some(name) if help::is_command(&name) => Failure::Usage(format!(
                "`{name}` is a command of `fencepost`. Install it with `cargo install --locked --path checker`"
            )),
            _ => help::exit(&error),
        }
    })
}

fn run(Arguments { command, output }: Arguments) -> Result<Exit, Failure> {
    match &command {
        Command::Model(command) => {
            let _work = LongWork::start(output.json, output.progress);
            commands::run(command, output)
        }
        Command::Explorer(command) => {
            let is_for_user = matches!(command, fencepost_explorer::Command::Explore(_));
            let _heartbeat = is_for_user.then(|| Heartbeat::until_output(output.progress));
            fencepost_explorer::run(command, output.json)
        }
        Command::Replay { trace, .. } => match trace {
            Some(trace) => commands::replay::run(trace, output.json),
            None => commands::replay::list(output.json, None),
        },
    }
}

fn main() -> ExitCode {
    exit::conclude(parse().and_then(run))
}
