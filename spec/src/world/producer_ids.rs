//! The order in which producer IDs were issued.
//!
//! Each broker allocates from its own block, so a larger producer ID is not necessarily a newer one.

use super::{State, World};
use crate::types::{Identity, ProducerId, TransactionalId};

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
