//! `fencepost bench`: one file for each thing that is measured.

mod broker;
mod conform;
mod core;
mod default_set;
mod rows;
mod search;

use crate::args::{Bench, Subject};
use fencepost_model::exit::{Exit, Failure};

/// Runs the command.
pub fn run(args: &Bench, json: bool) -> Result<Exit, Failure> {
    args.check()?;
    match args.subject {
        Subject::Search => search::run(args, json),
        Subject::Conform => conform::run(args, json),
        Subject::Core => core::run(args, json),
        Subject::Broker => broker::run(&args.broker, json),
    }
}
