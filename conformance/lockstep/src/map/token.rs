//! Correlation tokens. The fields of the model's response are packed into the number that the implementation returns with its
//! own response.

use super::Unmapped;
use fencepost::coordinator::Correlation as CoordinatorCorrelation;
use fencepost::types::RequestId;
use fencepost_spec::message::{Correlation, RequestKind};
use fencepost_spec::types::*;

/// The recipient of a transaction coordinator's response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CoordinatorToken {
    /// A producer.
    Producer(RequestKind, Correlation),
    /// A partition leader, for a batch that awaits verification.
    Leader {
        /// The partition.
        partition: PartitionIndex,
        /// The batch's producer ID and epoch.
        identity: Identity,
        /// The batch's sequence number.
        sequence: Sequence,
    },
}

/// The recipient of a partition's or a group coordinator's response. `copy` distinguishes identical requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PartitionToken {
    /// A producer, for a batch.
    Produce {
        /// The producer and its request.
        correlation: Correlation,
        /// The batch's producer ID and epoch.
        identity: Identity,
        /// The batch's sequence number.
        sequence: Sequence,
        /// Which copy, from 0.
        copy: u8,
    },
    /// A coordinator, for a marker.
    Marker {
        /// The coordinator's broker.
        broker: BrokerId,
        /// Its epoch.
        coordinator_epoch: CoordinatorEpoch,
        /// The transactional ID.
        transactional_id: TransactionalId,
        /// The completion round.
        round: u8,
        /// Which copy, from 0.
        copy: u8,
    },
    /// A producer, for a transactional offset commit.
    TxnOffsetCommit {
        /// The producer and its request.
        correlation: Correlation,
        /// Which copy, from 0.
        copy: u8,
    },
    /// A group member, for its committed offset.
    OffsetFetch(Correlation),
}

/// Packs fields into a number, with the first in the highest bits.
#[derive(Default)]
struct Packer(u64);

impl Packer {
    fn put(&mut self, what: &'static str, value: u64, bits: u32) -> Result<(), Unmapped> {
        if value >> bits != 0 {
            return Err(Unmapped::new(what, value));
        }
        self.0 = self.0 << bits | value;
        Ok(())
    }

    fn correlation(&mut self, it: &Correlation) -> Result<(), Unmapped> {
        self.put("producer", u64::from(it.producer.0), 2)?;
        self.put("request number", u64::from(it.number), 8)?;
        self.put("attempt", u64::from(it.attempt), 8)
    }

    fn batch(&mut self, identity: Identity, sequence: Sequence) -> Result<(), Unmapped> {
        self.put("producer id", u64::from(identity.producer_id.0), 8)?;
        let number = sequence.0.wrapping_add(BEFORE_WRAP) & i32::MAX;
        let is_far_from_wrap = number > u16::MAX.into();
        let (epoch_bits, sequence_bits) = widths(is_far_from_wrap);
        let epoch = u64::try_from(identity.producer_epoch.0);
        self.put("producer epoch", epoch.unwrap_or(u64::MAX), epoch_bits)?;
        self.put("sequence", number.unsigned_abs().into(), sequence_bits)?;
        self.put("width", is_far_from_wrap.into(), 1)
    }
}

/// Added to a sequence number, so that those on both sides of the wrap to 0 are small.
const BEFORE_WRAP: i32 = 1 << 15;

/// The bits of a batch's epoch and of its sequence number. A scenario may start at any epoch or at any sequence, but sets only one.
fn widths(is_far_from_wrap: bool) -> (u32, u32) {
    if is_far_from_wrap { (8, 31) } else { (15, 16) }
}

/// Unpacks fields from a number, last field first.
struct Unpacker(u64);

impl Unpacker {
    fn take(&mut self, bits: u32) -> u64 {
        let value = self.0 & ((1 << bits) - 1);
        self.0 >>= bits;
        value
    }

    fn take_u8(&mut self, bits: u32) -> u8 {
        // Callers take at most eight bits.
        self.take(bits) as u8
    }

