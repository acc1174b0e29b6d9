//! The state of a run.

use crate::clone_in_place::clone_in_place;
use crate::coordinator::{Coordinator, Then, TransactionLog, TransactionMetadata};
use crate::fault::ExtendedBudgets;
use crate::group::{Group, MemberSet};
use crate::message::{AppendTxnRecordAnswer, InitProducerId};
use crate::types::*;
use crate::world;
use serde::{Deserialize, Serialize};

/// The global state.
#[derive(Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct State {
    /// The actors and the network.
    pub world: world::State,
    /// The remaining budgets of the extended faults.
    pub budgets: ExtendedBudgets,
    /// One bit for each unreplicated record of the transaction log whose append has timed out.
    pub(super) timed_out: u8,
    /// Oldest first.
    pub(super) paused: Vec<Thread>,
    /// Whether the leader's load has failed, or an older one has replaced its cache. It then serves nothing until the next election.
    pub(super) has_stale_cache: bool,
    pub(super) deposed_group: Option<Box<DeposedGroup>>,
    pub(super) ghost_has_thrown: bool,
}

clone_in_place!(State {
    values: [budgets, timed_out, has_stale_cache, ghost_has_thrown],
    lists: [],
    others: [world, paused, deposed_group],
});

/// A paused thread of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Thread {
    pub broker: BrokerId,
    /// The coordinator epoch at which it stopped.
    pub epoch: CoordinatorEpoch,
    pub work: Work,
}

/// What a paused thread has left to do, with its local variables.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Work {
    /// Fence this overdue transaction.
    Fence(TransactionalId, ProducerId),
    /// Abort the transaction that it has fenced.
    Abort(Fence),
    /// Respond, then write the markers.
    Respond(TransactionalId, Then),
    /// Queue the markers of this decision.
    QueueMarkers(TransactionalId, Then, TransactionMetadata),
    /// Remove an expired ID from the cache.
    Remove(AppendTxnRecordAnswer),
    /// Install the cache that it has read from this log.
    Install(TransactionLog),
}

/// Kafka's PrepareEpochFence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Fence {
    pub id: TransactionalId,
    /// The producer ID with the bumped epoch.
    pub identity: Identity,
    /// The request that is being handled; `None` for the timer.
    pub request: Option<InitProducerId>,
    /// False once a client's abort has cleared it.
    pub is_pending: bool,
}

/// A group coordinator that has not learned of its successor.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct DeposedGroup {
    pub group: Group,
    /// The members whose consumers have fetched offsets from the successor.
    pub has_moved: MemberSet,
}

impl State {
    pub(super) fn new(world: world::State, budgets: ExtendedBudgets) -> Self {
        Self {
            world,
            budgets,
            timed_out: 0,
            paused: Vec::new(),
            has_stale_cache: false,
            deposed_group: None,
            ghost_has_thrown: false,
        }
    }

    pub(super) fn coordinator(&mut self, broker: BrokerId) -> &mut Coordinator {
        &mut self.world.coordinators[usize::from(broker.0)]
    }

    /// The work of this broker's paused threads.
    pub(super) fn paused_on(&self, broker: BrokerId) -> impl Iterator<Item = &Work> {
        let own = self
            .paused
            .iter()
            .filter(move |thread| thread.broker == broker);
        own.map(|thread| &thread.work)
    }

    /// Appends the state's encoding, which only this build can decode.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        postcard::to_io(self, bytes).expect("a state can be written to memory");
    }

    /// Decodes exactly one state; `None` if the bytes are invalid or have trailing data.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (mut state, rest): (Self, _) = postcard::take_from_bytes(bytes).ok()?;
        state.world.seal();
        rest.is_empty().then_some(state)
    }
}
