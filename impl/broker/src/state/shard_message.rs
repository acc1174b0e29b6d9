//! The messages between the leaders of two shards. They name partitions by topic ID, because a recreated topic may be elsewhere.
//!
//! A request carries its sender's token, which the response repeats.

use bytes::Bytes;
use fencepost::coordinator::TransactionStatus;
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{
    CoordinatorEpoch, ProducerEpoch, ProducerId, ProducerIdAndEpoch, RequestId, TransactionResult,
    TransactionVersion, TransactionalId,
};
use fencepost_cluster::{ShardId, Wire, wire};
use fencepost_storage::{FormatError, PartitionId};
use uuid::Uuid;

use crate::metadata_log::shard_record::Truncation;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ShardMessage {
    Verify(u64, Verification),
    /// The error code of each partition.
    VerifyResponse(u64, Vec<i16>),
    WriteMarker(Marker),
    WriteMarkerResponse(u64, i16),
    UpdateMetadata(MetadataUpdate),
    /// The version that the shard has copied, and the placement of each topic of which it has more partitions than the update.
    UpdateMetadataResponse(u64, Vec<(Uuid, Vec<ShardId>)>),
    Truncations(u64, Truncations),
    /// The committed offsets of the sender's groups agree with those truncations.
    TruncationsResponse(u64),
    /// A leader of an earlier release discards the packet, so the request times out.
    Status(u64, StatusQuery),
    /// `None` if the coordinator cannot tell yet.
    StatusResponse(u64, Option<Status>),
}

impl ShardMessage {
    /// Whether the message reveals state that an election could lose, and so waits at the commit gate (mutants H01 to H04).
    pub(crate) fn awaits_commit(&self) -> bool {
        match self {
            // It reveals only what a client has sent.
            Self::Verify(..) | Self::Status(..) => false,
            Self::VerifyResponse(..)
            | Self::WriteMarker(_)
            | Self::WriteMarkerResponse(..)
            | Self::UpdateMetadata(_)
            | Self::UpdateMetadataResponse(..)
            | Self::Truncations(..)
            | Self::TruncationsResponse(_)
            | Self::StatusResponse(..) => true,
        }
    }
}

/// Asks a coordinator to verify that its transaction has these partitions, or to add them (KIP-890).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Verification {
    pub(crate) transaction: Transaction,
    pub(crate) partitions: Vec<PartitionId>,
}

/// The transaction that a write claims to belong to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Transaction {
    pub(crate) id: TransactionalId,
    pub(crate) producer: ProducerIdAndEpoch,
    pub(crate) verify_only: bool,
}

/// Asks a coordinator whether a producer's transaction has this partition, before an operator's marker ends it there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StatusQuery {
    pub(crate) producer_id: ProducerId,
    pub(crate) partition: PartitionId,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Status(pub(crate) TransactionStatus);

/// The marker's request ID is the sender's token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Marker(pub(crate) PartitionId, pub(crate) WriteTxnMarker);

/// The current state of all the controller's metadata, or of what has changed since a version that the receiver has acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MetadataUpdate {
    /// Counts the changes in the controller's term.
    pub(crate) version: u64,
    /// Whether everything that it omits is deleted.
    pub(crate) is_complete: bool,
    pub(crate) cluster: Uuid,
    pub(crate) transaction_version: i16,
    pub(crate) features_epoch: i64,
    /// `None` for a deleted topic.
    pub(crate) topics: Vec<(Uuid, Option<TopicImage>)>,
    /// Keys and values of the metadata log.
    pub(crate) records: Vec<(Bytes, Option<Bytes>)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TopicImage {
    pub(crate) name: String,
    pub(crate) partitions: i32,
    pub(crate) config: Vec<(String, String)>,
}

/// Every truncation of the sender's partitions, by topic ID.
pub(crate) type Truncations = Vec<(Uuid, Vec<Truncation>)>;

wire!(enum ShardMessage {
    0 => Verify(token, verification),
    1 => VerifyResponse(token, codes),
    2 => WriteMarker(marker),
    3 => WriteMarkerResponse(token, code),
    4 => UpdateMetadata(update),
    5 => UpdateMetadataResponse(version, larger),
    8 => Truncations(token, truncations),
    9 => TruncationsResponse(token),
    16 => Status(token, query),
    17 => StatusResponse(token, status),
});
wire!(struct Verification { transaction, partitions });
wire!(struct MetadataUpdate { version, is_complete, cluster, transaction_version, features_epoch, topics, records });
wire!(struct TopicImage { name, partitions, config });

impl Wire for Transaction {
    fn put(&self, out: &mut Vec<u8>) {
        self.id.to_string().put(out);
        self.producer.producer_id.get().put(out);
        self.producer.producer_epoch.get().put(out);
        self.verify_only.put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok(Self {
            id: TransactionalId::new(&String::take(from)?),
            producer: ProducerIdAndEpoch {
                producer_id: take_valid(from, ProducerId::from_wire)?,
                producer_epoch: take_valid(from, ProducerEpoch::from_wire)?,
            },
            verify_only: bool::take(from)?,
        })
    }
}

