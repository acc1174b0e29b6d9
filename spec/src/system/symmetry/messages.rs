//! Applies a permutation to messages.

use super::Renaming;
use crate::protocol::message::*;

impl Renaming {
    /// The permuted message.
    pub(super) fn message(&self, old: Message) -> Message {
        match old {
            Message::InitProducerId(m) => Message::InitProducerId(InitProducerId {
                correlation: self.correlation(m.correlation),
                transactional_id: m.transactional_id.map(|id| self.id(id)),
                ..m
            }),
            Message::AddPartitionsToTxn(m) => Message::AddPartitionsToTxn(self.add(m)),
            Message::AddOffsetsToTxn(m) => Message::AddOffsetsToTxn(self.add(m)),
            Message::EndTxn(m) => Message::EndTxn(EndTxn {
                correlation: self.correlation(m.correlation),
                transactional_id: self.id(m.transactional_id),
                ghost: self.ghost(m.ghost),
                ..m
            }),
            Message::Produce(m) => Message::Produce(self.produce(m)),
            Message::TxnOffsetCommit(m) => Message::TxnOffsetCommit(self.stage_offset(m)),
            Message::OffsetFetch(m) => Message::OffsetFetch(self.correlation(m)),
            Message::VerifyPartition(m) => Message::VerifyPartition(VerifyPartition {
                partition: self.partition(m.partition),
                transactional_id: self.id(m.transactional_id),
                ghost: self.ghost(m.ghost),
                ..m
            }),
            Message::WriteTxnMarkers(m) => Message::WriteTxnMarkers(self.marker(m)),
            Message::AppendTxnRecord(m) => Message::AppendTxnRecord(self.append(m)),
            Message::CoordinatorResponse(m) => Message::CoordinatorResponse(CoordinatorResponse {
                correlation: self.correlation(m.correlation),
                ..m
            }),
            Message::ProduceResponse {
                correlation,
                identity,
                partition,
                sequence,
                error,
            } => Message::ProduceResponse {
                correlation: self.correlation(correlation),
                identity,
                partition: self.partition(partition),
                sequence,
                error,
            },
            Message::TxnOffsetCommitResponse { correlation, error } => {
                Message::TxnOffsetCommitResponse {
                    correlation: self.correlation(correlation),
                    error,
                }
            }
            Message::OffsetFetchResponse {
                correlation,
                error,
                offset,
                generation,
            } => Message::OffsetFetchResponse {
                correlation: self.correlation(correlation),
                error,
                offset,
                generation,
            },
            Message::VerifyResponse {
                partition,
                identity,
                sequence,
                error,
                coordinator_epoch,
            } => Message::VerifyResponse {
                partition: self.partition(partition),
                identity,
                sequence,
                error,
                coordinator_epoch,
            },
            Message::WriteTxnMarkersResponse(m) => {
                Message::WriteTxnMarkersResponse(MarkerResponse {
                    transactional_id: self.id(m.transactional_id),
                    partition: self.partition(m.partition),
                    ..m
                })
            }
            Message::AppendTxnRecordResponse(m) => {
                Message::AppendTxnRecordResponse(AppendTxnRecordResponse {
                    transactional_id: self.id(m.transactional_id),
                    value: m.value.map(|value| self.metadata(value)),
                    ..m
                })
            }
        }
    }

    fn add(&self, old: AddPartitionsToTxn) -> AddPartitionsToTxn {
        AddPartitionsToTxn {
            correlation: self.correlation(old.correlation),
            transactional_id: self.id(old.transactional_id),
            partition: self.partition(old.partition),
            ghost: self.ghost(old.ghost),
            ..old
        }
    }

    /// The permuted batch.
    pub(super) fn produce(&self, old: Produce) -> Produce {
        Produce {
            correlation: self.correlation(old.correlation),
            transactional_id: old.transactional_id.map(|id| self.id(id)),
            partition: self.partition(old.partition),
            ghost: self.ghost(old.ghost),
            ..old
        }
    }

    /// The permuted TxnOffsetCommit.
    pub(super) fn stage_offset(&self, old: TxnOffsetCommit) -> TxnOffsetCommit {
        TxnOffsetCommit {
            correlation: self.correlation(old.correlation),
            transactional_id: self.id(old.transactional_id),
            member: old.member.map(|member| GroupMember {
                id: self.producer(member.id),
                ..member
            }),
            ghost: self.ghost(old.ghost),
            ..old
        }
    }

    /// The permuted marker.
    pub(super) fn marker(&self, old: WriteTxnMarkers) -> WriteTxnMarkers {
        WriteTxnMarkers {
            transactional_id: self.id(old.transactional_id),
            partition: self.partition(old.partition),
            ghost: self.ghost(old.ghost),
            ..old
        }
    }
}
