//! Notices that the replication engine has stopped reporting, as it does when an fsync hangs.

use std::time::Duration;

use fencepost_cluster::Config;

#[derive(Debug)]
pub(super) struct Watchdog {
    /// The engine reports at least this often.
    interval: Duration,
    limit: Duration,
    checked: Duration,
    silence: Duration,
}

impl Watchdog {
    pub(super) fn new(config: &Config, now: Duration) -> Self {
        Self {
            interval: 2 * config.heartbeat(),
            limit: config.unreachable_after(),
            checked: now,
            silence: Duration::ZERO,
        }
    }

    pub(super) fn reported(&mut self) {
        self.silence = Duration::ZERO;
    }

    /// While the caller's own thread is busy, reports wait in its queue. So a gap between two calls counts as one interval at most.
    pub(super) fn has_expired(&mut self, now: Duration) -> bool {
        self.silence += now.saturating_sub(self.checked).min(self.interval);
        self.checked = now;
        self.silence >= self.limit
    }

    pub(super) fn wakes(&self) -> Duration {
        self.checked + self.interval
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::engine_config;

    #[test]
    fn only_the_engines_silence_counts() {
        let config = engine_config(1);
        let mut watchdog = Watchdog::new(&config, Duration::ZERO);
        let start = Duration::from_secs(60);
        assert!(!watchdog.has_expired(start));
        watchdog.reported();
        while !watchdog.has_expired(watchdog.wakes()) {}
        let took = watchdog.checked - start;
        assert!(
            (config.unreachable_after()..config.unreachable_after() + watchdog.interval)
                .contains(&took)
        );
    }
}
