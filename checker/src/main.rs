//! The `fencepost` binary.

use clap::Parser;
use fencepost_checker::{Arguments, execute};
use fencepost_model::args::help;
use fencepost_model::reports;
use std::process::ExitCode;

/// A search makes millions of small allocations, which take half as long as with the system allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let arguments = Arguments::try_parse().unwrap_or_else(|error| {
        if error.use_stderr() {
            reports::fail_unparsed(error.to_string());
        }
        help::exit(&error)
    });
    execute(&arguments)
}
