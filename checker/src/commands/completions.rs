//! `fencepost completions`: generates shell completion scripts.

use crate::args::Arguments;
use clap::CommandFactory;
use clap_complete::Shell;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_verbatim;

/// Prints the script of a shell.
pub(super) fn run(shell: Shell) -> Result<Exit, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "fencepost", &mut script);
    print_verbatim(&String::from_utf8_lossy(&script))?;
    Ok(Exit::AsExpected)
}
