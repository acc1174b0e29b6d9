//! The numbers that a condition compares.

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::types::{PartitionIndex, ProducerIndex};
use std::fmt;

/// A numeric term, evaluated in a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Term {
    /// A constant.
    Literal(i32),
    /// The first offset that is not decided, or the high watermark.
    LastStableOffset(PartitionIndex),
    /// Everything below is replicated.
    HighWatermark(PartitionIndex),
    /// The offset after the last record.
    LogEnd(PartitionIndex),
    /// The epoch of a transactional ID in the transaction-state log.
    IdEpoch(u8),
    /// The epoch that a producer holds.
    ProducerEpoch(ProducerIndex),
    /// A consumer's position.
    Position(u8),
    /// The group's committed offset.
    CommittedOffset,
    /// The group's generation.
    Generation,
    /// `P ProducerId`: the producer ID that a producer holds.
    ProducerId(ProducerIndex),
    /// `id 0 NextProducerId`: a field of a transactional ID's record in the transaction-state log.
    Logged(u8, MetadataField),
}

/// A field of a transaction log record, named as in Kafka. ProducerEpoch is [`Term::IdEpoch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum MetadataField {
    /// While a transaction is open, the producer ID that its markers carry.
    ProducerId,
    /// The producer ID before the last transition.
    PrevProducerId,
    /// The epoch before the last bump. Kafka 4.4.0 keeps it only in memory, so this is the coordinator's value.
    LastProducerEpoch,
    /// The producer ID after completion, or that of the client that took over a two-phase transaction.
    NextProducerId,
    /// The epoch of NextProducerId.
    NextProducerEpoch,
}

impl MetadataField {
    pub(super) const ALL: [Self; 5] = [
        Self::ProducerId,
        Self::PrevProducerId,
        Self::LastProducerEpoch,
        Self::NextProducerId,
        Self::NextProducerEpoch,
    ];

    /// Its value; `None` where Kafka stores -1.
    pub(super) fn of(self, metadata: &TransactionMetadata) -> Option<i32> {
        match self {
            Self::ProducerId => Some(metadata.producer_id.0.into()),
            Self::PrevProducerId => Some(metadata.prev_producer_id.0.into()),
            Self::LastProducerEpoch => metadata.last_producer_epoch.map(|it| it.0.into()),
            Self::NextProducerId => metadata.next.map(|it| it.producer_id.0.into()),
            Self::NextProducerEpoch => metadata.next.map(|it| it.producer_epoch.0.into()),
        }
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Literal(n) => write!(f, "{n}"),
            Self::LastStableOffset(p) => write!(f, "p{} last stable offset", p.0),
            Self::HighWatermark(p) => write!(f, "p{} high watermark", p.0),
            Self::LogEnd(p) => write!(f, "p{} log end", p.0),
            Self::IdEpoch(id) => write!(f, "id {id} epoch"),
            Self::ProducerEpoch(p) => write!(f, "{p} epoch"),
            Self::Position(consumer) => write!(f, "reader/{consumer} position"),
            Self::CommittedOffset => f.write_str("group committed offset"),
            Self::Generation => f.write_str("group generation"),
            Self::ProducerId(producer) => write!(f, "{producer} ProducerId"),
            Self::Logged(id, field) => write!(f, "id {id} {field:?}"),
        }
    }
}
