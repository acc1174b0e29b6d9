//! The API versions of a walk.

use std::ops::RangeInclusive;

use fencepost_storage::Random;

use crate::suite::context::TestContext;

/// Chooses a version for each request. It has its own random stream, so that a seed sends the same requests whichever versions a
/// broker has.
pub(super) struct Client {
    random: Random,
    /// Whether its Produce and TxnOffsetCommit versions precede TRANSACTION_ABORTABLE.
    is_old: bool,
}

impl Client {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            random: Random::new(!seed),
            is_old: seed.is_multiple_of(2),
        }
    }

    pub(super) const fn is_old(&self) -> bool {
        self.is_old
    }

    /// One of `versions` that the broker supports.
    pub(super) fn version(
        &mut self,
        s: &TestContext,
        key: i16,
        versions: RangeInclusive<i16>,
    ) -> Option<i16> {
        let (number, supported) = (self.random.number(), s.features.supported(key, versions));
        let count = supported.len() as u64;
        supported
            .into_iter()
            .nth(number.checked_rem(count)? as usize)
    }

    /// The same, or else the highest of `versions`, for which the step skips the walk.
    pub(super) fn any(&mut self, s: &TestContext, key: i16, versions: RangeInclusive<i16>) -> i16 {
        let highest = *versions.end();
        self.version(s, key, versions).unwrap_or(highest)
    }

    /// Produce under TV1.
    pub(super) fn produce(&mut self, s: &TestContext) -> i16 {
        let old = self.version(s, 0, 3..=10).filter(|_| self.is_old);
        old.unwrap_or(11)
    }

    /// TxnOffsetCommit under TV1.
    pub(super) fn txn_offset_commit(&mut self, s: &TestContext) -> i16 {
        let old = self.version(s, 28, 0..=3).filter(|_| self.is_old);
        old.unwrap_or(4)
    }
}
