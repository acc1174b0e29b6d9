//! What lockstep needs to know of a step in order to give production the same input.

use super::State;
use crate::actors::coordinator::Work;
use crate::protocol::message::AppendTxnRecordResponse;
use crate::protocol::types::{CoordinatorEpoch, TransactionalId};

/// A callback that `late-callback` has delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Callback {
    /// It queues the markers of a transaction that was prepared at this epoch.
    QueueMarkers(TransactionalId, CoordinatorEpoch),
    /// It removes an expired ID after the append of its tombstone.
    Remove(AppendTxnRecordResponse),
    /// It installs the cache that was loaded at this epoch.
    Install(CoordinatorEpoch),
}

impl State {
    /// The paused thread at this position, unless it is a request handler or a timer.
    #[doc(hidden)]
    pub fn callback(&self, position: u8) -> Option<Callback> {
        let (_, thread) = self.paused_threads().nth(position.into())?;
        match thread.work {
            Work::QueueMarkers(id, ..) => Some(Callback::QueueMarkers(id, thread.epoch)),
            Work::Remove(response) => Some(Callback::Remove(response)),
            Work::Install(_) => Some(Callback::Install(thread.epoch)),
            Work::Fence(..) | Work::Abort(_) | Work::Respond(..) => None,
        }
    }
}
