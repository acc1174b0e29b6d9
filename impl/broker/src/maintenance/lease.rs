//! Limits retention and compaction to the times at which a shard's topic configs are current.
//!
//! The controller acknowledges a change without waiting for a shard that is away, and a backup may predate it. Deleting records by
//! the former config could not be undone.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The member renews it, and the maintenance thread reads it. It expires by itself, because either may run first after a pause.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct DeletionLease {
    until_ms: Arc<AtomicU64>,
}

impl DeletionLease {
    pub(crate) fn set(&self, until: Duration) {
        self.until_ms
            .store(until.as_millis() as u64, Ordering::Relaxed);
    }

    pub(super) fn is_held(&self, now: Duration) -> bool {
        now < Duration::from_millis(self.until_ms.load(Ordering::Relaxed))
    }
}