    fn correlation(&mut self) -> Correlation {
        let attempt = self.take_u8(8);
        let number = self.take_u8(8);
        let producer = ProducerIndex(self.take_u8(2));
        Correlation {
            producer,
            number,
            attempt,
        }
    }

    fn batch(&mut self) -> (Identity, Sequence) {
        let (epoch_bits, sequence_bits) = widths(self.take(1) == 1);
        let sequence = Sequence((self.take(sequence_bits) as i32 - BEFORE_WRAP) & i32::MAX);
        let epoch = ProducerEpoch(self.take(epoch_bits) as i16);
        let producer_id = ProducerId(self.take_u8(8));
        (Identity::new(producer_id, epoch), sequence)
    }
}

const KINDS: [RequestKind; 6] = [
    RequestKind::InitProducerId,
    RequestKind::AddPartitionsToTxn,
    RequestKind::AddOffsetsToTxn,
    RequestKind::TxnOffsetCommit,
    RequestKind::EndTxn,
    RequestKind::OffsetFetch,
];

impl CoordinatorToken {
    /// Packs the token into a number.
    ///
    /// # Errors
    /// [`Unmapped`] for a field too large for its bits.
    pub fn pack(self) -> Result<CoordinatorCorrelation, Unmapped> {
        let mut packer = Packer::default();
        match self {
            Self::Producer(kind, correlation) => {
                let at = KINDS.iter().position(|known| *known == kind);
                packer.put("request", at.unwrap_or(KINDS.len()) as u64, 3)?;
                packer.correlation(&correlation)?;
                packer.put("tag", 0, 1)?;
            }
            Self::Leader {
                partition,
                identity,
                sequence,
            } => {
                packer.put("partition", u64::from(partition.0), 3)?;
                packer.batch(identity, sequence)?;
                packer.put("tag", 1, 1)?;
            }
        }
        Ok(CoordinatorCorrelation(packer.0))
    }

    /// Unpacks a token.
    ///
    /// # Errors
    /// [`Unmapped`] for a number that was never packed.
    pub fn unpack(number: CoordinatorCorrelation) -> Result<Self, Unmapped> {
        let mut fields = Unpacker(number.0);
        if fields.take(1) == 1 {
            let (identity, sequence) = fields.batch();
            let partition = PartitionIndex(fields.take_u8(3));
            return Ok(Self::Leader {
                partition,
                identity,
                sequence,
            });
        }
        let correlation = fields.correlation();
        let kind = KINDS.get(fields.take(3) as usize);
        let kind = kind.ok_or_else(|| Unmapped::new("correlation", number))?;
        Ok(Self::Producer(*kind, correlation))
    }
}

impl PartitionToken {
    /// Packs the token into a number.
    ///
    /// # Errors
    /// [`Unmapped`] for a field too large for its bits.
    pub fn pack(self) -> Result<RequestId, Unmapped> {
        let mut packer = Packer::default();
        let tag = match self {
            Self::Produce {
                correlation,
                identity,
                sequence,
                copy,
            } => {
                packer.put("copy", u64::from(copy), 6)?;
                packer.put("attempt", u64::from(correlation.attempt), 7)?;
                packer.put("producer", u64::from(correlation.producer.0), 2)?;
                packer.batch(identity, sequence)?;
                packer.put("tag", 0, 1)?;
                return Ok(RequestId(packer.0));
            }
            Self::Marker {
                broker,
                coordinator_epoch,
                transactional_id,
                round,
                copy,
            } => {
                packer.put("copy", u64::from(copy), 8)?;
                packer.put("broker", u64::from(broker.0), 2)?;
                packer.put("coordinator epoch", u64::from(coordinator_epoch.0), 8)?;
                packer.put("transactional id", u64::from(transactional_id.0), 3)?;
                packer.put("round", u64::from(round), 8)?;
                1
            }
            Self::TxnOffsetCommit { correlation, copy } => {
                packer.put("copy", u64::from(copy), 8)?;
                packer.correlation(&correlation)?;
                2
            }
            Self::OffsetFetch(correlation) => {
                packer.correlation(&correlation)?;
                3
            }
        };
        packer.put("tag", tag << 1 | 1, 3)?;
        Ok(RequestId(packer.0))
    }