impl Wire for Marker {
    fn put(&self, out: &mut Vec<u8>) {
        let Self(partition, marker) = self;
        partition.put(out);
        marker.request.0.put(out);
        marker.producer_id.get().put(out);
        marker.producer_epoch.get().put(out);
        (marker.result == TransactionResult::Commit).put(out);
        marker.coordinator_epoch.get().put(out);
        marker.transaction_version.level().put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        let partition = PartitionId::take(from)?;
        let marker = WriteTxnMarker {
            request: RequestId(u64::take(from)?),
            producer_id: take_valid(from, ProducerId::from_wire)?,
            producer_epoch: take_valid(from, ProducerEpoch::from_wire)?,
            result: match bool::take(from)? {
                true => TransactionResult::Commit,
                false => TransactionResult::Abort,
            },
            coordinator_epoch: take_valid(from, CoordinatorEpoch::from_wire)?,
            transaction_version: take_valid(from, TransactionVersion::from_level)?,
        };
        Ok(Self(partition, marker))
    }
}

impl Wire for StatusQuery {
    fn put(&self, out: &mut Vec<u8>) {
        self.producer_id.get().put(out);
        self.partition.put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok(Self {
            producer_id: take_valid(from, ProducerId::from_wire)?,
            partition: PartitionId::take(from)?,
        })
    }
}

impl Wire for Status {
    fn put(&self, out: &mut Vec<u8>) {
        let number: i16 = match self.0 {
            TransactionStatus::Unknown => 0,
            TransactionStatus::Open => 1,
            TransactionStatus::Committing => 2,
            TransactionStatus::Aborting => 3,
        };
        number.put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        let parse = |number: i16| match number {
            0 => Some(TransactionStatus::Unknown),
            1 => Some(TransactionStatus::Open),
            2 => Some(TransactionStatus::Committing),
            3 => Some(TransactionStatus::Aborting),
            _ => None,
        };
        take_valid(from, parse).map(Self)
    }
}

fn take_valid<R: Wire, T>(from: &mut Bytes, parse: fn(R) -> Option<T>) -> Result<T, FormatError> {
    parse(R::take(from)?).ok_or(FormatError::Field(std::any::type_name::<T>()))
}

#[cfg(test)]
mod tests {
    use fencepost_storage::Random;

    use super::*;

    fn samples() -> Vec<ShardMessage> {
        let (topic, producer_id, producer_epoch) = (
            Uuid::from_u128(1),
            ProducerId::new(2),
            ProducerEpoch::new(3),
        );
        let partition = PartitionId {
            topic,
            partition: 4,
        };
        let transaction = Transaction {
            id: "id".into(),
            producer: ProducerIdAndEpoch {
                producer_id,
                producer_epoch,
            },
            verify_only: true,
        };
        let marker = WriteTxnMarker {
            request: RequestId(5),
            producer_id,
            producer_epoch,
            result: TransactionResult::Commit,
            coordinator_epoch: CoordinatorEpoch::new(6),
            transaction_version: TransactionVersion::V2,
        };
        let image = TopicImage {
            name: "t".into(),
            partitions: 7,
            config: vec![("k".into(), "v".into())],
        };
        vec![
            ShardMessage::Verify(
                8,
                Verification {
                    transaction,
                    partitions: vec![partition],
                },
            ),
            ShardMessage::VerifyResponse(8, vec![51]),
            ShardMessage::WriteMarker(Marker(partition, marker)),
            ShardMessage::WriteMarkerResponse(5, 47),
            ShardMessage::UpdateMetadata(MetadataUpdate {
                version: 9,
                is_complete: true,
                cluster: topic,
                transaction_version: 1,
                features_epoch: 10,
                topics: vec![(topic, Some(image))],
                records: vec![("key".into(), None)],
            }),
            ShardMessage::UpdateMetadataResponse(9, vec![(topic, vec![1, 0])]),
            ShardMessage::Truncations(
                11,
                vec![(
                    topic,
                    vec![Truncation {
                        id: topic,
                        ends: vec![12],
                        stable_ends: vec![10],
                        epoch: 13,
                        last_kept_epoch: 2,
                    }],
                )],
            ),
            ShardMessage::TruncationsResponse(11),
            ShardMessage::Status(
                12,
                StatusQuery {
                    producer_id,
                    partition,
                },
            ),
            ShardMessage::StatusResponse(12, Some(Status(TransactionStatus::Unknown))),
            ShardMessage::StatusResponse(12, Some(Status(TransactionStatus::Open))),
            ShardMessage::StatusResponse(12, Some(Status(TransactionStatus::Committing))),
            ShardMessage::StatusResponse(12, Some(Status(TransactionStatus::Aborting))),
        ]
    }

    #[test]
    fn messages_round_trip_and_a_mutated_one_is_rejected_or_stable() {
        let (valid, mut random) = (samples().encode(), Random::new(1));
        assert_eq!(Wire::decode(valid.clone()), Ok(samples()));
        for _ in 0..10_000 {
            let mut bytes = valid.to_vec();
            bytes[random.below(valid.len() as u64) as usize] = random.number() as u8;
            if let Ok(messages) = Vec::<ShardMessage>::decode(bytes.into()) {
                assert_eq!(Wire::decode(messages.encode()), Ok(messages));
            }
        }
    }
}
