//! The initial rebalance delay.

use crate::types::Timestamp;

/// A previously empty group waits `group.initial.rebalance.delay.ms` for more members. The delay repeats while members join, up to
/// the group's initial rebalance timeout.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct InitialDelay {
    until: Timestamp,
    /// The remaining time for extensions.
    left_ms: i64,
    /// Whether a member joined since the last extension.
    member_added: bool,
}

impl InitialDelay {
    pub(super) fn begin(delay_ms: i64, rebalance_timeout_ms: i64, now: Timestamp) -> Self {
        Self {
            until: now.plus_millis(delay_ms),
            left_ms: (rebalance_timeout_ms - delay_ms).max(0),
            member_added: false,
        }
    }

    pub(super) fn until_mut(&mut self) -> &mut Timestamp {
        &mut self.until
    }

    pub(super) fn add_member(&mut self) {
        self.member_added = true;
    }

    /// Whether the delay has ended. Extends it if a member joined.
    pub(super) fn is_over(&mut self, delay_ms: i64, now: Timestamp) -> bool {
        while now >= self.until {
            if !self.member_added || self.left_ms == 0 {
                return true;
            }
            self.member_added = false;
            self.until = self.until.plus_millis(delay_ms.min(self.left_ms));
            self.left_ms = (self.left_ms - delay_ms).max(0);
        }
        false
    }
}
