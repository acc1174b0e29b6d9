//! One file for each command.

mod answers;
mod bench;
mod chaos;
mod check;
mod cluster;
mod completions;
mod conform;
pub mod conform_broker;
mod conform_journal;
mod coverage;
mod explain;
mod explore;
mod export;
mod find;
mod man;
mod mutants;
mod properties;
mod record;
mod replay;
mod replay_impl;
mod replay_list;
mod rules;
mod scenarios;
mod serve;
mod serve_model;
mod simulate;
mod table;
mod txn;
mod validate;
mod values;

use crate::args::{Arguments, Command};
use crate::exit::{Exit, Failure};

/// Runs the command.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let (json, progress) = (arguments.json, arguments.progress);
    match &arguments.command {
        Command::Check(args) => check::run(args, json, progress),
        Command::Scenarios(args) => scenarios::run(args, json),
        Command::Rules(args) => rules::run(args, json),
        Command::Explain(args) => explain::run(args, json, progress),
        Command::Find(args) => find::run(args, json, progress),
        Command::Properties(args) => properties::run(args, json),
        Command::Mutants(args) => mutants::run(args, json, progress),
        Command::Table(args) => table::run(args, json),
        Command::Answers(args) => answers::run(args, json),
        Command::Coverage(args) => coverage::run(args, json, progress),
        Command::Explore(args) => explore::run(args, json),
        Command::ServeModel(args) => serve_model::run(args),
        Command::Replay(args) => replay::run(args, json),
        Command::Record(args) => record::run(args),
        Command::Validate(args) => validate::run(args, json),
        Command::Conform(args) => conform::run(args, json),
        Command::Export(args) => export::run(args),
        Command::Simulate(args) => simulate::run(args, json, progress),
        Command::Cluster(args) => cluster::run(args, json),
        Command::Serve(args) => serve::run(args, json),
        Command::Chaos(args) => chaos::run(args, json, progress),
        Command::Txn(args) => txn::run(args, json),
        Command::Bench(args) => bench::run(args, json),
        Command::Completions(args) => completions::run(args),
        Command::Man => man::run(),
    }
}
