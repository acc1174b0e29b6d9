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

/// The trace files that `--traces` has written to a directory. Each must have its page beside it.
pub(crate) fn saved_traces(directory: impl AsRef<std::path::Path>) -> Vec<std::path::PathBuf> {
    let entries = std::fs::read_dir(directory).expect("the directory exists");
    let mut traces = Vec::from_iter(entries.map(|entry| entry.expect("an entry").path()));
    traces.retain(|path| path.extension().is_some_and(|it| it == "trace"));
    for trace in &traces {
        let page = std::fs::read_to_string(trace.with_extension("html"));
        let has_chart = page.is_ok_and(|page| page.contains("id=\"chart\""));
        assert!(has_chart, "{} has no page", trace.display());
    }
    traces
}
