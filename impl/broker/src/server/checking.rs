//! Validates Produce records before the node sees them: inline if that is cheap, otherwise on a blocking thread.

use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::SystemTime;

use bytes::Bytes;
use tokio::sync::{Semaphore, watch};
use tokio::task::spawn_blocking;

use crate::node::{Checks, Request, Unchecked, timestamp};
use crate::security::session::Session;

/// The validator that all connections share.
#[derive(Clone, Debug)]
pub(super) struct Checking {
    /// On a cluster member it changes with the leadership.
    checks: watch::Receiver<Checks>,
    /// Limits concurrent validations of large or compressed batches, and so their memory.
    permits: Arc<Semaphore>,
}

impl Checking {
    pub(super) fn new(checks: watch::Receiver<Checks>) -> Self {
        let permits = available_parallelism().map_or(1, usize::from);
        Self {
            checks,
            permits: Arc::new(Semaphore::new(permits)),
        }
    }

    /// `None` if validation panicked.
    pub(super) async fn request(&self, frame: Bytes, session: &Arc<Session>) -> Option<Request> {
        let unchecked = match Unchecked::read_in(frame, session) {
            Ok(unchecked) => unchecked,
            Err(other) => return Some(Request::new(other, Arc::clone(session))),
        };
        let checks = self.checks.borrow().clone();
        if !unchecked.takes_long() && !checks.may_recompress(&unchecked) {
            return Some(checks.check(unchecked, timestamp(SystemTime::now())));
        }
        let permit = Arc::clone(&self.permits).acquire_owned().await.ok()?;

        let checked = spawn_blocking(move || {
            let _permit = permit;
            checks.check(unchecked, timestamp(SystemTime::now()))
        });
        checked.await.ok()
    }
}
