//! `fencepost completions`: generates shell completion scripts.

use crate::args::{Arguments, Completions};
use crate::exit::{Exit, Failure};
use crate::output::say;
use clap::CommandFactory;

/// Prints the script of a shell.
pub fn run(args: &Completions) -> Result<Exit, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(
        args.shell,
        &mut Arguments::command(),
        "fencepost",
        &mut script,
    );
    say(&String::from_utf8_lossy(&script))?;
    Ok(Exit::AsExpected)
}
