//! The `fencepost` binary.

use clap::Parser;
use fencepost_checker::{Arguments, execute};
use std::io::{self, Write};
use std::process::ExitCode;

/// A search makes millions of small allocations, which take half as long as with the system allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    execute(&Arguments::parse()).unwrap_or_else(|error| {
        // If stderr is closed, the exit code still reports the error.
        let _ = writeln!(io::stderr(), "error: {error}");
        error.exit_code()
    })
}
