//! The node's time and its periodic tasks.

use std::time::Duration;

use fencepost::types::Timestamp;

use super::config::NodeConfig;
use crate::clock::{Clock, Interval, Shift, millis};

/// The resolution of all periodic tasks.
pub(crate) const TICK: Duration = Duration::from_millis(100);
/// A larger difference between wall-clock and monotonic progress counts as a clock jump.
const JUMP_MS: i64 = 1000;
/// Nothing expires for this long after a jump, so that a briefly wrong clock deletes no offsets and fences no producer.
const GRACE: Duration = Duration::from_secs(10);
/// A longer gap between two events means that the process was paused.
const PAUSE: Duration = Duration::from_secs(1);

/// The tasks that are due in a tick.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Due {
    pub(crate) transaction_timeouts: bool,
    pub(crate) transactional_id_expiry: bool,
    pub(crate) offset_expiry: bool,
    pub(crate) producer_expiry: bool,
}

/// The current time, and when each periodic task runs next.
#[derive(Debug)]
pub(crate) struct Timers {
    pub(crate) shift: Shift,
    clock: Clock,
    last_jump: Clock,
    grace_until: Duration,
    tick: Interval,
    /// In the order of the fields of [`Due`].
    tasks: [Interval; 4],
}

impl Timers {
    pub(crate) fn new(config: &NodeConfig, clock: Clock) -> Self {
        let periods = [
            config.timeouts_every,
            config.transactional_id_expiry_interval,
            config.offset_expiry_interval,
            config.producer_expiry_interval,
        ];
        Self {
            shift: Shift {
                offset_ms: config.clock_offset_ms,
                ..Shift::default()
            },
            clock,
            last_jump: clock,
            grace_until: clock.elapsed,
            tick: Interval::new(TICK, clock.elapsed),
            tasks: periods.map(|period| Interval::new(period, clock.elapsed)),
        }
    }

    /// The last reading of the system's clocks.
    pub(crate) fn clock(&self) -> Clock {
        self.clock
    }

    /// The node's wall-clock time.
    pub(crate) fn now(&self) -> Timestamp {
        self.shift.of(self.clock.now)
    }

    /// Advances to `clock`. Returns the milliseconds to add to the deadlines of group members: as in Kafka, sessions follow
    /// monotonic time, and after a pause their heartbeats may still be queued.
    pub(crate) fn advance(&mut self, clock: Clock) -> i64 {
        let gap = clock.elapsed.saturating_sub(self.clock.elapsed);
        let pause_ms = if gap >= PAUSE { millis(gap) } else { 0 };
        self.clock = clock;
        let jump_ms = clock.jump_since(self.last_jump);
        if jump_ms.abs() < JUMP_MS || self.shift.stopped.is_some() {
            return pause_ms;
        }
        self.last_jump = clock;
        // A grace period is not extended, or a clock that jumps often would prevent all expiry.
        if clock.elapsed >= self.grace_until {
            self.grace_until = clock.elapsed + GRACE;
        }
        pause_ms + jump_ms
    }

    pub(crate) fn next_tick(&self) -> Duration {
        self.tick.next()
    }

    /// The due tasks, once per tick.
    pub(crate) fn tick(&mut self) -> Option<Due> {
        self.tick.fire(self.clock.elapsed).then(|| self.due())
    }

    /// Skips wall-clock time and makes every task due.
    pub(crate) fn skip(&mut self, time: Duration) -> Due {
        self.shift.passed += time;
        self.tasks.iter_mut().for_each(Interval::expire);
        self.due()
    }

    fn due(&mut self) -> Due {
        let elapsed = self.clock.elapsed;
        let [
            transaction_timeouts,
            transactional_id_expiry,
            offset_expiry,
            producer_expiry,
        ] = self
            .tasks
            .each_mut()
            .map(|task| elapsed >= self.grace_until && task.fire(elapsed));
        Due {
            transaction_timeouts,
            transactional_id_expiry,
            offset_expiry,
            producer_expiry,
        }
    }
}

#[cfg(test)]
mod tests {
    use fencepost::types::TransactionVersion;

    use super::*;

    #[test]
    fn nothing_expires_right_after_a_clock_jump() {
        const WEEK_MS: i64 = 7 * 86_400_000;
        let clock = |seconds: u64, ahead_ms| Clock {
            now: Timestamp::from_millis(seconds as i64 * 1000 + ahead_ms),
            elapsed: Duration::from_secs(seconds),
        };
        let config = NodeConfig::new(("localhost".to_owned(), 9092), TransactionVersion::V2);
        let mut timers = Timers::new(&config, clock(0, 0));
        for (seconds, ahead_ms, expires) in [
            (600, WEEK_MS, false),
            (609, WEEK_MS, false),
            (610, WEEK_MS, true),
            (1800, 0, false),
            (1801, WEEK_MS, false),
            (1810, WEEK_MS, true),
        ] {
            timers.advance(clock(seconds, ahead_ms));
            assert_eq!(
                timers.tick().unwrap().offset_expiry,
                expires,
                "at {seconds} s"
            );
        }
    }
}
