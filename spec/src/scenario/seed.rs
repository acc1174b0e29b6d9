//! The initial state of a scenario, and the producer ID blocks that it leaves to the brokers.

use crate::protocol::types::{Identity, ProducerEpoch, ProducerId, Sequence};

/// What a scenario starts from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Seed {
    /// Nothing: an empty log.
    #[default]
    Fresh,
    /// Transactional ID 0 is logged as Empty with this producer ID and epoch; new producer IDs start at `next`.
    Logged {
        /// The stored producer ID and epoch.
        identity: Identity,
        /// The first fresh producer id.
        next: ProducerId,
    },
    /// Partition 0 has seen producer 1 up to this sequence, and the producer goes on from there.
    SequenceAt(Sequence),
    /// KIP-939: transactional ID 0 is logged as Ongoing on partition 0 and taken over by a new client. The partition
    /// holds the transaction's data.
    TakenOver {
        /// The transaction's producer ID and epoch.
        ongoing: Identity,
        /// The producer ID and epoch last returned to the client.
        client: Identity,
        /// The first fresh producer id.
        next: ProducerId,
    },
}

/// The distance between the first IDs of two brokers' blocks.
const BLOCK: u8 = 16;

/// How many IDs at the start of a block must not collide with any other.
pub(crate) const RESERVED: u8 = 8;

fn reserves(block: ProducerId, id: ProducerId) -> bool {
    id.0.wrapping_sub(block.0) < RESERVED
}

impl Seed {
    /// The first InitProducerId returns the last epoch, 42/32766. The next bump overflows to 73/0.
    pub(crate) const LAST_EPOCH: Self = Self::Logged {
        identity: Identity {
            producer_id: ProducerId(42),
            producer_epoch: ProducerEpoch(32765),
        },
        next: ProducerId(73),
    };

    /// The first batch has the last sequence, and the second wraps to 0.
    pub(crate) const LAST_SEQUENCE: Self = Self::SequenceAt(Sequence(i32::MAX - 1));

    /// The producer IDs issued before the initial state, oldest first.
    pub(crate) fn issued(self) -> impl Iterator<Item = ProducerId> {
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
    pub(crate) fn blocks(self) -> impl Iterator<Item = ProducerId> {
        let first = self.first_block();
        let is_free = move |block: &ProducerId| {
            let mut taken = self.issued().chain([first]);
            !reserves(first, *block) && !taken.any(|id| reserves(*block, id))
        };
        let others = (1..BLOCK).map(|n| ProducerId(1 + BLOCK * n));
        std::iter::once(first).chain(others.filter(is_free))
    }
}
