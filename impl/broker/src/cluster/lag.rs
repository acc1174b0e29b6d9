//! Decides when a follower leaves the ISR.

use std::time::Duration;

use fencepost_cluster::{Config, Status};

/// Kafka's default `replica.lag.time.max.ms`.
const MAX_LAG: Duration = Duration::from_secs(30);

/// Since when this node has had a leader without being in sync with it.
#[derive(Debug, Default)]
pub(super) struct Lag {
    since: Option<Duration>,
    is_excessive: bool,
}

impl Lag {
    /// Returns whether [`Self::is_excessive`] has changed.
    pub(super) fn update(&mut self, status: &Status, config: &Config, now: Duration) -> bool {
        let lags = status.leader.is_some() && !status.is_in_sync;
        self.since = lags.then(|| self.since.unwrap_or(now));
        // A node that is not in sync already trails by that long.
        let is_excessive = self
            .since
            .is_some_and(|it| now - it + config.unreachable_after() >= MAX_LAG);
        std::mem::replace(&mut self.is_excessive, is_excessive) != is_excessive
    }

    pub(super) fn is_excessive(&self) -> bool {
        self.is_excessive
    }
}
