//! Time as an input: the node never reads a clock itself.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use fencepost::types::Timestamp;

/// A reading of the wall clock and of the monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    /// Wall-clock time, for record timestamps and transaction timeouts. It may jump.
    pub now: Timestamp,
    /// Monotonic time since some moment before the node started, for intervals and deadlines.
    pub elapsed: Duration,
}

impl Clock {
    /// Reads the system's clocks.
    pub(crate) fn system(started: Instant) -> Self {
        Self {
            now: timestamp(SystemTime::now()),
            elapsed: started.elapsed(),
        }
    }

    /// Milliseconds by which the wall clock has jumped since `earlier`, relative to monotonic time.
    pub(crate) fn jump_since(self, earlier: Self) -> i64 {
        let passed = millis(self.elapsed.saturating_sub(earlier.elapsed));
        self.now.millis_since(earlier.now).saturating_sub(passed)
    }
}

/// Converts a system time to a Kafka timestamp. Times before 1970 become 0.
#[must_use]
pub fn timestamp(time: SystemTime) -> Timestamp {
    Timestamp::from_millis(millis(time.duration_since(UNIX_EPOCH).unwrap_or_default()))
}

pub(crate) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// How the node's wall clock differs from the system's.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Shift {
    /// `clock.offset.ms`.
    pub(crate) offset_ms: i64,
    /// Time that was skipped.
    pub(crate) passed: Duration,
    /// The system time at which the clock was stopped.
    pub(crate) stopped: Option<Timestamp>,
}

impl Shift {
    /// The node's time at system time `now`.
    pub(crate) fn of(self, now: Timestamp) -> Timestamp {
        self.stopped
            .unwrap_or(now)
            .plus_millis(millis(self.passed) + self.offset_ms)
    }
}

/// A periodic task on the monotonic clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Interval {
    period: Duration,
    next: Duration,
}

impl Interval {
    /// First due one period after `elapsed`.
    pub(crate) fn new(period: Duration, elapsed: Duration) -> Self {
        Self {
            period,
            next: elapsed.saturating_add(period),
        }
    }

    pub(crate) fn next(&self) -> Duration {
        self.next
    }

    /// Makes the task due.
    pub(crate) fn expire(&mut self) {
        self.next = Duration::ZERO;
    }

    /// Whether the task is due. If so, the next period starts now.
    pub(crate) fn fire(&mut self, elapsed: Duration) -> bool {
        let is_due = elapsed >= self.next;
        if is_due {
            *self = Self::new(self.period, elapsed);
        }
        is_due
    }
}
