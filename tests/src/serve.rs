//! `fencepost serve` as a child process of a test.

pub use fencepost_conformance::suite::Serve;

use crate::port::free_address;
use crate::program::program;

/// Starts a broker on a port that no concurrent test can take while the broker is down.
///
/// # Panics
/// If it does not start.
#[must_use]
pub fn restartable(arguments: &[&str]) -> Serve {
    let data = tempfile::tempdir().expect("a temporary directory");
    Serve::start_at(program(), arguments, data, free_address()).expect("the broker starts")
}
