//! The order in which producer IDs were issued, and the bound on their allocation.
//!
//! Each broker allocates from its own block, so a larger producer ID is not necessarily a newer one.

use super::{System, World};
use crate::protocol::types::{Identity, ProducerId, TransactionalId};
use crate::scenario::seed::RESERVED;

/// Where a producer ID came from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Seed(usize),
    Block { broker: usize, position: u8 },
}

/// A deposed coordinator allocates only among the first IDs of its block. The rest remain for its re-election.
const DEPOSED_MAY_ALLOCATE: u8 = RESERVED / 2;

impl System {
    /// Whether a step exceeds [`DEPOSED_MAY_ALLOCATE`].
    ///
    /// Until it resigns, a deposed coordinator allocates an ID for each retry of a rotation, and the log rejects every one.
    /// Further retries differ only in numbering, and would wrap the counter around to IDs that are in use.
    #[inline]
    pub(crate) fn wastes_producer_id(&self, before: &impl World, after: &impl World) -> bool {
        let mut coordinators = before.coordinators().zip(after.coordinators());
        coordinators.any(|(old, new)| {
            new.may_differ(old)
                && old.next_producer_id != new.next_producer_id
                && (new.broker, new.epoch) != (after.log().leader, after.log().epoch)
                && matches!(
                    self.origin(old.next_producer_id),
                    Origin::Block { position, .. } if position >= DEPOSED_MAY_ALLOCATE
                )
        })
    }

    /// Whether `one` was issued to an instance of `id` after `other`.
    pub(crate) fn issued_after(
        &self,
        state: &impl World,
        id: TransactionalId,
        one: Identity,
        other: Identity,
    ) -> bool {
        if one.producer_id == other.producer_id {
            return one.producer_epoch > other.producer_epoch;
        }
        let logged = state.logged(id);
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
