//! The protocol's messages, named as in Kafka.
//!
//! A message is a small value. A resent request is identical to the original, except for `attempt`, which is 0 unless
//! the scenario delivers responses eagerly (E2).

use crate::protocol::error_code::ErrorCode;
use crate::protocol::transaction_metadata::TransactionMetadata;
use crate::protocol::types::*;

/// Matches a response to a producer's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Correlation {
    /// The requesting producer.
    pub producer: ProducerIndex,
    /// The request number, shared by all copies of a request. 0 for batches, which are identified by producer ID,
    /// epoch, partition and sequence.
    pub number: u8,
    /// The attempt number; 0 unless responses are delivered eagerly (so 0 at E0).
    pub attempt: u8,
}

/// InitProducerId (KIP-98, KIP-360, KIP-939).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InitProducerId {
    /// Identifies the request.
    pub correlation: Correlation,
    /// The transactional ID, or `None` for an idempotent producer.
    pub transactional_id: Option<TransactionalId>,
    /// KIP-360: the client's current producer ID and epoch.
    pub expected: Option<Identity>,
    /// KIP-939: the transaction is decided by an external manager.
    pub enable_2pc: bool,
    /// KIP-939: do not abort a prepared transaction.
    pub keep_prepared_txn: bool,
    /// Whether the requested timeout is between 1 ms and `transaction.max.timeout.ms`.
    pub timeout_in_range: bool,
    /// The principal may use the transactional id.
    pub authorized: bool,
}

/// AddPartitionsToTxn as clients send it (v0 to v3), and AddOffsetsToTxn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AddPartitionsToTxn {
    /// Identifies the request.
    pub correlation: Correlation,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The client's producer ID and epoch.
    pub identity: Identity,
    /// The partition to add; for AddOffsetsToTxn the group's offsets partition.
    pub partition: PartitionIndex,
    /// The intended transaction.
    pub ghost: Ghost,
}

/// AddPartitionsToTxn as brokers send it (v4 and later): verify only, or add.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VerifyPartition {
    /// The partition whose leader sends the request.
    pub partition: PartitionIndex,
    /// The batch's transactional ID.
    pub transactional_id: TransactionalId,
    /// The batch's producer ID and epoch.
    pub identity: Identity,
    /// The sequence of the batch awaiting verification.
    pub sequence: Sequence,
    /// True: verify only (TV1). False: add the partition (TV2).
    pub verify_only: bool,
    /// The intended transaction.
    pub ghost: Ghost,
}

/// EndTxn: v0 to v4 under TV1, v5 under TV2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EndTxn {
    /// Identifies the request.
    pub correlation: Correlation,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The client's producer ID and epoch.
    pub identity: Identity,
    /// Commit or abort.
    pub result: TransactionResult,
    /// The request's version decides which table applies.
    pub version: TransactionVersion,
    /// The intended transaction.
    pub ghost: Ghost,
}

/// Produce: one batch of one record for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Produce {
    /// Identifies the request.
    pub correlation: Correlation,
    /// The transactional ID, or `None` for an idempotent producer.
    pub transactional_id: Option<TransactionalId>,
    /// Producer id and epoch of the batch.
    pub identity: Identity,
    /// The target partition.
    pub partition: PartitionIndex,
    /// The batch's base sequence.
    pub sequence: Sequence,
    /// The batch's transactional flag.
    pub transactional: bool,
    /// v12 and later under TV2: the leader adds the partition to the transaction.
    pub version: TransactionVersion,
    /// The record's value.
    pub payload: Payload,
    /// The intended transaction.
    pub ghost: Ghost,
}

/// The group metadata that a committer sends (KIP-447).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupMember {
    /// The member ID, modelled as the index of the member's producer.
    pub id: ProducerIndex,
    /// The generation as the member knows it.
    pub generation: Generation,
}

/// TxnOffsetCommit (KIP-447): adds one pending offset to a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TxnOffsetCommit {
    /// Identifies the request.
    pub correlation: Correlation,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// Producer id and epoch.
    pub identity: Identity,
    /// The committing member; `None` in older request versions, which carry no member.
    pub member: Option<GroupMember>,
    /// The offset to commit.
    pub offset: Payload,
    /// v5 under TV2: the leader adds the offsets partition to the transaction.
    pub version: TransactionVersion,
    /// The intended transaction.
    pub ghost: Ghost,
}

/// WriteTxnMarkers for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteTxnMarkers {
    /// The coordinator that sends it.
    pub broker: BrokerId,
    /// That coordinator's epoch.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The transactional ID: the sender's bookkeeping, not on the wire.
    pub transactional_id: TransactionalId,
    /// The sender's completion that this marker belongs to: bookkeeping, not on the wire.
    pub round: u8,
    /// The target partition.
    pub partition: PartitionIndex,
    /// Producer id and the marker's epoch.
    pub identity: Identity,
    /// Commit or abort.
    pub result: TransactionResult,
    /// v2 (KIP-1228): the rules for the marker's epoch.
    pub version: TransactionVersion,
    /// The transaction that the coordinator decided.
    pub ghost: Ghost,
}

/// A WriteTxnMarkers response, with the fields that match it to its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MarkerResponse {
    /// The coordinator that sent the marker.
    pub broker: BrokerId,
    /// The coordinator epoch in the request.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The transactional ID being completed.
    pub transactional_id: TransactionalId,
    /// The completion that the marker belongs to.
    pub round: u8,
    /// The responding partition.
    pub partition: PartitionIndex,
    /// The error code.
    pub error: ErrorCode,
}

