//! The producers that write to the partition. The group coordinator has the first four.

use fencepost_spec::types::TransactionVersion::{self, Tv1, Tv2};
use fencepost_spec::types::{ProducerEpoch, ProducerId};

/// How a producer writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    Transactional(TransactionVersion),
    Idempotent,
}

impl Protocol {
    pub(super) const ALL: [Self; 3] = [
        Self::Transactional(Tv1),
        Self::Transactional(Tv2),
        Self::Idempotent,
    ];

    /// The version of its requests.
    pub(super) fn version(self) -> TransactionVersion {
        match self {
            Self::Transactional(version) => version,
            Self::Idempotent => Tv2,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Producer {
    /// What it uses unless a move names another.
    pub protocol: Protocol,
    /// The records in each of its batches.
    pub batch_size: u8,
    /// Its epoch while the partition has no state for it.
    pub first_epoch: ProducerEpoch,
}

pub(super) const MAX_BATCH_SIZE: u8 = 3;

/// The producers, by producer ID.
pub(super) const PRODUCERS: [Producer; 6] = [
    new(Protocol::Transactional(Tv1), 1, 1),
    new(Protocol::Transactional(Tv2), 2, 0),
    new(Protocol::Transactional(Tv1), MAX_BATCH_SIZE, 0),
    new(Protocol::Transactional(Tv2), 1, 7),
    new(Protocol::Idempotent, 2, 0),
    new(Protocol::Transactional(Tv1), 1, ProducerEpoch::EXHAUSTED.0),
];

const fn new(protocol: Protocol, batch_size: u8, first_epoch: i16) -> Producer {
    Producer {
        protocol,
        batch_size,
        first_epoch: ProducerEpoch(first_epoch),
    }
}

pub(super) fn producer(id: ProducerId) -> Producer {
    PRODUCERS[usize::from(id.0)]
}
