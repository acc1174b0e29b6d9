//! Producer ID blocks, and the order in which producer IDs were issued.
//!
//! Each broker allocates from its own block, so a larger producer ID is not necessarily a newer one.

use super::{Seed, State, World};
use crate::types::{Identity, ProducerId, TransactionalId};

/// The distance between the first IDs of two brokers' blocks.
const BLOCK: u8 = 16;

/// How many IDs at the start of a block must not collide with any other.
pub(crate) const RESERVED: u8 = 8;

fn reserves(block: ProducerId, id: ProducerId) -> bool {
    id.0.wrapping_sub(block.0) < RESERVED
}

impl Seed {
    /// The producer IDs issued before the initial state, oldest first.
    fn issued(self) -> impl Iterator<Item = ProducerId> {
        let issued = match self {
            Self::Fresh | Self::SequenceAt(_) => [None, None],
            Self::Logged { identity, .. } => [Some(identity), None],
            Self::TakenOver {
                ongoing, client, ..
            } => [Some(ongoing), Some(client)],
        };
        issued.into_iter().flatten().map(|it| it.producer_id)
    }

    fn first_block(self) -> ProducerId {
        match self {
            Self::Fresh | Self::SequenceAt(_) => ProducerId(1),
            Self::Logged { next, .. } | Self::TakenOver { next, .. } => next,
        }
    }

    /// Whether broker 0 would allocate an ID that is already in use.
    pub(crate) fn reissues_an_id(self) -> bool {
        self.issued().any(|id| reserves(self.first_block(), id))
    }

    /// The first ID of each broker's block. Blocks that collide with the seed's IDs are skipped.
    pub(super) fn blocks(self) -> impl Iterator<Item = ProducerId> {
        let first = self.first_block();
        let is_free = move |block: &ProducerId| {
            let mut taken = self.issued().chain([first]);
            !reserves(first, *block) && !taken.any(|id| reserves(*block, id))
        };
        let others = (1..BLOCK).map(|n| ProducerId(1 + BLOCK * n));
        std::iter::once(first).chain(others.filter(is_free))
    }
}

/// Where a producer ID came from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Seed(usize),
    Block { broker: usize, position: u8 },
}

impl World {
    /// Whether `one` was issued to an instance of `id` after `other`.
    pub(crate) fn issued_after(
        &self,
        state: &State,
        id: TransactionalId,
        one: Identity,
        other: Identity,
    ) -> bool {
        if one.producer_id == other.producer_id {
            return one.producer_epoch > other.producer_epoch;
        }
        let logged = state.log.committed[usize::from(id.0)].as_ref();
        let is_current = |it: Identity| {
            logged.is_some_and(|m| m.client_identity().producer_id == it.producer_id)
        };
        match (self.origin(one.producer_id), self.origin(other.producer_id)) {
            // Leadership can return to a broker, so the log decides between blocks. If both IDs have expired, the state
            // no longer records their order, and brokers are assumed to have led in turn.
            (Origin::Block { broker: a, .. }, Origin::Block { broker: b, .. }) if a != b => {
                (is_current(one), a) > (is_current(other), b)
            }
            (a, b) => a > b,
        }
    }

    fn origin(&self, id: ProducerId) -> Origin {
        let seed = self.scenario.seed;
        if let Some(age) = seed.issued().position(|it| it == id) {
            return Origin::Seed(age);
        }
        let blocks = seed.blocks().take(usize::from(self.scenario.brokers));
        let positions = blocks.map(|block| id.0.wrapping_sub(block.0));
        let (position, broker) = positions.zip(0..).min().unwrap_or_default();
        Origin::Block { broker, position }
    }
}
