//! One file for each command.

mod answers;
mod backup;
mod chaos;
mod cluster;
mod completions;
mod conform;
pub(crate) mod conform_any_input;
mod conform_broker;
mod conform_classes;
mod conform_divergence;
mod conform_in_process;
mod conform_journal;
mod conform_lockstep;
mod conform_plan;
mod conform_scenarios;
mod conform_scope;
mod conform_summary;
mod man;
mod prove;
mod record;
mod replay;
mod replay_broker;
mod replay_impl;
mod replay_shards;
mod replay_verdict;
mod restore;
mod serve;
pub(crate) mod simulate;
mod txn;
mod validate;

use crate::args::{Arguments, Command};
use crate::open_files;
use fencepost_explorer::Command as ExplorerCommand;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::interrupt::LongWork;
use fencepost_model::progress::Heartbeat;
use fencepost_model::{reports, warnings};

/// Runs the command.
pub(crate) fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let (json, progress) = (arguments.output.json, arguments.output.progress);
    // These can take more than a few seconds to reach their verdict.
    let _work = match &arguments.command {
        Command::Model(_)
        | Command::Prove(_)
        | Command::Explain(_)
        | Command::Replay(_)
        | Command::Validate(_)
        | Command::Conform(_)
        | Command::Simulate(_)
        | Command::Txn(_) => Some(LongWork::start(json, progress)),
        _ => None,
    };
    // These have no cases for Ctrl-C to report, or report them on their own.
    let _heartbeat = match &arguments.command {
        Command::Chaos(_)
        | Command::Backup(_)
        | Command::Restore(_)
        | Command::Cluster(_)
        | Command::Bench(_) => Some(Heartbeat::start(progress)),
        Command::Explorer(ExplorerCommand::Explore(_)) => Some(Heartbeat::until_output(progress)),
        _ => None,
    };
    match &arguments.command {
        Command::Model(command) => fencepost_model::commands::run(command, arguments.output),
        Command::Prove(args) => prove::run(args, arguments.output),
        Command::Explorer(command) => fencepost_explorer::run(command, json),
        Command::Explain(args) => fencepost_incident::explain(args, json, progress),
        Command::Answers(args) => answers::run(args, json),
        Command::Replay(args) => replay::run(args, json),
        Command::Record(args) => record::run(args),
        Command::Validate(args) => validate::run(args, json),
        Command::Conform(args) => conform::run(args, json),
        Command::Simulate(args) => simulate::run(args, json, progress),
        Command::Cluster(args) => cluster::run(args, json),
        Command::Backup(args) => backup::run(args, json),
        Command::Restore(args) => restore::run(args, json),
        Command::Serve(args) => serve::run(args, json),
        Command::Chaos(args) => reports::replacing("chaos", &args.junit, [], || {
            chaos::run(args, json, progress)
        }),
        Command::Txn(args) => txn::run(args, json),
        Command::Bench(args) => {
            warnings::print_if_unoptimized();
            open_files::allow_many();
            fencepost_bench::run(args, json)
        }
        Command::Completions { shell } => completions::run(*shell),
        Command::Man => man::run(),
    }
}
