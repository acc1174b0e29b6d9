//! What lockstep needs to know of a step in order to give production the same input.

use super::ExtendedWorld;
use super::state::{State, Work};
use crate::protocol::message::{AppendTxnRecordAnswer, Message};
use crate::protocol::types::{CoordinatorEpoch, TransactionalId};

/// A callback that `late-callback` has delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Callback {
    /// It queues the markers of a transaction that was prepared at this epoch.
    QueueMarkers(TransactionalId, CoordinatorEpoch),
    /// It removes an expired ID after the append of its tombstone.
    Remove(AppendTxnRecordAnswer),
    /// It installs the cache that was loaded at this epoch.
    Install(CoordinatorEpoch),
}

impl State {
    /// The paused thread at this position, unless it is a request handler or a timer.
    #[doc(hidden)]
    pub fn callback(&self, position: u8) -> Option<Callback> {
        let thread = self.paused.get(usize::from(position))?;
        match thread.work {
            Work::QueueMarkers(id, ..) => Some(Callback::QueueMarkers(id, thread.epoch)),
            Work::Remove(response) => Some(Callback::Remove(response)),
            Work::Install(_) => Some(Callback::Install(thread.epoch)),
            Work::Fence(..) | Work::Abort(_) | Work::Respond(..) => None,
        }
    }
}

impl ExtendedWorld {
    /// Whether an `assume` rule or the connection fence drops this message instead of delivering it.
    #[doc(hidden)]
    pub fn drops(&self, state: &State, message: &Message) -> bool {
        self.is_lost(state, message)
    }

    /// Whether `later.load_waits_for_high_watermark` is on.
    #[doc(hidden)]
    pub fn load_waits_for_high_watermark(&self) -> bool {
        self.rules.load_waits_for_high_watermark
    }

    /// Whether `repair.errors_are_retried` is on.
    #[doc(hidden)]
    pub fn retries_every_error(&self) -> bool {
        self.rules.errors_are_retried
    }
}
