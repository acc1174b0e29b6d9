//! Makes producers wait while segment writes lag behind the journal.
//!
//! A connection waits before it passes a Produce request on, and reads nothing more meanwhile. To the node that is a slow network,
//! so no request overtakes another of its connection.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use fencepost_storage::Reader;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A longer lag means that segments cannot be written. The node's error then tells a client more than its own timeout would.
const MAX_LAG: Duration = Duration::from_secs(10);

/// Shared by all connections.
#[derive(Clone, Debug, Default)]
pub(super) struct Backpressure(Arc<Mutex<Lag>>);

#[derive(Debug, Default)]
struct Lag {
    /// `None` for a broker without a data directory.
    logs: Option<Reader>,
    since: Option<Instant>,
}

impl Backpressure {
    /// Follows the backlog of these logs. A cluster member replaces its logs when it installs a snapshot.
    pub(super) fn watch(&self, logs: Reader) {
        self.lock().logs = Some(logs);
    }

    pub(super) async fn wait(&self) {
        while self.must_wait() {
            sleep(POLL_INTERVAL).await;
        }
    }

    fn must_wait(&self) -> bool {
        let mut lag = self.lock();
        if !lag.logs.as_ref().is_some_and(Reader::is_behind) {
            lag.since = None;
            return false;
        }
        lag.since.get_or_insert_with(Instant::now).elapsed() < MAX_LAG
    }

    fn lock(&self) -> MutexGuard<'_, Lag> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
