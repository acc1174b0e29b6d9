//! Abandons a run on an unresponsive broker, rather than timing out in every case.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use super::context::Stop;

/// The limit of consecutive timeouts, per concurrent case.
const ENOUGH: usize = 3;

/// Why the rest is skipped.
pub(super) const GIVEN_UP: &str = "abandoned: the broker has stopped responding";

/// Why the case that was running then has no verdict.
pub(super) const BROKER_GONE: &str = "the broker has stopped responding";

/// Why the rest is skipped on a broker that responds.
pub(super) const OUT_OF_TIME: &str = "the run reached its time limit";

/// Counts consecutive cases without a response.
#[derive(Debug)]
pub(super) struct Watchdog {
    in_a_row: AtomicUsize,
    enough: usize,
}

impl Watchdog {
    pub(super) fn new(at_once: usize) -> Self {
        Self {
            in_a_row: AtomicUsize::new(0),
            enough: ENOUGH * at_once.max(1),
        }
    }

    /// Whether the run is abandoned.
    pub(super) fn is_over(&self) -> bool {
        self.in_a_row.load(Relaxed) >= self.enough
    }

    /// Abandons the run.
    pub(super) fn give_up(&self) {
        self.in_a_row.store(self.enough, Relaxed);
    }

    /// Records a case's outcome, unless it did not run.
    pub(super) fn record(&self, stop: Option<&Stop>) {
        let is_silent = match stop {
            Some(Stop::Skip(_)) => return,
            Some(Stop::ResponseFailure(unread)) => unread.is_unresponsive(),
            Some(Stop::Wrong(_) | Stop::Unclear(_)) | None => false,
        };
        // A late response does not revive an abandoned run.
        let _ = self.in_a_row.try_update(Relaxed, Relaxed, |cases| {
            (cases < self.enough).then_some(if is_silent { cases + 1 } else { 0 })
        });
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Error, ErrorKind};

    use super::*;
    use fencepost_client::WireError;

    #[test]
    fn only_consecutive_timeouts_abandon_a_run() {
        let no_response: Stop = WireError::Io(Error::from(ErrorKind::WouldBlock)).into();
        let garbage: Stop = WireError::Malformed("ends too early".to_owned()).into();
        let skipped = Stop::Skip("the broker lacks EndTxn v5".to_owned());
        let watchdog = Watchdog::new(1);
        for other in [Some(&garbage), None] {
            for stop in [Some(&no_response), Some(&no_response), other] {
                watchdog.record(stop);
                assert!(!watchdog.is_over());
            }
        }
        for stop in [&no_response, &no_response, &skipped, &no_response] {
            assert!(!watchdog.is_over());
            watchdog.record(Some(stop));
        }
        watchdog.record(None);
        assert!(watchdog.is_over(), "three cases without a response");
    }
}
