//! Tracks whose partition takes no part in the current transaction.
//!
//! Until the ID uses that partition again, no step changes it, and the rest of the track does exactly what the track without a
//! partition does. So only that one needs to follow the recording.

use fencepost_spec::actors::partition::Partition;
use fencepost_spec::system::State;

use super::Track;
use super::moves::uncorrelated;

impl Track {
    /// Whether the track differs from `base`, which has no partition, in nothing but the state of its own.
    pub(super) fn is_idle_beside(&self, base: &Self) -> bool {
        let ([own], [shared]) = (&self.states[..], &base.states[..]) else {
            return false;
        };
        // Requests are numbered in each track, and this one has also numbered the batches of its partition.
        let abandoned = |track: &Self| {
            let requests = track.in_flight.iter().map(|(_, it)| uncorrelated(*it));
            (
                Vec::from_iter(requests),
                track.last_failed.map(uncorrelated),
            )
        };
        own.coordinators == shared.coordinators
            && self.producer_ids == base.producer_ids
            && abandoned(self) == abandoned(base)
            && comparable(own) == comparable(shared)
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

/// The state without its own partition and without the numbers of its requests.
fn comparable(state: &State) -> State {
    let mut rest = state.clone();
    let partition = &mut rest.partitions[0];
    **partition = Partition::new(partition.index, partition.pace);
    for message in rest.network.iter_mut() {
        *message = uncorrelated(*message);
    }
    rest.network.sort_unstable();
    rest
}
