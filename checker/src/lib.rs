//! The implementation of the `fencepost` command: parse [`Arguments`] with clap and pass them to [`execute`].
//!
//! This crate holds arguments, dispatch and printing. The model's commands are in `fencepost-model`, `explore` in
//! `fencepost-explorer`, `explain` in `fencepost-incident`, `txn` and `cluster` in `fencepost-admin`, and `bench` in
//! `fencepost-bench`.

mod args;
mod bootstrap;
mod commands;
mod failure;
mod open_files;

pub use args::Arguments;

use fencepost_model::{exit, progress};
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
