//! The implementation of the `fencepost` command: parse [`Arguments`] with clap and pass them to [`execute`].
//!
//! `model` puts the protocol, journal and offsets models behind one trait. `search` and `traces` run them and return
//! results that no longer depend on the model. `commands`, `export` and `explorer` present those results.

mod args;
mod bootstrap;
mod bounds;
mod causes;
mod cells;
mod clues;
mod commands;
mod exit;
mod explorer;
mod export;
mod file_kind;
mod grid;
mod input;
mod ledger;
mod model;
mod modes;
mod numbers;
mod open_files;
mod output;
mod own;
mod parallel;
mod progress;
mod recording;
mod run;
mod search;
mod select;
mod shipped;
mod tables;
mod traces;
mod ways;

pub use args::Arguments;

use std::process::ExitCode;

/// Runs a command. Results go to stdout, progress to stderr.
///
/// # Errors
/// If the command produced no result. A finding is a result, with exit code 1.
pub fn execute(arguments: &Arguments) -> Result<ExitCode, Error> {
    let result = commands::run(arguments);
    progress::clear();
    result.map(ExitCode::from).map_err(Error)
}

/// Why a command produced no result.
#[derive(Debug, thiserror::Error)]
#[error("{}", exit::abbreviated(&.0.to_string()))]
pub struct Error(exit::Failure);

impl Error {
    /// 2 for invalid arguments or input, 3 if no broker responds, 4 for an internal error.
    pub fn exit_code(&self) -> ExitCode {
        self.0.exit().into()
    }
}
