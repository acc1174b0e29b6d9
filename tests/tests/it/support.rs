//! Running the program.

use std::process::{Command, Output};

pub(crate) use fencepost_tests::program::{program, root};

/// Runs the program with these arguments.
pub(crate) fn fencepost(arguments: &[&str]) -> Output {
    command(arguments).output().expect("the program runs")
}

/// The program with these arguments, not yet started.
pub(crate) fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(program());
    command
        .args(arguments)
        .current_dir(root())
        .env("NO_COLOR", "1");
    command
}

/// The exit code.
pub(crate) fn code(output: &Output) -> i32 {
    output
        .status
        .code()
        .expect("the program was not killed by a signal")
}

/// Stdout as JSON.
pub(crate) fn json(output: &Output) -> serde_json::Value {
    serde_json::from_slice(&output.stdout).expect("stdout is JSON")
}

/// Stderr as text.
pub(crate) fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}
