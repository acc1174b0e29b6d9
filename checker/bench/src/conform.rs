//! `fencepost bench conform`: lockstep throughput, in steps per second, of the model against the production state machines.

use super::rows::{Row, fastest, print};
use crate::args::Bench;
use fencepost_lockstep::{self as lockstep, DEFAULT, MUTATION, Options};
use fencepost_model::exit::{Exit, Failure};
use std::time::Instant;

/// Runs the cases of `conform --profile mutation`, or with `--large` the default ones, on all CPU cores.
pub(crate) fn run(args: &Bench, json: bool) -> Result<Exit, Failure> {
    let cases = if args.large { DEFAULT } else { MUTATION };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let row = fastest(args.repeats(), || {
        let began = Instant::now();
        let report = lockstep::run(cases, Options::default());
        let seconds = began.elapsed().as_secs_f64();
        if !report.ok {
            let message =
                "the model and the implementation diverge; run `fencepost conform` for details";
            return Err(Failure::Internal(message.to_owned()));
        }
        let states = report.runs.iter().map(|run| run.model_states).sum();
        let edges = report.runs.iter().map(|run| run.edges).sum();
        Ok(Row::of("steps_compared", threads, states, edges, seconds))
    })?;
    print(&[row], json)?;
    Ok(Exit::AsExpected)
}
