//! Symmetry reduction of a whole state, with the effects of its faults.

use super::Renaming;
use crate::actors::coordinator::broker::Work;
use crate::protocol::short_list::ShortList;
use crate::system::State;
use fencepost_search::Fingerprint;

impl State {
    /// The least state in its orbit, and the size of the orbit.
    #[doc(hidden)]
    pub fn canonical(&self, symmetries: &[Renaming]) -> (Self, usize) {
        let mut orbit = Vec::from_iter(symmetries.iter().map(|renaming| self.renamed(renaming)));
        orbit.push(self.clone());
        let digest = |state: &Self| Fingerprint::of(state).bits();
        orbit.sort_short_by(|one, other| {
            one.world
                .cmp(&other.world)
                .then_with(|| digest(one).cmp(&digest(other)))
        });
        orbit.dedup();
        let size = orbit.len();
        (orbit.swap_remove(0), size)
    }

    /// The same state with its producers, transactional IDs and partitions permuted.
    pub fn renamed(&self, renaming: &Renaming) -> Self {
        let mut state = self.clone();
        state.world = renaming.state(&self.world);
        for thread in &mut state.effects.paused {
            rename(&mut thread.work, renaming);
        }
        if let Some(deposed) = &mut state.effects.deposed_group {
            deposed.group = renaming.group(&deposed.group);
            deposed.has_moved = renaming.members(deposed.has_moved);
        }
        state
    }
}

fn rename(work: &mut Work, renaming: &Renaming) {
    match work {
        Work::Fence(id, _) => *id = renaming.id(*id),
        Work::Abort(fence) => {
            fence.id = renaming.id(fence.id);
            if let Some(request) = &mut fence.request {
                request.transactional_id = Some(fence.id);
                request.correlation = renaming.correlation(request.correlation);
            }
        }
        Work::Respond(id, then) => (*id, *then) = (renaming.id(*id), renaming.then(*then)),
        Work::QueueMarkers(id, then, prepared) => {
            (*id, *then) = (renaming.id(*id), renaming.then(*then));
            *prepared = renaming.metadata(*prepared);
        }
        Work::Remove(tombstone) => {
            tombstone.transactional_id = renaming.id(tombstone.transactional_id)
        }
        Work::Install(log) => *log = renaming.log(log),
    }
}
