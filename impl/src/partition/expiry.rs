//! Expiry of idle producers and verification state.

use super::Partition;
use crate::types::{ProducerId, Timestamp};

impl Partition {
    /// Expires verification state, and producers without an open transaction, after `producer.id.expiration.ms`.
    pub(super) fn expire(&mut self, now: Timestamp) {
        let limit = self.config.producer_id_expiration_ms;
        let is_old = |since: Timestamp| now.millis_since(since) >= limit;
        let old: Vec<ProducerId> = self
            .producers
            .latest()
            .iter()
            .filter(|(_, state)| is_old(state.last_timestamp))
            .map(|(id, _)| id)
            .collect();
        self.producers.forget(&old);
        self.verifications.expire(|entry| is_old(entry.since));
    }
}
