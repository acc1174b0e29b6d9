//! Chooses the node's thread by load.
//!
//! On the network thread, the node saves a lone producer two thread switches per request. On a thread of its own, it lets many
//! producers use a second core. The node's task moves between the two; connections never move.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;

use crate::node::ConnectionId;

const WINDOW: Duration = Duration::from_millis(100);
/// A request is *interleaved* if none of this many requests before it used its connection. A few producers, however fast, send
/// almost none of those, and idle connections send nothing.
const RECENT: usize = 8;
/// Interleaved requests per second from which the node has its own thread. It returns below half of that, so it does not flap.
const BUSY_RATE: u32 = 4_000;

/// Observes the node's requests.
pub(super) struct Load {
    recent: VecDeque<ConnectionId>,
    interleaved: u32,
    since: Instant,
    placement: Placement,
}

impl Load {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            recent: VecDeque::new(),
            interleaved: 0,
            since: now,
            placement: Placement::default(),
        }
    }

    pub(super) fn placement(&self) -> Placement {
        self.placement.clone()
    }

    pub(super) fn record(&mut self, connection: ConnectionId, received: Instant) {
        self.interleaved += u32::from(!self.recent.contains(&connection));
        self.recent.push_front(connection);
        self.recent.truncate(RECENT);
        let elapsed = received.saturating_duration_since(self.since);
        if elapsed < WINDOW {
            return;
        }
        let rate = f64::from(self.interleaved) / elapsed.as_secs_f64();
        let threshold = if self.placement.is_busy() {
            BUSY_RATE / 2
        } else {
            BUSY_RATE
        };
        self.placement.set_busy(rate >= f64::from(threshold));
        (self.interleaved, self.since) = (0, received);
    }
}

/// The decision of a [`Load`]. Only the node's task changes it, so it is enough to read it after each poll of that task.
#[derive(Clone, Default)]
pub(super) struct Placement(Arc<AtomicBool>);

impl Placement {
    fn is_busy(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    fn set_busy(&self, is_busy: bool) {
        self.0.store(is_busy, Ordering::Relaxed);
    }

    /// Runs the task on the caller's thread, and on `own` while it is busy. `None` if it panics there.
    pub(super) async fn run<T>(self, mut task: T, own: Handle) -> Option<T::Output>
    where
        T: Future<Output: Send> + Unpin + Send + 'static,
    {
        loop {
            let turn = self.clone().run_until_changed(task);
            let result = if self.is_busy() {
                own.spawn(turn).await.ok()?
            } else {
                turn.await
            };
            match result {
                Ok(output) => return Some(output),
                Err(unfinished) => task = unfinished,
            }
        }
    }

    async fn run_until_changed<T: Future + Unpin>(self, mut task: T) -> Result<T::Output, T> {
        let was_busy = self.is_busy();
        let changed = poll_fn(|_| {
            if self.is_busy() == was_busy {
                Poll::Pending
            } else {
                Poll::Ready(())
            }
        });
        tokio::select! {
            biased;
            output = &mut task => Ok(output),
            () = changed => Err(task),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::runtime::Runtime;
    use crate::server::timer::Timer;

    #[tokio::test]
    async fn the_node_has_its_own_thread_only_while_many_connections_are_busy() {
        let own = Runtime::start("own", 1).expect("a thread");
        let mut now = Instant::now();
        let mut load = Load::new(now);
        let placement = load.placement();
        let node = Box::pin(async move {
            let mut timer = Timer::default();
            let mut has_moved = Vec::new();
            for (connections, rate) in [
                (2, 20_000),
                (64, 3_000),
                (64, 20_000),
                (64, 3_000),
                (2, 20_000),
                (5_000, 9_000),
            ] {
                for request in 0..rate {
                    now += Duration::from_secs(1) / rate;
                    // Every fiftieth request is the long poll of an idle consumer.
                    let connection = if request % 50 == 0 {
                        request
                    } else {
                        request % connections
                    };
                    load.record(ConnectionId(connection.into()), now);
                }
                // A timer must still fire after its task has moved.
                let wait = std::future::pending::<()>();
                timer
                    .timeout(Instant::now(), Duration::from_millis(2), wait)
                    .await;
                tokio::task::yield_now().await;
                has_moved.push(std::thread::current().name() == Some("own"));
            }
            has_moved
        });
        let has_moved = placement.run(node, own.handle().clone()).await;
        assert_eq!(has_moved, Some(vec![false, false, true, true, false, true]));
    }
}
