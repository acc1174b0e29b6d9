//! `fencepost bench`: benchmarks of the search engine, lockstep, the state machines and the broker. Not a stable API.

#![doc(hidden)]

mod args;
mod broker;
mod conform;
mod rows;
mod state_machines;

pub use args::Bench;

use args::Subject;
use fencepost_model::exit::{Exit, Failure};

/// Runs the command.
pub fn run(args: &Bench, json: bool) -> Result<Exit, Failure> {
    args.check()?;
    match args.subject {
        Subject::Search => fencepost_search_bench::run(args.repeats().into(), args.large, json),
        Subject::Conform => conform::run(args, json),
        Subject::Core => state_machines::run(args, json),
        Subject::Broker => broker::run(&args.broker, json),
    }
}
