//! Where the time of a request goes.

use std::time::{Duration, Instant};

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Stage {
    /// From a request's last byte until the node's thread takes it.
    Queue,
    /// On the node's thread.
    Handling,
    /// From a single node's response until the journal has what it depends on.
    Disk,
    /// One quorum round of a leader.
    Quorum,
    /// From a marker or a verification for another shard until its response or failure.
    Shard,
}

impl Stage {
    const ALL: [Self; 5] = [
        Self::Queue,
        Self::Handling,
        Self::Disk,
        Self::Quorum,
        Self::Shard,
    ];

    fn label(self) -> &'static str {
        match self {
            Self::Queue => "queue",
            Self::Handling => "handling",
            Self::Disk => "disk",
            Self::Quorum => "quorum",
            Self::Shard => "shard",
        }
    }
}

/// A histogram for each stage. The default records nothing, and reads no clock.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stages(Option<[Histogram; Stage::ALL.len()]>);

impl Stages {
    pub(super) fn new(registry: &mut Registry) -> Self {
        // From 16 µs, because handling is much quicker than a whole request, to 17 s.
        let buckets: fn() -> Histogram = || Histogram::new(exponential_buckets(0.000_016, 2.0, 21));
        let family = Family::new_with_constructor(buckets);
        let histograms =
            Stage::ALL.map(|stage| family.get_or_create(&[("stage", stage.label())]).clone());
        registry.register(
            "fencepost_stage_time_seconds",
            "Time that requests spend in each stage: queue, handling, disk, quorum or shard",
            family,
        );
        Self(Some(histograms))
    }

    pub(crate) fn start(&self) -> Option<Instant> {
        self.0.as_ref().map(|_| Instant::now())
    }

    pub(crate) fn end(&self, stage: Stage, start: Option<Instant>) {
        if let Some((_, start)) = self.0.as_ref().zip(start) {
            self.record(stage, start.elapsed());
        }
    }

    pub(crate) fn record(&self, stage: Stage, time: Duration) {
        if let Some(histograms) = &self.0 {
            histograms[stage as usize].observe(time.as_secs_f64());
        }
    }
}
