//! The API versions of a walk.

use std::ops::RangeInclusive;

use fencepost_storage::Random;
use kafka_protocol::messages::ApiKey;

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
        key: ApiKey,
        versions: RangeInclusive<i16>,
    ) -> Option<i16> {
        // The number is drawn even if there is no choice, so that later choices do not depend on the broker.
        let number = self.random.number();
        let supported = s.features.supported(key, versions);
        if supported.is_empty() {
            return None;
        }
        Some(supported[(number % supported.len() as u64) as usize])
    }

    /// One of `versions` that the broker supports. Without one, it is the highest, so that the step that needs it skips the walk.
    pub(super) fn any(
        &mut self,
        s: &TestContext,
        key: ApiKey,
        versions: RangeInclusive<i16>,
    ) -> i16 {
        let highest = *versions.end();
        self.version(s, key, versions).unwrap_or(highest)
    }

    /// A version of Produce under TV1. Version 11 is the first with TRANSACTION_ABORTABLE.
    pub(super) fn produce(&mut self, s: &TestContext) -> i16 {
        match self.version(s, ApiKey::Produce, 3..=10) {
            Some(version) if self.is_old => version,
            Some(_) | None => 11,
        }
    }

    /// A version of TxnOffsetCommit under TV1. Version 4 is the first with TRANSACTION_ABORTABLE.
    pub(super) fn txn_offset_commit(&mut self, s: &TestContext) -> i16 {
        match self.version(s, ApiKey::TxnOffsetCommit, 0..=3) {
            Some(version) if self.is_old => version,
            Some(_) | None => 4,
        }
    }
}
