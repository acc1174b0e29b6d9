//! The state of a run.

use crate::actors::coordinator::{Coordinator, Then, TransactionLog, TransactionMetadata};
use crate::actors::group::{Group, MemberSet};
use crate::protocol::clone_in_place::clone_in_place;
use crate::protocol::fault::{AllBudgets, ExtendedBudgets};
use crate::protocol::message::{AppendTxnRecordAnswer, InitProducerId};
use crate::protocol::types::*;
use crate::system as world;
use fencepost_search::Fingerprint;
use serde::{Deserialize, Serialize};
use std::hash::{Hash, Hasher};

/// The global state.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The actors and the network.
    pub world: world::State,
    /// The remaining budgets of the extended faults.
    pub budgets: ExtendedBudgets,
    /// One bit for each unreplicated record of the transaction log whose append has timed out.
    pub(crate) timed_out: u8,
    /// Oldest first.
    pub(crate) paused: Vec<Thread>,
    /// Whether the leader's load has failed, or an older one has replaced its cache. It then serves nothing until the next election.
    pub(crate) has_stale_cache: bool,
    pub(crate) deposed_group: Option<Box<DeposedGroup>>,
    pub(crate) ghost_has_thrown: bool,
    /// Whether `World` has all the scenario's faults and rules, so that only `world` and the ghost can change.
    is_plain: bool,
}

/// A plain state hashes as its `world`, so that both models have the same digests and checkpoints.
impl Hash for State {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.world.hash(hasher);
        if !self.is_plain || self.ghost_has_thrown {
            self.extension().hash(hasher);
        }
    }
}

clone_in_place!(State {
    values: [
        budgets,
        timed_out,
        has_stale_cache,
        ghost_has_thrown,
        is_plain
    ],
    lists: [],
    others: [world, paused, deposed_group],
});

/// A paused thread of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Thread {
    pub broker: BrokerId,
    /// The coordinator epoch at which it stopped.
    pub epoch: CoordinatorEpoch,
    pub work: Work,
}

/// What a paused thread has left to do, with its local variables.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Work {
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
pub(crate) struct Fence {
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
pub(crate) struct DeposedGroup {
    pub group: Group,
    /// The members whose consumers have fetched offsets from the successor.
    pub has_moved: MemberSet,
}

impl State {
    pub(super) fn new(world: world::State, budgets: ExtendedBudgets, is_plain: bool) -> Self {
        Self {
            world,
            budgets,
            timed_out: 0,
            paused: Vec::new(),
            has_stale_cache: false,
            deposed_group: None,
            ghost_has_thrown: false,
            is_plain,
        }
    }

    /// The fields that can change, other than `world`.
    fn extension(&self) -> impl Hash + Serialize {
        let Self {
            world: _,
            budgets,
            timed_out,
            paused,
            has_stale_cache,
            deposed_group,
            ghost_has_thrown,
            is_plain: _,
        } = self;
        (
            budgets,
            timed_out,
            paused,
            has_stale_cache,
            deposed_group,
            ghost_has_thrown,
        )
    }

    /// The remaining budgets of all faults.
    #[doc(hidden)]
    pub fn faults_left(&self) -> AllBudgets {
        AllBudgets {
            base: self.world.budgets,
            extended: self.budgets,
        }
    }

    /// Equal for states that differ only in which faults can still be injected.
    #[doc(hidden)]
    pub fn digest_without_budgets(&self) -> Fingerprint {
        let flags = (self.timed_out, self.has_stale_cache, self.ghost_has_thrown);
        Fingerprint::of(&(
            self.world.digest_without_budgets().bits(),
            flags,
            &self.paused,
            &self.deposed_group,
        ))
    }

    /// The transaction log, with its appends that have timed out.
    pub(super) fn log(&mut self) -> (&mut TransactionLog, &mut u8) {
        (&mut self.world.log, &mut self.timed_out)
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

    /// As [`world::State::encode_all`].
    #[doc(hidden)]
    pub fn encode_all(states: &[&Self], bytes: &mut Vec<u8>) {
        let is_plain = states.iter().all(|state| state.is_plain);
        let changed = states
            .iter()
            .enumerate()
            .filter(|(_, state)| !is_plain || state.ghost_has_thrown);
        let extensions = Vec::from_iter(changed.map(|(at, state)| (at, state.extension())));
        postcard::to_io(&(is_plain, extensions), &mut *bytes)
            .expect("a state can be written to memory");
        world::State::encode_all(
            &Vec::from_iter(states.iter().map(|state| &state.world)),
            bytes,
        );
    }

    /// As [`world::State::decode_all`].
    #[doc(hidden)]
    pub fn decode_all(bytes: &[u8], slots: &mut Vec<Self>) -> Option<usize> {
        let ((is_plain, extensions), bytes): ((bool, Vec<(usize, _)>), _) =
            postcard::take_from_bytes(bytes).ok()?;
        let wrap = |world| Self::new(world, ExtendedBudgets::default(), is_plain);
        let count = world::State::decode_within(bytes, slots, wrap, |state| &mut state.world)?;
        for state in &mut slots[..count] {
            state.ghost_has_thrown = false;
        }
        for (at, extension) in extensions {
            let state = slots.get_mut(at)?;
            (
                state.budgets,
                state.timed_out,
                state.paused,
                state.has_stale_cache,
                state.deposed_group,
                state.ghost_has_thrown,
            ) = extension;
        }
        Some(count)
    }
}
