//! Instants, sleeps and timeouts on the executor's clock.

use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use super::executor::{Shared, current};

/// Added to the clock, because openraft computes instants before the start.
const ORIGIN: Duration = Duration::from_secs(86_400);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Instant(Duration);

impl openraft_rt::Instant for Instant {
    fn now() -> Self {
        Self(ORIGIN + current().now.get())
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration))
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(duration))
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        *self = *self - duration;
    }
}

pub(crate) struct Sleep {
    shared: Rc<Shared>,
    timer: (Duration, u64),
}

pub(crate) fn sleep(duration: Duration) -> Sleep {
    let shared = current();
    Sleep {
        timer: (shared.now.get().saturating_add(duration), shared.random()),
        shared,
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.shared.now.get() >= self.timer.0 {
            return Poll::Ready(());
        }
        self.shared
            .timers
            .borrow_mut()
            .insert(self.timer, cx.waker().clone());
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        self.shared.timers.borrow_mut().remove(&self.timer);
    }
}

#[derive(Debug, thiserror::Error)]
#[error("timed out")]
pub(crate) struct TimedOut;

pub(crate) struct Timeout<F>(Pin<Box<F>>, Sleep);

pub(crate) fn timeout<F: Future>(duration: Duration, future: F) -> Timeout<F> {
    Timeout(Box::pin(future), sleep(duration))
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, TimedOut>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        match self.0.as_mut().poll(cx) {
            Poll::Ready(result) => Poll::Ready(Ok(result)),
            Poll::Pending => Pin::new(&mut self.1).poll(cx).map(|()| Err(TimedOut)),
        }
    }
}
