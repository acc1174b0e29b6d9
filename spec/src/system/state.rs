//! The state of a run.

use super::actor_states::Actors;
use crate::actors::coordinator::broker::{Thread, Work};
use crate::actors::group::fail_over::DeposedGroup;
use crate::actors::transaction_log::tail::TimedOut;
use crate::clone_in_place;
use crate::protocol::types::BrokerId;
use serde::{Deserialize, Serialize};
use std::ops::{Deref, DerefMut};

/// The global state. It dereferences to its [`Actors`].
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The actors, the network and the remaining fault budgets.
    pub world: Actors,
    pub(crate) effects: FaultEffects,
}

clone_in_place!(State {
    values: [],
    lists: [],
    others: [world, effects],
});

impl Deref for State {
    type Target = Actors;

    #[inline]
    fn deref(&self) -> &Actors {
        &self.world
    }
}

impl DerefMut for State {
    #[inline]
    fn deref_mut(&mut self) -> &mut Actors {
        &mut self.world
    }
}

/// What faults have left behind, beyond the actors' ordinary state. A new field goes here, and into `digest.rs`.
#[derive(Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct FaultEffects {
    pub timed_out: TimedOut,
    /// The coordinators' paused threads, oldest first.
    pub paused: Vec<Thread>,
    /// Whether the leader's load has failed, or an older one has replaced its cache. It then serves nothing until the next election.
    pub has_stale_cache: bool,
    pub deposed_group: Option<Box<DeposedGroup>>,
    pub ghost_has_thrown: bool,
    /// Whether the scenario has no variation and no rule that changes the environment, so that only the ghost can change here.
    pub is_plain: bool,
}

clone_in_place!(FaultEffects {
    values: [timed_out, has_stale_cache, ghost_has_thrown, is_plain],
    lists: [],
    others: [paused],
    options: [deposed_group],
});

impl FaultEffects {
    pub(crate) const fn new(is_plain: bool) -> Self {
        Self {
            timed_out: TimedOut::NONE,
            paused: Vec::new(),
            has_stale_cache: false,
            deposed_group: None,
            ghost_has_thrown: false,
            is_plain,
        }
    }

    /// The work of this broker's paused threads.
    pub(super) fn paused_on(&self, broker: BrokerId) -> impl Iterator<Item = &Work> {
        let own = self
            .paused
            .iter()
            .filter(move |thread| thread.broker == broker);
        own.map(|thread| &thread.work)
    }
}
