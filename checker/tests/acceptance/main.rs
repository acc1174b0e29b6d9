//! The binary's main claims, end to end. Plain `cargo test` runs them, so they may need nothing but Rust and must stay quick.

mod fail_over;
mod vectors;
mod verdicts;
mod wire_suite;

use std::process::Command;

use fencepost_tests::program::program;
use serde_json::Value;

/// Runs `fencepost` with these space-separated arguments, requires it to pass, and returns its JSON report.
#[track_caller]
fn passing_report(arguments: &str) -> Value {
    let output = Command::new(program())
        .args(arguments.split(' '))
        .arg("--json")
        .output()
        .expect("the program runs");
    assert!(
        output.status.success(),
        "`fencepost {arguments}` failed ({}). Run it to see why.\n{}",
        output.status,
        String::from_utf8_lossy(&output.stderr)
    );
    serde_json::from_slice(&output.stdout).expect("stdout is JSON")
}