    /// Unpacks a token.
    pub fn unpack(number: RequestId) -> Self {
        let mut fields = Unpacker(number.0);
        let tag = if fields.take(1) == 0 {
            0
        } else {
            fields.take(2)
        };
        match tag {
            0 => {
                let (identity, sequence) = fields.batch();
                let producer = ProducerIndex(fields.take_u8(2));
                let attempt = fields.take_u8(7);
                let copy = fields.take_u8(6);
                Self::Produce {
                    correlation: Correlation {
                        producer,
                        number: 0,
                        attempt,
                    },
                    identity,
                    sequence,
                    copy,
                }
            }
            1 => {
                let round = fields.take_u8(8);
                let transactional_id = TransactionalId(fields.take_u8(3));
                let coordinator_epoch = CoordinatorEpoch(fields.take_u8(8));
                let broker = BrokerId(fields.take_u8(2));
                Self::Marker {
                    broker,
                    coordinator_epoch,
                    transactional_id,
                    round,
                    copy: fields.take_u8(8),
                }
            }
            2 => {
                let correlation = fields.correlation();
                Self::TxnOffsetCommit {
                    correlation,
                    copy: fields.take_u8(8),
                }
            }
            _three => Self::OffsetFetch(fields.correlation()),
        }
    }

    /// The token for another copy of the same request.
    #[must_use]
    pub fn copied(mut self, number: u8) -> Self {
        match &mut self {
            Self::Produce { copy, .. }
            | Self::Marker { copy, .. }
            | Self::TxnOffsetCommit { copy, .. } => *copy = number,
            Self::OffsetFetch(_) => {}
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CORRELATION: Correlation = Correlation {
        producer: ProducerIndex(3),
        number: 200,
        attempt: 127,
    };
    const IDENTITY: Identity = Identity {
        producer_id: ProducerId(250),
        producer_epoch: ProducerEpoch::MAX,
    };

    #[test]
    fn what_is_packed_comes_back() {
        let leader = CoordinatorToken::Leader {
            partition: PartitionIndex(7),
            identity: IDENTITY,
            sequence: Sequence(i32::MAX),
        };
        let producers = KINDS.map(|kind| CoordinatorToken::Producer(kind, CORRELATION));
        for token in producers.into_iter().chain([leader]) {
            assert_eq!(token.pack().and_then(CoordinatorToken::unpack), Ok(token));
        }
        let batches = Correlation {
            number: 0,
            ..CORRELATION
        };
        let tokens = [
            PartitionToken::Produce {
                correlation: batches,
                identity: IDENTITY,
                sequence: Sequence(i32::MAX),
                copy: 63,
            },
            PartitionToken::Produce {
                correlation: batches,
                identity: Identity::new(ProducerId(250), ProducerEpoch(255)),
                sequence: Sequence(1 << 30),
                copy: 63,
            },
            PartitionToken::Marker {
                broker: BrokerId(1),
                coordinator_epoch: CoordinatorEpoch(255),
                transactional_id: TransactionalId(2),
                round: 255,
                copy: 0,
            },
            PartitionToken::TxnOffsetCommit {
                correlation: CORRELATION,
                copy: 1,
            },
            PartitionToken::OffsetFetch(CORRELATION),
        ];
        for token in tokens {
            assert_eq!(token.pack().map(PartitionToken::unpack), Ok(token));
        }
    }

    #[test]
    fn a_field_too_large_is_rejected() {
        let negative = CoordinatorToken::Leader {
            partition: PartitionIndex(0),
            identity: Identity::new(ProducerId(1), ProducerEpoch(-1)),
            sequence: Sequence::FIRST,
        };
        assert!(negative.pack().is_err());
    }
}
