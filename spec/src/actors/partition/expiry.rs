//! Expiry of producer state: `producer.id.expiration.ms` after the last batch or marker.
//!
//! SOURCE: KAFKA-9144 and KAFKA-5880 (a marker counts as activity).

use super::Partition;
use crate::actors::Step;
use crate::protocol::types::ProducerId;

impl Partition {
    /// Evicts the state of a producer with no open transaction.
    pub fn evict(&mut self, id: ProducerId) -> Step {
        let idle = self.producer(id).is_some_and(|e| e.open.is_none());
        if self.recovering || !idle {
            return Step::NotEnabled;
        }
        self.producers.retain(|e| e.producer_id != id);
        self.producer_history.forget(id);
        Step::Handled
    }
}
