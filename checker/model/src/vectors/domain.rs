//! What the tour needs of an actor, and the values that its inputs share.

use super::step::{Actor, Input};
use fencepost_spec::types::*;

pub(super) const ID: TransactionalId = TransactionalId(0);
pub(super) const DATA: [PartitionIndex; 2] = [PartitionIndex(0), PartitionIndex(1)];
pub(super) const OFFSETS: PartitionIndex = PartitionIndex(2);
/// The producer ID that a leader sees, and that an initial log has.
pub(super) const PRODUCER_ID: ProducerId = ProducerId(5);
pub(super) const UNKNOWN_PRODUCER_ID: ProducerId = ProducerId(99);

/// An actor whose inputs and states fall into a few classes.
pub(super) trait Domain: Actor {
    /// The states of one class differ only in numbers that decide nothing.
    type Class: Ord;

    /// The inputs that the tour tries. An index has the same meaning in every state, so one that does not apply is `None`.
    fn inputs(&self, version: TransactionVersion) -> Vec<Option<Input>>;

    fn class(&self) -> Self::Class;

    /// Its class without the details that matter only on the way to other states.
    fn coarse_class(&self) -> Self::Class;
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EpochClass {
    /// Too few earlier epochs exist for a request to be stale.
    Early,
    Ordinary,
    /// One of the last three, each of which is a class.
    Late(ProducerEpoch),
}

impl EpochClass {
    pub(super) fn of(epoch: ProducerEpoch) -> Self {
        match epoch.0 {
            ..2 => Self::Early,
            2..32765 => Self::Ordinary,
            32765.. => Self::Late(epoch),
        }
    }

    /// Keeps only the two epochs at which a bump overflows.
    pub(super) fn coarse(self) -> Self {
        match self {
            Self::Late(epoch) if epoch.is_exhausted() => self,
            Self::Early | Self::Ordinary | Self::Late(_) => Self::Ordinary,
        }
    }
}
