//! One module for each command.

pub mod check;
mod coverage;
mod export;
pub mod find;
mod mutants;
mod properties;
pub mod replay;
mod rules;
mod scenarios;
mod table;
mod values;
mod variables;

use crate::args::{Command, OutputOptions};
use crate::exit::{Exit, Failure};
use crate::{reports, warnings};

/// Runs the command.
pub fn run(command: &Command, output: OutputOptions) -> Result<Exit, Failure> {
    let OutputOptions { json, progress } = output;
    match command {
        Command::Check(args) => reports::replacing("check", &args.junit, [], || {
            warnings::print_if_unoptimized();
            check::run(args, json, progress)
        }),
        Command::Scenarios(args) => scenarios::run(args, json),
        Command::Rules(args) => rules::run(args, json),
        Command::Find(args) => find::run(args, json, progress),
        Command::Properties(args) => properties::run(args, json),
        Command::Mutants(args) => mutants::run(args, json, progress),
        Command::Table(args) => table::run(args, json),
        Command::Coverage(args) => coverage::run(args, json, progress),
        Command::Export(args) => export::run(args),
    }
}
