//! A timeout for a wait that is repeated with every request.

use std::pin::Pin;
use std::time::{Duration, Instant};

use tokio::time::{Sleep, sleep_until};

/// A later deadline might not fit an `Instant`.
const LONGEST_WAIT: Duration = Duration::from_secs(100 * 365 * 86_400);

/// Stays in tokio's timer wheel between waits. Postponing it is one atomic write, whereas `tokio::time::timeout` locks the wheel twice.
#[derive(Debug, Default)]
pub(super) struct Timer(Option<Pin<Box<Sleep>>>);

impl Timer {
    /// `None` if `limit` has passed since `start` before the future completes.
    pub(super) async fn timeout<T>(
        &mut self,
        start: Instant,
        limit: Duration,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        let deadline = (start + limit.min(LONGEST_WAIT)).into();
        let sleep = self
            .0
            .get_or_insert_with(|| Box::pin(sleep_until(deadline)));
        if sleep.deadline() != deadline {
            sleep.as_mut().reset(deadline);
        }
        tokio::select! {
            biased;
            output = future => Some(output),
            () = sleep => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn each_wait_has_its_own_deadline() {
        let mut timer = Timer::default();
        let short = Duration::from_millis(20);
        for _ in 0..2 {
            let slow = tokio::time::sleep(2 * short);
            assert!(
                timer
                    .timeout(Instant::now(), Duration::MAX, slow)
                    .await
                    .is_some()
            );
            let start = Instant::now();
            assert!(timer.timeout(start, short, pending::<()>()).await.is_none());
            assert!(start.elapsed() >= short);
            assert_eq!(timer.timeout(start, short, ready(1)).await, Some(1));
        }
    }
}
