//! Polling with the experiments' timeout.

use std::time::Duration;

use fencepost_harness::wait;

/// Reached only by a failing test.
pub(super) const TIMEOUT: Duration = Duration::from_secs(90);

#[track_caller]
pub(super) fn wait_for<T>(what: &str, poll: impl FnMut() -> Option<T>) -> T {
    wait::wait_for(what, TIMEOUT, poll)
}

#[track_caller]
pub(super) fn wait_until(what: &str, is_ready: impl FnMut() -> bool) {
    wait::wait_until(what, TIMEOUT, is_ready);
}
