//! Symmetry reduction of a whole state, with its paused threads.

use super::Renaming;
use crate::actors::coordinator::Work;
use crate::protocol::short_list::ShortList;
use crate::system::State;

impl State {
    /// The least state in its orbit, and the size of the orbit.
    #[doc(hidden)]
    pub fn canonical(&self, symmetries: &[Renaming]) -> (Self, usize) {
        let mut orbit = Vec::from_iter(symmetries.iter().map(|renaming| self.renamed(renaming)));
        orbit.push(self.clone());
        orbit.sort_short_by(|one, other| one.world.cmp(&other.world));
        orbit.dedup();
        let size = orbit.len();
        (orbit.swap_remove(0), size)
    }

    /// The same state with its producers, transactional IDs and partitions permuted.
    pub fn renamed(&self, renaming: &Renaming) -> Self {
        Self {
            world: renaming.state(&self.world),
            pause_order: self.pause_order.clone(),
        }
    }
}

pub(super) fn rename(work: &mut Work, renaming: &Renaming) {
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
