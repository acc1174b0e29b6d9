//! `fencepost serve-model`: the process of one opened model, for `fencepost explore` alone.

use crate::args::ServeModel;
use crate::exit::{Exit, Failure};
use crate::explorer::{address, model_server};

/// Runs the command until EOF on standard input.
pub fn run(args: &ServeModel) -> Result<Exit, Failure> {
    let model = address::target(&args.scenario, &args.rules, &args.mutant)?;
    model_server::run(model)
}
