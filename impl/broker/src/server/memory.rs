//! `queued.max.request.bytes`: memory for requests, shared by all connections.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Bytes per semaphore permit.
const UNIT: usize = 1024;

/// Memory for requests without a response. It is acquired as bytes arrive, so announcing a large request reserves nothing.
#[derive(Clone, Debug)]
pub(super) struct Memory {
    shared: Arc<Semaphore>,
    /// Lets one request exceed the limit, or partly read requests could deadlock.
    last: Arc<Semaphore>,
}

impl Memory {
    pub(super) fn new(bytes: usize) -> Self {
        Self {
            shared: Arc::new(Semaphore::new(units(bytes) as usize)),
            last: Arc::new(Semaphore::new(1)),
        }
    }

    /// Acquires memory for the first bytes of a request.
    pub(super) async fn begin(&self, bytes: usize) -> Share<'_> {
        let acquired = tokio::select! {
            biased;
            some = Arc::clone(&self.shared).acquire_many_owned(units(bytes)) => (some, false),
            all = Arc::clone(&self.last).acquire_owned() => (all, true),
        };
        let (Ok(held), is_last) = acquired else {
            unreachable!("these semaphores are never closed")
        };
        Share {
            memory: self,
            held,
            is_last,
        }
    }
}

/// The memory of one request.
#[derive(Debug)]
pub(super) struct Share<'a> {
    memory: &'a Memory,
    held: OwnedSemaphorePermit,
    is_last: bool,
}

impl Share<'_> {
    /// Acquires more.
    pub(super) async fn grow(&mut self, bytes: usize) {
        if self.is_last {
            return;
        }
        let more = self.memory.begin(bytes).await;
        if more.is_last {
            *self = more;
        } else {
            self.held.merge(more.held);
        }
    }

    /// The memory is released when the permit is dropped.
    pub(super) fn keep(self) -> OwnedSemaphorePermit {
        self.held
    }
}

fn units(bytes: usize) -> u32 {
    u32::try_from(bytes / UNIT + 1).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn poll<T>(future: impl Future<Output = T>) -> Option<T> {
        match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(it) => Some(it),
            Poll::Pending => None,
        }
    }

    #[test]
    fn requests_that_are_half_read_do_not_wait_for_each_other() {
        let memory = Memory::new(4 * UNIT);
        let [mut one, mut other] =
            [1, 2].map(|_| poll(memory.begin(UNIT)).expect("within the limit"));
        assert!(
            poll(one.grow(2 * UNIT)).is_some(),
            "one request may exceed the limit"
        );
        assert!(poll(one.grow(100 * UNIT)).is_some());
        assert!(
            poll(other.grow(2 * UNIT)).is_some(),
            "the first request released its shared memory"
        );
        assert!(poll(other.grow(UNIT)).is_none());
        drop(one.keep());
        assert!(poll(other.grow(UNIT)).is_some());
    }
}
