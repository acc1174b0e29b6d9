//! A value that a background thread reloads, so that network threads never wait for a file or a server.

use std::sync::mpsc::{self, RecvTimeoutError, SyncSender};
use std::sync::{Arc, PoisonError, RwLock};
use std::thread;
use std::time::Duration;

use tracing::warn;

/// The thread ends after this is dropped.
pub(crate) struct Refreshed<T> {
    current: Arc<RwLock<Arc<T>>>,
    wake: SyncSender<()>,
}

#[derive(Clone, Copy)]
pub(super) struct Schedule {
    pub(super) interval: Duration,
    /// The time until a failed reload is retried, and the least time between two expedited reloads.
    pub(super) backoff: Duration,
}

impl<T: Send + Sync + 'static> Refreshed<T> {
    /// `reload` returns `None` if nothing has changed. If it fails, the last value stays in use.
    pub(super) fn start(
        initial: T,
        schedule: Schedule,
        mut reload: impl FnMut() -> Result<Option<T>, String> + Send + 'static,
    ) -> Result<Self, String> {
        let current = Arc::new(RwLock::new(Arc::new(initial)));
        let shared = Arc::clone(&current);
        let (wake, woken) = mpsc::sync_channel(1);
        let backoff = schedule.backoff.min(schedule.interval);
        let run = move || {
            let (mut wait, mut last_error) = (schedule.interval, None);
            while woken.recv_timeout(wait) != Err(RecvTimeoutError::Disconnected) {
                match reload() {
                    Ok(value) => {
                        if let Some(value) = value {
                            *shared.write().unwrap_or_else(PoisonError::into_inner) =
                                Arc::new(value);
                        }
                        (wait, last_error) = (schedule.interval - backoff, None);
                    }
                    Err(error) => {
                        if last_error.as_ref() != Some(&error) {
                            warn!("reload failed, so the previous keys stay in use: {error}");
                        }
                        (wait, last_error) = (Duration::ZERO, Some(error));
                    }
                }
                thread::sleep(backoff);
            }
        };
        let thread = thread::Builder::new().name("fencepost-reload".to_owned());
        thread
            .spawn(run)
            .map_err(|error| format!("cannot start a thread: {error}"))?;
        Ok(Self { current, wake })
    }

    pub(crate) fn get(&self) -> Arc<T> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Requests a reload before the interval ends, without waiting for it.
    pub(super) fn expedite(&self) {
        // If the channel is full, a reload is already due.
        let _ = self.wake.try_send(());
    }
}
