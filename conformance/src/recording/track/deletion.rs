//! Topics that are deleted and created again.
//!
//! A partition keeps its index in the model, because the coordinator knows it only by name: an open transaction still
//! includes it, and its marker goes to the new topic if there is one.

use fencepost_spec::actors::partition::Partition;

use super::{DATA_PARTITIONS, Track, unique};
use crate::recording::event::InternalEventKind;

impl Track {
    /// Empties the topic's partitions. Without internal events, the exact time is unknown.
    pub(super) fn deleted(&mut self, topic: &str) {
        let is_exact = self.shown.contains(&InternalEventKind::Partitions);
        for at in 0..usize::from(DATA_PARTITIONS) {
            let is_gone = self.places.get(at).is_some_and(|it| it.0 == topic);
            if !is_gone || self.is_crowded(at) {
                continue;
            }
            let mut states = self.states.clone();
            for state in &mut states {
                let partition = &mut state.partitions[at];
                **partition = Partition::new(partition.index, partition.pace);
                partition.deleted = true;
            }
            if !is_exact {
                states.append(&mut self.states);
            }
            self.states = unique(states);
            self.sequences.retain(|(partition, _), _| *partition != at);
            self.markers[at] = 0;
            self.unfetched[at].clear();
        }
    }

    /// Adds the states in which a deleted partition exists again. A recording does not show CreateTopics.
    pub(super) fn allow_recreation(&mut self, at: usize) {
        let deleted = self.states.iter().filter(|it| it.partitions[at].deleted);
        let mut states = Vec::from_iter(deleted.cloned());
        if states.is_empty() {
            return;
        }
        for state in &mut states {
            state.partitions[at].deleted = false;
        }
        states.append(&mut self.states);
        self.states = unique(states);
    }
}
