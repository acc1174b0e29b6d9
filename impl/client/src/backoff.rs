//! The delay between the attempts of one operation, and their deadline.

use std::time::{Duration, Instant};

const FIRST_DELAY: Duration = Duration::from_millis(50);
const MAX_DELAY: Duration = Duration::from_secs(1);

/// Decides whether an operation is attempted again, and waits until then.
#[derive(Clone, Debug)]
pub struct Backoff {
    timeout: Duration,
    /// When the timeout began; `None` before the first failure of an exponential backoff.
    since: Option<Instant>,
    delay: Duration,
    max_delay: Duration,
}

impl Backoff {
    /// Doubles the delay from 50 ms to 1 s. The timeout begins at the first failure, so a slow first attempt still gets retries.
    #[must_use]
    pub const fn exponential(timeout: Duration) -> Self {
        Self {
            timeout,
            since: None,
            delay: FIRST_DELAY,
            max_delay: MAX_DELAY,
        }
    }

    /// Always waits for `delay`. The timeout begins now.
    #[must_use]
    pub fn constant(delay: Duration, timeout: Duration) -> Self {
        Self {
            timeout,
            since: Some(Instant::now()),
            delay,
            max_delay: delay,
        }
    }

    /// Begins the timeout again, because the operation has made progress.
    pub fn restart(&mut self) {
        self.since = Some(Instant::now());
    }

    /// Sleeps until the next attempt. Returns false at once if the timeout has passed.
    #[must_use]
    pub fn wait(&mut self) -> bool {
        self.wait_at_most(Duration::MAX)
    }

    /// Sleeps until the next attempt, for at most `limit`. Returns false at once if that is zero or the timeout has passed.
    pub(crate) fn wait_at_most(&mut self, limit: Duration) -> bool {
        let elapsed = self.since.get_or_insert_with(Instant::now).elapsed();
        let remaining = self.timeout.saturating_sub(elapsed).min(limit);
        if remaining.is_zero() {
            return false;
        }
        std::thread::sleep(self.delay.min(remaining));
        self.delay = (self.delay * 2).min(self.max_delay);
        true
    }

    /// Repeats `attempt` until it succeeds.
    ///
    /// # Errors
    /// The first error that is not retriable, or the last one at the timeout.
    pub fn retry<T, E>(
        mut self,
        is_retriable: impl Fn(&E) -> bool,
        mut attempt: impl FnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        loop {
            match attempt() {
                Err(error) if is_retriable(&error) && self.wait() => {}
                result => return result,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    #[test]
    fn retries_stop_at_success_a_permanent_error_or_the_timeout() {
        let run = |timeout, results: [Result<u8, &'static str>; 3]| {
            let mut results = results.into_iter();
            Backoff::constant(Duration::ZERO, timeout)
                .retry(|error| *error == "retriable", || results.next().unwrap())
        };
        let retriable = Err("retriable");
        assert_eq!(run(HOUR, [retriable, retriable, Ok(1)]), Ok(1));
        assert_eq!(run(HOUR, [retriable, Err("fatal"), Ok(1)]), Err("fatal"));
        assert_eq!(run(Duration::ZERO, [retriable, Ok(1), Ok(1)]), retriable);
    }
}
