//! Polling with a timeout.

use std::time::{Duration, Instant};

const MIN_INTERVAL: Duration = Duration::from_millis(2);
const MAX_INTERVAL: Duration = Duration::from_millis(50);

/// Repeats `attempt` until it returns a value, at growing intervals. Returns `None` after the timeout.
pub fn poll<T>(timeout: Duration, mut attempt: impl FnMut() -> Option<T>) -> Option<T> {
    let start = Instant::now();
    loop {
        let value = attempt();
        if value.is_some() || start.elapsed() >= timeout {
            return value;
        }
        std::thread::sleep((MIN_INTERVAL + start.elapsed() / 10).min(MAX_INTERVAL));
    }
}

/// Whether `condition` becomes true before the timeout.
pub fn poll_until(timeout: Duration, mut condition: impl FnMut() -> bool) -> bool {
    poll(timeout, || condition().then_some(())).is_some()
}

/// Repeats `attempt` until it returns a value, for tests.
///
/// # Panics
/// After the timeout, naming `what`.
#[track_caller]
pub fn wait_for<T>(what: &str, timeout: Duration, attempt: impl FnMut() -> Option<T>) -> T {
    match poll(timeout, attempt) {
        Some(value) => value,
        None => panic!("timed out after {timeout:?} waiting for {what}"),
    }
}

/// Waits until `condition` is true, for tests.
///
/// # Panics
/// After the timeout, naming `what`.
#[track_caller]
pub fn wait_until(what: &str, timeout: Duration, mut condition: impl FnMut() -> bool) {
    wait_for(what, timeout, || condition().then_some(()));
}
