//! Polling.

use std::time::{Duration, Instant};

/// Reached only by a failing test.
pub const TIMEOUT: Duration = Duration::from_secs(90);

#[track_caller]
pub fn wait_for<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(value) = poll() {
            return value;
        }
        assert!(start.elapsed() < TIMEOUT, "timed out waiting for {what}");
        std::thread::sleep(Duration::from_millis(20) + start.elapsed() / 10);
    }
}

#[track_caller]
pub fn wait_until(what: &str, mut is_ready: impl FnMut() -> bool) {
    wait_for(what, || is_ready().then_some(()));
}
