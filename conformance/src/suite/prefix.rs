//! The prefix of every name that a run creates on a broker.

use std::time::{SystemTime, UNIX_EPOCH};

/// A prefix that no other run has: the clock's nanoseconds and the process.
pub(super) fn fresh_prefix() -> String {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_nanos());
    format!("fencepost-{:x}-{now:x}", std::process::id())
}