/// A request to append a record to the transaction-state log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AppendTxnRecord {
    /// The appending broker.
    pub broker: BrokerId,
    /// The leader epoch known to that broker.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The record's key.
    pub transactional_id: TransactionalId,
    /// The record's value; `None` is a tombstone.
    pub value: Option<TransactionMetadata>,
}

/// The log's response to [`AppendTxnRecord`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AppendTxnRecordResponse {
    /// The appending broker.
    pub broker: BrokerId,
    /// The leader epoch under which it was appended.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The record's key.
    pub transactional_id: TransactionalId,
    /// The record's value, which identifies the append.
    pub value: Option<TransactionMetadata>,
    /// NONE once replicated, otherwise the error.
    pub error: ErrorCode,
}

/// A coordinator's response to a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CoordinatorResponse {
    /// Identifies the request.
    pub correlation: Correlation,
    /// The request type.
    pub request: RequestKind,
    /// The error code.
    pub error: ErrorCode,
    /// InitProducerId and EndTxn v5: the producer ID and epoch to use next.
    pub identity: Option<Identity>,
    /// KIP-939: the producer ID and epoch of the ongoing transaction.
    pub ongoing: Option<Identity>,
    /// The responding coordinator's epoch. The recipient never contacts an older coordinator again.
    pub coordinator_epoch: CoordinatorEpoch,
}

/// Requests to a transaction or group coordinator. A client has at most one in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RequestKind {
    /// InitProducerId.
    InitProducerId,
    /// AddPartitionsToTxn (client form).
    AddPartitionsToTxn,
    /// AddOffsetsToTxn.
    AddOffsetsToTxn,
    /// TxnOffsetCommit.
    TxnOffsetCommit,
    /// EndTxn.
    EndTxn,
    /// OffsetFetch.
    OffsetFetch,
}

/// A message in flight. The network is unordered; a resend is a second identical copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Producer to coordinator.
    InitProducerId(InitProducerId),
    /// Producer to coordinator.
    AddPartitionsToTxn(AddPartitionsToTxn),
    /// Producer to coordinator.
    AddOffsetsToTxn(AddPartitionsToTxn),
    /// Producer to coordinator.
    EndTxn(EndTxn),
    /// Producer to partition leader.
    Produce(Produce),
    /// Producer to group coordinator.
    TxnOffsetCommit(TxnOffsetCommit),
    /// Member to group coordinator, with require-stable (KIP-447).
    OffsetFetch(Correlation),
    /// Partition leader to coordinator (AddPartitionsToTxn v4 and later).
    VerifyPartition(VerifyPartition),
    /// Coordinator to partition leader.
    WriteTxnMarkers(WriteTxnMarkers),
    /// Coordinator to the transaction-state log.
    AppendTxnRecord(AppendTxnRecord),
    /// Coordinator to producer.
    CoordinatorResponse(CoordinatorResponse),
    /// Partition leader to producer.
    ProduceResponse {
        /// Identifies the request.
        correlation: Correlation,
        /// The batch's producer ID and epoch.
        identity: Identity,
        /// The responding partition.
        partition: PartitionIndex,
        /// The batch's sequence.
        sequence: Sequence,
        /// The error code.
        error: ErrorCode,
    },
    /// Group coordinator to producer.
    TxnOffsetCommitResponse {
        /// Identifies the request.
        correlation: Correlation,
        /// The error code.
        error: ErrorCode,
    },
    /// Group coordinator to member.
    OffsetFetchResponse {
        /// Identifies the request.
        correlation: Correlation,
        /// The error code.
        error: ErrorCode,
        /// The committed offset, 0 where there is none.
        offset: Payload,
        /// The generation that the member joined.
        generation: Generation,
    },
    /// Coordinator to partition leader.
    VerifyResponse {
        /// The partition whose leader sent the request.
        partition: PartitionIndex,
        /// The producer ID and epoch of the batch awaiting verification.
        identity: Identity,
        /// That batch's sequence.
        sequence: Sequence,
        /// The error code.
        error: ErrorCode,
        /// The responding coordinator's epoch.
        coordinator_epoch: CoordinatorEpoch,
    },
    /// Partition leader to coordinator.
    WriteTxnMarkersResponse(MarkerResponse),
    /// Transaction-state log to coordinator.
    AppendTxnRecordResponse(AppendTxnRecordResponse),
}

impl Message {
    /// True for responses that only the waiting client reads. E2 delivers them immediately.
    pub fn is_response_to_producer(&self) -> bool {
        matches!(
            self,
            Self::CoordinatorResponse(_)
                | Self::ProduceResponse { .. }
                | Self::TxnOffsetCommitResponse { .. }
                | Self::OffsetFetchResponse { .. }
        )
    }

    /// True for messages that a producer sends.
    pub fn is_from_producer(&self) -> bool {
        matches!(
            self,
            Self::InitProducerId(_)
                | Self::AddPartitionsToTxn(_)
                | Self::AddOffsetsToTxn(_)
                | Self::EndTxn(_)
                | Self::Produce(_)
                | Self::TxnOffsetCommit(_)
                | Self::OffsetFetch(_)
        )
    }
}
