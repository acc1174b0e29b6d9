//! A clock that advances with every step, for random walks.
//!
//! An exhaustive search gives steps the fixed times of [`Clock`], so that no two states differ only in their timestamps. A walk
//! need not, so there each timestamp identifies the step that it came from.

use crate::map::Clock;
use fencepost::types::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct RunningClock(Timestamp);

impl RunningClock {
    pub(super) fn start() -> Self {
        Self(Clock::default().late())
    }

    pub(super) fn now(self) -> Timestamp {
        self.0
    }

    /// A number below `limit` that varies irregularly with the time.
    pub(super) fn jitter(self, limit: i64) -> i64 {
        let millis = self.0.millis_since(Timestamp::from_millis(0));
        (millis.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 32).rem_euclid(limit)
    }

    pub(super) fn tick(&mut self) {
        self.shift(1 + self.jitter(40));
    }

    pub(super) fn shift(&mut self, millis: i64) {
        self.0 = self.0.plus_millis(millis);
    }

    /// Advances to this time, unless it has passed.
    pub(super) fn wait_until(&mut self, time: Timestamp) {
        self.0 = self.0.max(time);
    }
}
