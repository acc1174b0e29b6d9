//! Tracks whose partition takes no part in the current transaction.
//!
//! Until the ID uses that partition again, no step changes it, and the rest of the track does exactly what the track without a
//! partition does. So only that one needs to follow the recording.

use super::Track;

impl Track {
    /// Whether the track differs from `base`, which has no partition, in nothing but the state of its own.
    pub(super) fn is_idle_beside(&self, base: &Self) -> bool {
        let ([own], [shared]) = (&self.states[..], &base.states[..]) else {
            return false;
        };
        let is_settled = |it: &Self| it.in_flight.is_empty() && it.last_failed.is_none();
        if own.coordinators != shared.coordinators
            || self.producer_ids != base.producer_ids
            || !is_settled(self)
            || !is_settled(base)
        {
            return false;
        }
        let mut rest = own.clone();
        rest.partitions[0].clone_from(&shared.partitions[0]);
        rest == *shared
    }

    /// Gives a copy of the track without a partition everything that `idle` knows of its own.
    pub(super) fn resume(&mut self, mut idle: Self) {
        for state in &mut self.states {
            state.partitions[0].clone_from(&idle.states[0].partitions[0]);
        }
        idle.sequences.retain(|(at, _), _| *at == 0);
        self.sequences.extend(idle.sequences);
        self.markers[0] = idle.markers[0];
        self.unfetched[0] = std::mem::take(&mut idle.unfetched[0]);
        self.places = idle.places;
    }
}
