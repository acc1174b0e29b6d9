//! Reproduces the Java producer's race in which EndTxn overtakes the first batch, using a debugger.

use std::net::SocketAddr;

use super::Missing;
use super::runtime::java;

/// Returns `committed` or the producer's exception. See `tests/clients/java/EarlyCommit`.
///
/// # Errors
/// If its runtime is absent.
///
/// # Panics
/// If it does not run to its end.
pub fn early_commit(broker: SocketAddr) -> Result<String, Missing> {
    let mut program = java("4.4.0", "EarlyCommit")?;
    let output = program.args([&broker.to_string(), "early-commit"]).output();
    let output = output.expect("java runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
    let outcome = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    assert!(!outcome.is_empty(), "{said}");
    Ok(outcome)
}
