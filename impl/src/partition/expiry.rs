//! Expiry of idle producers and verification state.

use super::{AppendTimes, Effect, Partition};
use crate::types::{ProducerId, Timestamp};

impl Partition {
    /// Gives a recovered replica the append times that its storage has kept.
    #[doc(hidden)]
    pub fn restore_append_times(&mut self, mut times: AppendTimes, now: Timestamp) {
        times.date(now);
        times.merge(now, self.config.producer_id_expiration_ms, |_| false);
        self.append_times = times;
    }

    /// Records the time of each appended batch whose own timestamp would expire its producer too early.
    pub(super) fn date_appends(&mut self, effects: &[Effect], now: Timestamp) {
        for effect in effects {
            if let Effect::Append(batch) = effect
                && batch.producer().is_some()
                && batch.header().max_timestamp < now
            {
                let times = &mut self.append_times;
                times.record(batch.base_offset()..batch.next_offset(), now);
                times.merge(now, self.config.producer_id_expiration_ms, |_| false);
            }
        }
    }

    /// Expires verification state, and producers without an open transaction, after `producer.id.expiration.ms`.
    pub(super) fn expire(&mut self, now: Timestamp) {
        let old: Vec<ProducerId> = self.idle_producers(now).collect();
        self.producers.forget(&old);
        let is_old = self.is_old(now);
        self.verifications.expire(|entry| is_old(entry.since));
    }

    /// The same check for one producer's state. Lockstep gives all batches the same timestamp, and expires producers singly.
    #[doc(hidden)]
    pub fn expire_producer(&mut self, id: ProducerId, now: Timestamp) {
        if self.idle_producers(now).any(|idle| idle == id) {
            self.producers.forget(&[id]);
        }
    }

    fn idle_producers(&self, now: Timestamp) -> impl Iterator<Item = ProducerId> {
        let is_old = self.is_old(now);
        let producers = self.producers.latest().iter();
        producers.filter_map(move |(id, state)| {
            is_old(self.append_times.idle_since(state)).then_some(id)
        })
    }

    fn is_old(&self, now: Timestamp) -> impl Fn(Timestamp) -> bool + use<> {
        let limit = self.config.producer_id_expiration_ms;
        move |since| now.millis_since(since) >= limit
    }
}
