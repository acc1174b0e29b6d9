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

use fencepost_model::exit;
use std::process::ExitCode;

/// Runs a command. Results go to stdout, progress and errors to stderr.
pub fn execute(arguments: &Arguments) -> ExitCode {
    exit::conclude(commands::run(arguments))
}
